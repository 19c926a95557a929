// SPDX-License-Identifier: GPL-2.0
/* The mock network, replica and disk of the tests of recovery: see recovery-rig.h. */
#include <sys/stat.h>
#include <unistd.h>
#include "../bits.h"
#include "recovery-rig.h"

#define MTU	900
#define QUEUE	4096

struct datagram {
	u32 from, to, len;
	u8 data[MTU];
};

static struct datagram queue[QUEUE];
static u32 queued;
struct peer peers[4];
struct pbft_store *me, *src;
struct pbft_recovery *rec;
u64 now = 1, stable, rotations, silent, byzantine;
/* Counts the calls of begin(), to give each test's stores new names. */
static u32 turn;

/* ---- the mock network and replica -------------------------------------------------- */

static void net_send(void *arg, u32 to, const void *data, u32 len)
{
	struct peer *p = arg;
	struct datagram *d = &queue[queued];

	if (to > 3 || queued == QUEUE || len > MTU || silent & BIT_ULL(p->id))
		return;
	queued++;
	d->from = p->id;
	d->to = to;
	d->len = len;
	memcpy(d->data, data, len);
	if (byzantine & BIT_ULL(p->id))
		d->data[len - 1] ^= 1;
}

static int net_page(void *arg, u32 page, const void *data, u64 len)
{
	return pbft_recovery_page(rec, now, page, data, len);
}

static const struct pbft_xfer_ops net_ops = { .send = net_send, .page = net_page };

static u64 on_stable(void *arg)
{
	return stable;
}

static int on_rotate(void *arg)
{
	rotations++;
	return 0;
}

static void on_report(void *arg, const struct pbft_recovery_report *r)
{
	if (r->checked > r->total || r->damaged > r->checked || r->repaired > r->damaged)
		bail("%u repaired of %u damaged of %u checked", r->repaired, r->damaged,
		     r->checked);
}

static const struct pbft_recovery_ops rec_ops = { on_stable, on_rotate, on_report };

static void step(void)
{
	u32 i, n = queued;
	static struct datagram d;

	now += MS;
	for (i = 0; i < n; i++) {
		d = queue[0];
		queue[0] = queue[--queued];
		if (pbft_xfer_recv(peers[d.to].x, now, d.from, d.data, d.len))
			bail("%s", me->err);
	}
	if (pbft_xfer_deadline(peers[0].x) <= now && pbft_xfer_tick(peers[0].x, now))
		bail("%s", me->err);
	if (pbft_recovery_deadline(rec) <= now && pbft_recovery_tick(rec, now))
		bail("%s", me->err);
}

const struct pbft_recovery_report *report(void)
{
	return pbft_recovery_report(rec);
}

void checkpoint(void)
{
	struct pbft_digest a, b;

	if (pbft_store_checkpoint(me, &a) || pbft_store_checkpoint(src, &b))
		bail("%s %s", me->err, src->err);
}

static void link_up(void)
{
	static const struct pbft_recovery_schedule s = { .n = 4, .f = 1 };
	u32 i;

	pbft_recovery_destroy(rec);
	queued = 0;
	rec = pbft_recovery_create(me, &rec_ops, NULL);
	for (i = 0; i < 4; i++) {
		pbft_xfer_destroy(peers[i].x);
		peers[i].id = i;
		peers[i].x = pbft_xfer_create(i ? src : me, MTU, &net_ops, &peers[i]);
	}
	pbft_recovery_bind(rec, peers[0].x, &s);
}

const char *name_of(const char *whose)
{
	static char name[32];

	snprintf(name, sizeof(name), "%s-%u", whose, turn);
	return name;
}

void begin(const char *name)
{
	diag("%s", name);
	pbft_store_close(me);
	pbft_store_close(src);
	turn++;
	me = test_store(name_of("me"), 0);
	src = test_store(name_of("src"), 1);
	test_fill(me, SEQ, 5);
	test_fill(src, SEQ, 5);
	checkpoint();
	stable = SEQ;
	silent = 0;
	byzantine = 0;
	link_up();
}

void begin_anew(const char *name)
{
	begin(name);
	test_fill(me, SEQ + 8, 1);
	test_fill(src, SEQ + 8, 1);
	pbft_store_close(me);
	me = test_store(name_of("me"), 0);
	if (me->n_snapshots != 1 || !me->snapshots[0]->view.past)
		bail("there is no snapshot of the earlier run");
	link_up();
}

void run_while(u64 limit)
{
	u64 until = now + limit;

	while (now < until && report()->state == PBFT_RECOVERY_RUNNING)
		step();
}

bool run(void)
{
	if (pbft_recovery_start(rec, now, false))
		bail("%s", me->err);
	run_while(60000 * MS);
	return report()->state == PBFT_RECOVERY_DONE;
}

bool ended_with(u32 damaged, u32 repaired)
{
	const struct pbft_recovery_report *r = report();

	if (r->state == PBFT_RECOVERY_DONE && r->checked == 2048 &&
	    r->damaged == damaged && r->repaired == repaired)
		return true;
	diag("state %u: %u checked, %u damaged, %u repaired", r->state, r->checked,
	     r->damaged, r->repaired);
	return false;
}

bool states_equal(void)
{
	struct pbft_digest a, b;

	if (pbft_store_root(me, &a) || pbft_store_root(src, &b) ||
	    !pbft_digest_eq(&a, &b) || me->head.seq != src->head.seq) {
		diag("the states differ");
		return false;
	}
	if (!pbft_store_verify(me))
		return true;
	diag("%s", me->err);
	return false;
}

/* ---- damaging the database, and expecting its repair ------------------------------- */

void flip(const void *p)
{
	if (!flip_mapped(me->env, p, 1))
		bail("the byte is not where it seems to be");
}

static MDB_txn *copy_txn(void)
{
	return me->snapshots[me->n_snapshots - 1]->view.txn;
}

void entry(MDB_dbi dbi, u32 skip, u32 more, MDB_val *k, MDB_val *v)
{
	MDB_cursor *cur;

	if (mdb_cursor_open(copy_txn(), dbi, &cur))
		bail("no cursor");
	do {
		if (mdb_cursor_get(cur, k, v, MDB_NEXT))
			bail("no such entry");
	} while ((v->mv_size <= more && dbi != me->leaf) || skip-- > 0);
	mdb_cursor_close(cur);
}

void flip_value(MDB_dbi dbi, u32 skip, int at)
{
	MDB_val k, v;

	entry(dbi, skip, at < 0 ? 60 : at, &k, &v);
	flip((u8 *)v.mv_data + (at < 0 ? (int)v.mv_size + at : at));
}

void flip_key(MDB_dbi dbi, u32 skip)
{
	MDB_val k, v;

	entry(dbi, skip, 0, &k, &v);
	flip((u8 *)k.mv_data + k.mv_size - 1);
}

u64 last_txn(void)
{
	MDB_envinfo info;

	mdb_env_info(me->env, &info);
	return info.me_last_txnid;
}
