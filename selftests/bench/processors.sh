#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Describe this machine's processors, for the heading of a benchmark. Replicas and gateways hash every
# byte, so SHA instructions change the comparison with etcd. x86 calls them sha_ni, and arm64 sha2.
sha=without
! grep -Eq '^(flags|Features).* (sha_ni|sha2)( |$)' /proc/cpuinfo || sha=with
model=$(sed -n '/^model name/{s/.*: //p;q}' /proc/cpuinfo)
echo "$(nproc) processors (${model:-$(uname -m)}) $sha SHA instructions"
