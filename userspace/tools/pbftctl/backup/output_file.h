/* SPDX-License-Identifier: GPL-2.0 */
/* A file that appears completely or not at all. Functions return 0 or -errno. */
#ifndef PBFT_TOOLS_PBFTCTL_BACKUP_OUTPUT_FILE_H
#define PBFT_TOOLS_PBFTCTL_BACKUP_OUTPUT_FILE_H

#include <linux/limits.h>
#include <stdbool.h>

struct output_file {
	int fd;
	const char *path;
	char target[PATH_MAX];	/* @path, with a symbolic link resolved */
	/* The temporary name. It is empty for the standard output, a pipe or a device. */
	char temp[PATH_MAX];
	bool named;		/* a file named @temp exists */
};

/* Start writing @path, where "-" is the standard output. Only its owner can read the new file. */
int output_open(struct output_file *f, const char *path);
/* Make the file durable under its name, replacing an earlier one. */
int output_commit(struct output_file *f);
void output_close(struct output_file *f);

#endif /* PBFT_TOOLS_PBFTCTL_BACKUP_OUTPUT_FILE_H */
