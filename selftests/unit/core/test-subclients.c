// SPDX-License-Identifier: GPL-2.0
/*
 * Tests sub-clients, the ids of processes that share one client key: how ids are derived and
 * leased, and when the core removes them. If one sub-client is suspected of sending bad MACs, all
 * sub-clients of its key must be.
 */
#include "../core-peers.h"
#include "core/internal.h"
#include "core/protocol/hello.h"
#include "../tap.h"

#define SUB(index)	pbft_subclient(PEERS_CLIENT, index)

static void test_ids(void)
{
	const u32 last = pbft_subclient(PBFT_OWNER_MAX, PBFT_KEY_USERS - 1);

	ok(SUB(0) == PEERS_CLIENT && pbft_subclient_owner(SUB(1)) == PEERS_CLIENT &&
	   pbft_subclient_owner(last) == PBFT_OWNER_MAX, "a sub-client's id names its owner");
	ok(!pbft_is_subclient(last + 2) && !pbft_is_subclient(SUB(1) - 1) &&
	   !pbft_is_subclient(PBFT_SUBCLIENTS + 1),
	   "no sub-client id has a replica as its owner, or has two owners");
}

static enum pbft_hello_verdict hello(struct pbft_hello_state *last, u64 machine, u64 session,
				     u64 now)
{
	const struct pbft_hello m = {
		.hdr.view = cpu_to_le64(machine), .hdr.seq = cpu_to_le64(1),
		.session = cpu_to_le64(session),
	};

	return pbft_hello_check(last, &m, now);
}

static void test_leases(void)
{
	struct pbft_hello_state last = { 0 };

	ok(hello(&last, 7, PBFT_HELLO_PROBE, 0) == PBFT_HELLO_IS_LATE && !last.session,
	   "a probing HELLO starts no session");
	hello(&last, 7, 10, 0);
	ok(hello(&last, 8, 11, PBFT_LEASE_NS - 1) == PBFT_HELLO_IS_BUSY && last.session == 10,
	   "another machine is refused during the lease");
	ok(hello(&last, 7, 12, 5) == PBFT_HELLO_IS_NEWEST &&
	   hello(&last, 8, 13, PBFT_LEASE_NS) == PBFT_HELLO_IS_BUSY,
	   "the holder of a sub-client id renews its lease with a HELLO");
	ok(hello(&last, 8, 13, PBFT_LEASE_NS + 5) == PBFT_HELLO_IS_NEWEST,
	   "another machine gets the id after the lease expires");
	ok(hello(&last, 0, 14, PBFT_LEASE_NS + 6) == PBFT_HELLO_IS_NEWEST &&
	   hello(&last, 7, 15, PBFT_LEASE_NS + 7) == PBFT_HELLO_IS_NEWEST,
	   "a client of an earlier release neither respects nor takes a lease");
}

static enum pbft_hello_verdict last_hello(struct pbft_hello_state *last, u64 machine, u64 session)
{
	const struct pbft_hello m = {
		.hdr.view = cpu_to_le64(machine), .hdr.seq = cpu_to_le64(PBFT_HELLO_LAST),
		.session = cpu_to_le64(session),
	};

	return pbft_hello_check(last, &m, 0);
}

static void test_return(void)
{
	struct pbft_hello_state last = { 0 };

	hello(&last, 7, 10, 0);
	last_hello(&last, 8, 11);
	last_hello(&last, 7, 9);
	ok(hello(&last, 8, 12, 1) == PBFT_HELLO_IS_BUSY,
	   "neither another machine nor an older session can end a lease");
	last_hello(&last, 7, 10);
	ok(hello(&last, 7, 10, 1) == PBFT_HELLO_IS_LATE &&
	   hello(&last, 8, 12, 1) == PBFT_HELLO_IS_NEWEST,
	   "a returned id is free at once, also after a copy of the first HELLO");
}

static void greet(struct peers *p, u32 client, u64 session, u64 seq)
{
	const __le64 body = cpu_to_le64(session);

	peers_forget(p);
	peers_send(p, PBFT_HELLO, client, 7, seq, &body, sizeof(body));
}

/* Answer the core's last lookup as the application, with @len bytes of the number @session. */
static void found(struct peers *p, u64 session, u32 len)
{
	const __le64 number = cpu_to_le64(session);
	const struct pbft_result res = { .data = &number, .len = len };

	pbft_read_done(p->core, p->now, &p->read,
		       &(struct pbft_read_answer){ .res = len ? &res : NULL });
	peers_drain(p);
}

/* The sub-clients are new to a core that has executed batches, as all are after a restart. */
static void test_lookup(void)
{
	struct peers p = { 0 };

	peers_start(&p, true);
	peers_run_to(&p, 1);
	greet(&p, SUB(1), 10, 1);
	ok(!p.sent[PBFT_HELLO_ACK] && p.out[PBFT_OUT_READ] == 1 && pbft_read_is_session(&p.read),
	   "the first HELLO of a client waits for the lookup of its stored session");
	found(&p, 20, 8);
	ok(p.sent[PBFT_HELLO_ACK] == 1 && p.hello_ack == PBFT_HELLO_REPLACED,
	   "it is refused if the stored session is newer");
	greet(&p, SUB(1), 21, 2);
	ok(p.hello_ack == 2 && !p.out[PBFT_OUT_READ], "a newer one is accepted without a lookup");
	greet(&p, SUB(1), 21, PBFT_HELLO_LAST);
	ok(!p.sent[PBFT_HELLO_ACK], "the HELLO that returns a lease is not answered");

	greet(&p, SUB(2), 10, 3);
	found(&p, 0, 0);
	ok(p.hello_ack == 3, "a HELLO is accepted if the application does not know the lookup");

	greet(&p, SUB(3), 10, 4);
	greet(&p, SUB(3), 10, 5);
	ok(!p.sent[PBFT_HELLO_ACK] && p.out[PBFT_OUT_READ] == 1, "a lost lookup is repeated");
	p.now += p.core->cfg.t_base;
	greet(&p, SUB(3), 10, 6);
	ok(p.hello_ack == 6, "an application that does not answer delays a HELLO by one timeout");
	greet(&p, SUB(3), 11, 1);
	ok(!p.sent[PBFT_HELLO_ACK] && p.out[PBFT_OUT_READ] == 1, "the next session asks it again");
	peers_stop(&p);
}

static void test_lifetime(void)
{
	const u32 unknown = pbft_subclient(PEERS_CLIENT + 1, 1);
	struct peers p = { 0 };

	peers_start(&p, true);
	peers_request(&p, SUB(1), 1, 8);
	ok(p.sent[PBFT_PRE_PREPARE] == 1, "a sub-client's request is proposed");
	peers_request(&p, SUB(2), 1, 8);
	peers_request(&p, unknown, 1, 8);
	ok(p.core->client_count == 1 && !pbft_client_find(p.core, unknown),
	   "a sub-client takes no client slot, and needs a registered owner");
	ok(!pbft_client_add(p.core, SUB(2)) && p.core->client_count == 2,
	   "a sub-client's id can be registered as a client");
	pbft_client_del(p.core, PEERS_CLIENT);
	ok(!pbft_client_find(p.core, SUB(1)) && pbft_client_find(p.core, SUB(2)) &&
	   p.core->client_count == 1 && !p.core->pending_total,
	   "a sub-client is removed with its owner, unless it is registered");
	peers_stop(&p);
}

static void nack(struct peers *p, u32 from, u32 client)
{
	struct {
		struct pbft_nack m;
		__le32 clients[2];
	} out = { .m.count = cpu_to_le32(1), .clients = { cpu_to_le32(client) } };

	peers_send(p, PBFT_NACK, from, 0, 1, (u8 *)&out + sizeof(struct pbft_hdr),
		   sizeof(out) - sizeof(struct pbft_hdr));
}

static void test_blame(u32 offender, const char *name)
{
	struct peers p = { 0 };

	peers_start(&p, true);
	peers_request(&p, SUB(1), 1, 8);
	nack(&p, 1, offender);
	nack(&p, 2, offender);
	peers_request(&p, SUB(2), 1, 8);
	peers_request(&p, PEERS_CLIENT, 1, 8);
	ok(pbft_client_find(p.core, SUB(2))->suspected &&
	   pbft_client_find(p.core, PEERS_CLIENT)->suspected && !pbft_client_find(p.core, SUB(9)),
	   "all users of a key are suspected after NACKs for %s", name);
	peers_stop(&p);
}

static void test_repeated_blame(void)
{
	const struct peers_batch b = peers_one(1, 1);
	struct pbft_client *owner;
	struct peers p = { 0 };
	u64 until;

	peers_start(&p, true);
	owner = pbft_client_find(p.core, PEERS_CLIENT);
	peers_request(&p, SUB(1), 1, 8);
	nack(&p, 1, SUB(1));
	nack(&p, 2, SUB(1));
	ok(!owner->suspected, "an idle user of a suspected key is not suspected yet");
	peers_endorse(&p, 1, &b);
	ok(owner->suspected, "an ENDORSE for a user of a suspected key makes that user suspected");
	until = owner->suspicion.until;
	p.now += p.cfg.t_base;
	nack(&p, 1, SUB(2));
	nack(&p, 2, SUB(2));
	ok(owner->suspicion.until == until,
	   "another suspicion under the key does not prolong a probation that is in progress");
	peers_stop(&p);
}

int main(void)
{
	test_ids();
	test_leases();
	test_return();
	test_lookup();
	test_lifetime();
	test_blame(SUB(1), "one of its sub-clients");
	test_blame(SUB(9), "a sub-client that this replica has never authenticated");
	test_repeated_blame();
	return done_testing();
}
