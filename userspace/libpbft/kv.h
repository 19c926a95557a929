/* SPDX-License-Identifier: GPL-2.0 */
/* Programs written for the first release include lib/ops/kv.h under this name. */
#include "lib/ops/kv.h"
