/* SPDX-License-Identifier: GPL-2.0 */
/* What --service says: which program is to execute operations, and how it is started. */
#ifndef PBFT_SERVICES_EXEC_COMMAND_H
#define PBFT_SERVICES_EXEC_COMMAND_H

#include <stdbool.h>
#include <stddef.h>

#define PBFT_COMMAND_ARGS	64

struct pbft_command {
	char text[4096 + 16];	/* what argv points into */
	char *argv[PBFT_COMMAND_ARGS + 1];
};

/* Is it a service in a process of its own: exec:COMMAND, or a path of one in C, ./counter.so? */
bool pbft_is_command(const char *service);
/* What stands for such a service in sentences. */
const char *pbft_command_name(const char *service);
/* It has not begun, for want of a file: of which one? "" if @service names it. */
const char *pbft_command_lacks(const char *service);
/*
 * The program that our PATH has for @name, or @name. The service has another PATH, in which an
 * interpreter would look for itself, and then for its libraries beside another one.
 */
char *pbft_command_find(char *name);
/* Return 0; -EINVAL: there is no program; -E2BIG: it is too long. */
int pbft_command_parse(struct pbft_command *c, const char *service);

#endif /* PBFT_SERVICES_EXEC_COMMAND_H */
