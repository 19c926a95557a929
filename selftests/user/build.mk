# SPDX-License-Identifier: GPL-2.0
progs += wrong-clock.so
wrong-clock.so-src = selftests/user/wrong-clock.c
wrong-clock.so-lib = -shared -ldl
selftests/user/wrong-clock-cflags = -fPIC
