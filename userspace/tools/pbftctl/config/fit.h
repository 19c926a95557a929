/* SPDX-License-Identifier: GPL-2.0 */
/* Chooses the settings of a new cluster that limit each other, so that they fit those of --set. */
#ifndef PBFT_TOOLS_PBFTCTL_CONFIG_FIT_H
#define PBFT_TOOLS_PBFTCTL_CONFIG_FIT_H

#include "tools/pbftctl/common/pbftctl.h"

/* Does one of the options --set, which are in @set, name the setting @key? */
bool is_set(const struct values *set, const char *key);
/* Print those of these settings that @set lacks, and that differ from their defaults. */
void print_fitting_settings(FILE *f, const struct values *set);
/* If the values in @set conflict, return "; " and values that would fit. Otherwise return "". */
const char *fitting_values(const struct values *set);

#endif /* PBFT_TOOLS_PBFTCTL_CONFIG_FIT_H */
