# SPDX-License-Identifier: GPL-2.0
# What our programs do alike as processes. It needs only what libpbft exports.
tool-src = $(wildcard userspace/tool/*.c)
