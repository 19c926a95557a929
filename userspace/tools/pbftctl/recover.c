// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl recover: starts a proactive recovery, in which an instance's daemon takes new keys and
 * checks and repairs its state. The command waits for that to finish, and prints the outcome.
 */
#include <stdio.h>

#include "tools/pbftctl/common/pbftctl.h"

/* Print the outcome of the last recovery, and return it as an exit status. */
static int report(const struct command *cmd, struct pbft_nl *nl, const char *name)
{
	struct pbft_nl_instance *in;
	const struct pbft_nl_recovery *r;
	int rc = EXIT_OK;

	if (get_instance(cmd, nl, name, &in))
		return EXIT_FAILED;
	r = &in->st.recovery;
	if (r->state == PBFT_RECOVERY_NONE) {
		pbft_nl_instance_free(in);
		return failed(cmd, "%s: the recovery was given up: the instance went down", name);
	}
	if (wants_json) {
		print_json(status_json(&in->st));
	} else {
		printf("%s: ", name);
		print_recovery(stdout, &in->st);
		printf(", key generation %u\n", in->st.key_id);
	}
	if (r->damaged > r->repaired)
		rc = failed(cmd, "%s: %u damaged pages are not repaired yet: the replica restarts, and fetches them from the other replicas",
			    name, r->damaged - r->repaired);
	else if (r->state != PBFT_RECOVERY_DONE)
		rc = failed(cmd, "%s: the recovery was given up: its time slot ended, or the daemon exited", name);
	pbft_nl_instance_free(in);
	return rc;
}

static int recover(const struct command *cmd, const char *name, bool wait,
		   u64 deadline)
{
	struct pbft_nl *nl;
	int rc = EXIT_OK;

	if (open_replica(cmd, name, &nl))
		return EXIT_FAILED;
	if (pbft_nl_recover(nl, name))
		rc = set_failed(cmd, nl, name);
	if (!rc && wait)
		rc = wait_recovered(cmd, name, deadline) ?: report(cmd, nl, name);
	pbft_nl_close(nl);
	return rc;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	const char *name = NULL;
	u64 deadline = 0;
	bool wait = false;
	const struct opt opts[] = {
		{ .name = "wait", .flag = &wait },
		TIMEOUT_OPTION(&deadline),
	};

	if (parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &name, 1, 1))
		return EXIT_USAGE;
	if (deadline && !wait)
		return usage_error(cmd, "--timeout without --wait");
	return recover(cmd, name, wait, deadline);
}

const struct command cmd_recover = {
	.name = "recover",
	.args = "NAME [--wait [--timeout SECONDS]]",
	.summary = "Renew the keys, verify the state, and repair it from other replicas.",
	.help =
	"The daemon switches to the next generation of keys and compares every page of its\n"
	"database with the digests that the replicas have agreed on. It fetches damaged pages\n"
	"from the other replicas, and keeps executing requests during the check.\n"
	"  --wait             wait for the recovery to finish and print the result; exit with\n"
	"                     status 1 if some damage could not be repaired\n"
	"  --timeout SECONDS  exit with status 3 after this time, which may have a unit (500ms,\n"
	"                     2min); the recovery continues\n",
	.run = run,
};
