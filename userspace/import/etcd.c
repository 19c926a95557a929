// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the current keys and leases in a database of etcd, whose manual describes the buckets in
 * "etcd persistent storage files".
 */
#include <search.h>
#include <sys/stat.h>

#include "etcd.h"
#include "lib/util/escape.h"

#define REVISION_BYTES	17		/* revision(8), '_', index(8); a deletion adds 't' */

/* The fields of the three protocol buffers, by their numbers. */
enum { KEY = 1, CREATE_REVISION, MOD_REVISION, VERSION, VALUE, LEASE, FIELDS };
enum { ID = 1, TTL, REMAINING_TTL };
enum { MEMBER = 1, ALARM };

#define ALARM_CORRUPT	2

struct message {
	u64 number[FIELDS];
	struct pbft_slice bytes[FIELDS];
};

static u64 get_varint(struct mvcc_reader *r)
{
	u64 number = 0, byte = 0x80;

	for (u32 shift = 0; shift < 64 && byte & 0x80; shift += 7) {
		byte = mvcc_get(r, 1);
		number |= (byte & 0x7f) << shift;
	}
	r->bad |= byte & 0x80;
	return number;
}

static bool decode(struct message *m, struct pbft_slice s)
{
	struct mvcc_reader r = { s.data, s.len, false };

	memset(m, 0, sizeof(*m));
	while (r.left && !r.bad) {
		const u64 tag = get_varint(&r), number = get_varint(&r);
		const u32 field = tag / 8 < FIELDS ? tag / 8 : 0;

		if (tag % 8 == 2)
			m->bytes[field] = mvcc_get_bytes(&r, number);
		else
			m->number[field] = number;
		r.bad |= tag % 8 && tag % 8 != 2;
	}
	return !r.bad;
}

static u64 big_endian(struct pbft_slice s, u32 offset)
{
	const MDB_val bytes = { s.len, (void *)s.data };

	return mvcc_number_at(&bytes, offset, 8);
}

static bool is(struct pbft_slice s, const char *text)
{
	return !mvcc_cmp(s, (struct pbft_slice){ text, strlen(text) });
}

static int malformed(struct etcd *e, const struct bolt_pair *p)
{
	return bolt_refuse(&e->bolt, "is damaged: the record at byte %llu is malformed or out of order",
			   (unsigned long long)p->offset);
}

static int compare_keys(const void *a, const void *b)
{
	return mvcc_cmp(*(const struct pbft_slice *)a, *(const struct pbft_slice *)b);
}

static void forget(struct etcd *e, struct pbft_slice key)
{
	struct etcd_key **found = tfind(&key, &e->tree, compare_keys), *k = found ? *found : NULL;

	if (!k)
		return;
	tdelete(k, &e->tree, compare_keys);
	list_del(&k->node);
	free(k);
	e->n_keys--;
}

/* Return the entry of @key, which becomes the last of e->keys, or NULL if memory is short. */
static struct etcd_key *remember(struct etcd *e, struct pbft_slice key)
{
	struct etcd_key *k = malloc(sizeof(*k) + key.len), **found;

	if (!k)
		return NULL;
	k->key = (struct pbft_slice){ memcpy(k->bytes, key.data, key.len), key.len };
	found = tsearch(k, &e->tree, compare_keys);
	if (found && *found == k) {
		list_add_tail(&k->node, &e->keys);
		e->n_keys++;
		return k;
	}
	free(k);
	if (found)
		list_move_tail(&(*found)->node, &e->keys);
	return found ? *found : NULL;
}

static int visit_version(struct etcd *e, const struct bolt_pair *p)
{
	const struct mvcc_pos pos = { big_endian(p->key, 0), big_endian(p->key, 9) };
	const bool deletion = p->key.len == REVISION_BYTES + 1;
	struct etcd_key *k;
	struct message m;

	if (p->key.len - deletion != REVISION_BYTES || !pos.rev || pos.rev > PBFT_ORIGIN_REVISION_MAX ||
	    pos.index != big_endian(p->key, 9) || !mvcc_before(e->last, pos) || !decode(&m, p->value))
		return malformed(e, p);
	if (pos.index ? pos.rev != e->last.rev || pos.index != e->last.index + 1 : pos.rev != e->last.rev + 1)
		e->incomplete = pos.rev - !pos.index;
	e->last = pos;
	if (deletion)
		forget(e, m.bytes[KEY]);
	/* etcd's restore raises the revision by an empty record. */
	if (deletion || !p->value.len)
		return 0;
	if (!m.bytes[KEY].len || m.number[MOD_REVISION] != pos.rev ||
	    m.number[CREATE_REVISION] - 1 >= pos.rev || m.number[VERSION] - 1 >= PBFT_ORIGIN_REVISION_MAX)
		return malformed(e, p);
	k = remember(e, m.bytes[KEY]);
	if (!k)
		return bolt_no_memory(&e->bolt);
	k->v = (struct mvcc_version){
		.pos = pos, .create = m.number[CREATE_REVISION], .version = m.number[VERSION],
		.lease = m.number[LEASE], .depth = 1, .vlen = m.bytes[VALUE].len,
	};
	k->offset = k->v.vlen ? p->offset + (m.bytes[VALUE].data - p->value.data) : 0;
	return 0;
}

/* The lease clock begins at 0. As after a restart of etcd, the TTL restarts from its last checkpoint. */
static int visit_lease(struct etcd *e, const struct bolt_pair *p)
{
	const struct etcd_lease *last = e->leases.len ? (void *)e->leases.data + e->leases.len - sizeof(*last) :
					&(struct etcd_lease){ 0 };
	struct etcd_lease lease = { .id = big_endian(p->key, 0) };
	struct message m;

	if (p->key.len != 8 || lease.id <= last->id || !decode(&m, p->value) ||
	    m.number[ID] != lease.id || m.number[TTL] > PBFT_MVCC_TTL_MAX)
		return malformed(e, p);
	lease.l.role = MVCC_LEASE_IMPORTED;
	lease.l.ttl = max_t(u64, m.number[TTL], PBFT_MVCC_TTL_MIN);
	lease.l.deadline = 1000 * min(lease.l.ttl, m.number[REMAINING_TTL] ?: U64_MAX) + PBFT_TICK_LEAD;
	return buf_add(&e->leases, &lease, sizeof(lease)) ? bolt_no_memory(&e->bolt) : 0;
}

/* An alarm is the key of its record. */
static int visit_alarm(struct etcd *e, const struct bolt_pair *p)
{
	struct message m;

	if (!decode(&m, p->key))
		return malformed(e, p);
	e->is_corrupt |= m.number[ALARM] == ALARM_CORRUPT;
	return 0;
}

static int visit(struct bolt *b, const struct bolt_pair *p)
{
	struct etcd *e = container_of(b, struct etcd, bolt);

	if (is(p->bucket, "key"))
		return visit_version(e, p);
	if (is(p->bucket, "lease"))
		return visit_lease(e, p);
	if (is(p->bucket, "alarm"))
		return visit_alarm(e, p);
	if (is(p->bucket, "auth") && is(p->key, "authEnabled"))
		e->has_auth = is(p->value, "\1");
	/* A compaction may have removed the last revision from the keys. */
	if (is(p->bucket, "meta") && (is(p->key, "scheduledCompactRev") || is(p->key, "finishedCompactRev")))
		e->compacted = max(e->compacted, big_endian(p->value, 0));
	e->users_and_roles += is(p->bucket, "authUsers") || is(p->bucket, "authRoles");
	e->buckets_of_keys += !p->bucket.len && is(p->key, "key");
	e->buckets_of_leases += !p->bucket.len && is(p->key, "lease");
	return e->compacted > PBFT_ORIGIN_REVISION_MAX ? malformed(e, p) : 0;
}

/* Only a compaction removes records, and the first write has revision 2. */
static int check_complete(struct etcd *e)
{
	if (!e->buckets_of_keys || !e->buckets_of_leases)
		return bolt_refuse(&e->bolt, "lacks the bucket \"%s\", so it is damaged or another program's file of bbolt",
				   e->buckets_of_keys ? "lease" : "key");
	if (!e->bolt.has_checksum && e->incomplete > (e->compacted ?: 1))
		return bolt_refuse(&e->bolt, "is damaged: a record of revision %llu is missing",
				   (unsigned long long)e->incomplete);
	return 0;
}

static int check_limits(struct etcd *e)
{
	char name[PBFT_SHOWN];
	struct etcd_key *k;

	list_for_each_entry(k, &e->keys, node) {
		if (k->key.len <= PBFT_MVCC_LONG_KEY_MAX && k->v.vlen <= PBFT_MVCC_VALUE_MAX)
			continue;
		pbft_show_bytes(name, k->key.data, k->key.len, 0);
		return bolt_refuse(&e->bolt, "has a key of %zu bytes with a value of %u, and the limits are %u and %u: delete or shorten the key %s",
				   k->key.len, k->v.vlen, PBFT_MVCC_LONG_KEY_MAX, PBFT_MVCC_VALUE_MAX, name);
	}
	return 0;
}

static int check_decisions(struct etcd *e)
{
	if (e->is_corrupt && e->bolt.f->refuses_alarm)
		return bolt_refuse(&e->bolt, "has the alarm CORRUPT, so its data may be wrong: take an earlier snapshot, or give --ignore-alarm if you know that this member's data is right");
	if (e->has_auth && e->bolt.f->refuses_auth)
		return bolt_refuse(&e->bolt, "has authentication enabled, and a gateway checks no passwords: plan a role and a gateway for each application, with --allow-user or TLS, and then give --without-auth");
	return 0;
}

int pbft_etcd_import(const struct pbft_snap_file *f, struct pbft_snap_consumer *c,
		     struct pbft_snap_info *info, char *err)
{
	struct etcd e = { .bolt = { f, visit, err } };
	struct stat sb = { 0 };
	int rc;

	INIT_LIST_HEAD(&e.keys);
	rc = bolt_walk(&e.bolt) ?: check_complete(&e) ?: check_limits(&e) ?: check_decisions(&e);
	fstat(f->fd, &sb);
	*info = (struct pbft_snap_info){
		.service = "mvcc", .summed = true, .enabled = PBFT_CLUSTER_VERSION_MAX,
		.saved = sb.st_mtime * NSEC_PER_SEC,
		.etcd = { max(e.last.rev, e.compacted) ?: 1, e.n_keys,
			  e.leases.len / sizeof(struct etcd_lease), e.users_and_roles, e.bolt.has_checksum,
			  e.has_auth, e.is_corrupt },
	};
	rc = rc ?: etcd_emit(&e, c, info);
	tdestroy(e.tree, free);
	buf_free(&e.leases);
	return rc;
}
