/* SPDX-License-Identifier: GPL-2.0 */
/* The release number, which the module, the programs and the packages share. */
#ifndef PBFT_RELEASE
#define PBFT_RELEASE "0.6.0"
#endif
