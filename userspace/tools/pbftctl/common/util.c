// SPDX-License-Identifier: GPL-2.0
/* pbftctl: error messages, argument parsing, and the files and sockets that all commands open. */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/crypto/key_file.h"
#include "lib/cli/version.h"
#include "lib/config/resolve.h"
#include "pbftctl.h"

void set_error_command(const struct command *cmd)
{
	static char who[32];

	snprintf(who, sizeof(who), "pbftctl%s%s", cmd ? " " : "", cmd ? cmd->name : "");
	program_name = who;
}

int failed(const struct command *cmd, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	set_error_command(cmd);
	print_error(program_name, fmt, ap);
	va_end(ap);
	return EXIT_FAILED;
}

int usage_error(const struct command *cmd, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	set_error_command(cmd);
	print_error(program_name, fmt, ap);
	va_end(ap);
	if (!wants_json)
		fprintf(stderr, "usage: pbftctl %s %s\n", cmd->name, cmd->args);
	return EXIT_USAGE;
}

static void print_help(const struct command *cmd)
{
	printf("usage: pbftctl %s %s\n%s\n", cmd->name, cmd->args, cmd->summary);
	if (cmd->help)
		printf("\n%s", cmd->help);
}

const char *parse_deadline(void *deadline, const char *text)
{
	const char *expected = parse_value(deadline, text, SECONDS(0, TIME_LIMIT));

	*(u64 *)deadline += now_ns();
	return expected;
}

int parse_args(const struct command *cmd, int argc, char **argv,
	       const struct opt *opts, int n_opts, const char **pos, int min,
	       int max)
{
	struct opt all[n_opts + 1];
	struct command_line cl = { all, n_opts + 1, .once = true };

	for (int i = 0; i < n_opts; i++)
		all[i] = opts[i];
	all[n_opts] = (struct opt){ "json", .flag = &wants_json };
	switch (parse_options(&cl, argc, argv)) {
	case PARSED_OK:
		break;
	case PARSED_ERROR:
		return usage_error(cmd, "%s", cl.error);
	case PARSED_HELP:
		print_help(cmd);
		exit(finish(cmd, EXIT_OK));
	case PARSED_VERSION:
		pbft_print_version("pbftctl");
		exit(finish(cmd, EXIT_OK));
	}
	if (cl.n_args < min)
		return usage_error(cmd, "too few arguments");
	if (cl.n_args > max)
		return usage_error(cmd, "too many arguments: %s", cl.args[max]);
	for (int i = 0; i < cl.n_args; i++)
		pos[i] = cl.args[i];
	return 0;
}

/* People copy the whole line of pbftctl check, or write the digits in groups. */
const char *parse_fingerprint(void *digest, const char *text)
{
	char digits[2 * PBFT_DIGEST_LEN + 2], *to = digits;

	if (!strncmp(text, "fingerprint ", strlen("fingerprint ")))
		text += strlen("fingerprint ");
	for (; *text && to < digits + sizeof(digits) - 1; text++)
		if (!strchr(" \t\r\n:-", *text))
			*to++ = *text;
	*to = 0;
	if (pbft_digest_from_text(digest, digits) && pbft_digest_is_set(digest))
		return NULL;
	return "all 64 hexadecimal digits of a fingerprint";
}

int load_cluster(const struct command *cmd, struct pbft_cluster *c,
		 const char *path)
{
	char err[512];

	if (!pbft_cluster_load(c, path, err, sizeof(err)))
		return 0;
	pbft_advise_on_file(path, err, sizeof(err));
	return failed(cmd, "%s", err);
}

int find_cluster_path(const struct command *cmd, const char **path)
{
	char err[512];

	*path = pbft_find_cluster(*path, "-c FILE", err, sizeof(err));
	return *path ? 0 : usage_error(cmd, "%s", err);
}

int find_cluster(const struct command *cmd, struct pbft_cluster *c, const char *path)
{
	return find_cluster_path(cmd, &path) ?: load_cluster(cmd, c, path);
}

int print_file(const struct command *cmd, const char *name, char *text)
{
	if (!text)
		return failed(cmd, "out of memory");
	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_string(o, name, text);
		print_json(o);
	} else {
		fputs(text, stdout);
	}
	free(text);
	return 0;
}

const char *instance_file(const struct command *cmd, const char *name, const char *ending,
			  const char *what)
{
	char *path;

	if (is_path(name)) {
		usage_error(cmd, "missing %s", what);
		return NULL;
	}
	if (asprintf(&path, PBFT_CONF_DIR "/%s.%s", name, ending) < 0) {
		failed(cmd, "out of memory");
		return NULL;
	}
	if (!access(path, F_OK) || (errno != ENOENT && errno != ENOTDIR))
		return path;
	usage_error(cmd, "missing %s, and the default file %s does not exist", what, path);
	free(path);
	return NULL;
}

void warn_unknown_mac(const struct command *cmd, const struct pbft_cluster *c)
{
	enum pbft_mac_kind kind;

	if (!pbft_mac_by_name(&kind, c->mac))
		failed(cmd, "warning: only replicas in the kernel may have Mac = %s; clients and userspace replicas support only "
		       PBFT_MAC_NAMES, c->mac);
}

void resolve_cluster(const struct command *cmd, const struct pbft_cluster *c)
{
	pbft_cluster_resolve(c);
	for (u32 id = 0; id < pbft_cluster_members(c); id++) {
		const char *why = pbft_node_unresolved(&c->replicas[id]);

		if (why)
			fprintf(stderr, "pbftctl %s: cannot resolve %s, the name of replica %u: %s\n",
				cmd->name, c->replicas[id].host, id, why);
	}
}

int load_key_by(typeof(pbft_key_load) *load, const struct command *cmd, u8 private_key[32],
		u8 public_key[32], const char *path)
{
	char err[512];
	int rc;

	if (load_key_once(load, path, private_key, err, sizeof(err))) {
		pbft_advise_on_file(path, err, sizeof(err));
		return failed(cmd, "%s", err);
	}
	rc = pbft_pubkey(public_key, private_key);
	if (rc)
		return failed(cmd, "%s: cannot derive the public key from this private key: %s", path,
			      strerror(-rc));
	return 0;
}

int load_key(const struct command *cmd, u8 private_key[32], u8 public_key[32], const char *path)
{
	return load_key_by(pbft_key_load_unshared, cmd, private_key, public_key, path);
}

int load_client_key(const struct command *cmd, u8 private_key[32], u8 public_key[32],
		    const char *path)
{
	return load_key_by(pbft_key_load, cmd, private_key, public_key, path);
}

int login_failed(const struct command *cmd, const struct login *l)
{
	return (l->key_file ? failed : usage_error)(cmd, "%s", l->error);
}

int set_failed(const struct command *cmd, struct pbft_nl *nl, const char *name)
{
	return failed(cmd, "%s: %s", name, pbft_nl_error(nl));
}

int query_failed(const struct command *cmd, struct pbft_nl *nl, const char *name)
{
	return activity_text(name) ? failed(cmd, "%s: %s; %s", name, pbft_nl_error(nl),
					    activity_text(name)) : set_failed(cmd, nl, name);
}

int get_instance(const struct command *cmd, struct pbft_nl *nl,
		 const char *name, struct pbft_nl_instance **in)
{
	if (pbft_nl_get(nl, name, in))
		return query_failed(cmd, nl, name);
	if (!*in)
		return failed(cmd, "%s: the kernel returned no information about it", name);
	return 0;
}

/* Write @text and close @fd. */
static bool write_all(int fd, const char *text, size_t len)
{
	ssize_t n = write(fd, text, len);

	if (n >= 0 && n < (ssize_t)len)
		errno = ENOSPC;
	if (n == (ssize_t)len)
		return !close(fd);
	len = errno;
	close(fd);
	errno = len;
	return false;
}

int write_key_file(const struct command *cmd, const char *path,
		   const u8 key[32])
{
	char text[PBFT_KEY_FILE_LEN + 1];
	int fd, rc;

	pbft_key_file_text(text, key);
	/* Use O_EXCL, because a key that is overwritten is lost for good. */
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0) {
		rc = failed(cmd, "%s: %s", path, strerror(errno));
	} else if (!write_all(fd, text, PBFT_KEY_FILE_LEN)) {
		rc = failed(cmd, "%s: cannot be written: %s", path,
			    strerror(errno));
		unlink(path);
	} else {
		rc = 0;
	}
	explicit_bzero(text, sizeof(text));
	return rc;
}

int sync_keys(const struct command *cmd, const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0 || syncfs(fd))
		return failed(cmd, "%s: cannot be synced to disk: %s", path,
			      strerror(errno));
	close(fd);
	return 0;
}
