// SPDX-License-Identifier: GPL-2.0
#include <poll.h>
#include <strings.h>

#include "lib/certificate/fetch.h"
#include "lib/certificate/requirements.h"
#include "lib/config/resolve.h"
#include "lib/health/query.h"
#include "lib/util/clock.h"
#include "supported.h"

#define QUERY_TIMEOUT	(10 * NSEC_PER_SEC)
#define ASK_EVERY	(200 * NSEC_PER_MSEC)
#define POLL_MS		5

/*
 * Does the change @ch set Encrypt? The value does not matter, because earlier releases do not know
 * the setting and refuse any change that names it.
 */
static bool sets_encrypt(const struct pbft_change *ch)
{
	for (const struct pbft_step *s = ch->steps; s < ch->steps + ch->n_steps; s++)
		if (s->kind == pbft_step_kind("set") &&
		    !strncasecmp(s->arg[0], "Encrypt", strlen("Encrypt")))
			return true;
	return false;
}

/* Set *@answered to the voters that answered, and return those that support encryption. */
static u64 query_voters(const struct pbft_cluster *c, u64 voters, u64 *answered)
{
	const u64 until = now_ns() + QUERY_TIMEOUT;
	u64 supporting = 0, next = 0, signers, now;
	union pbft_requirements more;
	struct pbft_cert_fetch ask = { 0 };
	struct pbft_cert *s;

	pbft_cluster_resolve(c);
	while (*answered != voters && (now = now_ns()) < until) {
		if (now >= next) {
			pbft_cert_fetch_from(&ask, c, voters & ~*answered,
					     pbft_cert_id(c, PBFT_REQUIREMENTS), now);
			next = now + ASK_EVERY;
		}
		poll(NULL, 0, POLL_MS);
		while ((s = pbft_cert_fetch_next(&ask, now))) {
			memcpy(&more, s->digest, sizeof(more));
			if (!pbft_cert_signers(s, c, &signers)) {
				*answered |= signers;
				if (le32_to_cpu(more.supports) & PBFT_SUPPORTS_ENCRYPT)
					supporting |= signers;
			}
			free(s);
		}
	}
	pbft_cert_fetch_end(&ask);
	return supporting;
}

int supported_check(const struct pbft_change *ch, const struct pbft_cluster *now, char *why)
{
	const u64 voters = pbft_all_voters(PBFT_VOTERS(&now->cfg));
	u64 answered = 0, supporting;

	if (now->encrypt || !sets_encrypt(ch))
		return 0;
	supporting = query_voters(now, voters, &answered);
	if (supporting == voters)
		return 0;
	return pbft_refusal(why, "every voter must run a release that knows the setting Encrypt, and %s did not confirm that: upgrade and start pbftd there, or replace the machine first",
			    REPLICAS(voters & ~supporting));
}
