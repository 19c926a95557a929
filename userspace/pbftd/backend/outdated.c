// SPDX-License-Identifier: GPL-2.0
#include "pbftd/app/app.h"
#include "lib/log/log.h"
#include "outdated.h"

#define TELL_EVERY	NSEC_PER_SEC

void pbft_outdated_peers_tell(struct pbft_outdated_peers *t, struct pbft_app *app, u64 now,
			      u64 peers, const u8 *generation)
{
	for_each_replica(id, peers & ~t->logged)
		pbft_log(LOG_WARNING,
			 "replica %u is rejected for outdated session keys: it went back from generation %u of its keys, probably because it has lost its database. This replica sends it that number; if it does not rejoin, set it there with pbftd --generation or pbftctl rotate-key",
			 id, generation[id]);
	t->logged = peers;
	if (now - t->told_at <= TELL_EVERY)
		return;
	t->told_at = now;
	for_each_replica(id, peers)
		pbft_app_outdated(app, id, generation[id]);
}
