// SPDX-License-Identifier: GPL-2.0
/* The names of clients. Only cluster files have them; replicas and signed changes have ids. */
#include <inttypes.h>

#include "store/state.h"
#include "pbftctl.h"

int find_client(const struct command *cmd, const struct pbft_cluster *c, const char *name, u64 *id)
{
	*id = 0;
	for (const struct pbft_node *n = c->clients; n < c->clients + c->n_clients; n++) {
		if (n->removed || strcmp(n->name, name))
			continue;
		if (*id)
			return failed(cmd, "the clients %" PRIu64 " and %u both have the name %s: give the id", *id,
				      n->id, name);
		*id = n->id;
	}
	return *id ? 0 : failed(cmd, "%s is not an id, and no client in the cluster file has that name; \"pbftctl members\" shows the names, and updates the file",
				name);
}

void load_client_names(struct pbft_cluster *c, const char *instance)
{
	char path[PATH_MAX + 32], err[512];

	snprintf(path, sizeof(path), "%s/" PBFT_MEMBERS_DIR "/cluster.conf", database_path(instance));
	if (pbft_cluster_load(c, path, err, sizeof(err)))
		*c = (struct pbft_cluster){ 0 };
}
