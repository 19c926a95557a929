// SPDX-License-Identifier: GPL-2.0
/* The names of clients. Only cluster files have them; replicas and signed changes have ids. */
#include "lib/cli/connect.h"
#include "store/state.h"
#include "pbftctl.h"

int find_client(const struct command *cmd, const struct pbft_cluster *c, const char *name, u64 *id)
{
	struct login l = { .name = name };
	const bool found = login_by_name(&l, c);

	*id = l.id;
	return found ? 0 : failed(cmd, "%s", l.error);
}

void load_client_names(struct pbft_cluster *c, const char *instance)
{
	char path[PATH_MAX + 32], err[512];

	snprintf(path, sizeof(path), "%s/" PBFT_MEMBERS_DIR "/cluster.conf", database_path(instance));
	if (pbft_cluster_load(c, path, err, sizeof(err)))
		*c = (struct pbft_cluster){ 0 };
}
