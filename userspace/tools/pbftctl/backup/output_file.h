/* SPDX-License-Identifier: GPL-2.0 */
/* A file that appears completely or not at all. Functions return 0 or -errno. */
#ifndef PBFT_TOOLS_PBFTCTL_BACKUP_OUTPUT_FILE_H
#define PBFT_TOOLS_PBFTCTL_BACKUP_OUTPUT_FILE_H

#include <linux/limits.h>
#include <stdbool.h>

struct output_file {
	int fd;
	const char *path;
	char target[PATH_MAX];	/* @path, unless that is a symbolic link */
	char temp[PATH_MAX];	/* empty for the standard output, a pipe or a device */
	bool named;		/* @temp exists */
};

/* "-" is the standard output. The file is readable only by its owner. */
int output_open(struct output_file *f, const char *path);
/* Make the file durable under its name, replacing an earlier one. */
int output_commit(struct output_file *f);
void output_close(struct output_file *f);

#endif /* PBFT_TOOLS_PBFTCTL_BACKUP_OUTPUT_FILE_H */
