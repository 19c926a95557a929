/* SPDX-License-Identifier: GPL-2.0 */
/* Offline inspection of a database. */
#ifndef PBFT_PBFTD_DUMP_H
#define PBFT_PBFTD_DUMP_H

#include "pbftd/config/options.h"

/*
 * Implement --dump-head and --dump-records, which write to standard output. Both report their own
 * errors and return the exit status.
 */
int pbft_dump_head(const struct options *o);
int pbft_dump_records(const struct options *o);

#endif /* PBFT_PBFTD_DUMP_H */
