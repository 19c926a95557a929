/* SPDX-License-Identifier: GPL-2.0 */
/* The list of pbftctl's commands, and the help that is not about a single one. */
#ifndef PBFT_TOOLS_PBFTCTL_HELP_H
#define PBFT_TOOLS_PBFTCTL_HELP_H

#include "tools/pbftctl/common/pbftctl.h"

/* Return the command @words[0]. If there is none, suggest one and exit. @words ends with NULL. */
const struct command *find_command(char **words);
void print_commands(FILE *f);
/* Print the list that is called @topic, or return false if there is none. */
bool print_topic(const char *topic);

#endif /* PBFT_TOOLS_PBFTCTL_HELP_H */
