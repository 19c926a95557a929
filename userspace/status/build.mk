# SPDX-License-Identifier: GPL-2.0
# A replica's status in JSON, for pbftctl and for the status file of pbftd.
status-src = $(wildcard userspace/status/*.c)
