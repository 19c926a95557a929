/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Finds out from the machine's files why it has no module, or will have none after a reboot. All paths
 * begin with @root, which is "" except in tests.
 */
#ifndef PBFT_LIB_NETLINK_MODULE_FILES_H
#define PBFT_LIB_NETLINK_MODULE_FILES_H

#include <linux/types.h>

#define PBFT_MODULE_CAUSE_MAX	360

/* Write why the running kernel @release has not loaded the module, and the remedy. Return @text. */
const char *pbft_module_not_loaded(const char *root, const char *release, char text[PBFT_MODULE_CAUSE_MAX]);

/*
 * Return whether the newest installed kernel, which the boot loader usually chooses, lacks the module.
 * If so, write the cause, a newline and the remedy.
 */
bool pbft_next_kernel_lacks_module(const char *root, char text[PBFT_MODULE_CAUSE_MAX]);

#endif /* PBFT_LIB_NETLINK_MODULE_FILES_H */
