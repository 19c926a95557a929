// SPDX-License-Identifier: GPL-2.0
/* Variables that several layers of the module share. */
#include <linux/module.h>
#include "instance.h"

unsigned int pbft_net_id;
struct workqueue_struct *pbft_wq;
bool pbft_asleep __read_mostly;

bool pbft_offload = true;
module_param_named(offload, pbft_offload, bool, 0644);
MODULE_PARM_DESC(offload, "send several datagrams through the network stack as one GSO packet (default: on)");
