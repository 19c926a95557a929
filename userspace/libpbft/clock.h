/* SPDX-License-Identifier: GPL-2.0 */
/* Kept for programs written for the first release, which include the header by this name. */
#include "lib/util/clock.h"
