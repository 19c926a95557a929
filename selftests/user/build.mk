# SPDX-License-Identifier: GPL-2.0
progs += wrong-clock.so
wrong-clock.so-src = selftests/user/preload/wrong-clock.c
wrong-clock.so-lib = -shared -ldl
selftests/user/preload/wrong-clock-cflags = -fPIC

progs += fake-hosts.so
fake-hosts.so-src = selftests/user/preload/fake-hosts.c
fake-hosts.so-lib = -shared -ldl
selftests/user/preload/fake-hosts-cflags = -fPIC

progs += faulty-daemon.so
faulty-daemon.so-src = selftests/user/preload/faulty-daemon.c
faulty-daemon.so-lib = -shared -ldl
selftests/user/preload/faulty-daemon-cflags = -fPIC

progs += pipeline-model
pipeline-model-src = selftests/user/clients/pipeline-model.c $(libpbft-client-src)
pipeline-model-lib = $(libpbft-client-lib)

progs += lacking-host.so
lacking-host.so-src = selftests/user/preload/lacking-host.c
lacking-host.so-lib = -shared -ldl -lcrypto
selftests/user/preload/lacking-host-cflags = -fPIC
