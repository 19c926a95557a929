/* SPDX-License-Identifier: GPL-2.0 */
/* Replaces report_error() for the targets that run the code of pbft-convert. */
#ifndef PBFT_FUZZ_REPORTS_H
#define PBFT_FUZZ_REPORTS_H

#include "fuzz.h"

/* Fail if @rc is an error, and none was reported since the last call. Return @rc. */
int fuzz_reported(int rc);

#endif /* PBFT_FUZZ_REPORTS_H */
