// SPDX-License-Identifier: GPL-2.0
/* pbftctl showconf: prints the configuration of a running replica as a cluster file. */
#include <stdio.h>

#include "tools/pbftctl/common/pbftctl.h"

static int run(const struct command *cmd, int argc, char **argv)
{
	struct pbft_nl_instance *in;
	const char *name = NULL;
	struct pbft_nl *nl;
	int rc;

	if (parse_args(cmd, argc, argv, NULL, 0, &name, 1, 1))
		return EXIT_USAGE;
	if (open_replica(cmd, name, &nl))
		return EXIT_FAILED;
	rc = get_instance(cmd, nl, name, &in);
	if (!rc) {
		if (wants_json)
			print_json(cluster_json(&in->cluster));
		else if (pbft_cluster_has_member_clients(&in->cluster))
			rc = failed(cmd, "%s: the cluster has administrators, so read its cluster file instead: members/cluster.conf in the database's directory", name);
		else
			pbft_cluster_print(stdout, &in->cluster);
		pbft_nl_instance_free(in);
	}
	pbft_nl_close(nl);
	return rc;
}

const struct command cmd_showconf = {
	.name = "showconf",
	.args = "NAME",
	.summary = "Print the cluster file of an instance, in the format that setconf reads.",
	.help = "The kernel never reveals private keys.\n",
	.run = run,
};
