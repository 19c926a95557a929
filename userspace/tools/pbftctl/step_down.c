// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl step-down: hands the primary's role to the next replica. The command "pbftctl down"
 * performs the same handover.
 */
#include <errno.h>
#include <unistd.h>

#include "lib/netlink/handover.h"
#include "lib/util/clock.h"
#include "tools/pbftctl/common/pbftctl.h"

#define POLL_US		2000
#define TIMEOUTS	10	/* without --timeout, wait for this many times the cluster's Timeout */

/* Return 0 once a view after @view is active, -ETIMEDOUT, or the error of the query. */
static int wait_for_view(struct pbft_nl *nl, const char *name, u64 view, u64 deadline)
{
	for (;;) {
		struct pbft_nl_instance *in;
		const int rc = pbft_nl_get(nl, name, &in);
		bool active;

		if (rc)
			return rc;
		active = in->st.view > view && !(in->st.flags & PBFT_F_PENDING);
		pbft_nl_instance_free(in);
		if (active)
			return 0;
		if (now_ns() >= deadline)
			return -ETIMEDOUT;
		usleep(POLL_US);
	}
}

void hand_over(struct pbft_nl *nl, const char *name)
{
	struct pbft_nl_instance *in;
	u64 timeout;

	/*
	 * Skip a userspace replica: its daemon gives up the primary's role whenever it is stopped.
	 */
	if (control_path(name) || pbft_nl_get(nl, name, &in))
		return;
	timeout = in->cluster.cfg.t_base;
	if (!pbft_nl_step_down(nl, name, true) &&
	    !wait_for_view(nl, name, in->st.view, now_ns() + pbft_handover_limit(timeout)))
		usleep(pbft_handover_linger(timeout) / 1000);
	pbft_nl_instance_free(in);
}

static int report(const struct command *cmd, struct pbft_nl *nl, const char *name, bool changed)
{
	struct pbft_nl_instance *in;

	if (get_instance(cmd, nl, name, &in))
		return EXIT_FAILED;
	if (wants_json)
		print_json(status_json(&in->st));
	else if (in->cluster.cfg.turn && !changed)
		printf("%s: it is not this replica's turn to propose\n", name);
	else
		printf("%s: replica %u is %s the primary, in view %llu\n", name, in->st.primary,
		       changed ? "now" : "already", (unsigned long long)in->st.view);
	pbft_nl_instance_free(in);
	return EXIT_OK;
}

static int step_down(const struct command *cmd, struct pbft_nl *nl, const char *name,
		     const struct pbft_nl_instance *in, u64 deadline)
{
	int rc = pbft_nl_step_down(nl, name, false);

	switch (rc) {
	case 0:
		break;
	case -EALREADY:
		return report(cmd, nl, name, false);
	case -EBUSY:
		return failed(cmd, "%s: a view change is under way, or this replica does not vote",
			      name);
	case -EHOSTDOWN:
		return failed(cmd, "%s stays the primary, because its successor, replica %u, or a quorum is absent or does not vote",
			      name, (in->st.primary + 1) % in->cluster.n_replicas);
	default:
		return set_failed(cmd, nl, name);
	}
	rc = wait_for_view(nl, name, in->st.view,
			   deadline ?: now_ns() + TIMEOUTS * in->cluster.cfg.t_base);
	if (rc != -ETIMEDOUT)
		return rc ? set_failed(cmd, nl, name) : report(cmd, nl, name, true);
	failed(cmd, "%s: timeout; the replica has stepped down, but the next view has not begun", name);
	return EXIT_TIMEOUT;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	const char *name = NULL;
	u64 deadline = 0;
	const struct opt opts[] = { TIMEOUT_OPTION(&deadline) };
	struct pbft_nl_instance *in;
	struct pbft_nl *nl;
	int rc;

	if (parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &name, 0, 1))
		return EXIT_USAGE;
	rc = default_instance(cmd, &name) ?: open_replica(cmd, name, &nl);
	if (rc)
		return rc;
	rc = get_instance(cmd, nl, name, &in);
	if (!rc) {
		rc = step_down(cmd, nl, name, in, deadline);
		pbft_nl_instance_free(in);
	}
	pbft_nl_close(nl);
	return rc;
}

const struct command cmd_step_down = {
	.name = "step-down",
	.args = "[NAME] [--timeout SECONDS]",
	.summary = "Make the next replica the primary without waiting for a timeout.",
	.help =
	"The replica keeps running as a backup. If it is a backup already, nothing\n"
	"happens. pbftctl down and stopping pbftd both hand over automatically.\n"
	"  --timeout SECONDS  exit with status 3 after this time, which may have a unit (500ms,\n"
	"                     2min); default: ten times the cluster's Timeout\n",
	.run = run,
};
