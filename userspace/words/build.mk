# SPDX-License-Identifier: GPL-2.0
# How the tools say things, to people and in JSON.
words-src = $(wildcard userspace/words/*.c)
