/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The cluster file: INI in the manner of WireGuard's, the same on every machine
 * and without secrets.
 *
 *	[Cluster]
 *	Id = 0x1f2e3d4c5b6a7988		# 64 bits, not 0
 *	Epoch = 1			# default 1
 *	FaultModel = byzantine		# or crash
 *	Faults = 1			# default (n - 1) / 3
 *	Mac = siphash128		# default; or one of the crypto API
 *	Mtu = 1400			# bytes of UDP payload
 *	CheckpointInterval = 64
 *	Window = 256
 *	Pipeline = 4
 *	BatchMax = 64
 *	BatchBytes = 32768
 *	InlineMax = 1024
 *	Timeout = 1s			# ns, us, ms, s, min
 *	TimeoutMax = 60s
 *	StatusInterval = 100ms
 *	Heartbeat = 500ms
 *	ClockSkew = 60s			# 0: any
 *	Recovery = 0			# in this time every replica recovers once; 0: never
 *	ReadOnly = no			# yes: reads need no order, all else a quorum's replies
 *	Turn = 0			# checkpoint intervals until the next replica proposes
 *	OpenClients = no		# yes: clients that nobody has registered are served
 *
 *	[Replica]			# once for each, ids 0..n-1
 *	Id = 0
 *	PublicKey = <base64>
 *	Endpoint = 10.0.0.1:7000	# or [fd00::1]:7000; one family for all
 *	Weight = 1
 *
 *	[Client]
 *	Id = 100			# 64..0x7fffffff
 *	PublicKey = <base64>
 *
 * A file with [Admin] sections is that of a cluster that can change itself: pbft-cluster(5) has its
 * other keys.
 *
 * Unknown sections and keys, repeated keys, duplicate ids, keys or endpoints,
 * gaps in the replica ids are errors that name file and line.
 */
#ifndef PBFT_LIB_CONFIG_CLUSTER_H
#define PBFT_LIB_CONFIG_CLUSTER_H

#include <linux/limits.h>
#include <pbft/cluster.h>
#include <stdio.h>
#include <sys/socket.h>
#include "core/core.h"
#include "core/base/relay_ids.h"
#include "lib/util/number.h"

#define PBFT_ADMINS_MAX	16
/* A member's daemon speaks in the log as the client with this id plus its serial. */
#define PBFT_MEMBER_IDS	0x7fff0000u

/*
 * A voter votes on the store's limit as a client of its own. The id changes with the epoch, so that
 * a Byzantine voter cannot spoil the session of the machine that takes its place.
 */
#define PBFT_LIMIT_IDS	0x7ffd0000u

static inline bool pbft_is_limit_id(u32 client)
{
	return client - PBFT_LIMIT_IDS <= 0xffff;
}

static inline u32 pbft_limit_id(u32 epoch, u32 voter)
{
	return PBFT_LIMIT_IDS + (u16)(epoch * PBFT_N_MAX + voter);
}

struct pbft_node {
	u32 id;
	u8 public_key[32];
	struct sockaddr_storage endpoint;	/* replicas; family 0: none */
	socklen_t endpoint_len;
	u8 sign_key[32];	/* members and administrators */
	u32 serial;		/* members: it stays when the id changes, and no other ever has it */
	u64 removed;		/* clients: by this batch; its key lingers. 0: it is not */
	bool relay;		/* clients: it has the key of a voter, and stands in no file */
};

struct pbft_cluster {
	struct pbft_config cfg;	/* self and genesis unset; defaults filled in; clients_max set */
	char mac[64];
	u32 mtu;
	u64 recovery;		/* ns; 0: never */
	u32 open_clients;
	u32 n_replicas;
	struct pbft_node replicas[PBFT_N_MAX];	/* by id; standbys follow the voters */
	u32 n_clients;
	struct pbft_node *clients;	/* by id, ascending; speakers and relays among them */
	bool limit_clients;	/* the replica has the clients that vote on the limit */

	u32 n_admins;		/* 0: the cluster cannot change itself, and the next six are 0 */
	struct pbft_node admins[PBFT_ADMINS_MAX];
	u32 approvals;
	u32 n_standbys;
	u32 change, serials;	/* the last numbers that were given out */
	u64 replace_after;	/* ns; 0: never */

	char path[PATH_MAX];	/* of the file; empty: there is none */
};

/* Voters and standbys. */
static inline u32 pbft_cluster_members(const struct pbft_cluster *c)
{
	return c->n_replicas + c->n_standbys;
}

/* Return 0, or -errno with a sentence naming file and line in @err. */
int pbft_cluster_load(struct pbft_cluster *c, const char *path, char *err,
		      size_t errlen);
/* The same from memory, @name standing for the file in errors (also fuzzed). */
int pbft_cluster_parse(struct pbft_cluster *c, const char *name,
		       const char *text, char *err, size_t errlen);
void pbft_cluster_free(struct pbft_cluster *c);
/* One key of [Cluster]; whether it fits the others is not looked at. Returns likewise. */
int pbft_cluster_set(struct pbft_cluster *c, const char *key, const char *value, char *err,
		     size_t errlen);
/* For the parser: check what goes with [Admin], and add speakers and relays. Returns likewise. */
int pbft_cluster_complete(struct pbft_cluster *c, char *err, size_t errlen);
/* A copy by way of its text, so it has passed every check. For pbft_cluster_close(). Likewise. */
int pbft_cluster_copy(struct pbft_cluster **copy, const struct pbft_cluster *c, char *err, size_t errlen);
/* Write @c to @path if that is an earlier file of its cluster. Return 1 if so, else 0 or -errno. */
int pbft_cluster_update(const struct pbft_cluster *c, const char *path);

const struct pbft_node *pbft_cluster_client(const struct pbft_cluster *c, u32 id);
/* The node, replica or client, that owns a public key; NULL if none does. */
const struct pbft_node *pbft_cluster_by_key(const struct pbft_cluster *c,
					    const u8 public_key[32]);

/* Likewise, in a file with [Admin]. */
const struct pbft_node *pbft_cluster_admin(const struct pbft_cluster *c, const u8 sign_key[32]);
const struct pbft_node *pbft_cluster_member(const struct pbft_cluster *c, const u8 sign_key[32]);
const struct pbft_node *pbft_cluster_serial(const struct pbft_cluster *c, u32 serial);
/* The member that speaks as @client. */
const struct pbft_node *pbft_cluster_member_of_client(const struct pbft_cluster *c, u32 client);
/* How many clients are served, without speakers and relays. */
u32 pbft_cluster_clients(const struct pbft_cluster *c);
/* Of what a replica tells, which knows no [Admin]: is it from a file with one? */
bool pbft_cluster_has_member_clients(const struct pbft_cluster *c);
/* The client as which voter @id relays for open clients. */
u32 pbft_cluster_relay(const struct pbft_cluster *c, u32 id);
/* Netlink knows no OpenClients. Find it out by the clients. */
void pbft_cluster_find_relays(struct pbft_cluster *c);
/* Is a client registered with an id for which pbft_is_limit_id() is true? */
bool pbft_cluster_uses_limit_ids(const struct pbft_cluster *c);
/* Can the clients that vote on the store's limit be added to a running replica of @c? */
bool pbft_cluster_allows_limit_clients(const struct pbft_cluster *c);
/* Add them. Return 0, -EOPNOTSUPP if that is not possible, or -ENOMEM. */
int pbft_cluster_add_limit_clients(struct pbft_cluster *c);
/* Remove them from the configuration that a replica has reported. */
void pbft_cluster_hide_limit_clients(struct pbft_cluster *c);
/* For qsort(). */
int pbft_node_by_id(const void *a, const void *b);

#define PBFT_LIVE_TEXT	"a file with an [Admin] is read when pbftd starts, and changed by pbftctl change"

/* As pbft_cluster_hides(), for the keys that @new adds, and without the private key of @self. */
int pbft_cluster_still_hides(const struct pbft_cluster *old, const struct pbft_cluster *new,
			     u32 self, char *err, size_t errlen);

/* May replica @self go from @old to @new while it is up? 0, or -EBUSY with a sentence in @err. */
int pbft_cluster_fixed(const struct pbft_cluster *old, const struct pbft_cluster *new, u32 self,
		       char *err, size_t errlen);

/*
 * Write a cluster file that pbft_cluster_parse() reads back to the same. The text is part of the
 * replicated state, so it is the same in all releases: a new key is left out while it has its default.
 */
void pbft_cluster_print(FILE *f, const struct pbft_cluster *c);
/* The same in memory, for free(). NULL: there is none. */
char *pbft_cluster_text(const struct pbft_cluster *c);

/* Room for any numeric endpoint, its link, brackets, port and NUL. */
#define PBFT_ENDPOINT_TEXT_LEN	80

/* "10.0.0.1:7000" or "[fd00::1]:7000", numeric only. Return NULL or what is wrong. */
const char *pbft_endpoint_from_text(struct sockaddr_storage *addr,
				    socklen_t *len, const char *text);
/* Of what the kernel tells, also "[fe80::1%eth0]:7000". */
void pbft_endpoint_to_text(char text[PBFT_ENDPOINT_TEXT_LEN],
			   const struct sockaddr_storage *addr);

/* "replica 3", "replicas 1, 2 and 3": a bit of @set for each. Return @text. */
#define PBFT_REPLICAS_TEXT_LEN	264
const char *pbft_replicas_to_text(char text[PBFT_REPLICAS_TEXT_LEN], u64 set);

#endif /* PBFT_LIB_CONFIG_CLUSTER_H */
