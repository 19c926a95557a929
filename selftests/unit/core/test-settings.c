// SPDX-License-Identifier: GPL-2.0
/*
 * Each STATUS carries the settings that must match on all replicas. A mismatch is reported with
 * the peer, the setting and both values.
 */
#include <string.h>
#include "../core-peers.h"
#include "../tap.h"

static struct peers p;
static u64 nonce;

static void status(u32 from, u32 flags)
{
	struct pbft_status_msg m = { .nonce = cpu_to_le64(++nonce), .flags = cpu_to_le32(flags) };

	p.now += p.cfg.t_resend + 1;
	peers_send(&p, PBFT_STATUS, from, 0, 0, (u8 *)&m + sizeof(m.hdr), sizeof(m) - sizeof(m.hdr));
}

static u32 settings(u32 k, u32 l, u32 f, u32 read_only)
{
	return (k - 1) << PBFT_STF_K | l / k << PBFT_STF_WINDOWS | f << PBFT_STF_FAULTS |
	       read_only << PBFT_STF_READ_ONLY;
}

static void test(u32 flags, const char *setting, u64 theirs, u64 ours)
{
	struct pbft_difference d = { .setting = NULL };

	peers_forget(&p);
	status(2, flags);
	status(2, flags);
	ok(pbft_config_differs(p.core, &d) && !strcmp(d.setting, setting) && d.peer == 2 &&
	   d.theirs == theirs && d.ours == ours && p.event[PBFT_EV_DIFFERS] == 1,
	   "a peer's different %s is reported once", setting);
	status(2, settings(2, 4, 1, 0));
	ok(!pbft_config_differs(p.core, &d),
	   "a mismatch is cleared when the peer's settings match again");
}

int main(void)
{
	struct pbft_difference d;

	peers_start(&p, true);		/* K = 2, L = 4, f = 1 */
	status(2, 0);
	ok(!pbft_config_differs(p.core, &d) && !p.event[PBFT_EV_DIFFERS] && pbft_config_of(p.core)->epoch == p.id.epoch,
	   "a STATUS of an older version, without settings, is not a mismatch");
	test(settings(4, 4 * 2, 1, 0), "CheckpointInterval", 4, 2);
	test(settings(2, 8, 1, 0), "Window", 8, 4);
	test(settings(1024, 1024, 1, 0), "CheckpointInterval", 1024, 2);
	test(settings(2, 4, 2, 0), "Faults", 2, 1);
	test(settings(2, 4, 1, 1), "ReadOnly", 1, 0);
	status(2, settings(2, 4, 0, 0));
	ok(!pbft_config_differs(p.core, &d),
	   "a Faults value too large to be sent is not a mismatch");
	peers_stop(&p);
	return done_testing();
}
