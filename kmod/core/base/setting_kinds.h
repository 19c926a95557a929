/* SPDX-License-Identifier: GPL-2.0 */
/* The kinds and flags that the rows of settings.h have. */
#ifndef PBFT_CORE_BASE_SETTING_KINDS_H
#define PBFT_CORE_BASE_SETTING_KINDS_H

enum pbft_value_kind {
	PBFT_VALUE_NUMBER,	/* u32 */
	PBFT_VALUE_ID,		/* u64; a setting of this kind is printed in hexadecimal */
	PBFT_VALUE_TIME,	/* u64, in ns */
	PBFT_VALUE_SWITCH,	/* u32: no or yes */
	PBFT_VALUE_MODEL,	/* u32: byzantine or crash */
	PBFT_VALUE_FORMAT,	/* u32: 1 or 2; 0 means 1 */
	PBFT_VALUE_RETENTION,	/* u64, in ns; 0: unset; U64_MAX: forever */
	PBFT_VALUE_MAC,		/* a string */
};

#define PBFT_SF_IF_SET		0x1	/* printed only if it is not 0 */
/* Needs an [Admin] section, and changes without a new epoch. All other keys are fixed while up. */
#define PBFT_SF_ADMIN		0x2
#define PBFT_SF_NO_STEP	0x4	/* the step "set" of a membership change refuses it */

#endif /* PBFT_CORE_BASE_SETTING_KINDS_H */
