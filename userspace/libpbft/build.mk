# SPDX-License-Identifier: GPL-2.0
# The installed client library. libpbft.map lists the symbols that the shared library exports.
# libpbft.a holds a single object file, which exports the same symbols.

pic-objects = $(patsubst %.c,$(B)/pic/%.o,$(call c-files,$(1)))
# Of the code in support.a, the library gets only what it calls.
$(eval $(call archive,$(B)/pic/support.a,$(call pic-objects,userspace/lib/util kmod/shared kmod/core/base)))
libpbft-dirs := userspace/libpbft $(addprefix userspace/lib/,certificate config crypto health ledger open ops)
libpbft-objects := $(call pic-objects,$(libpbft-dirs)) $(B)/pic/support.a
libpbft-map := userspace/libpbft/libpbft.map
OBJCOPY ?= objcopy
userspace: $(addprefix $(B)/lib/libpbft.,so.0 so a)

$(B)/pic/%.o: %.c | $(B)/recipe
	$(call compile,-fPIC)
-include $(patsubst %.o,%.d,$(filter %.o,$(libpbft-objects)))

$(B)/lib/libpbft.so.0: $(libpbft-objects) $(libpbft-map)
	@mkdir -p $(@D)
	$(CC) $(CFLAGS_ALL) $(LDFLAGS) -shared -Wl,-soname,$(@F),--version-script=$(libpbft-map),-z,defs,-z,nodelete,-Bsymbolic-functions \
		-o $@ $(libpbft-objects) -lcrypto -linih -lpthread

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
