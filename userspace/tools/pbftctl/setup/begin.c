// SPDX-License-Identifier: GPL-2.0
/* pbftctl begin: lets a replica that pbftctl join --run has installed begin a new cluster. */
#include <poll.h>
#include <unistd.h>

#include "lib/certificate/certificate.h"
#include "lib/util/file.h"
#include "store/offline.h"
#include "tools/pbftctl/common/pbftctl.h"

#define TIMEOUT	(60 * NSEC_PER_SEC)
#define POLL_MS	50

enum outcome { NOT_JOINED, BEGINS, HAS_STARTED };

/*
 * Return an enum outcome, or -errno. A restore locks the database too, but join makes the directory
 * of the members only after that.
 */
static int consent(const char *db)
{
	char dir[PATH_MAX + 32], held[PATH_MAX + 64], marker[PATH_MAX + 64];
	bool runs;

	sprintf(dir, "%s/" PBFT_MEMBERS_DIR, db);
	sprintf(held, "%s/" PBFT_HELD_JOIN_FILE, dir);
	sprintf(marker, "%s/" PBFT_JOIN_FILE, dir);
	runs = !access(dir, F_OK) && pbft_store_in_use(db);
	if (!rename(held, marker))
		return pbft_file_sync_name(marker) ?: BEGINS;
	if (errno != ENOENT)
		return -errno;
	return !access(marker, F_OK) ? BEGINS : runs ? HAS_STARTED : NOT_JOINED;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	u64 deadline = now_ns() + TIMEOUT;
	const struct opt opts[] = { TIMEOUT_OPTION(&deadline) };
	const char *db = NULL;
	int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &db, 1, 1);

	if (rc)
		return rc;
	if (strlen(db) >= PATH_MAX)
		return usage_error(cmd, "the name is too long");
	while ((rc = consent(db)) == NOT_JOINED && now_ns() < deadline)
		poll(NULL, 0, POLL_MS);
	if (rc < 0)
		return failed(cmd, "%s: %s", db, strerror(-rc));
	if (rc == NOT_JOINED) {
		failed(cmd, "timeout: %s is not the database of a replica that \"pbftctl join --dir DIR --run\" runs, which is DIR/r/db",
		       db);
		return EXIT_TIMEOUT;
	}
	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_bool(o, "begins", rc == BEGINS);
		print_json(o);
	} else {
		puts(rc == BEGINS ? "The cluster begins when all its machines are ready for that." :
				    "This replica has started already, so there is nothing to begin.");
	}
	return 0;
}

const struct command cmd_begin = {
	.name = "begin",
	.args = "DATABASE [--timeout SECONDS]",
	.summary = "Let a replica in a container begin its new cluster.",
	.help =
	"On an empty volume, \"pbftctl join --dir DIR --run\" only rejoins a cluster that runs.\n"
	"For a new cluster, run this once in each container, with DIR/r/db. Never put it into\n"
	"a script that runs at each start.\n"
	"  --timeout SECONDS  exit with status 3 if no replica has joined there within this\n"
	"                     time; default 60\n",
	.run = run,
};
