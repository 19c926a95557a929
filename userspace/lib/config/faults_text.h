/* SPDX-License-Identifier: GPL-2.0 */
/* What a cluster survives and what it needs, in words. */
#ifndef PBFT_LIB_CONFIG_FAULTS_TEXT_H
#define PBFT_LIB_CONFIG_FAULTS_TEXT_H

#include "core/base/quorum.h"

#define PBFT_FAULTS_TEXT_LEN	80

/* Values of FaultModel, by cfg.crash_only. */
extern const char *const pbft_fault_models[2];

/* Each returns @text. */
const char *pbft_survived_text(char *text, const struct pbft_voters *v);
const char *pbft_needed_text(char *text, const struct pbft_voters *v);

/* "1 may be faulty" and "3 of 4 are needed", until the end of the block */
#define SURVIVED(cfg)	pbft_survived_text((char [PBFT_FAULTS_TEXT_LEN]) { 0 }, PBFT_VOTERS(cfg))
#define NEEDED(v)	pbft_needed_text((char [PBFT_FAULTS_TEXT_LEN]) { 0 }, v)

#endif /* PBFT_LIB_CONFIG_FAULTS_TEXT_H */
