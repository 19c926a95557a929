# SPDX-License-Identifier: GPL-2.0
# How a cluster changes itself: pure functions that pbftd executes and pbftctl tries beforehand.
members-src = $(wildcard userspace/members/*.c)
