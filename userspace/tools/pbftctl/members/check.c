// SPDX-License-Identifier: GPL-2.0
/* pbftctl check: validates a cluster file or a card, and describes it. It needs no kernel module. */
#include "control.h"
#include "show_roles.h"
#include "tools/pbftctl/config/owner.h"

static int check_card(const struct command *cmd, const char *path)
{
	char endpoint[PBFT_ENDPOINT_TEXT_LEN], key[PBFT_KEY_TEXT_LEN + 1];
	struct json_object *o, *list;
	struct pbft_card card;

	if (load_card(cmd, &card, path))
		return EXIT_FAILED;
	pbft_key_to_text(key, card.admin);
	if (!wants_json) {
		printf("%s: the card of %s, whose administrator has the key %s\n", path, card.name, key);
		for (u32 i = 0; i < card.n_machines; i++)
			printf("machine %s\n", pbft_node_endpoint(endpoint, &card.machine[i]));
		return EXIT_OK;
	}
	o = json_object_new_object();
	list = json_object_new_array();
	put_string(o, "name", card.name);
	put_string(o, "sign_key", key);
	put_json(o, "machines", list);
	for (u32 i = 0; i < card.n_machines; i++)
		json_object_array_add(list, json_object_new_string(pbft_node_endpoint(endpoint, &card.machine[i])));
	print_json(o);
	return EXIT_OK;
}

static void report(const struct command *cmd, const struct pbft_cluster *c,
		   const struct pbft_members *m, const char *path, bool has_all_rules)
{
	if (wants_json) {
		struct json_object *o = cluster_json(c);

		put_control(o, c);
		put_bool(o, "roles_complete", m->now && has_all_rules);
		if (m->now)
			put_roles(o, m);
		print_json(o);
	} else {
		describe_file(c, m, path, has_all_rules);
		if (m->now && c->admins[0].name[0])
			puts("Compare the fingerprint with each of the other organisations, not only with the coordinator.");
	}
	fflush(stdout);
	warn_of_file(cmd, c);
}

static int run(const struct command *cmd, int argc, char **argv)
{
	struct pbft_members m = {};
	const char *path = NULL, *snapshot = NULL;
	const struct opt opts[] = { { .name = "restore", .value = &snapshot } };
	struct pbft_cluster c;
	char err[512];
	int rc;

	if (parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &path, 0, 1))
		return EXIT_USAGE;
	if (path && names_card(path))
		return check_card(cmd, path);
	path = pbft_find_cluster(path, "CLUSTERFILE", err, sizeof(err));
	if (!path)
		return usage_error(cmd, "%s", err);
	if (load_cluster(cmd, &c, path))
		return EXIT_FAILED;
	rc = examine_file(cmd, &c, &m, path, snapshot);
	if (!rc)
		report(cmd, &c, &m, path, snapshot || !pbft_digest_is_set(&c.restored.snapshot));
	pbft_members_free(&m);
	pbft_cluster_free(&c);
	return rc;
}

const struct command cmd_check = {
	.name = "check",
	.args = "[CLUSTERFILE|CARD] [--restore SNAPSHOT]",
	.summary = "Check a cluster file, and say who controls the cluster.",
	.help =
	"Prints the file and line of the first error. The default file is $PBFT_CLUSTER,\n"
	"else " PBFT_CONF_DIR "/cluster.conf.\n"
	"  --restore SNAPSHOT  the snapshot with which a founding file begins, which has\n"
	"                      the rules of its roles\n",
	.run = run,
};
