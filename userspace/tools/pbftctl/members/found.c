// SPDX-License-Identifier: GPL-2.0
/* pbftctl found: prints the cluster file with administrators added. */
#include "change.h"
#include "lib/crypto/key_file.h"
#include "lib/membership/change.h"
#include "tools/pbftctl/config/new_cluster.h"

static int sign_key(const struct command *cmd, const struct pbft_cluster *c, const char *word,
		    struct pbft_node *node, bool replica)
{
	u8 key[32], public_key[32];
	int rc = refuse_private_key(cmd, c, word);

	if (rc)
		return rc;
	if (pbft_key_from_text(node->sign_key, word))
		return !pbft_cluster_by_key(c, node->sign_key) ? 0 :
		       failed(cmd, "a KEY is a PublicKey of the cluster file, but a SignKey is needed: pbftctl pubkey --sign prints it");
	/* Nothing but its mark can show that an administrator's file has a private key. */
	rc = load_key_by(replica ? pbft_key_load_unshared : pbft_key_load_marked, cmd, key,
			 public_key, word);
	if (!rc && replica && memcmp(public_key, node->public_key, sizeof(key)))
		rc = failed(cmd, "%s is not the key of replica %u", word, node->id);
	if (!rc && pbft_sign_key(node->sign_key, key))
		rc = failed(cmd, "out of memory");
	explicit_bzero(key, sizeof(key));
	return rc;
}

static int take_keys(const struct command *cmd, struct pbft_cluster *c, const struct values *admins,
		     const char *const *replicas)
{
	int rc = 0;

	if (c->n_admins)
		return failed(cmd, "the cluster has administrators already: see pbftctl apply");
	if (!admins->count || admins->count > PBFT_ADMINS_MAX)
		return usage_error(cmd, "--admin must be given 1 to %u times", PBFT_ADMINS_MAX);
	if (!replicas[c->n_replicas - 1] || replicas[c->n_replicas])
		return usage_error(cmd, "the cluster has %u replicas: give a KEY for each", c->n_replicas);
	for (; !rc && c->n_admins < (u32)admins->count; c->n_admins++) {
		c->admins[c->n_admins].id = c->n_admins + 1;
		rc = sign_key(cmd, c, admins->v[c->n_admins], &c->admins[c->n_admins], false);
	}
	for (u32 i = 0; !rc && i < c->n_replicas; i++)
		rc = sign_key(cmd, c, replicas[i], &c->replicas[i], true);
	c->approvals = c->n_admins / 2 + 1;
	return rc;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	const char *path = NULL, *approvals = NULL, *replicas[PBFT_N_MAX + 1] = { 0 };
	struct pbft_cluster c = { 0 }, *checked = NULL;
	char why[PBFT_REFUSAL_MAX] = "out of memory";
	struct values admins = { 0 };
	const struct opt opts[] = {
		{ .name = "cluster", .letter = 'c', .value = &path },
		{ .name = "admin", .values = &admins },
		{ .name = "approvals", .value = &approvals },
	};
	int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), replicas, 1, PBFT_N_MAX) ?:
		 find_cluster(cmd, &c, path) ?: take_keys(cmd, &c, &admins, replicas);

	if (!rc && approvals &&
	    pbft_cluster_set(&c, "Approvals", approvals, PBFT_CLUSTER_VERSION_MAX, NULL, 0))
		rc = usage_error(cmd, "--approvals %s: not a number", approvals);
	if (!rc && pbft_cluster_copy(&checked, &c, why, sizeof(why)))
		rc = failed(cmd, "%s", why);
	if (!rc)
		checked->has_encrypt = c.has_encrypt;
	rc = rc ?: print_file(cmd, "cluster_file", new_cluster_text(checked));
	pbft_cluster_close(checked);
	pbft_cluster_free(&c);
	return rc;
}

const struct command cmd_found = {
	.name = "found",
	.args = "[-c CLUSTERFILE] --admin KEY [--admin KEY]... [--approvals K] KEY...",
	.summary = "Print a cluster file with administrators, who can change the cluster.",
	.help =
	"  -c, --cluster FILE  the existing cluster file, which has no administrators\n"
	"  --admin KEY         the key of an administrator; ids are assigned in order, from 1\n"
	"  --approvals K       number of administrators who must sign a change; default: more\n"
	"                      than half\n"
	"  KEY...              the key of each replica, in order of replica id\n"
	"A KEY is the output of `pbftctl pubkey --sign`, or the path of a private key file.\n"
	"Restart the daemons one at a time with the new file, and give it to all clients.\n",
	.run = run,
};
