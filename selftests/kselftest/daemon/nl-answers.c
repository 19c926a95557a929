// SPDX-License-Identifier: GPL-2.0
/*
 * nl-answers CLUSTER KEY SELF [fail]: a daemon that loses some of its answers. The kernel must
 * notice at the next answer, and the daemon must be able to bind again and continue. With fail,
 * each allocation of each kind of answer fails in turn, and an answer that was refused for lack
 * of memory must be accepted when resent. The instance must never stop.
 *
 * The other replicas run the null service, and this daemon imitates it: it has no state, and its
 * results are NULL_REPLY zero bytes. Prints TAP.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "lib/crypto/crypto.h"
#include "lib/netlink/priv.h"
#include "lib/netlink/ring.h"
#include "../lib/failnth.h"
#include "../../unit/tap.h"

#define NAME		"r"
#define NULL_REPLY	8
/*
 * exhaust() fails the n-th allocation of an answer, for growing n. It stops once this many answers
 * in a row have made fewer than n allocations. A single answer would not suffice, because answers
 * of the same kind differ in how many allocations they need.
 */
#define QUIET		24
#define QUIET_INSTALLED	3

/* A request from the kernel that this daemon has yet to answer. */
struct due {
	u8 cmd;			/* the command that answers the request */
	u64 seq;
	u32 count;
	u8 digest[PBFT_DIGEST_LEN];
	struct pbft_nl_head head;	/* for EXECUTED: the batch's log position */
};

static struct pbft_nl *nl;
static struct pbft_cluster cluster;
static u8 private_key[32];
static struct pbft_nl_bound bound;
static struct due queue[256];	/* holds all kernel requests that can be unanswered at once */
static unsigned int queue_head, queue_tail;
static u32 ring_size;		/* ring size for later BINDs; 0: no ring */
static bool extensions;		/* later BINDs also set up an answer ring */
static int refusal;		/* the kernel's -errno for the last answer */
static char refusal_text[256];

static u64 deadline_s(void)
{
	const char *text = getenv("DEADLINE");

	return text ? strtoull(text, NULL, 10) : 120;
}

static time_t uptime(void)
{
	struct timespec ts;

	clock_gettime(CLOCK_MONOTONIC, &ts);
	return ts.tv_sec;
}

/* ---- from the kernel ------------------------------------------------------------- */

static struct due *due(u8 cmd, u64 seq)
{
	struct due *d = &queue[queue_tail++ % ARRAY_SIZE(queue)];

	if (queue_tail - queue_head > ARRAY_SIZE(queue)) {
		printf("Bail out! the kernel sends more than it has credit for\n");
		exit(1);
	}
	memset(d, 0, sizeof(*d));
	d->cmd = cmd;
	d->seq = seq;
	return d;
}

static void on_apply(void *arg, u32 id, const struct pbft_nl_head *head,
		     const struct pbft_nl_op *ops, u32 count, bool tentative)
{
	struct due *d = due(PBFT_CMD_EXECUTED, head->seq);

	d->head = *head;
	d->count = count;
}

static void on_snapshot(void *arg, u32 id, u64 seq)
{
	due(PBFT_CMD_CHECKPOINTED, seq);
}

static void on_fetch_state(void *arg, u32 id, const struct pbft_nl_head *head,
			   const u8 *digest, u64 peers)
{
	struct due *d = due(PBFT_CMD_STATE_INSTALLED, head->seq);

	memcpy(d->digest, digest, sizeof(d->digest));
}

static void on_refused(void *arg, u32 cmd, int err, const char *text)
{
	/* If a softirq has met the bad answer first, both attempts to announce it are refused. */
	if (refusal)
		return;
	refusal = err;
	snprintf(refusal_text, sizeof(refusal_text), "%s", text);
}

static const struct pbft_nl_daemon_ops ops = {
	.apply = on_apply,
	.snapshot = on_snapshot,
	.fetch_state = on_fetch_state,
	.refused = on_refused,
};

static int dispatch(void)
{
	int rc = pbft_nl_dispatch(nl, &ops, NULL, 0);

	if (rc < 0)
		printf("# the binding: %s\n", pbft_nl_error(nl));
	return rc < 0 ? rc : 0;
}

/* ---- to the kernel ----------------------------------------------------------------- */

static int send_answer(const struct due *d)
{
	static const u8 zero[NULL_REPLY];
	static struct pbft_result results[PBFT_BATCH_MAX];
	u32 i;

	switch (d->cmd) {
	case PBFT_CMD_EXECUTED:
		for (i = 0; i < d->count; i++) {
			results[i].status = PBFT_ST_OK;
			results[i].data = zero;
			results[i].len = sizeof(zero);
		}
		return pbft_nl_executed(nl, bound.id, d->seq, results, d->count, 0, NULL);
	case PBFT_CMD_CHECKPOINTED:
		return pbft_nl_checkpointed(nl, bound.id, d->seq, d->digest);
	case PBFT_CMD_STATE_INSTALLED:
		return pbft_nl_state_installed(nl, bound.id, d->seq, d->digest);
	}
	return pbft_nl_fetch_progress(nl, bound.id, d->seq, 1, 2);
}

/*
 * Return 0 if the kernel accepted the answer just sent, or -errno. @rc is the result of the send.
 * There is no need to wait, because the kernel queues its error before the send returns.
 */
static int outcome(int rc)
{
	refusal = 0;
	if (rc) {
		snprintf(refusal_text, sizeof(refusal_text), "%s", pbft_nl_error(nl));
		return rc;
	}
	return dispatch() ?: refusal;
}

static int answer(const struct due *d)
{
	return outcome(send_answer(d));
}

/* Wait for the kernel's next request, of any kind. */
static int next(struct due *d)
{
	struct pollfd p = { .fd = pbft_nl_fd(nl), .events = POLLIN };
	time_t end = uptime() + deadline_s();
	int rc = dispatch();

	while (!rc && queue_head == queue_tail) {
		if (uptime() >= end) {
			printf("# nothing came\n");
			return -ETIMEDOUT;
		}
		poll(&p, 1, 1000);
		rc = dispatch();
	}
	if (!rc)
		*d = queue[queue_head++ % ARRAY_SIZE(queue)];
	return rc;
}

/* Wait for a request that needs an answer of kind @cmd, answering those before it. */
static int await(u8 cmd, struct due *d)
{
	int rc, tries;

	for (tries = 0; tries < FAILNTH_MAX; tries++) {
		rc = next(d);
		if (rc || d->cmd == cmd)
			return rc;
		rc = answer(d);
		if (rc) {
			printf("# waiting for command %u: %s\n", cmd, refusal_text);
			return rc;
		}
	}
	return -ETIMEDOUT;
}

/* ---- bringing the instance to the point at which it expects an answer ---- */

/* Use a new socket for each binding, because the end of a binding is reported on its socket. */
static int reopen(void)
{
	char err[256];
	int rc;

	queue_head = queue_tail;
	pbft_nl_close(nl);
	rc = pbft_nl_open(&nl, err, sizeof(err));
	if (rc) {
		printf("# %s\n", err);
		return rc;
	}
	pbft_nl_use_ring(nl, ring_size);
	pbft_nl_use_extensions(nl, extensions);
	return 0;
}

static int bind_at(const struct pbft_nl_head *head)
{
	int rc = reopen() ?: pbft_nl_bind(nl, NAME, head, false, &bound);

	if (rc && nl)
		printf("# cannot bind: %s\n", pbft_nl_error(nl));
	return rc;
}

/*
 * Bring the instance up and bind to it. With @genesis it starts as a member of a new cluster,
 * otherwise as a replica that has lost its earlier votes.
 */
static int start(bool genesis)
{
	static const struct pbft_nl_head nothing_yet;
	const struct pbft_nl_up how = { .genesis = genesis };
	int rc = pbft_nl_up(nl, NAME, &how);

	if (rc)
		printf("# cannot come up: %s\n", pbft_nl_error(nl));
	return rc ?: bind_at(&nothing_yet);
}

static int is_next(struct due *d)
{
	return await(PBFT_CMD_EXECUTED, d);
}

static int is_checkpoint(struct due *d)
{
	return await(PBFT_CMD_CHECKPOINTED, d);
}

/*
 * Prepare a FETCH_PROGRESS. The kernel accepts one at any time, because it is only informational.
 */
static int is_progress(struct due *d)
{
	int rc = is_next(d) ?: answer(d);

	d->cmd = PBFT_CMD_FETCH_PROGRESS;
	return rc;
}

static int has_forgotten(struct due *d)
{
	int rc = reopen() ?: pbft_nl_down(nl, NAME);

	if (rc) {
		printf("# cannot go down: %s\n", nl ? pbft_nl_error(nl) : "no socket");
		return rc;
	}
	return start(false) ?: await(PBFT_CMD_STATE_INSTALLED, d);
}

/*
 * Fail each allocation of one kind of answer in turn. The answer must be refused for lack of memory
 * or accepted, and a refused one must be accepted when resent. @reach advances to a point at which
 * the kernel expects that kind.
 */
static void exhaust(const char *what, int (*reach)(struct due *d), int quiet)
{
	int nth = 1, failed = 0, misses = 0, tries, err = 0;
	struct due d;

	for (tries = 0; misses < quiet && tries < FAILNTH_MAX; tries++) {
		err = reach(&d);
		if (err)
			break;
		failnth_arm(nth);
		err = send_answer(&d);
		misses++;
		if (failnth_disarm()) {
			nth++;
			misses = 0;
		}
		err = outcome(err);
		if (!err)
			continue;
		failed++;
		if (!failnth_shortage(err)) {
			printf("# allocation %d: %s (%s)\n", nth - 1, refusal_text,
			       strerror(-err));
			break;
		}
		err = answer(&d);
		if (err) {
			printf("# after allocation %d, again: %s (%s)\n", nth - 1,
			       refusal_text, strerror(-err));
			break;
		}
	}
	printf("# %s: %d allocations, %d of them needed, %d answers\n", what, nth - 1,
	       failed, tries);
	ok(!err && failed && misses == quiet, "%s: any allocation may fail", what);
}

static bool is_well(void)
{
	struct pbft_nl_instance *list = NULL;
	bool well = false;
	struct due d;
	int i;

	for (i = 0; i < 40; i++)
		if (is_next(&d) || answer(&d))
			return false;
	if (!pbft_nl_get(nl, NAME, &list) && list) {
		well = list->st.state == PBFT_STATE_UP;
		printf("# %s %s\n", pbft_nl_state_name(list->st.state), list->st.reason);
	}
	pbft_nl_instance_free(list);
	return well;
}

/* ---- answers that are lost ------------------------------------------------------------ */

/*
 * Answer @d although the answer to the earlier @lost was never sent. The kernel must refuse that,
 * and must work again after a new BIND.
 */
static void check_missed(const char *what, const struct due *lost, const struct due *d)
{
	const struct pbft_nl_head *head = d->cmd == PBFT_CMD_EXECUTED ? &d->head : &lost->head;
	int err = answer(d);

	ok(err == -ENOTCONN &&
	   !strcmp(refusal_text, "an earlier answer was lost: bind again"),
	   "%s is refused if an earlier answer was lost", what);
	if (err != -ENOTCONN) {
		printf("# %d, \"%s\"\n", err, refusal_text);
		return;
	}
	ok(!bind_at(head) && is_well(), "the daemon binds again after a lost answer and continues");
}

/* Wait for two consecutive batches with no other request between them, and answer neither. */
static int two_batches(struct due *first, struct due *second)
{
	int rc, tries;

	for (tries = 0; tries < FAILNTH_MAX; tries++) {
		rc = is_next(first) ?: next(second);
		if (rc || (second->cmd == PBFT_CMD_EXECUTED && second->seq == first->seq + 1))
			return rc;
		rc = answer(first) ?: answer(second);
		if (rc)
			return rc;
	}
	return -ETIMEDOUT;
}

static void test_lost(void)
{
	struct due lost, d;

	ok(!two_batches(&lost, &d),
	   "two consecutive batches arrive, and the first is left unanswered");
	check_missed("EXECUTED", &lost, &d);
	do {
		if (!is_next(&lost) && lost.seq % cluster.cfg.k && answer(&lost))
			break;
	} while (lost.seq % cluster.cfg.k);
	ok(!next(&d) && d.cmd == PBFT_CMD_CHECKPOINTED && d.seq == lost.seq,
	   "a checkpoint request follows a batch that is left unanswered");
	check_missed("CHECKPOINTED", &lost, &d);
}

/* ---- a second BIND on the same socket ---- */

/*
 * Bind again while a batch is unread. That message belongs to the old binding, so each batch must
 * still be seen exactly once after the reply to BIND.
 */
static void test_bind_twice(void)
{
	struct pollfd p = { .fd = pbft_nl_fd(nl), .events = POLLIN };
	struct due last, d;
	int err = is_next(&last) ?: answer(&last), i;

	ok(!err && poll(&p, 1, deadline_s() * 1000) == 1,
	   "a batch is waiting unread on the socket");
	queue_head = queue_tail;
	err = pbft_nl_bind(nl, NAME, &last.head, false, &bound);
	for (i = 1; !err && i <= 3; i++) {
		err = is_next(&d) ?: answer(&d);
		if (!err && d.seq != last.seq + i) {
			printf("# %llu came, not %llu\n", (unsigned long long)d.seq,
			       (unsigned long long)last.seq + i);
			err = -EPROTO;
		}
	}
	ok(!err, "after a second BIND on the same socket each batch arrives once");
}

/* ---- a corrupted ring -------------------------------------------------------------- */

static u64 counter(const char *name)
{
	struct pbft_nl_instance *in = NULL;
	u64 value = 0;

	if (!pbft_nl_get(nl, NAME, &in) && in)
		for (u32 i = 0; i < in->counters.count; i++)
			if (!strcmp(in->counters.c[i].name, name))
				value = in->counters.c[i].value;
	pbft_nl_instance_free(in);
	return value;
}

static void claim_too_much(struct nl_ring *ring)
{
	__atomic_store_n(&ring->shared->head, ring->head + (1u << 30), __ATOMIC_RELEASE);
}

/*
 * Fill the whole ring with random words. Keep the head plausible, so that the kernel often sees
 * free space and goes on writing.
 */
static void scribble(struct nl_ring *ring)
{
	u32 *word = (u32 *)ring->shared, words = (sizeof(*ring->shared) + ring->size) / sizeof(u32);

	for (u32 i = 0; i < 16 * words; i++) {
		__atomic_store_n(&word[i % words], mrand48(), __ATOMIC_RELAXED);
		__atomic_store_n(&ring->shared->head, mrand48() % (2L * ring->size), __ATOMIC_RELAXED);
	}
}

/*
 * Enough messages to wrap around the ring once, but few enough that the kernel sends them all
 * without waiting for the daemon's answers.
 */
#define ONCE_AROUND	60
#define ATTEMPT_S	10

/*
 * Apply @abuse to a new ring until the counter @name has risen by @rise. The kernel must not write
 * past the ring, and must work again after a new BIND. Retry if the counter does not rise, because
 * a replica that has fallen behind waits for a state and sends nothing.
 */
static bool survives(void (*abuse)(struct nl_ring *ring), const char *name, u32 rise)
{
	static const u8 untouched[1024];
	time_t end = uptime() + 5 * deadline_s(), enough;
	bool risen = false;
	struct due d;
	u64 goal;

	while (!risen && uptime() < end) {
		if (is_next(&d) || answer(&d) || reopen())
			return false;
		goal = counter(name) + rise;
		if (bind_at(&d.head))
			return false;
		for (enough = uptime() + ATTEMPT_S; !risen && uptime() < enough;) {
			abuse(nl->ring);
			risen = counter(name) >= goal;
		}
		if (memcmp(nl->ring->shared->messages + ring_size, untouched, sizeof(untouched)) ||
		    bind_at(&d.head) || !is_well())
			return false;
	}
	return risen;
}

static void test_ring(void)
{
	struct due d;

	ring_size = PBFT_RING_MIN;
	ok(!is_next(&d) && !answer(&d) && !bind_at(&d.head), "the daemon binds with a ring");
	test_lost();
	test_bind_twice();
	srand48(atol(getenv("SEED") ?: "1"));
	ok(survives(claim_too_much, "daemon_stalls", 1),
	   "the kernel survives a ring head beyond the tail");
	ok(survives(scribble, "daemon_ring", ONCE_AROUND),
	   "the kernel stays within a ring that the daemon fills with random data");
}

/* ---- the answer ring ------------------------------------------------------------- */

static bool is_stopped_for(const char *reason)
{
	struct pbft_nl_instance *in = NULL;
	bool stopped = !pbft_nl_get(nl, NAME, &in) && in && in->st.state == PBFT_STATE_STOPPED &&
		       !strcmp(in->st.reason, reason);

	pbft_nl_instance_free(in);
	return stopped;
}

/*
 * Write an answer into the ring without sending the command ANSWERS, and wait until the module has
 * found it by itself.
 */
static bool is_taken_unannounced(void)
{
	const time_t end = uptime() + deadline_s();
	struct due d;

	if (is_next(&d))
		return false;
	pbft_nl_gather(nl);
	if (send_answer(&d))
		return false;
	while (pbft_nl_ring_answers_left(nl->ring) && uptime() < end)
		usleep(10000);
	return !pbft_nl_ring_answers_left(nl->ring) && !pbft_nl_flush(nl);
}

/*
 * Put @len bytes into the answer ring, with @claimed as the message's length and @attr_len as its
 * first attribute's. The instance must stop, and the daemon must get an error.
 */
static void test_malformed(const char *what, u32 len, u32 claimed, u16 attr_len)
{
	const struct {
		struct nlmsghdr nlh;
		struct genlmsghdr genl;
		struct nlattr attr;
		u64 seq;
	} m = {
		.nlh = { .nlmsg_len = claimed, .nlmsg_type = nl->family },
		.genl.cmd = PBFT_CMD_EXECUTED, .attr = { attr_len, PBFT_A_SEQ },
	};

	if (reopen() || pbft_nl_down(nl, NAME) || start(false)) {
		ok(false, "%s: the instance restarts", what);
		return;
	}
	memcpy(nl->ring->answers->messages, &m, sizeof(m));
	pbft_nl_ring_answer_publish(nl->ring, len);
	ok(outcome(pbft_nl_flush(nl)) == -ESHUTDOWN &&
	   is_stopped_for("the daemon wrote a malformed answer into its ring"),
	   "%s stops the instance, and the daemon gets an error", what);
}

/* Is the answer ring empty as soon as the doorbell returns, for each of several answers? */
static bool doorbell_takes_answers(bool wait)
{
	struct due d;

	for (int i = 0; i < 20; i++) {
		if (is_next(&d))
			return false;
		pbft_nl_gather(nl);
		if (send_answer(&d))
			return false;
		if (!wait)
			pbft_nl_ring_doorbell(nl->ring, bound.id);
		else if (pbft_nl_answer_and_wait(nl) &&
			 (!pbft_nl_pending(nl) || pbft_nl_dispatch(nl, &ops, NULL, 0) < 0))
			return false;
		if (pbft_nl_ring_answers_left(nl->ring) || outcome(pbft_nl_flush(nl)))
			return false;
	}
	return true;
}

static bool doorbell_refuses_nobody(void)
{
	const pid_t pid = fork();
	int status;

	if (!pid)
		_exit(setuid(65534) || open("/proc/net/pbft", O_RDONLY) >= 0 || errno != EPERM);
	return pid > 0 && waitpid(pid, &status, 0) == pid && !status;
}

static void test_doorbell(void)
{
	const int fd = nl->ring->doorbell;

	ok(doorbell_takes_answers(false), "the doorbell makes the module take the answers");
	ok(doorbell_takes_answers(true) && is_well(),
	   "so does the call that also waits, and the eventfd works afterwards");
	ok(ioctl(fd, PBFT_IOC_ANSWERS, bound.id + 1000UL) && errno == ENOENT,
	   "the doorbell refuses an unknown instance");
	ok(ioctl(fd, PBFT_IOC_WAIT + 1, 0UL) && errno == ENOTTY,
	   "the doorbell refuses an unknown command");
	ok(doorbell_refuses_nobody(), "opening the doorbell needs CAP_NET_ADMIN");
	close(fd);
	nl->ring->doorbell = -1;
	ok(is_well() && !pbft_nl_ring_answers_left(nl->ring),
	   "without a doorbell, as without /proc, the daemon sends ANSWERS");
}

static void test_answer_ring(void)
{
	const u64 before = counter("daemon_ring_answers");
	struct due d;

	extensions = true;
	ok(!is_next(&d) && !answer(&d) && !bind_at(&d.head),
	   "the daemon binds with an answer ring");
	ok(is_well() && is_well() && is_well() && nl->ring->answers_tail > ring_size &&
	   counter("daemon_ring_answers") >= before + 120, "answers wrap around the answer ring");
	ok(is_taken_unannounced(), "the module takes an answer without a system call");
	test_doorbell();
	test_lost();
	test_malformed("a message beyond the tail", 32, 48, 12);
	test_malformed("a tail beyond the ring", 2 * ring_size, 32, 12);
	test_malformed("a message without a header", 32, 4, 12);
	test_malformed("an attribute beyond its message", 32, 32, 200);
	test_malformed("a truncated integer attribute", 32, 28, 8);
}

static void test_failing(void)
{
	failnth_open();
	exhaust("EXECUTED", is_next, QUIET);
	exhaust("CHECKPOINTED", is_checkpoint, QUIET);
	exhaust("FETCH_PROGRESS", is_progress, QUIET);
	exhaust("STATE_INSTALLED", has_forgotten, QUIET_INSTALLED);
	ok(is_well(), "the instance works after the allocation failures");
}

int main(int argc, char **argv)
{
	struct pbft_nl_setup setup = {
		.cluster = &cluster, .private_key = private_key,
		.service = PBFT_SERVICE_DAEMON,
	};
	char err[256];

	if (argc < 4 || argc > 5 || (argc == 5 && strcmp(argv[4], "fail"))) {
		fprintf(stderr, "usage: nl-answers CLUSTER KEY SELF [fail]\n");
		return 2;
	}
	setup.self = strtoul(argv[3], NULL, 10);
	if (pbft_cluster_load(&cluster, argv[1], err, sizeof(err)) ||
	    pbft_key_load(argv[2], true, private_key, err, sizeof(err)) ||
	    pbft_nl_open(&nl, err, sizeof(err))) {
		fprintf(stderr, "nl-answers: %s\n", err);
		return 1;
	}
	if (pbft_nl_set(nl, NAME, &setup)) {
		fprintf(stderr, "nl-answers: %s\n", pbft_nl_error(nl));
		return 1;
	}
	ok(!start(true), "a daemon without state binds to a new instance");
	if (argc == 5) {
		test_failing();
	} else {
		test_lost();
		test_bind_twice();
		test_ring();
		test_answer_ring();
	}
	pbft_nl_close(nl);
	pbft_cluster_free(&cluster);
	return done_testing();
}
