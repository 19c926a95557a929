// SPDX-License-Identifier: GPL-2.0
#include <inttypes.h>

#include "control.h"
#include "lib/config/setting.h"
#include "show_roles.h"
#include "tools/pbftctl/backup/database.h"

#define COLUMNS	100

struct key_text {
	char s[PBFT_KEY_TEXT_LEN + 1];
};

static struct key_text key_text(const u8 key[32])
{
	struct key_text text;

	pbft_key_to_text(text.s, key);
	return text;
}

struct node_label label_of(const char *kind, const struct pbft_node *node)
{
	struct node_label label;

	snprintf(label.s, sizeof(label.s), node->name[0] ? "%s %u (%s)" : "%s %u", kind, node->id,
		 node->name);
	return label;
}

void print_control(const struct pbft_cluster *c)
{
	if (pbft_digest_is_set(&c->fingerprint))
		printf("fingerprint %s\n", pbft_digest_text(&c->fingerprint).s);
	printf("%u of %u administrators must sign a change:\n", c->approvals, c->n_admins);
	for (const struct pbft_node *a = c->admins; a < c->admins + c->n_admins; a++)
		printf("  %s, with the key %s\n", label_of("admin", a).s, key_text(a->sign_key).s);
}

void put_control(struct json_object *o, const struct pbft_cluster *c)
{
	struct json_object *list = json_object_new_array();

	put_digest(o, "fingerprint", &c->fingerprint);
	put_u64(o, "approvals", c->approvals);
	put_json(o, "administrators", list);
	for (const struct pbft_node *a = c->admins; a < c->admins + c->n_admins; a++) {
		struct json_object *admin = json_object_new_object();

		put_u64(admin, "id", a->id);
		put_string(admin, "name", a->name);
		put_string(admin, "sign_key", key_text(a->sign_key).s);
		json_object_array_add(list, admin);
	}
	put_string(o, "first_service", c->service);
	put_restored(o, &c->restored);
}

/* Return the bitmap of the @count @nodes that belong to the owner of node @i. */
static u64 of_same_owner(const struct pbft_node *nodes, u32 count, u32 i)
{
	u64 set = 0;

	for (u32 j = 0; nodes[i].name[0] && j < count; j++)
		set |= (u64)!strcasecmp(nodes[i].name, nodes[j].name) << j;
	return set;
}

/* Among organisations, all keys without an owner may be those of one of them. */
static void warn_of_unowned_keys(const struct command *cmd, const struct pbft_cluster *c)
{
	u32 named = 0, unowned = 0;

	for (u32 i = 0; i < c->n_admins; i++)
		named += !!c->admins[i].name[0];
	for (u32 i = 0; i < c->n_replicas; i++)
		unowned += !c->replicas[i].name[0];
	if (named < 2)
		return;
	if (unowned || named < c->n_admins)
		failed(cmd, "warning: no organisation owns %u of the administrators and %u of the voters, so find out who has their keys",
		       c->n_admins - named, unowned);
	if (2 * c->approvals <= c->n_admins)
		failed(cmd, "warning: a change needs only %u of the %u administrators, which is no majority",
		       c->approvals, c->n_admins);
}

static bool is_organisation(const struct pbft_cluster *c, const char *name)
{
	for (u32 i = 0; *name && i < c->n_admins; i++)
		if (!strcasecmp(c->admins[i].name, name))
			return true;
	return false;
}

static void warn_of_borrowed_roles(const struct command *cmd, const struct pbft_cluster *c)
{
	for (const struct pbft_node *n = c->clients; n < c->clients + c->n_clients; n++)
		if (pbft_cluster_is_founding(c) && is_organisation(c, n->role) && strcmp(n->name, n->role))
			failed(cmd, "warning: %s has the rights of the organisation %s", label_of("client", n).s,
			       n->role);
}

void warn_of_owners(const struct command *cmd, const struct pbft_cluster *c)
{
	const struct pbft_voters *v = PBFT_VOTERS(&c->cfg);
	u64 set;

	warn_of_unowned_keys(cmd, c);
	warn_of_borrowed_roles(cmd, c);
	for (u32 i = 0; i < c->n_replicas; i++) {
		set = of_same_owner(c->replicas, c->n_replicas, i);
		if (set && __ffs64(set) == i && pbft_weight(v, set) > v->byzantine)
			failed(cmd, "warning: the others must trust %s: its voters weigh %u, and the cluster tolerates dishonest voters that weigh %u",
			       c->replicas[i].name, pbft_weight(v, set), v->byzantine);
	}
	for (u32 i = 0; i < c->n_admins; i++) {
		set = of_same_owner(c->admins, c->n_admins, i);
		if (!set || __ffs64(set) != i)
			continue;
		if (hweight64(set) >= c->approvals)
			failed(cmd, "warning: %s alone can sign any change", c->admins[i].name);
		else if (c->n_admins - hweight64(set) < c->approvals)
			failed(cmd, "warning: %s alone can block every change", c->admins[i].name);
	}
}

/* ---- a whole cluster file -------------------------------------------------------------- */

static int take_saved_rules(const struct command *cmd, const struct pbft_cluster *c,
			    struct pbft_members *m, const char *snapshot)
{
	struct pbft_snap_info info = {};
	int rc;

	if (!pbft_cluster_is_founding(c) || !pbft_digest_is_set(&c->restored.snapshot))
		return usage_error(cmd, "--restore needs a founding file from pbftctl init --from");
	rc = verify_snapshot(cmd, snapshot, NULL, &info);
	if (!rc && !pbft_digest_eq(&info.id, &c->restored.snapshot))
		rc = failed(cmd, "%s is snapshot %.8s, but the cluster begins with snapshot %.8s",
			    snapshot, pbft_digest_text(&info.id).s,
			    pbft_digest_text(&c->restored.snapshot).s);
	swap(m->rules, info.members.rules);
	pbft_snap_info_free(&info);
	return rc;
}

int examine_file(const struct command *cmd, struct pbft_cluster *c, struct pbft_members *m,
		 const char *path, const char *snapshot)
{
	char why[PBFT_REFUSAL_MAX] = "out of memory";
	const int rc = snapshot ? take_saved_rules(cmd, c, m, snapshot) : 0;

	if (rc || !pbft_cluster_is_founding(c))
		return rc;
	if (pbft_members_of_file(m, c, why) || pbft_members_found(m, NULL, why))
		return failed(cmd, "%s: %s", path, why);
	c->fingerprint = m->now->fingerprint;
	return 0;
}

static void print_start(const struct pbft_cluster *c)
{
	const struct pbft_restored *r = &c->restored;

	if (c->service[0])
		printf("the first service is %s\n", c->service);
	if (!pbft_digest_is_set(&r->snapshot))
		return;
	printf("the first state, with the rules of its roles, is the snapshot %s\n",
	       pbft_digest_text(&r->snapshot).s);
	if (pbft_digest_is_set(&r->from))
		printf("  of the cluster with the fingerprint %s\n", pbft_digest_text(&r->from).s);
	printf("  %s\n", r->confirmed ? "said to be signed by a quorum of that cluster, which join --restore checks" :
					"UNCONFIRMED: no quorum has signed it, so it may be forged");
	printf("  restored at %s, above revision %" PRIu64 " and client %u\n",
	       r->time ? timestamp_text(r->time).s : "its own time", r->revision, r->last_client);
}

static void print_machines(const struct pbft_cluster *c)
{
	char endpoint[PBFT_ENDPOINT_TEXT_LEN];

	for (const struct pbft_node *m = c->replicas; m < c->replicas + pbft_cluster_members(c); m++) {
		pbft_node_endpoint(endpoint, m);
		if (m->id < c->n_replicas)
			printf("%s votes at %s, with weight %u\n", label_of("replica", m).s, endpoint,
			       c->cfg.weight[m->id] ?: 1);
		else
			printf("%s stands by at %s\n", label_of("replica", m).s, endpoint);
		printf("  keys %s %s\n", key_text(m->public_key).s, key_text(m->sign_key).s);
	}
}

static void print_clients(const struct pbft_cluster *c, const struct pbft_members *m,
			  bool has_all_rules)
{
	for (const struct pbft_node *n = c->clients; n < c->clients + c->n_clients; n++) {
		const struct pbft_role *role = pbft_rules_role(m->rules, n->id);

		if (n->relay || pbft_cluster_member_of_client(c, n->id))
			continue;
		printf("%s, with the key %s", label_of("client", n).s, key_text(n->public_key).s);
		if (n->removed)
			puts(", is revoked");
		else if (m->now && role)
			printf(", has the role %s\n", role->name);
		else
			puts(m->now ? ", may read and write everything" : "");
	}
	if (c->open_clients)
		puts("anybody may use the service without being registered, because of OpenClients");
	if (m->now)
		print_roles(m, has_all_rules);
	else
		puts("the roles of these clients are in the cluster: pbftctl members shows them");
}

static void print_settings(const struct pbft_cluster *c)
{
	char text[PBFT_VALUE_TEXT_LEN];
	int column = printf("settings:");

	for_each_setting(k) {
		const char *value = pbft_setting_text(text, k, c);

		if (column + strlen(k->name) + strlen(value) + 2 > COLUMNS)
			column = printf("\n ") - 1;
		column += printf(" %s=%s", k->name, value);
	}
	putchar('\n');
}

void describe_file(const struct pbft_cluster *c, const struct pbft_members *m, const char *path,
		   bool has_all_rules)
{
	printf("%s: cluster 0x%016" PRIx64 ", epoch %u: %u replicas, %s, quorum %u, %u clients\n", path,
	       c->cfg.cluster, c->cfg.epoch, c->cfg.n, SURVIVED(&c->cfg), PBFT_VOTERS(&c->cfg)->quorum,
	       pbft_cluster_clients(c));
	if (!c->n_admins) {
		puts("no administrators and no roles: each client may read and write everything");
		return;
	}
	if (!pbft_cluster_is_founding(c) && pbft_digest_is_set(&c->fingerprint))
		puts("this is no founding file, so it only claims its fingerprint, which does not cover what follows");
	print_control(c);
	print_machines(c);
	print_clients(c, m, has_all_rules);
	print_start(c);
	print_settings(c);
}

static void warn_heavy_voters(const struct command *cmd, const struct pbft_voters *v)
{
	for (u32 i = 0; i < v->n; i++)
		if (pbft_has_survivor(v, BIT_ULL(i)))
			failed(cmd, "the cluster does not survive the failure of replica %u: it weighs %u, and Faults (the weight that may fail) is %u",
			       i, v->weight[i], v->faults);
}

void warn_of_file(const struct command *cmd, const struct pbft_cluster *c)
{
	warn_heavy_voters(cmd, PBFT_VOTERS(&c->cfg));
	warn_of_owners(cmd, c);
	warn_unknown_mac(cmd, c);
	if (!c->encrypt)
		report_error("warning: keys and values travel in plaintext, because the file has %s",
			     c->has_encrypt ? "Encrypt = no" : "no Encrypt line; " PBFT_ADD_ENCRYPT);
}
