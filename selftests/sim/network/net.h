/* SPDX-License-Identifier: GPL-2.0 */
/* Packets, and their MACs. */
#ifndef SIM_NET_H
#define SIM_NET_H

#include "../base.h"

/* ---- auth.c: the model of MACs ---------------------------------------- */

/* Allocate a buffer of @len bytes. Abort if there is no memory. */
struct pbft_buf *sim_buf(u32 len);
/* Return a copy with the authentication for @to that the message type requires. */
struct pbft_buf *auth_seal(struct sim *sim, const void *msg, u32 from, u32 to);
bool auth_check(struct sim *sim, const void *msg, u32 len, u32 to);

/* ---- net.c ------------------------------------------------------------- */

#define SIM_ARCHIVE 256

struct sim_old {
	struct pbft_buf *buf;
	u32 from, to;
};

struct sim_net {
	u64 cut[SIM_ENDS_MAX];		/* replicas that this endpoint cannot reach */
	u64 lossy[SIM_ENDS_MAX], slow[SIM_ENDS_MAX];
	u32 loss, dup, reorder, replay, corrupt, large_loss;
	u64 delay_min, delay_max;
	struct sim_old archive[SIM_ARCHIVE];
	u64 sent, delivered, lost;
};

/* Send @buf over the simulated network. This consumes the caller's reference to @buf. */
void net_send(struct sim *sim, u32 from, u32 to, struct pbft_buf *buf);
bool net_pass(struct sim *sim, u32 from, u32 to, u32 len, u64 *delay);
void net_heal(struct sim *sim);
/* Remove the packets of @from from net.archive, so that the network cannot replay them. */
void net_forget(struct sim *sim, u32 from);
void net_free(struct sim *sim);
u32 net_index(u32 end);

#endif /* SIM_NET_H */
