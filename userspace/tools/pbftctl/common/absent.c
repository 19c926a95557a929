// SPDX-License-Identifier: GPL-2.0
/* pbftctl: explains why a command finds no replica on this machine, and where to run it instead. */
#include <glob.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/cli/machine_names.h"
#include "pbftctl.h"

#define ELSEWHERE	"this command runs on a replica's machine"

struct installed {
	char name[PBFT_NAME_MAX + 1];	/* empty if there is none */
	bool in_kernel;
};

/* Find the replica @name among those that have their files here, or else any of them. */
static struct installed find_installed(const char *name)
{
	struct installed best = { 0 };
	glob_t found;

	if (glob(PBFT_CONF_DIR "/*.conf", 0, NULL, &found))
		return best;
	for (size_t i = 0; i < found.gl_pathc; i++) {
		char *own = found.gl_pathv[i] + sizeof(PBFT_CONF_DIR), key[PATH_MAX];
		struct stat sb;

		*strrchr(own, '.') = 0;
		snprintf(key, sizeof(key), PBFT_CONF_DIR "/%s.key", own);
		if (stat(key, &sb) || (best.name[0] && (!name || strcmp(name, own))))
			continue;
		snprintf(best.name, sizeof(best.name), "%s", own);
		/* The units decide by the same rule: see pbft-generator. */
		best.in_kernel = !sb.st_uid;
	}
	globfree(&found);
	return best;
}

/* If @name is the machine or the id of a member in the default cluster file, set @host to its host. */
static bool find_host(const char *name, char host[PBFT_ENDPOINT_TEXT_LEN])
{
	char err[1024];
	const char *path = name ? pbft_find_cluster(NULL, "", err, sizeof(err)) : NULL;
	const struct pbft_node *node;
	struct pbft_cluster *c;
	struct stat sb;
	u64 id;

	if (!path || stat(path, &sb) || !S_ISREG(sb.st_mode) || pbft_cluster_open(&c, path, NULL, 0))
		return false;
	node = pbft_number_from_text(&id, name, pbft_cluster_members(c) - 1) ? &c->replicas[id] :
	       find_machine(c, name, ANY_MEMBER, err, sizeof(err));
	if (node) {
		pbft_node_endpoint(host, node);
		*(strrchr(host, ':') ?: host) = 0;
	}
	pbft_cluster_close(c);
	return node;
}

bool is_machine(const char *name)
{
	char host[PBFT_ENDPOINT_TEXT_LEN];

	return find_host(name, host);
}

static bool is_for_kernel(const struct command *cmd)
{
	return cmd == &cmd_setconf || cmd == &cmd_up || cmd == &cmd_del;
}

int replica_absent(const struct command *cmd, const char *name, const char *module_error)
{
	const struct installed here = find_installed(name);
	const bool meant = here.name[0] && (!name || !strcmp(name, here.name));
	const char *rest = strcmp(cmd->name, "snapshot save") ? "..." : "- >FILE";
	char host[PBFT_ENDPOINT_TEXT_LEN];

	if (module_error && (meant ? here.in_kernel : is_for_kernel(cmd)))
		return failed(cmd, "this command needs a replica in this machine's kernel, but %s A userspace replica is named by the path of its database, such as ./db",
			      module_error);
	if (meant)
		return failed(cmd, "the replica %s is installed on this machine, but does not run or belongs to another user: try as root, and see \"systemctl status pbft@%s\"",
			      here.name, here.name);
	if (here.name[0])
		return failed(cmd, ELSEWHERE ", and takes the replica's name there, not a machine or an id: this machine has no replica %s, but has %s",
			      name, here.name);
	if (find_host(name, host))
		return failed(cmd, ELSEWHERE ", and takes the replica's name there, which join sets to r: run \"ssh %s pbftctl %s r %s\"",
			      host, cmd->name, rest);
	return failed(cmd, ELSEWHERE ", and no replica%s%s is found here: run it there, or name a userspace replica by the path of its database, such as ./db; cluster, doctor and members also work elsewhere, without a NAME: beside ./cluster, or with -c FILE and -k FILE",
		      name ? " " : "", name ?: "");
}
