/* SPDX-License-Identifier: GPL-2.0 */
/* What can be read from a database without a replica. */
#ifndef PBFT_PBFTD_DUMP_H
#define PBFT_PBFTD_DUMP_H

#include "pbftd/config/options.h"

/*
 * --dump-head and --dump-records, to standard output. Return the exit status, with what
 * went wrong in the log.
 */
int pbft_dump_head(const struct options *o);
int pbft_dump_records(const struct options *o);

#endif /* PBFT_PBFTD_DUMP_H */
