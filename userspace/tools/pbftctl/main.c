// SPDX-License-Identifier: GPL-2.0
/* pbftctl: controls userspace replicas, and the kernel replicas of this network namespace. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/cli/output.h"
#include "lib/cli/no_coredump.h"
#include "lib/cli/version.h"
#include "lib/crypto/algorithms.h"
#include "help.h"

int finish(const struct command *cmd, int rc)
{
	set_error_command(cmd);
	/* The command may have seen only a consequence, such as a signature that it cannot make. */
	if (pbft_crypto_unreported())
		fprintf(stderr, "pbftctl: %s\n", pbft_crypto_missing_text());
	/*
	 * Fail if output was lost. The output may be a cluster file, and the user must not take a
	 * truncated one for complete.
	 */
	return output_complete() ? rc : rc ?: EXIT_FAILED;
}

int main(int argc, char **argv)
{
	const struct command *cmd;

	pbft_disable_coredump();
	pbft_output_begin();
	/*
	 * Look for --json first, so that an error in an earlier argument is also reported in
	 * JSON.
	 */
	for (int i = 2; i < argc && strcmp(argv[i], "--"); i++)
		wants_json |= !strcmp(argv[i], "--json");
	if (argc < 2) {
		print_commands(stderr);
		return EXIT_USAGE;
	}
	if (!strcmp(argv[1], "help") || !strcmp(argv[1], "--help") ||
	    !strcmp(argv[1], "-h")) {
		char *help[] = { argc > 2 ? argv[2] : NULL, (char *)"--help", NULL };

		if (argc > 2 && !print_topic(argv[2])) {
			cmd = find_command(argv + 2);
			return cmd->run(cmd, 2, help);
		}
		if (argc == 2)
			print_commands(stdout);
		return finish(NULL, EXIT_OK);
	}
	if (!strcmp(argv[1], "--version") || !strcmp(argv[1], "-V")) {
		pbft_print_version("pbftctl");
		return finish(NULL, EXIT_OK);
	}
	cmd = find_command(argv + 1);
	return finish(cmd, cmd->run(cmd, argc - 1, argv + 1));
}
