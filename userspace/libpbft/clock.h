/* SPDX-License-Identifier: GPL-2.0 */
/* The name under which programs of the first release know the clocks. */
#include "lib/util/clock.h"
