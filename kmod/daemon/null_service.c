// SPDX-License-Identifier: GPL-2.0
/*
 * The null service: a stateless application in the kernel, whose result is a fixed number of zero
 * bytes. It serves tests, and benchmarks of agreement without a daemon. It answers everything at
 * once. It keeps no sessions, because executing a request twice changes nothing.
 */
#include <linux/mm.h>
#include <linux/slab.h>
#include "instance.h"

int pbft_null_init(struct pbft_instance *inst)
{
	u32 i, len = inst->conf.null_reply;

	if (inst->conf.service != PBFT_SERVICE_NULL)
		return 0;
	inst->null_reply = kvzalloc(max(len, 1u), GFP_KERNEL_ACCOUNT);
	inst->null_results = kcalloc(PBFT_BATCH_MAX, sizeof(*inst->null_results),
				     GFP_KERNEL_ACCOUNT);
	if (!inst->null_reply || !inst->null_results) {
		pbft_null_exit(inst);
		return -ENOMEM;
	}
	for (i = 0; i < PBFT_BATCH_MAX; i++) {
		inst->null_results[i].status = PBFT_ST_OK;
		inst->null_results[i].len = len;
		inst->null_results[i].data = inst->null_reply;
	}
	return 0;
}

void pbft_null_exit(struct pbft_instance *inst)
{
	kvfree(inst->null_reply);
	kfree(inst->null_results);
	inst->null_reply = NULL;
	inst->null_results = NULL;
}

void pbft_null_do(struct pbft_instance *inst, struct pbft_core *core, u64 now,
		  const struct pbft_out *out)
{
	static const struct pbft_digest state;	/* the digest of the empty state: all zero */
	struct pbft_read_answer ans = { .res = inst->null_results };
	struct pbft_read read;
	u32 count;
	int err = 0;

	switch (out->type) {
	case PBFT_OUT_APPLY:
		inst->null_seq = out->head.seq;
		count = out->batch ? pbft_batch_count(out->batch) : 0;
		err = count > PBFT_BATCH_MAX ? -EINVAL :
			pbft_executed(core, now, out->head.seq,
				      inst->null_results, count);
		break;
	case PBFT_OUT_SNAPSHOT:
		err = pbft_checkpointed(core, now, out->head.seq, &state);
		break;
	case PBFT_OUT_FETCH_STATE:
		inst->null_seq = out->head.seq;
		err = pbft_state_installed(core, now, out->head.seq,
					   &out->digest);
		break;
	case PBFT_OUT_READ:
		ans.seq = inst->null_seq;
		pbft_out_read(out, &read);
		err = pbft_read_done(core, now, &read, &ans);
		break;
	}
	if (err)
		pbft_stop(core, "internal error: the protocol core rejected an answer of the built-in null service");
}
