/* SPDX-License-Identifier: GPL-2.0 */
/* Offline inspection of a database. */
#ifndef PBFT_PBFTD_DUMP_H
#define PBFT_PBFTD_DUMP_H

#include "pbftd/config/options.h"

/*
 * --dump-head and --dump-records write to standard output. They report errors themselves and return
 * the exit status.
 */
int pbft_dump_head(const struct options *o);
int pbft_dump_records(const struct options *o);

#endif /* PBFT_PBFTD_DUMP_H */
