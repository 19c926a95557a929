/* SPDX-License-Identifier: GPL-2.0 */
/* Programs written for the first release include lib/config/cluster.h under this name. */
#include "lib/config/cluster.h"
