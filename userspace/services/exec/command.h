/* SPDX-License-Identifier: GPL-2.0 */
/* Parses --service into the command line of the program that executes operations. */
#ifndef PBFT_SERVICES_EXEC_COMMAND_H
#define PBFT_SERVICES_EXEC_COMMAND_H

#include <stdbool.h>
#include <stddef.h>

#define PBFT_COMMAND_ARGS	64

struct pbft_command {
	char text[4096 + 16];	/* what argv points into */
	char *argv[PBFT_COMMAND_ARGS + 1];
};

/* Does the service run in its own process, as exec:COMMAND or a C library like ./counter.so? */
bool pbft_is_command(const char *service);
/* Return the name of such a service for messages. */
const char *pbft_command_name(const char *service);
/*
 * Return a suffix for the error of a failed exec that names the missing program, or "" if @service
 * itself names that program.
 */
const char *pbft_command_lacks(const char *service);
/*
 * Resolve @name in our PATH, or return @name. The service gets another PATH, in which an
 * interpreter might find another installation of itself and load that one's libraries.
 */
char *pbft_command_find(char *name);
/* Return 0; -EINVAL: there is no program; -E2BIG: it is too long. */
int pbft_command_parse(struct pbft_command *c, const char *service);

#endif /* PBFT_SERVICES_EXEC_COMMAND_H */
