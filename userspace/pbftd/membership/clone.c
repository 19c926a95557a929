// SPDX-License-Identifier: GPL-2.0
#include <openssl/crypto.h>
#include <sys/random.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "clone.h"
#include "lib/certificate/fetch.h"
#include "lib/health/query.h"
#include "lib/log/log.h"

#define GREET_EVERY	(2 * NSEC_PER_SEC)
#define POLL_EVERY	(50 * NSEC_PER_MSEC)
/* The other daemon counts as stopped when it has missed two greetings. */
#define FORGET_AFTER	(5 * GREET_EVERY / 2)

/* ---- greetings: the caller holds the lock ----------------------------------------------- */

static struct pbft_digest mac_of(const struct pbft_clone_check *c, const struct pbft_greeting *g)
{
	struct pbft_greeting keyed = *g;
	struct pbft_digest mac;

	/* A hash suffices as a MAC, because all greetings have the same length. */
	keyed.mac = c->secret;
	mac = pbft_hash_labelled("pbft greeting", &keyed, sizeof(keyed));
	explicit_bzero(&keyed, sizeof(keyed));
	return mac;
}

static void make_greeting(const struct pbft_clone_check *c, struct pbft_greeting *g)
{
	*g = c->ours;
	g->clock = cpu_to_le64(clock_ns(CLOCK_REALTIME));
	g->mac = mac_of(c, g);
}

static bool receive_greeting(struct pbft_clone_check *c, const struct pbft_greeting *g)
{
	const struct pbft_digest mac = mac_of(c, g);

	if (!c->ours.run || CRYPTO_memcmp(&mac, &g->mac, sizeof(mac)))
		return false;
	if (g->run != c->ours.run && le64_to_cpu(g->clock) > le64_to_cpu(c->other.clock)) {
		c->other = *g;
		c->other_at = now_ns();
	}
	return true;
}

static void introduce(struct pbft_clone_check *c)
{
	struct utsname host = { 0 };

	uname(&host);
	memcpy(c->ours.magic, PBFT_GREETING_MAGIC, sizeof(c->ours.magic));
	snprintf(c->ours.who, sizeof(c->ours.who), "process %d on %s", (int)getpid(), host.nodename);
	if (getentropy(&c->ours.run, sizeof(c->ours.run)))
		c->ours.run = cpu_to_le64(now_ns());
	/* Greetings of our earlier runs are older than this. */
	c->other.clock = cpu_to_le64(clock_ns(CLOCK_REALTIME));
}

bool pbft_clone_answer(struct pbft_clone_check *c, struct pbft_greeting *g)
{
	bool authentic;

	pthread_mutex_lock(&c->lock);
	authentic = receive_greeting(c, g);
	if (authentic)
		make_greeting(c, g);
	pthread_mutex_unlock(&c->lock);
	return authentic;
}

/* ---- greeting our Endpoint -------------------------------------------------------------- */

static void disconnect(struct pbft_clone_check *c)
{
	if (c->connected)
		close(c->fd);
	c->connected = false;
}

static void dial(struct pbft_clone_check *c, const struct pbft_node_config *p, u64 now)
{
	disconnect(c);
	if (!c->ours.run)
		introduce(c);
	c->secret = pbft_hash_labelled("pbft greeting key", p->key, sizeof(p->key));
	c->fd = pbft_dial(p->self);
	c->connected = c->fd >= 0;
	c->sent = false;
	c->asked_at = now;
}

/* A greeting fits into one segment. If it is split anyway, the next attempt replaces it. */
static void exchange(struct pbft_clone_check *c)
{
	struct pbft_greeting g;
	ssize_t n;

	if (!c->sent) {
		make_greeting(c, &g);
		n = send(c->fd, &g, sizeof(g), MSG_NOSIGNAL);
		c->sent = n == sizeof(g);
		if (c->sent)
			return;
	} else {
		n = recv(c->fd, &g, sizeof(g), 0);
		if (n == sizeof(g))
			receive_greeting(c, &g);
	}
	if (n >= 0 || errno != EAGAIN)
		disconnect(c);
}

u64 pbft_clone_tick(struct pbft_clone_check *c, const struct pbft_node_config *p, u64 now)
{
	char who[sizeof(c->other.who) + 1];
	const bool found_before = c->found;

	pthread_mutex_lock(&c->lock);
	if (!c->asked_at || now - c->asked_at >= GREET_EVERY)
		dial(c, p, now);
	if (c->connected)
		exchange(c);
	c->found = c->other_at && now < c->other_at + FORGET_AFTER;
	pbft_health_text(who, c->other.who, sizeof(c->other.who));
	pthread_mutex_unlock(&c->lock);
	if (c->found && !found_before)
		pbft_log(LOG_WARNING, "a second daemon runs with the key of replica %u (%s): together they count as a faulty replica, so stop the one that is a copy",
			 p->self->id, who);
	return c->connected ? now + POLL_EVERY : c->asked_at + GREET_EVERY;
}

void pbft_clone_end(struct pbft_clone_check *c)
{
	disconnect(c);
	explicit_bzero(&c->secret, sizeof(c->secret));
}
