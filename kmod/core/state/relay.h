/* SPDX-License-Identifier: GPL-2.0 */
/* Passing pending requests to other replicas. */
#ifndef PBFT_CORE_STATE_RELAY_H
#define PBFT_CORE_STATE_RELAY_H

#include "clients.h"

void pbft_relay_to(struct pbft_core *c, struct pbft_pending *p, u64 to);
/* Does nothing if @p was relayed within the last resend interval. */
void pbft_relay_to_proposer(struct pbft_core *c, struct pbft_pending *p);
void pbft_send_endorse(struct pbft_core *c, u32 client, u64 session, u64 t,
		       const struct pbft_digest *d, u64 to, u32 flags);
/* Handle PBFT_ENDORSE_OFFER. Return the request if we have it already. */
struct pbft_pending *pbft_on_offer(struct pbft_core *c, const struct pbft_packet *pkt);
void pbft_endorse_suspected(struct pbft_core *c, struct pbft_client *cl, struct pbft_pending *p,
			    bool pass_on);
void pbft_on_want(struct pbft_core *c, const struct pbft_packet *pkt);

#endif /* PBFT_CORE_STATE_RELAY_H */
