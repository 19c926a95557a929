# SPDX-License-Identifier: GPL-2.0
# The installed client library. Programs of this tree link the same sources directly, so that
# they can use functions that the library does not export.

# The sources that a client needs.
libpbft-client-src = $(wildcard userspace/libpbft/*.c userspace/libpbft/*/*.c \
		$(patsubst %,userspace/lib/%/*.c,certificate config crypto health open ops)) \
	$(addprefix userspace/lib/util/,escape.c file.c lock.c number.c text.c udp.c) \
	kmod/shared/crypt.c kmod/shared/siphash.c $(libpbft-core-src)
libpbft-client-lib = -lcrypto -linih -lpthread

# The client's sources plus the code for netlink and journal files, for our own tools and daemons.
# The file epoch.c is left out because it needs the whole protocol core.
libpbft-src = $(libpbft-client-src) \
	$(filter-out %/epoch.c,$(call lib-src,netlink journal))
libpbft-lib = -lcrypto -linih -lpthread -lblkid -lnl-genl-3 -lnl-3

# The parts of the core that clients and replicas share.
libpbft-core-src = $(addprefix kmod/core/,base/logged_cert.c base/config.c base/digest.c base/epoch.c base/frag.c base/session.c base/quorum.c base/wire.c)

# libpbft.map lists the symbols that the shared library exports. libpbft.a holds a single object
# file, which exports the same symbols.
libpbft-objects := $(patsubst %.c,$(B)/pic/%.o,$(filter-out %/util/lock.c,$(libpbft-client-src)))
libpbft-map := userspace/libpbft/libpbft.map
OBJCOPY ?= objcopy
userspace: $(addprefix $(B)/lib/libpbft.,so.0 so a)

$(B)/pic/%.o: %.c
	@mkdir -p $(@D)
	$(CC) $(CFLAGS_ALL) $($*-cflags) -fPIC -MMD -MP -MT $@ -c -o $@ $<
	$(if $(WERROR),,@echo $@ >>$(B)/lenient)
-include $(libpbft-objects:.o=.d)

$(B)/lib/libpbft.so.0: $(libpbft-objects) $(libpbft-map)
	@mkdir -p $(@D)
	$(CC) $(CFLAGS_ALL) $(LDFLAGS) -shared -Wl,-soname,$(@F),--version-script=$(libpbft-map),-z,defs,-z,nodelete,-Bsymbolic-functions \
		-o $@ $(libpbft-objects) $(libpbft-client-lib)

$(B)/lib/libpbft.so: $(B)/lib/libpbft.so.0
	ln -sf $(<F) $@

$(B)/lib/libpbft.a: $(libpbft-objects) $(libpbft-map)
	@mkdir -p $(@D)
	sed -n 's/^\t\(pbft_[a-z0-9_]*\);$$/\1/p' $(libpbft-map) >$(B)/pic/exports
	$(CC) $(CFLAGS_ALL) -r -nostdlib -o $(B)/pic/libpbft.o $(libpbft-objects)
	$(OBJCOPY) --keep-global-symbols=$(B)/pic/exports $(B)/pic/libpbft.o
	rm -f $@ && ar rcsD $@ $(B)/pic/libpbft.o

libpbft-installed = $(addprefix $(B)/lib/libpbft.,so.0:$(LIBDIR) a:$(LIBDIR)) \
	$(patsubst %,%:$(PREFIX)/include/pbft,$(wildcard userspace/include/pbft/*.h))
