/* SPDX-License-Identifier: GPL-2.0 */
/* Programs of the first release include this header under this name. */
#include "lib/util/clock.h"
