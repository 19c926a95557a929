// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "default_paths.h"
#include "lib/util/escape.h"
#include "lib/util/file.h"

#define DIRECTORY_FILE	DEFAULT_DIRECTORY "/cluster.conf"

/* If the file exists but is unreadable, the code that opens it reports the error. */
static const char *existing(const char *path)
{
	return !access(path, F_OK) || (errno != ENOENT && errno != ENOTDIR) ? path : NULL;
}

static bool is_set(const char *variable)
{
	const char *value = getenv(variable);

	return value && *value;
}

static const char *named_by(const char *variable, char *err, size_t errlen)
{
	const char *path = getenv(variable);

	if (!access(path, F_OK))
		return path;
	snprintf(err, errlen, "the environment variable %s names %s: %s", variable, path, strerror(errno));
	pbft_hide_keys(err);
	return NULL;
}

/* In a shared place such as /tmp, another user could otherwise redirect our requests. */
const char *pbft_directory_cluster(void)
{
	struct stat sb;

	if (stat(DEFAULT_DIRECTORY, &sb) || (sb.st_uid && sb.st_uid != geteuid()))
		return NULL;
	return existing(DIRECTORY_FILE);
}

const char *pbft_find_beside(char path[PATH_MAX], const char *file, const char *name)
{
	const char *slash = file ? strrchr(file, '/') : NULL;

	if (!file)
		return NULL;
	snprintf(path, PATH_MAX, "%.*s%s", slash ? (int)(slash + 1 - file) : 0, file, name);
	/* A dangling link counts, so that a key that is missing is not replaced by another. */
	return lstat(path, &(struct stat){ 0 }) ? NULL : path;
}

static const char *advice(void)
{
	if (existing(DIRECTORY_FILE))
		return DIRECTORY_FILE " belongs to another user, and is used only if you name it";
	if (!access("cluster.conf", F_OK))
		return "name the cluster.conf of this directory if you mean that";
	return "run this where pbftctl init has written ./" DEFAULT_DIRECTORY ", or install a client's bundle with pbftctl join";
}

const char *pbft_find_cluster(const char *given, const char *option, char *err, size_t errlen)
{
	const char *path;

	if (given || is_set("PBFT_CLUSTER"))
		return given ?: named_by("PBFT_CLUSTER", err, errlen);
	path = existing(PBFT_CONF_DIR "/cluster.conf") ?: pbft_directory_cluster();
	if (!path)
		snprintf(err, errlen, "no cluster file: %s was not given, PBFT_CLUSTER is not set, and " PBFT_CONF_DIR "/cluster.conf does not exist; %s",
			 option, advice());
	return path;
}

const char *pbft_find_client_key(const char *given, const char *cluster_file, const char *option,
				 char *err, size_t errlen)
{
	static __thread char neighbour[PATH_MAX];
	const char *path;

	if (given || is_set("PBFT_KEY"))
		return given ?: named_by("PBFT_KEY", err, errlen);
	path = pbft_find_beside(neighbour, cluster_file, "client.key") ?:
	       existing(PBFT_CONF_DIR "/client.key");
	if (!path)
		snprintf(err, errlen, "no private key: %s was not given, PBFT_KEY is not set, and " PBFT_CONF_DIR "/client.key does not exist; \"pbftctl invite NAME --client\" makes a client's key; any client's key, such as an application's, can submit that or another signed change by -k",
			 option);
	return path;
}

static bool is_bundle(const char *path)
{
	char *text, err[256];
	bool found;

	if (pbft_file_text(path, 4 << 20, &text, err, sizeof(err)))
		return false;
	found = strstr(text, BUNDLE_MARK);
	explicit_bzero(text, strlen(text));
	free(text);
	return found;
}

void pbft_advise_on_file(const char *path, char *err, size_t errlen)
{
	const size_t len = strlen(err);
	struct stat sb;

	if (stat(path, &sb))
		return;
	if (S_ISDIR(sb.st_mode))
		snprintf(err + len, errlen - len, "; name the file in it, such as cluster.conf or client.key");
	else if (S_ISREG(sb.st_mode) && is_bundle(path))
		snprintf(err + len, errlen - len, "; this is a bundle, from which \"pbftctl join BUNDLE --dir DIR\" installs the cluster file and the key");
}
