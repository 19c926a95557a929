/* SPDX-License-Identifier: GPL-2.0 */
/* One release, one number: that of module, programs and packages. */
#ifndef PBFT_RELEASE
#define PBFT_RELEASE "0.1.0"
#endif
