/* SPDX-License-Identifier: GPL-2.0 */
/* A rescue saves a snapshot of all that the surviving databases and journals have. */
#ifndef PBFT_CONVERT_RESCUE_H
#define PBFT_CONVERT_RESCUE_H

#include "convert.h"
#include "snapshot/output.h"

struct pbft_rescue {
	struct pbft_replay *r;
	const struct pbft_stopped *source;	/* the replica whose copy is saved */
	struct pbft_snap_info info;
};

/* rescue.c: write and commit @out. The copies are made below $TMPDIR, by default /var/tmp. */
int pbft_rescue(struct pbft_rescue *rescue, struct pbft_replay *r, struct pbft_snap_output *out);

/* rescue_report.c: say what the snapshot rests on and what it may lack, as JSON or in words. */
struct json_object *pbft_rescue_json(const struct pbft_rescue *rescue);
void pbft_rescue_print(FILE *f, const struct pbft_rescue *rescue);

#endif /* PBFT_CONVERT_RESCUE_H */
