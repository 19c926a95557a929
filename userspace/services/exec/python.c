// SPDX-License-Identifier: GPL-2.0
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "core/base/types.h"
#include "python.h"

static bool imports_package(const char *path)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	static char text[64 << 10];
	ssize_t len;

	if (fd < 0)
		return false;
	len = pread(fd, text, sizeof(text) - 1, 0);
	close(fd);
	text[len > 0 ? len : 0] = 0;
	return strstr(text, "from pbft") || strstr(text, "import pbft");
}

static const char *find_package(void)
{
	/* Where the package may be, relative to this program: installed, or in the source tree. */
	static const char *const candidates[] = {
		"../lib/python3/dist-packages", "../../userspace/python",
	};
	char self[PATH_MAX], path[PATH_MAX + 64];
	static char found[PATH_MAX];

	if (!realpath("/proc/self/exe", self))
		return NULL;
	*strrchr(self, '/') = 0;
	/*
	 * If we are installed in /usr, Python finds the package by itself. Putting the system's
	 * packages in PYTHONPATH would shadow those of a virtual environment.
	 */
	if (!strcmp(self, "/usr/bin"))
		return NULL;
	for (size_t i = 0; i < ARRAY_SIZE(candidates); i++) {
		snprintf(path, sizeof(path), "%s/%s/pbft/service.py", self, candidates[i]);
		if (access(path, R_OK))
			continue;
		snprintf(path, sizeof(path), "%s/%s", self, candidates[i]);
		return realpath(path, found);
	}
	return NULL;
}

const char *pbft_python_path(char *const *argv)
{
	for (; *argv; argv++)
		if (imports_package(*argv))
			return find_package();
	return NULL;
}
