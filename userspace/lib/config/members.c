// SPDX-License-Identifier: GPL-2.0
/* Additional checks and implicit clients for a cluster file with [Admin] or OpenClients. */
#include <errno.h>

#include "lib/crypto/crypto.h"
#include "setting.h"

#define wrong(...)	(snprintf(err, errlen, __VA_ARGS__), -EINVAL)

static const u8 no_key[32];

static int check_fixed(const struct pbft_cluster *c, char *err, size_t errlen)
{
	const struct pbft_setting_info *voters = pbft_setting_by_name("Voters");

	for_each_setting(k)
		if (k->flags & PBFT_SF_ADMIN && (k == voters ? c->n_standbys : pbft_setting_value(k, c)))
			return wrong("%s needs an [Admin] section", k->name);
	for (u32 i = 0; i < c->n_clients; i++)
		if (c->clients[i].removed)
			return wrong("client %u: Removed needs an [Admin] section", c->clients[i].id);
	return 0;
}

static int check_admins(const struct pbft_cluster *c, char *err, size_t errlen)
{
	if (!c->approvals || c->approvals > c->n_admins)
		return wrong("Approvals must be from 1 to the number of administrators, %u", c->n_admins);
	for (u32 i = 0; i < c->n_admins; i++)
		if (pbft_cluster_admin(c, c->admins[i].sign_key) != &c->admins[i])
			return wrong("admin %u has the SignKey of another one", c->admins[i].id);
	return 0;
}

static int check_members(struct pbft_cluster *c, char *err, size_t errlen)
{
	for (u32 i = 0; i < pbft_cluster_members(c); i++) {
		struct pbft_node *node = &c->replicas[i];

		if (!memcmp(node->sign_key, no_key, sizeof(no_key)))
			return wrong("replica %u has no SignKey: pbftctl pubkey --sign prints it", i);
		if (pbft_cluster_member(c, node->sign_key) != node)
			return wrong("replica %u has the SignKey of another one", i);
		node->serial = node->serial ?: i + 1;
		if (pbft_cluster_serial(c, node->serial) != node)
			return wrong("replica %u has the Serial of another one", i);
		c->serials = max(c->serials, node->serial);
	}
	if (c->serials > PBFT_CLIENT_ID_MAX - PBFT_MEMBER_IDS)
		return wrong("a Serial is at most %u", PBFT_CLIENT_ID_MAX - PBFT_MEMBER_IDS);
	for (u32 i = 0; i < c->n_clients; i++) {
		const u32 id = c->clients[i].id;

		if (id >= PBFT_MEMBER_IDS)
			return wrong("client %u: the ids from %u on are reserved for members", id, PBFT_MEMBER_IDS);
	}
	return 0;
}

bool pbft_is_client_name(const char *name)
{
	static const char allowed[] = "._-abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
	const size_t len = strspn(name, allowed);

	return !name[len] && len <= PBFT_CLIENT_NAME_MAX && strspn(name, allowed + 3);
}

bool pbft_names_client(const char *word)
{
	u64 id;

	return pbft_is_client_name(word) && !pbft_number_from_text(&id, word, U64_MAX);
}

int pbft_node_by_id(const void *a, const void *b)
{
	const struct pbft_node *x = a, *y = b;

	return x->id < y->id ? -1 : x->id > y->id;
}

static void add_member_clients(struct pbft_cluster *c)
{
	for (u32 i = 0; i < pbft_cluster_members(c); i++) {
		struct pbft_node *client = &c->clients[c->n_clients++];

		client->id = PBFT_MEMBER_IDS + c->replicas[i].serial;
		memcpy(client->public_key, c->replicas[i].public_key, sizeof(client->public_key));
	}
}

static int complete_members(struct pbft_cluster *c, char *err, size_t errlen)
{
	enum pbft_mac_kind mac;
	int rc;

	if (!c->n_admins)
		return check_fixed(c, err, errlen);
	if (!pbft_mac_by_name(&mac, c->mac))
		return wrong("with an [Admin] section, daemons act as clients, which support only " PBFT_MAC_NAMES);
	if (c->replace_after && c->replace_after / 4 < max(c->cfg.t_base, c->cfg.t_heartbeat))
		return wrong("ReplaceAfter must be 0, or at least four times Timeout and Heartbeat");
	if (c->n_clients + pbft_cluster_members(c) > PBFT_CLUSTER_CLIENTS_MAX)
		return wrong("clients and members together are at most %u", PBFT_CLUSTER_CLIENTS_MAX);
	rc = check_admins(c, err, errlen) ?: check_members(c, err, errlen);
	if (!rc)
		add_member_clients(c);
	return rc;
}

u32 pbft_cluster_relay(const struct pbft_cluster *c, u32 id)
{
	return PBFT_RELAYS + (c->n_admins ? c->replicas[id].serial : id + 1);
}

static int add_relays(struct pbft_cluster *c, char *err, size_t errlen)
{
	enum pbft_mac_kind mac;

	if (!c->open_clients)
		return 0;
	if (!pbft_mac_by_name(&mac, c->mac))
		return wrong("with OpenClients, daemons act as clients, which support only " PBFT_MAC_NAMES);
	if (c->n_clients + c->n_replicas > PBFT_CLUSTER_CLIENTS_MAX)
		return wrong("with OpenClients, each voter takes one of the %u client slots",
			     PBFT_CLUSTER_CLIENTS_MAX);
	for (u32 i = 0; i < c->n_clients; i++)
		if (pbft_is_relay(c->clients[i].id))
			return wrong("client %u: with OpenClients, the ids from %u to %u are reserved for voters",
				     c->clients[i].id, PBFT_RELAYS, PBFT_MEMBER_IDS - 1);
	for (u32 i = 0; i < c->n_replicas; i++) {
		struct pbft_node *relay = &c->clients[c->n_clients++];

		*relay = (struct pbft_node){ .id = pbft_cluster_relay(c, i), .relay = true };
		memcpy(relay->public_key, c->replicas[i].public_key, sizeof(relay->public_key));
	}
	return 0;
}

void pbft_cluster_find_relays(struct pbft_cluster *c)
{
	for (u32 i = 0; i < c->n_clients; i++) {
		struct pbft_node *node = &c->clients[i];

		node->relay = pbft_is_relay(node->id) &&
			      memcmp(node->public_key, no_key, sizeof(no_key)) &&
			      pbft_cluster_by_key(c, node->public_key)->id < PBFT_CLIENT_ID_MIN;
		c->open_clients |= node->relay;
	}
}

int pbft_cluster_complete(struct pbft_cluster *c, char *err, size_t errlen)
{
	const int rc = complete_members(c, err, errlen) ?: add_relays(c, err, errlen);

	qsort(c->clients, c->n_clients, sizeof(*c->clients), pbft_node_by_id);
	return rc;
}

static const struct pbft_node *signer(const struct pbft_node *nodes, u32 count, const u8 *sign_key)
{
	for (u32 i = 0; i < count; i++)
		if (!memcmp(nodes[i].sign_key, sign_key, sizeof(nodes[i].sign_key)))
			return &nodes[i];
	return NULL;
}

const struct pbft_node *pbft_cluster_admin(const struct pbft_cluster *c, const u8 sign_key[32])
{
	return signer(c->admins, c->n_admins, sign_key);
}

const struct pbft_node *pbft_cluster_member(const struct pbft_cluster *c, const u8 sign_key[32])
{
	return signer(c->replicas, pbft_cluster_members(c), sign_key);
}

const struct pbft_node *pbft_cluster_serial(const struct pbft_cluster *c, u32 serial)
{
	for (u32 i = 0; i < pbft_cluster_members(c); i++)
		if (c->replicas[i].serial == serial)
			return &c->replicas[i];
	return NULL;
}

const struct pbft_node *pbft_cluster_member_of_client(const struct pbft_cluster *c, u32 client)
{
	return c->n_admins && client > PBFT_MEMBER_IDS ?
	       pbft_cluster_serial(c, client - PBFT_MEMBER_IDS) : NULL;
}

u32 pbft_cluster_clients(const struct pbft_cluster *c)
{
	u32 count = 0;

	for (u32 i = 0; i < c->n_clients; i++)
		count += !c->clients[i].removed && !c->clients[i].relay &&
			 !pbft_cluster_member_of_client(c, c->clients[i].id);
	return count;
}

bool pbft_cluster_has_member_clients(const struct pbft_cluster *c)
{
	for (u32 i = c->n_clients; i-- && c->clients[i].id > PBFT_MEMBER_IDS;)
		if (!memcmp(c->clients[i].public_key, c->replicas[0].public_key, sizeof(no_key)))
			return memcmp(c->clients[i].public_key, no_key, sizeof(no_key));
	return false;
}
