// SPDX-License-Identifier: GPL-2.0
/*
 * Runs a service with an unusual working directory, host name and environment, to expose results
 * that depend on them.
 */
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "perturb_env.h"

/* Make file arguments absolute, because the working directory changes. */
static void make_paths_absolute(char **argv)
{
	static char text[4 * PATH_MAX];
	char folder[PATH_MAX];
	size_t at = 0;
	int i;

	if (!getcwd(folder, sizeof(folder)))
		return;
	for (i = 0; argv[i]; i++) {
		if (argv[i][0] == '/' || (!i && !strchr(argv[i], '/')) || access(argv[i], F_OK))
			continue;
		if (strlen(folder) + strlen(argv[i]) + 2 > sizeof(text) - at)
			return;
		sprintf(text + at, "%s/%s", folder, argv[i]);
		argv[i] = text + at;
		at += strlen(text + at) + 1;
	}
}

char *const *pbft_perturb_env(char **argv)
{
	static char *const env[] = {
		"PATH=/usr/local/bin:/usr/bin:/bin", "LANG=C.UTF-8", "TZ=XST-05:45", "HOME=/nowhere",
		"USER=stranger", "PYTHONHASHSEED=4711", "PYTHONDONTWRITEBYTECODE=1",
		"MALLOC_PERTURB_=165", NULL,
	};
	static const char host[] = "strange-place";

	make_paths_absolute(argv);
	if (chdir("/"))
		return env;
	/* Change the host name in a new UTS namespace, if we are permitted to create one. */
	if (!unshare(CLONE_NEWUTS) || !unshare(CLONE_NEWUSER | CLONE_NEWUTS))
		if (sethostname(host, strlen(host)))
			return env;
	return env;
}
