# SPDX-License-Identifier: GPL-2.0

progs += pbftd
pbftd-src = userspace/pbftd/main.c
pbftd-lib = $(internal)
