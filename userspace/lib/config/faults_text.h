/* SPDX-License-Identifier: GPL-2.0 */
/* Describes as text how many faults a cluster tolerates, and how large its quorum is. */
#ifndef PBFT_LIB_CONFIG_FAULTS_TEXT_H
#define PBFT_LIB_CONFIG_FAULTS_TEXT_H

#include "core/base/quorum.h"

#define PBFT_FAULTS_TEXT_LEN	80

/* The names of the FaultModel settings, indexed by cfg.crash_only. */
extern const char *const pbft_fault_models[2];

/* Write into @text how many voters may fail, or how many form a quorum. Return @text. */
const char *pbft_survived_text(char *text, const struct pbft_voters *v);
const char *pbft_needed_text(char *text, const struct pbft_voters *v);

/* Texts such as "1 may be faulty" and "3 of 4 are needed", valid in the enclosing block. */
#define SURVIVED(cfg)	pbft_survived_text((char [PBFT_FAULTS_TEXT_LEN]) { 0 }, PBFT_VOTERS(cfg))
#define NEEDED(v)	pbft_needed_text((char [PBFT_FAULTS_TEXT_LEN]) { 0 }, v)

#endif /* PBFT_LIB_CONFIG_FAULTS_TEXT_H */
