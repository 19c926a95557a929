// SPDX-License-Identifier: GPL-2.0
/* pbftctl: controls userspace replicas, and the kernel replicas of this network namespace. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/cli/output.h"
#include "lib/cli/no_coredump.h"
#include "lib/cli/version.h"
#include "lib/crypto/algorithms.h"
#include "tools/pbftctl/common/pbftctl.h"

static const struct command *const commands[] = {
	&cmd_init,
	&cmd_join,
	&cmd_invite,
	&cmd_genkey,
	&cmd_pubkey,
	&cmd_genconf,
	&cmd_check,
	&cmd_setconf,
	&cmd_syncconf,
	&cmd_reload,
	&cmd_showconf,
	&cmd_show,
	&cmd_cluster,
	&cmd_doctor,
	&cmd_top,
	&cmd_up,
	&cmd_down,
	&cmd_step_down,
	&cmd_del,
	&cmd_rotate_key,
	&cmd_recover,
	&cmd_snapshot,
	&cmd_compact,
	&cmd_found,
	&cmd_members,
	&cmd_apply,
	&cmd_change,
	&cmd_sign,
	&cmd_submit,
	&cmd_wait,
	&cmd_monitor,
	&cmd_trace,
	&cmd_journal,
};

static const struct command *find(const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
		if (!strcmp(commands[i]->name, name))
			return commands[i];
	return NULL;
}

static void usage(FILE *f)
{
	fprintf(f, "usage: pbftctl COMMAND [ARGUMENTS]\n\n");
	for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
		fprintf(f, "  %-11s %s\n", commands[i]->name,
			commands[i]->summary);
	fprintf(f, "\nSee `pbftctl COMMAND --help` for details, and `pbftctl --version`.\n"
		   "NAME is a kernel instance or a systemd service. A NAME that contains a slash,\n"
		   "such as ./db, is the database of a userspace replica.\n"
		   "All commands accept --json, which also applies to errors.\n"
		   "Exit status: 0 success, 1 failure, 2 usage error, 3 timeout.\n");
}

static const struct command *find_or_exit(const char *name)
{
	const struct command *cmd = find(name);

	if (cmd)
		return cmd;
	failed(NULL, "unknown command %s", name);
	if (!wants_json)
		usage(stderr);
	exit(EXIT_USAGE);
}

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
		usage(stderr);
		return EXIT_USAGE;
	}
	if (!strcmp(argv[1], "help") || !strcmp(argv[1], "--help") ||
	    !strcmp(argv[1], "-h")) {
		char *help[] = { argc > 2 ? argv[2] : NULL, (char *)"--help", NULL };

		if (argc > 2) {
			cmd = find_or_exit(argv[2]);
			return cmd->run(cmd, 2, help);
		}
		usage(stdout);
		return finish(NULL, EXIT_OK);
	}
	if (!strcmp(argv[1], "--version") || !strcmp(argv[1], "-V")) {
		pbft_print_version("pbftctl");
		return finish(NULL, EXIT_OK);
	}
	cmd = find_or_exit(argv[1]);
	return finish(cmd, cmd->run(cmd, argc - 1, argv + 1));
}
