/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The cluster file is an INI file, similar to WireGuard's configuration. It is the same on every
 * machine, and contains no secrets.
 *
 *	[Cluster]
 *	Id = 0x1f2e3d4c5b6a7988		# 64 bits, not 0
 *	Timeout = 1s			# core/base/settings.h lists the keys
 *
 *	[Replica]			# one section for each replica, with ids 0..n-1
 *	Id = 0
 *	PublicKey = <base64>
 *	Endpoint = 10.0.0.1:7000	# or [fd00::1]:7000, or a host name; one family for all
 *	Weight = 1
 *
 *	[Client]
 *	Id = 100			# 64..0x7fffffff
 *	PublicKey = <base64>
 *
 * If the file has [Admin] sections, those administrators can change the membership while the
 * cluster runs. pbft-cluster(5) describes the additional keys for that.
 *
 * The parser rejects unknown sections and keys, repeated keys, duplicate ids, public keys or
 * endpoints, and gaps in the replica ids. Its error messages name the file and line.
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
#include "shared/crypt.h"

#define PBFT_ADMINS_MAX	16
/*
 * A member's daemon submits operations as a client, called its member client. That client's id is
 * this base plus the member's serial number.
 */
#define PBFT_MEMBER_IDS	0x7fff0000u

/*
 * Each voter votes on the store's size limit through a client of its own. The ids of these clients
 * start here. They change with each epoch, so that a Byzantine voter cannot leave a corrupt client
 * session to the voter that takes its place in the next epoch.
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

#define PBFT_HOST_MAX	127	/* bytes of a host name */
#define PBFT_CLIENT_NAME_MAX	100
#define PBFT_RETAIN_FOREVER	U64_MAX
/* Some lines are printed as comments, so that clients of earlier releases still read the file. */
#define PBFT_MARK	"#: "
/* Print such a line, unless @value is empty. */
void pbft_print_marked(FILE *f, const char *key, const char *value);
#define PBFT_ROLE_TEXT_LEN	33	/* these two include the NUL */
#define PBFT_SERVICE_TEXT_LEN	256

struct pbft_node {
	u32 id;
	u8 public_key[32];
	/* If @host is set, @endpoint has only the family and the port: see resolve.h. */
	char host[PBFT_HOST_MAX + 1];
	struct sockaddr_storage endpoint;	/* only for replicas; family 0 means no endpoint */
	socklen_t endpoint_len;
	u8 sign_key[32];	/* Ed25519 public key; only for members and administrators */
	/*
	 * A member's permanent number. It is never reused, and stays when the member's id changes.
	 */
	u32 serial;
	/*
	 * For a client, the batch that revoked it, or 0. The key of a revoked client is kept for
	 * another 2 * Window batches, because after a power cut the voters may have to verify the
	 * MACs of its requests in uncommitted batches again.
	 */
	u64 removed;
	/* Of a client, or of the owner of a member or administrator; may be empty or repeated. */
	char name[PBFT_CLIENT_NAME_MAX + 1];
	/*
	 * Only in a founding file: the client's role, and the rules that the founding gives that
	 * role, as lines "ACCESS PREFIX". A client without a role is unrestricted.
	 */
	char role[PBFT_ROLE_TEXT_LEN], allow[96];
	/*
	 * This is the client through which a voter submits the requests of unregistered (open)
	 * clients. It uses the voter's key, and the cluster file does not list it.
	 */
	bool relay;
};

/* The state with which a restored cluster has begun. Otherwise it is all zero. */
struct pbft_restored {
	struct pbft_digest snapshot;
	struct pbft_digest from;	/* the saved cluster's fingerprint, or zero */
	bool confirmed;			/* a quorum of that cluster has signed the snapshot */
	u64 time, revision;		/* see struct pbft_restore_opts */
	u32 last_client;		/* no later client gets an id up to this one by itself */
};

struct pbft_cluster {
	/*
	 * The protocol's settings, with defaults filled in and clients_max set. The fields self and
	 * genesis are not set, because they differ between replicas.
	 */
	struct pbft_config cfg;
	char mac[64];
	u32 encrypt;
	bool has_encrypt;	/* the file has an Encrypt line; the printer omits "Encrypt = no" */
	u32 mtu;
	u64 recovery;		/* interval of proactive recovery, in ns; 0: never */
	u32 open_clients;
	/* This has no effect, but a stored file is printed with it. It is 0 if it is not set. */
	u32 state_format;
	u32 n_replicas;
	struct pbft_node replicas[PBFT_N_MAX];	/* by id; standbys follow the voters */
	u32 n_clients;
	/*
	 * Sorted by id. It includes the implicit clients through which the daemons submit their own
	 * operations and those of open clients.
	 */
	struct pbft_node *clients;
	/*
	 * True if @clients includes the implicit clients through which the voters' daemons vote on
	 * the store's size limit.
	 */
	bool limit_clients;

	/*
	 * The number of administrators. If it is 0, the membership is static and the next seven
	 * fields are 0.
	 */
	u32 n_admins;
	struct pbft_node admins[PBFT_ADMINS_MAX];
	u32 approvals;
	u32 n_standbys;
	/*
	 * The number of the last membership change, and the last serial number given to a member.
	 */
	u32 change, serials;
	/* A standby replaces a voter that has been missing for this long, in ns; 0: never. */
	u64 replace_after;
	u64 retain;		/* how long mvcc keeps its history, in ns; 0: each daemon's --retain */

	/* These never change after the founding, and need administrators too. */
	struct pbft_digest fingerprint;		/* see lib/ledger/roster.h; zero: unknown */
	char service[PBFT_SERVICE_TEXT_LEN];	/* the first value of pbftd --service, or empty */
	struct pbft_restored restored;

	/*
	 * Path of the cluster file, kept so that the file can be rewritten after a membership
	 * change. Empty if the cluster has no [Admin], or was not loaded from a file.
	 */
	char path[PATH_MAX];
	/* Who is told when the file is rewritten, and until when a failure is not reported again. */
	void (*on_save)(int err, const char *message);
	u64 quiet_until;
};

/* Return the size of the longest message, with its MACs, that fits in one datagram. */
static inline u32 pbft_cluster_msg_max(const struct pbft_cluster *c)
{
	return pbft_datagram_capacity(c->mtu, c->encrypt);
}

static inline bool pbft_digest_is_set(const struct pbft_digest *d)
{
	return !pbft_digest_eq(d, &(struct pbft_digest){});
}

/* Is @c a founding file, which has administrators, and has not been changed yet? */
static inline bool pbft_cluster_is_founding(const struct pbft_cluster *c)
{
	return c->n_admins && c->cfg.epoch == 1 && !c->change;
}

/* The id for a client that the next change invites. Each change has its own, also after restores. */
static inline u64 pbft_invited_id(const struct pbft_cluster *c)
{
	return max_t(u64, 1000, c->restored.last_client) + c->change + 1;
}

/* Return the number of members, which are the voters and the standbys. */
static inline u32 pbft_cluster_members(const struct pbft_cluster *c)
{
	return c->n_replicas + c->n_standbys;
}

/*
 * Read the cluster file @path into @c. Return 0, or -errno with an error message in @err that names
 * the file and line.
 */
int pbft_cluster_load(struct pbft_cluster *c, const char *path, char *err,
		      size_t errlen);
/* Like pbft_cluster_load(), but parse @text. Error messages use @name as the file name. */
int pbft_cluster_parse(struct pbft_cluster *c, const char *name,
		       const char *text, char *err, size_t errlen);
void pbft_cluster_free(struct pbft_cluster *c);
/*
 * Set one key of [Cluster] as the step "set" does at the cluster version @version, without checking
 * it against the others. Returns as pbft_cluster_load().
 */
int pbft_cluster_set(struct pbft_cluster *c, const char *key, const char *value, u32 version,
		     char *err, size_t errlen);
/*
 * The last step of parsing: check the settings that depend on [Admin] sections, and add the
 * implicit clients through which the daemons submit operations. Returns as pbft_cluster_load().
 */
int pbft_cluster_complete(struct pbft_cluster *c, char *err, size_t errlen);
/*
 * Copy @c by printing and parsing it, so that the copy has passed every check. Free it with
 * pbft_cluster_close(). Returns as pbft_cluster_load().
 */
int pbft_cluster_copy(struct pbft_cluster **copy, const struct pbft_cluster *c, char *err,
		      size_t errlen);
/*
 * Are @a and @b configurations of one cluster, and is @a the older one? A cluster that was upgraded
 * or restored by hand gets its fingerprint without a change, so @b may differ only in that.
 */
bool pbft_cluster_precedes(const struct pbft_cluster *a, const struct pbft_cluster *b);
/*
 * If the file @path holds an older configuration of the same cluster, overwrite it with @c. Return
 * 1 if it was overwritten, 0 if not, or -errno.
 */
int pbft_cluster_update(const struct pbft_cluster *c, const char *path);
/* Likewise, whatever the regular file @path holds. */
int pbft_cluster_overwrite(const struct pbft_cluster *c, const char *path);

const struct pbft_node *pbft_cluster_client(const struct pbft_cluster *c, u32 id);
/* The node, replica or client, that owns a public key; NULL if none does. */
const struct pbft_node *pbft_cluster_by_key(const struct pbft_cluster *c,
					    const u8 public_key[32]);

/* Find an administrator or member by its SignKey, or a member by its serial. NULL if none. */
const struct pbft_node *pbft_cluster_admin(const struct pbft_cluster *c, const u8 sign_key[32]);
const struct pbft_node *pbft_cluster_member(const struct pbft_cluster *c, const u8 sign_key[32]);
const struct pbft_node *pbft_cluster_serial(const struct pbft_cluster *c, u32 serial);
/* Return the member that submits operations as @client, or NULL. */
const struct pbft_node *pbft_cluster_member_of_client(const struct pbft_cluster *c, u32 client);
/* Count the registered clients, excluding revoked ones and those that the daemons use. */
u32 pbft_cluster_clients(const struct pbft_cluster *c);
/*
 * Does @c have the implicit clients through which the members' daemons submit operations? They
 * exist only if the cluster file has an [Admin] section. A configuration read from a running
 * replica omits [Admin] sections, so use this function to find out whether the replica's cluster
 * has administrators.
 */
bool pbft_cluster_has_member_clients(const struct pbft_cluster *c);
/* Return the client id under which voter @id submits the requests of unregistered clients. */
u32 pbft_cluster_relay(const struct pbft_cluster *c, u32 id);
/*
 * Netlink does not report the OpenClients setting, so infer it for a configuration that was read
 * from a replica. Mark the clients through which voters submit unregistered clients' requests, and
 * set c->open_clients if there are any.
 */
void pbft_cluster_find_relays(struct pbft_cluster *c);
/* Has a registered client taken an id that is reserved for votes on the store's size limit? */
bool pbft_cluster_uses_limit_ids(const struct pbft_cluster *c);
/*
 * Return true if a registered client has an id from the range that is reserved for sub-clients, the
 * processes that share one client key. Keys cannot be shared in such a cluster.
 */
bool pbft_cluster_uses_subclient_ids(const struct pbft_cluster *c);
/*
 * Return the registered client whose key client @id uses. That is @id itself or, if @id is one of
 * several processes that share a key (a sub-client), the owner of that key.
 */
const struct pbft_node *pbft_cluster_key_owner(const struct pbft_cluster *c, u32 id);
/*
 * Voters vote on the store's size limit through reserved clients. Return NULL if these clients can
 * be added to @c, and otherwise the reason. Userspace must implement the cluster's MAC algorithm,
 * the reserved ids must be free, and the limit on the number of clients must leave room.
 */
const char *pbft_cluster_check_limit_clients(const struct pbft_cluster *c);
/*
 * Add to @c a client for each voter, through which it votes on the store's size limit. Return 0,
 * -EOPNOTSUPP if that is not possible, or -ENOMEM.
 */
int pbft_cluster_add_limit_clients(struct pbft_cluster *c);
/*
 * Remove the implicit clients that pbft_cluster_add_limit_clients() has added. A cluster file does
 * not list them, so do this before comparing a replica's running configuration with the file.
 */
void pbft_cluster_hide_limit_clients(struct pbft_cluster *c);
/* Is @name up to 100 letters, digits, '.', '_' and '-', with a letter or digit first? */
bool pbft_is_client_name(const char *name);
/* Is @word, which stands for a client, its name rather than its id? */
bool pbft_names_client(const char *word);
/* Compare two struct pbft_node by id, for qsort(). */
int pbft_node_by_id(const void *a, const void *b);

#define PBFT_ADD_ENCRYPT \
	"for a new cluster, add \"Encrypt = yes\" to [Cluster] on all machines, or \"Encrypt = no\" for plaintext"
#define PBFT_LACKS_ENCRYPT \
	"has no Encrypt line, so keys and values would travel in plaintext: " PBFT_ADD_ENCRYPT

#define PBFT_LIVE_TEXT	"a cluster file with an [Admin] section is read when pbftd starts and is never reloaded; use pbftctl apply to reconfigure the running cluster"

/*
 * Check that nobody has pasted the private key of replica @self as a PublicKey into the new cluster
 * file. Unlike pbft_cluster_hides(), this does not need that private key: it treats each key that
 * is in @new but not in @old as a private key, and checks whether that yields the public key of
 * @self.
 */
int pbft_cluster_check_key_leak(const struct pbft_cluster *old, const struct pbft_cluster *new,
				u32 self, char *err, size_t errlen);

/*
 * May the running replica @self switch from @old to @new? Return 0 if so, or -EBUSY with an error
 * message in @err.
 */
int pbft_cluster_check_reload(const struct pbft_cluster *old, const struct pbft_cluster *new,
			      u32 self, char *err, size_t errlen);

/*
 * Write a cluster file from which pbft_cluster_parse() recreates @c. The text is part of the
 * replicated state, so it must be the same in all releases. A setting that the first releases did
 * not have is therefore omitted while it has its default value.
 */
void pbft_cluster_print(FILE *f, const struct pbft_cluster *c);
/* Return the text of pbft_cluster_print(), which the caller frees, or NULL if memory runs out. */
char *pbft_cluster_text(const struct pbft_cluster *c);

/* Compute the digest of that text without its line Fingerprint. Return 0 or -ENOMEM. */
int pbft_cluster_digest(const struct pbft_cluster *c, struct pbft_digest *digest);

/* A digest in hexadecimal, or "-" if it is zero. */
struct pbft_digest_text {
	char s[2 * PBFT_DIGEST_LEN + 1];
};

struct pbft_digest_text pbft_digest_text(const struct pbft_digest *d);
bool pbft_digest_from_text(struct pbft_digest *d, const char *text);

/* Enough for any endpoint with its brackets, port and NUL. */
#define PBFT_ENDPOINT_TEXT_LEN	(PBFT_HOST_MAX + 9)

/*
 * Parse an endpoint: a numeric address with a port, or a host name, written "name:7000" to resolve
 * it as IPv4 and "[name]:7000" as IPv6. Return NULL, or an error message.
 */
const char *pbft_node_set_endpoint(struct pbft_node *node, const char *text);
/* Format the endpoint as the cluster file has it. Return @text. */
const char *pbft_node_endpoint(char text[PBFT_ENDPOINT_TEXT_LEN], const struct pbft_node *node);
bool pbft_same_endpoint(const struct pbft_node *a, const struct pbft_node *b);

u16 pbft_address_port(const struct sockaddr_storage *addr);
void pbft_address_set_port(struct sockaddr_storage *addr, u16 port);
bool pbft_address_is_wildcard(const struct sockaddr_storage *addr);
bool pbft_address_is_unicast(const struct sockaddr_storage *addr);
/* Does a socket that is bound to @a receive what is sent to @b? */
bool pbft_address_covers(const struct sockaddr_storage *a, const struct sockaddr_storage *b);

/* Format @addr. An address that the kernel reports may have a scope: "[fe80::1%eth0]:7000". */
void pbft_endpoint_to_text(char text[PBFT_ENDPOINT_TEXT_LEN],
			   const struct sockaddr_storage *addr);

/* Format the bitmap @set as "replica 3" or "replicas 1, 2 and 3". Return @text. */
#define PBFT_REPLICAS_TEXT_LEN	264
const char *pbft_replicas_to_text(char text[PBFT_REPLICAS_TEXT_LEN], u64 set);

#endif /* PBFT_LIB_CONFIG_CLUSTER_H */
