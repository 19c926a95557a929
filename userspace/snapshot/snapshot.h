/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Snapshot files hold the whole state of any service, independently of the database's format.
 * Functions return 0, or -errno with a message in @err, which holds PBFT_ERR_MAX bytes.
 */
#ifndef PBFT_SNAPSHOT_SNAPSHOT_H
#define PBFT_SNAPSHOT_SNAPSHOT_H

#include "lib/ledger/chain.h"
#include "store/origin.h"
#include "store/service_ops.h"

struct pbft_snap_consumer;
struct pbft_snap_info;

/* A snapshot file is read or written once, sequentially, so it may be a pipe. */
struct pbft_snap_file {
	int fd;
	const char *name;		/* file name for error messages */
	void (*progress)(void);		/* optional; called for each record */
	/* Optional: this takes the place of read() or write(), and sets errno like them. */
	ssize_t (*transfer)(const struct pbft_snap_file *f, void *data, size_t len);
	/* For a file in another program's format, this takes the place of pbft_snap_read(). */
	int (*import)(const struct pbft_snap_file *f, struct pbft_snap_consumer *c,
		      struct pbft_snap_info *info, char *err);
	/* Refuse a database of etcd that has authentication, or an alarm of corruption. */
	bool refuses_auth, refuses_alarm;
};

struct pbft_snap_info {
	u64 cluster;
	u32 epoch;		/* according to the header; @id covers neither this nor @saved */
	struct pbft_log_head head;
	/* When the snapshot was saved, in ns since 1970 by the local clock. */
	u64 saved;
	char service[PBFT_SERVICE_NAME_MAX + 1];
	/* Number of the service's keys, and their size as counted against the store's limit. */
	u64 pairs, bytes;
	/* @root is computed with homomorphic hashes (state format 2) */
	bool summed;
	u32 enabled;		/* see pbft_store_enabled_version() */
	struct pbft_digest root;	/* the state digest */
	struct pbft_digest id;		/* see pbft_state_id() */
	/* The next three are set only when a file is read, not when it is saved. */
	struct buf proof;	/* what follows the trailer: the voters' note, and their chain */
	struct pbft_origin origin;
	struct pbft_members members;
	/* This is all zero unless the file is a database of etcd. */
	struct {
		u64 revision, keys, leases, users_and_roles;
		bool has_checksum, has_auth, is_corrupt;
	} etcd;
};

/* Are these the first @len bytes of a database of etcd? */
static inline bool pbft_snap_is_etcd(const u8 *start, size_t len)
{
	return len >= 20 && !memcmp(start + 16, "\xed\xda\x0c\xed", 4);
}

void pbft_snap_info_free(struct pbft_snap_info *info);

/* Return the epoch that the records of a file show, and @id thus covers, or 0 if they show none. */
u32 pbft_snap_state_epoch(const struct pbft_snap_info *info);

/* Read a file to its end and recompute its digest. A damaged one yields -EBADMSG. */
int pbft_snap_verify(const struct pbft_snap_file *f, struct pbft_snap_info *info, char *err);

/* ---- signed.c -------------------------------------------------------------------------- */

/* Return the fingerprint that the records of a file state, or zero. */
struct pbft_digest pbft_snap_fingerprint(const struct pbft_snap_info *info);
/* Does @c belong to a cluster that was itself restored from the saved one? */
bool pbft_descends_from(const struct pbft_cluster *c, const struct pbft_snap_info *info);
/* Return whose signatures count for the owner of @c: its voters, or those before its restore. */
struct pbft_trust pbft_snap_trust(const struct pbft_cluster *c, const struct pbft_snap_info *info);
/* Check that a quorum of the trusted cluster has signed the file. Otherwise return -EBADMSG. */
int pbft_snap_confirm(const struct pbft_snap_info *info, const struct pbft_trust *trust,
		      struct pbft_signers *signers, char *err);

/*
 * Save checkpoint @from of the read-only store @st to @f. If @from is NULL, save the state at
 * st->head; in that case no daemon may write to the database meanwhile.
 */
int pbft_snap_save(struct pbft_store *st, const struct pbft_snapshot *from,
		   const struct pbft_snap_file *f, struct pbft_snap_info *info, char *err);

struct pbft_restore_opts {
	const char *dir;
	const struct pbft_cluster *cluster;
	const char *id;		/* optional: the id that the snapshot must have, in hexadecimal */
	/*
	 * Optional: the agreed time at the start, in ns since 1970, which must be equal on all replicas.
	 * The first revision follows from the time, so this keeps a faulty primary from lowering it.
	 */
	u64 time;
	u64 revision;		/* optional: a revision of mvcc that all later ones must exceed */
	/* Ids of clients to admit although they were revoked or unknown in the snapshot. */
	const u32 *new_clients;
	u32 n_new_clients;
	/* Restore the file even if no quorum of the cluster file's cluster has signed it. */
	bool unconfirmed;
	/* Where the snapshot has roles, a new client gets no rights unless this is set. */
	bool new_are_unrestricted;
	/* Optional: called with a warning about a client or administrator whose rights change. */
	void (*warn)(const char *text);
};

/*
 * Create from a snapshot file the database of one replica of a new cluster. On failure the
 * directory is left as it was.
 */
int pbft_snap_restore(const struct pbft_snap_file *f, const struct pbft_restore_opts *o,
		      struct pbft_snap_info *info, char *err);

#define PBFT_UNCONFIRMED_ADVICE \
	"if you trust the file all the same, as one from a rescue or an earlier release, give --unconfirmed"

/* Return a client id above which @c has never given one by itself. */
u32 pbft_last_client_id(const struct pbft_cluster *c);
/* Is @c the founding file that pbftctl init has written for this snapshot? */
bool pbft_founds_with(const struct pbft_cluster *c, const struct pbft_snap_info *info);
/* Set *@restored to what the new cluster records of the snapshot, or refuse an unconfirmed one. */
int pbft_restore_confirm(struct pbft_restored *restored, const struct pbft_snap_info *info,
			 const struct pbft_restore_opts *o, char *err);

/*
 * Set @m to the membership with which the restored cluster starts (members.c). @m stays empty if
 * the cluster file has no administrators.
 */
int pbft_restored_members(struct pbft_members *m, const struct pbft_snap_info *info,
			  const struct pbft_restore_opts *o, char *err);

#endif /* PBFT_SNAPSHOT_SNAPSHOT_H */
