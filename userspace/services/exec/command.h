/* SPDX-License-Identifier: GPL-2.0 */
/* Parses --service into the command line of the program that executes operations. */
#ifndef PBFT_SERVICES_EXEC_COMMAND_H
#define PBFT_SERVICES_EXEC_COMMAND_H

#include <stdbool.h>
#include <stddef.h>

#define PBFT_COMMAND_ARGS	64

struct pbft_command {
	char text[4096 + 16];	/* the strings that @argv points to */
	char *argv[PBFT_COMMAND_ARGS + 1];
};

/* Does the service run in its own process, as exec:COMMAND or a C library like ./counter.so? */
bool pbft_is_command(const char *service);
/* Return the name to use in log and error messages for a service that runs in its own process. */
const char *pbft_command_name(const char *service);
/*
 * Return text to append to the error message when @service cannot be started. If @service is a C
 * library, the text names pbft-service, the program that loads it. For exec:COMMAND it is "".
 */
const char *pbft_command_lacks(const char *service);
/*
 * Return the path of the program @name in the daemon's PATH, or @name if it is not found. The
 * lookup is done here because the service gets a different PATH, in which an interpreter might find
 * another installation of itself and load the wrong libraries.
 */
char *pbft_command_find(char *name);
/* Fill @c from @service. Return 0, -EINVAL if it names no program, or -E2BIG if it is too long. */
int pbft_command_parse(struct pbft_command *c, const char *service);

#endif /* PBFT_SERVICES_EXEC_COMMAND_H */
