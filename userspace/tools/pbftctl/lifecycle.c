// SPDX-License-Identifier: GPL-2.0
/* pbftctl up, down, del and rotate-key, which start, stop, delete or rekey a replica. */
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/default_paths.h"
#include "lib/journal/epoch.h"
#include "lib/util/file.h"
#include "tools/pbftctl/common/pbftctl.h"

struct up_args {
	const char *name, *journal, *mode;
	u64 bytes;		/* of a new journal; 0: the default */
	bool plaintext;
	char default_journal[PATH_MAX];
	struct pbft_nl_up up;
};

/* Validate the journal options, and set a->up.journal_mode. Return 0 or an exit status. */
static int check_journal(const struct command *cmd, struct up_args *a)
{
	a->up.journal_mode = PBFT_JOURNAL_SYNC;
	if (a->mode && pbft_journal_mode_from_text(&a->up.journal_mode, a->mode))
		return usage_error(cmd, "--journal-mode %s: neither none, async nor sync",
				   a->mode);
	if (a->journal && a->up.journal_mode == PBFT_JOURNAL_NONE)
		return usage_error(cmd, "--journal %s contradicts --journal-mode none",
				   a->journal);
	return 0;
}

static int have_directory(const struct command *cmd, const char *path, mode_t mode)
{
	const int rc = !mkdir(path, mode) ? pbft_file_sync_name(path) : errno == EEXIST ? 0 : -errno;

	return rc ? failed(cmd, "%s: %s; --journal gives the journal another place", path,
			   strerror(-rc)) : 0;
}

/* Choose the journal that the unit pbft@NAME uses too. The null service has no state to protect. */
static int default_journal(const struct command *cmd, struct up_args *a,
			   const struct pbft_nl_instance *in)
{
	int rc;

	if (a->journal || a->up.journal_mode == PBFT_JOURNAL_NONE)
		return 0;
	if (in->st.state != PBFT_STATE_DOWN ||
	    (in->service == PBFT_SERVICE_NULL && !a->mode && !a->bytes)) {
		a->up.journal_mode = PBFT_JOURNAL_NONE;
		return 0;
	}
	snprintf(a->default_journal, PATH_MAX, PBFT_STATE_DIR "/%s", a->name);
	rc = have_directory(cmd, PBFT_STATE_DIR, 0755) ?:
	     have_directory(cmd, a->default_journal, 0700);
	a->journal = strcat(a->default_journal, "/" PBFT_JOURNAL_FILE);
	return rc;
}

/* An instance does not know whether its cluster file has "Encrypt = no", or merely no such line. */
static int check_genesis(const struct command *cmd, const struct up_args *a,
			 const struct pbft_nl_instance *in)
{
	u32 epoch;

	if (!a->up.genesis || a->plaintext || in->cluster.encrypt ||
	    in->st.state != PBFT_STATE_DOWN ||
	    (a->journal && !pbft_journal_file_epoch(a->journal, &epoch, NULL, 0)))
		return 0;
	return failed(cmd, "%s: the cluster file lacks \"Encrypt = yes\", so keys and values would travel in plaintext: add that line and repeat setconf, or give --plaintext; if the cluster has run before, omit --genesis",
		      a->name);
}

static int bring_up(const struct command *cmd, struct pbft_nl *nl, struct up_args *a,
		    const struct pbft_config *cfg)
{
	enum pbft_journal_prior was;
	char err[512];
	int rc;

	if (!a->journal)
		return pbft_nl_up(nl, a->name, &a->up) ? set_failed(cmd, nl, a->name) : 0;
	progress_begin("making or reading the journal");
	a->up.journal_fd = pbft_journal_file_open_for(a->journal, cfg, a->bytes, &was, err, sizeof(err));
	if (a->up.journal_fd < 0)
		return failed(cmd, "%s", err);
	rc = pbft_nl_up(nl, a->name, &a->up);
	err[0] = 0;
	if (rc == -EXDEV)
		pbft_journal_file_name_owner(a->journal, cfg->cluster, err, sizeof(err));
	if (rc)
		rc = err[0] ? failed(cmd, "%s", err) : set_failed(cmd, nl, a->name);
	if (rc && a->default_journal[0] && was == PBFT_JOURNAL_EXISTED)
		failed(cmd, "the journal is %s, because --journal names no other", a->journal);
	/* The journal stays locked after close(), because the kernel holds its own reference. */
	close(a->up.journal_fd);
	if (rc)
		pbft_journal_file_undo(a->journal, was);
	return rc;
}

static int run_up(const struct command *cmd, int argc, char **argv)
{
	struct up_args a = { .up.journal_fd = -1 };
	const struct opt opts[] = {
		{ .name = "genesis", .flag = &a.up.genesis },
		{ .name = "plaintext", .flag = &a.plaintext },
		{ .name = "journal", .value = &a.journal },
		{ .name = "journal-mode", .value = &a.mode },
		{ .name = "journal-size", .number = &a.bytes,
		  .range = SIZE(PBFT_JOURNAL_MIN, S64_MAX) },
	};
	struct pbft_nl_instance *in;
	struct pbft_nl *nl;
	int rc;

	if (parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &a.name, 1, 1) ||
	    check_journal(cmd, &a))
		return EXIT_USAGE;
	if (open_replica(cmd, a.name, &nl))
		return EXIT_FAILED;
	rc = get_instance(cmd, nl, a.name, &in);
	if (!rc) {
		rc = default_journal(cmd, &a, in) ?: check_genesis(cmd, &a, in) ?:
		     bring_up(cmd, nl, &a, &in->cluster.cfg);
		pbft_nl_instance_free(in);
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
	.args = "NAME [--genesis [--plaintext]] [--journal PATH] [--journal-mode MODE] [--journal-size SIZE]",
	.summary = "Start an instance, so that it takes part in the protocol.",
	.help =
	"  --genesis  start a cluster that has never run before. Without this option, a replica\n"
	"             that has no journal records does not vote until it has recovered. Never\n"
	"             use it on a replica that has run before and has no journal. It is ignored\n"
	"             if the journal contains records\n"
	"  --plaintext          with --genesis: begin a cluster that does not encrypt\n"
	"  --journal PATH       a file or block device that stores the replica's votes, so\n"
	"             that it resumes after a crash or restart. Created if missing.\n"
	"             Default: " PBFT_STATE_DIR "/NAME/journal, but none for the null service\n"
	"  --journal-mode MODE  sync, the default: votes are durable before they count;\n"
	"             async: do not wait for the disk, so the replica must recover before it\n"
	"             votes after a crash (but not after pbftctl down); none: run without a\n"
	"             journal, which cannot be combined with --journal\n"
	"  --journal-size SIZE  size of a new journal file, at least 16M; default: 256M, or\n"
	"             less on a small disk, but what the cluster's settings need\n",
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
