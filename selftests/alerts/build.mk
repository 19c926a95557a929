# SPDX-License-Identifier: GPL-2.0
progs += two-faced-pbftd
two-faced-pbftd-src = selftests/alerts/two-faced-pbftd.c
