/* SPDX-License-Identifier: GPL-2.0 */
/* Where a snapshot is written: a file that appears only when it is complete, a pipe or a device. */
#ifndef PBFT_SNAPSHOT_OUTPUT_H
#define PBFT_SNAPSHOT_OUTPUT_H

#include "lib/util/file.h"
#include "snapshot.h"

struct pbft_snap_output {
	struct pbft_snap_file to;
	char target[PATH_MAX];		/* the path, with a symbolic link resolved */
	struct pbft_new_file file;	/* has no path for the standard output, a pipe or a device */
};

/* @path is "-" for the standard output. Call pbft_snap_output_close() in any case. */
int pbft_snap_output_open(struct pbft_snap_output *out, const char *path, char *err);
int pbft_snap_output_commit(struct pbft_snap_output *out, char *err);
void pbft_snap_output_close(struct pbft_snap_output *out);

#endif /* PBFT_SNAPSHOT_OUTPUT_H */
