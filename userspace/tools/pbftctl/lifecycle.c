// SPDX-License-Identifier: GPL-2.0
/* pbftctl up, down, del and rotate-key, which start, stop, delete or rekey a replica. */
#include <unistd.h>

#include "lib/journal/file.h"
#include "tools/pbftctl/common/pbftctl.h"

struct journal_args {
	const char *path, *mode;
	u64 bytes;
	bool has_size;
	enum pbft_journal_prior was;
};

/* Validate the journal options, and set up->journal_mode. Return 0 or an exit status. */
static int check_journal(const struct command *cmd, struct journal_args *a,
			 struct pbft_nl_up *up)
{
	up->journal_mode = a->path ? PBFT_JOURNAL_SYNC : PBFT_JOURNAL_NONE;
	if (a->mode && pbft_journal_mode_from_text(&up->journal_mode, a->mode))
		return usage_error(cmd, "--journal-mode %s: neither none, async nor sync",
				   a->mode);
	if (!a->path && (up->journal_mode != PBFT_JOURNAL_NONE || a->has_size))
		return usage_error(cmd, "--journal is missing: give the path of the journal");
	if (a->path && up->journal_mode == PBFT_JOURNAL_NONE)
		return usage_error(cmd, "--journal %s contradicts --journal-mode none",
				   a->path);
	return 0;
}

static int open_journal(const struct command *cmd, struct journal_args *a,
			struct pbft_nl_up *up)
{
	char err[256];

	if (up->journal_mode == PBFT_JOURNAL_NONE)
		return 0;
	up->journal_fd = pbft_journal_file_open(a->path, a->bytes, &a->was, err,
						sizeof(err));
	return up->journal_fd < 0 ? failed(cmd, "%s", err) : 0;
}

static int run_up(const struct command *cmd, int argc, char **argv)
{
	struct pbft_nl_up up = { .journal_fd = -1 };
	struct journal_args journal = { .bytes = PBFT_JOURNAL_SIZE_DEFAULT };
	const struct opt opts[] = {
		{ .name = "genesis", .flag = &up.genesis },
		{ .name = "journal", .value = &journal.path },
		{ .name = "journal-mode", .value = &journal.mode },
		{ .name = "journal-size", .number = &journal.bytes,
		  .range = SIZE(PBFT_JOURNAL_MIN, S64_MAX), .given = &journal.has_size },
	};
	const char *name = NULL;
	struct pbft_nl *nl;
	int rc;

	if (parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &name, 1, 1) ||
	    check_journal(cmd, &journal, &up))
		return EXIT_USAGE;
	if (open_replica(cmd, name, &nl))
		return EXIT_FAILED;
	progress_begin("making or reading the journal");
	rc = open_journal(cmd, &journal, &up);
	if (!rc && pbft_nl_up(nl, name, &up))
		rc = set_failed(cmd, nl, name);
	/* The journal stays locked after close(), because the kernel holds its own reference. */
	if (up.journal_fd >= 0) {
		close(up.journal_fd);
		if (rc)
			pbft_journal_file_undo(journal.path, journal.was);
	}
	pbft_nl_close(nl);
	return rc;
}

static int run_named(const struct command *cmd, int argc, char **argv,
		     int (*fn)(struct pbft_nl *nl, const char *name))
{
	const char *name = NULL;
	struct pbft_nl *nl;
	int rc = EXIT_OK;

	if (parse_args(cmd, argc, argv, NULL, 0, &name, 1, 1))
		return EXIT_USAGE;
	if (open_replica(cmd, name, &nl))
		return EXIT_FAILED;
	progress_begin("waiting for the disk");
	if (fn(nl, name))
		rc = set_failed(cmd, nl, name);
	pbft_nl_close(nl);
	return rc;
}

static int hand_over_and_down(struct pbft_nl *nl, const char *name)
{
	hand_over(nl, name);
	return pbft_nl_down(nl, name);
}

static int run_down(const struct command *cmd, int argc, char **argv)
{
	return run_named(cmd, argc, argv, hand_over_and_down);
}

static int run_del(const struct command *cmd, int argc, char **argv)
{
	return run_named(cmd, argc, argv, pbft_nl_del);
}

static int run_rotate_key(const struct command *cmd, int argc, char **argv)
{
	const char *pos[2] = { 0 };
	struct pbft_nl *nl;
	int rc = EXIT_OK;
	u64 id;

	if (parse_args(cmd, argc, argv, NULL, 0, pos, 2, 2))
		return EXIT_USAGE;
	if (parse_value(&id, pos[1], NUMBER(0, 255)))
		return usage_error(cmd, "%s: a key generation is a number from 0 to 255",
				   pos[1]);
	if (open_replica(cmd, pos[0], &nl))
		return EXIT_FAILED;
	if (pbft_nl_set_key(nl, pos[0], id))
		rc = set_failed(cmd, nl, pos[0]);
	pbft_nl_close(nl);
	return rc;
}

const struct command cmd_up = {
	.name = "up",
	.args = "NAME [--genesis] [--journal PATH [--journal-mode MODE] [--journal-size SIZE]]",
	.summary = "Start an instance, so that it takes part in the protocol.",
	.help =
	"  --genesis  start a cluster that has never run before. Without this option, a replica\n"
	"             that has no journal records does not vote until it has recovered. Never\n"
	"             use it on a replica that has run before and has no journal. It is ignored\n"
	"             if the journal contains records\n"
	"  --journal PATH       a file or block device that stores the replica's votes, so\n"
	"             that it resumes after a crash or restart. Created if missing\n"
	"  --journal-mode MODE  sync, the default: votes are durable before they count;\n"
	"             async: do not wait for the disk, so the replica must recover before it\n"
	"             votes after a crash (but not after pbftctl down); none: run without a\n"
	"             journal, which cannot be combined with --journal\n"
	"  --journal-size SIZE  size of a new journal file, at least 16M; default 256M\n",
	.run = run_up,
};

const struct command cmd_down = {
	.name = "down",
	.args = "NAME",
	.summary = "Stop an instance cleanly, keeping its configuration and journal.",
	.help =
	"A primary hands over to the next replica first.\n"
	"Without a journal, all protocol state is lost. A userspace replica's process exits.\n",
	.run = run_down,
};

const struct command cmd_del = {
	.name = "del",
	.args = "NAME",
	.summary = "Delete an instance and its keys.",
	.help =
	"Deleting a running instance has the effect of a crash: its journal is left as it is.\n",
	.run = run_del,
};

const struct command cmd_rotate_key = {
	.name = "rotate-key",
	.args = "NAME GENERATION",
	.summary = "Switch to a newer generation of MAC keys for outgoing messages.",
	.help =
	"GENERATION must be at least the current generation and at most 255, the limit for\n"
	"an epoch. Receivers derive the new keys automatically, and accept both old and new\n"
	"keys for a while. No messages are lost if you advance one generation at a time and\n"
	"pause between rotations.\n",
	.run = run_rotate_key,
};
