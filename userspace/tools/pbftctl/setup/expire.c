// SPDX-License-Identifier: GPL-2.0
/* pbftctl expire: ends the period in which a voter's bundle may begin its cluster. */
#include "tools/pbftctl/config/bundle.h"

static int expire(const struct command *cmd, const char *path)
{
	const bool piped = !strcmp(path, "-");
	struct bundle b;
	int rc = bundle_read(cmd, &b, piped ? "/dev/stdin" : path);

	if (b.role == BUNDLE_VOTER)
		b.made = BUNDLE_EXPIRED;
	rc = rc ?: bundle_write(cmd, &b, piped ? NULL : path);
	bundle_free(&b);
	return rc;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	const char **paths = calloc(argc + 1, sizeof(*paths));
	int rc = paths ? parse_args(cmd, argc, argv, NULL, 0, paths, 1, argc) :
			 failed(cmd, "out of memory");

	for (int i = 0; !rc && paths[i]; i++)
		rc = expire(cmd, paths[i]);
	free(paths);
	return rc;
}

const struct command cmd_expire = {
	.name = "expire",
	.args = "BUNDLE...",
	.summary = "Let bundles only rejoin their cluster, and never begin it again.",
	.help =
	"Run this once the cluster works, on the bundles that containers keep. Otherwise empty\n"
	"volumes could begin the cluster again without its data, for three days after init.\n"
	"If BUNDLE is -, it passes from the standard input to the standard output.\n",
	.run = run,
};
