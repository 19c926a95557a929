# SPDX-License-Identifier: GPL-2.0
# Numbers, text and clocks. They know nothing of PBFT, and the library and the tools build them in.
base-src = $(wildcard userspace/base/*.c)
