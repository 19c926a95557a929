// SPDX-License-Identifier: GPL-2.0
/* pbftctl check: validates a cluster file. It needs no kernel module. */
#include <inttypes.h>
#include <stdio.h>

#include "lib/util/default_paths.h"
#include "tools/pbftctl/common/pbftctl.h"

static void warn_heavy_voters(const struct pbft_voters *v)
{
	for (u32 i = 0; i < v->n; i++)
		if (pbft_has_survivor(v, BIT_ULL(i)))
			fprintf(stderr, "pbftctl check: the cluster does not survive the failure of replica %u: it weighs %u, and Faults (the weight that may fail) is %u\n",
				i, v->weight[i], v->faults);
}

static int run(const struct command *cmd, int argc, char **argv)
{
	const char *path = NULL;
	struct pbft_cluster c;
	char err[512];

	if (parse_args(cmd, argc, argv, NULL, 0, &path, 0, 1))
		return EXIT_USAGE;
	path = pbft_find_cluster(path, "CLUSTERFILE", err, sizeof(err));
	if (!path)
		return usage_error(cmd, "%s", err);
	if (load_cluster(cmd, &c, path))
		return EXIT_FAILED;
	if (wants_json)
		print_json(cluster_json(&c));
	else
		printf("%s: cluster 0x%016" PRIx64 ", epoch %u: %u replicas, %s, quorum %u, %u clients\n",
		       path, c.cfg.cluster, c.cfg.epoch, c.cfg.n, SURVIVED(&c.cfg),
		       PBFT_VOTERS(&c.cfg)->quorum, pbft_cluster_clients(&c));
	warn_heavy_voters(PBFT_VOTERS(&c.cfg));
	warn_unknown_mac(cmd, &c);
	if (!c.encrypt)
		report_error("warning: keys and values travel in plaintext, because the file has %s",
			     c.has_encrypt ? "Encrypt = no" : "no Encrypt line; " PBFT_ADD_ENCRYPT);
	pbft_cluster_free(&c);
	return EXIT_OK;
}

const struct command cmd_check = {
	.name = "check",
	.args = "[CLUSTERFILE]",
	.summary = "Check a cluster file; does not need the kernel module.",
	.help =
	"Prints the file and line of the first error. The default file is $PBFT_CLUSTER,\n"
	"else " PBFT_CONF_DIR "/cluster.conf.\n",
	.run = run,
};
