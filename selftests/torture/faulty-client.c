// SPDX-License-Identifier: GPL-2.0
/*
 * A client with a valid key that misbehaves, for test clusters. It is libpbft with a hook that spoils
 * requests as they leave. It changes no key of another client, so tests can check those.
 */
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <pbft/key.h>

#include "lib/cli/cli.h"
#include "lib/cli/options.h"
#include "libpbft/client_priv.h"
#include "faulty-ops.h"

static const char help[] =
"usage: faulty-client -c FILE -k FILE [OPTION...] FAULT...\n"
"\n"
"  -c, --cluster FILE\n"
"  -k, --key FILE\n"
"      --service NAME   the cluster's service: mvcc (the default), kv or redis\n"
"  -s, --seconds S      end after this time, or at SIGTERM; default 10\n"
"  -n, --rounds N       end after this many faulty requests\n"
"      --light          send 20 small requests a second under 3 ids, instead of up to\n"
"                       2000 large ones under 128\n"
"      --harmless       a control for the last four faults: send their requests unspoiled\n"
"      --seed N\n"
"\n"
"  reads          expensive READs, without waiting for their results\n"
"  scans          the same as ordered requests\n"
"  writes         expensive writes\n"
"  results        short requests with huge results\n"
"  flood          a full window of small puts under each id\n"
"  malformed      truncated and reserved operations, and authentic but garbled messages\n"
"  macs-primary   requests whose MAC is right only at the primary\n"
"  macs-backups   requests whose MACs are right only at some backups\n"
"  partial        large requests that only some replicas get\n"
"\n"
"It prints \"ready\" once it has shown each fault, and its counts at the end.\n";

#define CORRECT_FIRST	10	/* correct requests under an id before each spoiled one */
#define DEPTH		4	/* outstanding expensive requests of an id */

/* One id of our key. */
struct user {
	struct pbft_client *c;
	u32 correct;		/* correct requests since the last spoiled one */
	u64 spoiled;		/* that request's number */
	u64 repair_at;		/* from then on it is sent correctly, which frees the id again */
	u64 wrong_macs, omitted;	/* bitmaps of replicas */
};

static struct scale scale = { .keys = 10000, .value = 59000, .repeat = 64, .pack = 64 };
static struct user users[PBFT_KEY_USERS];
static u32 user_count = PBFT_KEY_USERS;
static const struct service *service;
static bool harmless;
static u64 sent, answered, refused, end;
static volatile sig_atomic_t stopping;
static u8 buffer[PBFT_OP_MAX];

static u32 below(u32 limit)
{
	return random() % limit;
}

static void done(void *arg, int err, u8 status, const void *result, u32 len)
{
	answered += !err;
	refused += !err && status == PBFT_REFUSED;
}

/* Encode @op into the buffer, and return its length. Pack it if @room is not 0. */
static u32 encode(op_fn *op, u32 room)
{
	struct pbft_kv_writer w = { buffer, room ?: sizeof(buffer), 0 };

	if (room)
		op_packed(&w, &scale, op);
	else
		op(&w, &scale);
	return w.len;
}

static bool submit(struct user *u, u32 len)
{
	return !pbft_client_submit(u->c, buffer, len, 0, done, NULL);
}

/* ---- expensive requests --------------------------------------------------- */

static bool submit_expensive(struct user *u, op_fn *op)
{
	return pbft_client_outstanding(u->c) < DEPTH &&
	       submit(u, encode(op, below(2) ? sizeof(buffer) : 0));
}

/* Send @op as a READ, past the library's window and timers, with @garbled random bytes. */
static void send_read(struct pbft_client *c, op_fn *op, u8 type, u32 garbled)
{
	static u8 bytes[sizeof(struct pbft_request) + sizeof(buffer)] __aligned(8);
	const u32 len = encode(op, below(2) ? pbft_client_read_max(c) : 0);
	struct pbft_request *m = (void *)bytes;
	const u32 total = sizeof(*m) + len;

	*m = (struct pbft_request){
		.session = cpu_to_le64(c->session.number), .replier = PBFT_REPLIER_ALL,
		.op_len = cpu_to_le32(len),
	};
	pbft_wire_header(&m->hdr, &c->transport->port.wire, type, total, c->session.sender, 0,
			 ++c->flow.last_read);
	memcpy(m->op, buffer, len);
	while (garbled--)
		bytes[below(total)] = random();
	/* A later generation would retire the key that all our messages use, and so end the fault. */
	m->hdr.key_id = 0;
	pbft_channel_send(&c->channel, all_replicas(&c->accept), m, total, true);
	pbft_port_flush(&c->transport->port);
}

static bool reads(struct user *u)
{
	send_read(u->c, service->scan, PBFT_READ, 0);
	return true;
}

static bool scans(struct user *u)
{
	return submit_expensive(u, service->scan);
}

static bool writes(struct user *u)
{
	return submit_expensive(u, service->write);
}

static bool results(struct user *u)
{
	return submit_expensive(u, op_get_large);
}

static bool flood(struct user *u)
{
	u32 count = 0;

	while (count < scale.pack && submit(u, encode(op_put_small, 0)))
		count++;
	return count;
}

/* Ordered operations are not garbled, because one might then delete the keys of other clients. */
static bool malformed(struct user *u)
{
	static const char reserved[][3] = { "pk", "pr", "cv", "tk", "op", "fo" };

	if (harmless) {
		send_read(u->c, op_echo_small, PBFT_READ, 0);
		submit(u, encode(op_echo_small, 0));
		return true;
	}
	send_read(u->c, service->scan, below(2) ? PBFT_READ : below(PBFT_TYPE_MAX + 2),
		  1 + below(4));
	if (below(2)) {
		submit(u, below(encode(service->scan, pbft_client_read_max(u->c))));
		return true;
	}
	memcpy(buffer, "\0pbft..\1", 8);
	memcpy(buffer + 5, reserved[below(ARRAY_SIZE(reserved))], 2);
	for (u32 i = 8; i < 24; i++)
		buffer[i] = random();
	submit(u, 8 + below(17));
	return true;
}

/* ---- requests that differ between replicas -------------------------------- */

void __real_pbft_flow_transmit(struct flow *f, struct slot *s, u64 now);
void __wrap_pbft_flow_transmit(struct flow *f, struct slot *s, u64 now);

static void transmit_spoiled(const struct user *u, struct slot *s, u64 now)
{
	struct flow *f = &u->c->flow;
	struct address *to = f->channel->port->replicas;
	socklen_t len[PBFT_N_MAX];
	const u32 n = f->n;

	/* A transmission to nobody computes the authenticator. */
	for (u32 i = 0; i < n; i++) {
		len[i] = to[i].len;
		to[i].len = 0;
	}
	s->to_all = true;
	s->sealed = false;
	__real_pbft_flow_transmit(f, s, now);
	for (u32 i = 0; i < n; i++) {
		s->msg.data[s->msg.len + i * PBFT_MAC_LEN] ^= u->wrong_macs >> i & 1;
		to[i].len = u->omitted >> i & 1 ? 0 : len[i];
	}
	__real_pbft_flow_transmit(f, s, now);
	for (u32 i = 0; i < n; i++)
		to[i].len = len[i];
	s->sealed = false;
}

void __wrap_pbft_flow_transmit(struct flow *f, struct slot *s, u64 now)
{
	const struct user *u = users;

	while (&u->c->flow != f)
		u++;
	if (!harmless && s->t == u->spoiled && now < u->repair_at)
		transmit_spoiled(u, s, now);
	else
		__real_pbft_flow_transmit(f, s, now);
}

/* Behave for a few requests, as if to end a probation, and then send a spoiled one. */
static bool spoil(struct user *u, op_fn *op, u64 wrong_macs, u64 omitted)
{
	if (pbft_client_outstanding(u->c))
		return false;
	if (u->correct < min_t(u32, CORRECT_FIRST, scale.repeat)) {
		u->correct += submit(u, encode(op_echo_small, 0));
		return false;
	}
	u->correct = 0;
	u->spoiled = u->c->flow.next_t;
	u->repair_at = now_ns() + 3 * u->c->flow.cluster->cfg.t_base;
	u->wrong_macs = wrong_macs;
	u->omitted = omitted;
	return submit(u, encode(op, 0));
}

static u64 primary(const struct user *u)
{
	return BIT_ULL(u->c->accept.view % u->c->flow.n);
}

/* Return a random subset of @set that is not empty. */
static u64 some_of(u64 set)
{
	return set & random() ?: set;
}

/* The backups do not get the request, so that they first see the wrong MAC in a proposal. */
static bool macs_primary(struct user *u)
{
	return spoil(u, op_echo_small, ~primary(u), ~primary(u));
}

static bool macs_backups(struct user *u)
{
	return spoil(u, op_echo_small, ~some_of(all_replicas(&u->c->accept) & ~primary(u)), 0);
}

static bool partial(struct user *u)
{
	return spoil(u, op_echo_large, 0, ~some_of(all_replicas(&u->c->accept) & ~BIT_ULL(below(u->c->flow.n))));
}

/* ---- the main loop -------------------------------------------------------- */

static const struct fault {
	const char *name;
	bool (*step)(struct user *u);	/* returns whether it has sent a faulty request */
	bool needs_keys;
} faults[] = {
	{ "reads", reads, true },
	{ "scans", scans, true },
	{ "writes", writes, false },
	{ "results", results, false },
	{ "flood", flood, false },
	{ "malformed", malformed, false },
	{ "macs-primary", macs_primary, false },
	{ "macs-backups", macs_backups, false },
	{ "partial", partial, false },
};

static const struct fault *fault_named(const char *name)
{
	for (u32 i = 0; i < ARRAY_SIZE(faults); i++)
		if (!strcmp(name, faults[i].name))
			return &faults[i];
	bad_usage("there is no fault \"%s\"", name);
}

static bool running(void)
{
	return !stopping && now_ns() < end;
}

static void stop(int number)
{
	stopping = 1;
}

/* Let all ids send and receive, and then sleep. */
static void serve(u64 ns)
{
	struct pollfd p[PBFT_KEY_USERS];
	const u64 now = now_ns();

	for (u32 i = 0; i < user_count; i++)
		p[i] = (struct pollfd){ pbft_client_fd(users[i].c), POLLIN, 0 };
	poll(p, user_count, 0);
	for (u32 i = 0; i < user_count; i++)
		if (p[i].revents || pbft_client_deadline(users[i].c) <= now)
			pbft_client_poll(users[i].c, 0);
	nanosleep(&(struct timespec){ 0, ns }, NULL);
}

static void open_users(const char *cluster_file, const char *key_file)
{
	struct pbft_cluster *cluster;
	u8 key[32], public_key[32];
	char text[512];
	int err;
	u32 id;

	if (pbft_cluster_open(&cluster, cluster_file, text, sizeof(text)) ||
	    pbft_key_load(key_file, false, key, text, sizeof(text)))
		bad_usage("%s", text);
	err = pbft_key_public(public_key, key) ?: pbft_cluster_client_id(cluster, public_key, &id);
	for (u32 i = 0; !err && i < user_count; i++)
		err = pbft_client_open(&users[i].c, cluster, id, key);
	if (err)
		bad_usage("%s: %s", key_file, pbft_client_strerror(err));
}

/* Store the large value and this many small @keys, as a correct client would. */
static void fill(u32 keys)
{
	submit(users, encode(op_put_large, 0));
	while (running() && (keys || pbft_client_outstanding(users->c))) {
		for (; keys && has_free_index(&users->c->queue); keys--)
			submit(users, encode(op_put_small, 0));
		pbft_client_poll(users->c, 100 * NSEC_PER_MSEC);
	}
}

/* Take the faults in turn, each under a random id. */
static void misbehave(char **names, u32 count, u64 rounds, u64 pause)
{
	for (struct user *u = users; running() && sent < rounds; serve(pause)) {
		if (fault_named(names[sent % count])->step(u) && ++sent == count)
			puts("ready");
		/* Stay with an id that prepares a spoiled request, so that those come one by one. */
		if (!u->correct)
			u = &users[below(user_count)];
	}
}

int main(int argc, char **argv)
{
	const char *cluster_file = NULL, *key_file = NULL, *service_name = "mvcc";
	u64 duration = 10 * NSEC_PER_SEC, rounds = U64_MAX;
	bool light = false, needs_keys = false;
	u32 seed = now_ns();
	const struct opt opts[] = {
		{ "cluster", 'c', .value = &cluster_file },
		{ "key", 'k', .value = &key_file },
		{ "service", .value = &service_name },
		{ "seconds", 's', .number = &duration, .range = SECONDS(1, 86400 * NSEC_PER_SEC) },
		{ "rounds", 'n', .number = &rounds, .range = NUMBER(1, U32_MAX) },
		{ "light", .flag = &light },
		{ "harmless", .flag = &harmless },
		{ "seed", .number32 = &seed, .range = NUMBER(0, U32_MAX) },
	};
	struct command_line cl = { OPTIONS(opts), .help = help };

	program_name = "faulty-client";
	read_options(&cl, argc, argv, ARRAY_SIZE(faults));
	if (!cluster_file || !key_file || !cl.n_args)
		bad_usage("a cluster file, a key and a fault are needed");
	service = service_named(service_name);
	if (!service)
		bad_usage("there is no built-in service \"%s\"", service_name);
	for (int i = 0; i < cl.n_args; i++)
		needs_keys |= fault_named(cl.args[i])->needs_keys;
	if (light) {
		scale = (struct scale){ .keys = 32, .value = 2000, .repeat = 2, .pack = 2 };
		user_count = 3;
	}
	setlinebuf(stdout);
	printf("seed %u\n", seed);
	srandom(seed);
	signal(SIGTERM, stop);
	end = now_ns() + duration;
	open_users(cluster_file, key_file);
	fill(needs_keys ? scale.keys : 0);
	answered = 0;
	misbehave(cl.args, cl.n_args, rounds, light ? 50 * NSEC_PER_MSEC : NSEC_PER_MSEC / 2);
	printf("sent %" PRIu64 " answered %" PRIu64 " refused %" PRIu64 "\n",
	       sent, answered, refused);
	return 0;
}
