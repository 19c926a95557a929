// SPDX-License-Identifier: GPL-2.0
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "daemon_report.h"

socklen_t pbft_daemon_socket(struct sockaddr_un *addr, const struct pbft_cluster *c, u32 self)
{
	const u64 key = pbft_key_checksum(self, c->replicas[self].public_key);

	*addr = (struct sockaddr_un){ .sun_family = AF_UNIX };
	return offsetof(struct sockaddr_un, sun_path) + 1 +
	       sprintf(addr->sun_path + 1, "pbftd/%llx/%u/%llx", (unsigned long long)c->cfg.cluster,
		       self, (unsigned long long)key);
}

int pbft_daemon_connect(const struct pbft_cluster *c, u32 self)
{
	const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct sockaddr_un addr;
	const socklen_t len = pbft_daemon_socket(&addr, c, self);

	if (fd < 0 || !connect(fd, (void *)&addr, len))
		return fd;
	close(fd);
	return -1;
}

struct pbft_daemon_health *pbft_daemon_health_fetch(const struct pbft_cluster *c, u32 self)
{
	const struct timeval timeout = { .tv_sec = 2 };
	const u32 size = offsetof(struct pbft_daemon_health, release);
	struct pbft_daemon_health *s = calloc(1, sizeof(*s));
	const int fd = pbft_daemon_connect(c, self);
	const bool got = s && fd >= 0 && !fcntl(fd, F_SETFL, 0) &&
			 !setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) &&
			 recv(fd, s, sizeof(*s), MSG_WAITALL) == sizeof(*s);

	if (fd >= 0)
		close(fd);
	if (got && s->size == size && s->voters == c->n_replicas && s->members <= PBFT_N_MAX)
		return s;
	free(s);
	return NULL;
}

static u64 digest_at(const struct pbft_daemon_report *r, u64 seq)
{
	for (u32 i = 0; i < PBFT_REPORTED_STATES; i++)
		if (r->state[i].digest && le64_to_cpu(r->state[i].seq) == seq)
			return le64_to_cpu(r->state[i].digest);
	return 0;
}

static int by_size(const void *a, const void *b)
{
	return hweight64(*(const u64 *)b) - hweight64(*(const u64 *)a);
}

static void group_at(const struct pbft_daemon_health *s, u64 who, u64 seq, struct pbft_states *out)
{
	*out = (struct pbft_states){ .seq = seq };
	for_each_replica(i, who) {
		const u64 digest = digest_at(&s->of[i].report, seq);
		u64 same = 0;

		for_each_replica(j, who)
			same |= (u64)(digest_at(&s->of[j].report, seq) == digest) << j;
		who &= ~same;
		if (digest)
			out->group[out->count++] = same;
	}
	qsort(out->group, out->count, sizeof(out->group[0]), by_size);
}

bool pbft_states_differ(const struct pbft_daemon_health *s, u64 who, struct pbft_states *out)
{
	struct pbft_states at;

	out->count = 0;
	for_each_replica(id, who) {
		for (u32 i = 0; i < PBFT_REPORTED_STATES; i++) {
			const u64 seq = le64_to_cpu(s->of[id].report.state[i].seq);

			if (out->count && seq <= out->seq)
				continue;
			group_at(s, who, seq, &at);
			if (at.count > 1)
				*out = at;
		}
	}
	return out->count;
}

const char *pbft_states_text(char *text, size_t size, const struct pbft_states *states)
{
	size_t len = snprintf(text, size, "%s %s one state", REPLICAS(states->group[0]),
			      hweight64(states->group[0]) > 1 ? "have" : "has");

	for (u32 i = 1; i < states->count && len < size; i++)
		len += snprintf(text + len, size - len, ", %s another", REPLICAS(states->group[i]));
	return text;
}
