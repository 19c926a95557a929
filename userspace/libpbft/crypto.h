/* SPDX-License-Identifier: GPL-2.0 */
/* For compatibility: programs written for the first release include the header by this path. */
#include "lib/crypto/crypto.h"
