// SPDX-License-Identifier: GPL-2.0
/*
 * Determines the program that executes a service's operations. For a service written in C that is
 * pbft-service, which loads the service as a shared library.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "command.h"

#define EXEC	"exec:"
#define LOADER	"pbft-service"

static bool is_library(const char *service)
{
	const size_t len = strlen(service);

	return strchr(service, '/') && len > 3 && !strcmp(service + len - 3, ".so");
}

static bool is_exec(const char *service)
{
	return !strncmp(service, EXEC, strlen(EXEC));
}

bool pbft_is_command(const char *service)
{
	return is_exec(service) || is_library(service);
}

const char *pbft_command_name(const char *service)
{
	return is_exec(service) ? service + strlen(EXEC) : service;
}

const char *pbft_command_lacks(const char *service)
{
	return is_exec(service) ? "" : ": " LOADER;
}

/* Return the path of pbft-service if it is next to this program, or else its bare name. */
static char *loader(void)
{
	static char path[4096];
	const ssize_t len = readlink("/proc/self/exe", path, sizeof(path) - sizeof(LOADER));
	char *name = len > 0 ? memrchr(path, '/', len) : NULL;

	if (name) {
		strcpy(name + 1, LOADER);
		if (!access(path, X_OK))
			return path;
	}
	return LOADER;
}

char *pbft_command_find(char *name)
{
	const char *dir = strchr(name, '/') ? NULL : getenv("PATH") ?: "/bin:/usr/bin";
	static char path[4096];
	struct stat sb;

	while (dir) {
		const int len = strcspn(dir, ":");

		if (len && snprintf(path, sizeof(path), "%.*s/%s", len, dir, name) < (int)sizeof(path) &&
		    !access(path, X_OK) && !stat(path, &sb) && S_ISREG(sb.st_mode))
			return path;
		dir = dir[len] ? dir + len + 1 : NULL;
	}
	return name;
}

int pbft_command_parse(struct pbft_command *c, const char *service)
{
	const bool exec = is_exec(service);
	char *save;
	int n = 0;

	if ((size_t)snprintf(c->text, sizeof(c->text), "%s", pbft_command_name(service)) >= sizeof(c->text))
		return -E2BIG;
	if (exec) {
		c->argv[0] = strtok_r(c->text, " ", &save);
		while (c->argv[n]) {
			if (++n == PBFT_COMMAND_ARGS)
				return -E2BIG;
			c->argv[n] = strtok_r(NULL, " ", &save);
		}
	} else {
		c->argv[n++] = loader();
		c->argv[n++] = c->text;
	}
	c->argv[n] = NULL;
	return n ? 0 : -EINVAL;
}
