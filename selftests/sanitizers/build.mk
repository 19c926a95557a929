# The programs with sanitizers. Each directory below $(B)/sanitize is laid out like $(B), so that
# PBFT_BIN can name its bin. What has no sanitizer there is a copy from the ordinary build.

progs += planted-pbftd
planted-pbftd-src = selftests/sanitizers/planted.c

# LMDB aligns the data that it returns to two bytes only.
address-flags := -fsanitize=address,undefined -fno-sanitize=alignment
thread-flags := -fsanitize=thread
# The runtimes are static, because gcc's shared UBSan ignores log_path beside AddressSanitizer, and
# the shared AddressSanitizer refuses to follow a library in LD_PRELOAD. Without PIE, no program is
# loaded into the allocator's range, as happens by chance with vm.mmap_rnd_bits = 32.
address-link := -static-libasan -static-libubsan -no-pie
thread-link := -static-libtsan

# pbft-service cannot have a sanitizer, because the memory limit of a service leaves no room for
# shadow memory. Nor can the shared libraries, because programs without one load them.
address-progs = $(filter-out pbft-service,$(installed-progs)) \
	$(filter-out unit-no-memory,$(filter unit-%,$(progs))) \
	planted-pbftd byzantine-pbftd cut-pbftd open-byzantine open-flood open-request-table \
	check-history evil-replica execute-log convert-log faulty-client pipeline-model
address-copies := pbft-service lacking-host.so open-slow.so
thread-progs := pbftd planted-pbftd
thread-copies = $(filter-out pbftd,$(installed-progs)) lacking-host.so open-slow.so open-flood \
	open-request-table
# The tests take these from the ordinary build.
sanitize-uses := fake-hosts.so faulty-daemon.so wrong-clock.so wan-link

$(B)/sanitize/%/fork.o: selftests/sanitizers/fork.c
	rm -rf $(@D)/bin && mkdir -p $(@D)
	$(CC) $(CFLAGS_ALL) -c -o $@ $<

# Warnings are off, because the instrumentation causes false ones.
define sanitize-rules
sanitize-$(1): $(B)/sanitize/$(1)/fork.o $(B)/lib/libpbft.so \
		$(addprefix $(B)/bin/,$($(1)-copies) $(sanitize-uses))
	+$$(MAKE) B=$$(<D) OPT='-O1 -g1 -w -fno-omit-frame-pointer $($(1)-flags)' \
		LDFLAGS='$($(1)-link) $$<' $$(addprefix $$(<D)/bin/,$$($(1)-progs))
	cp -u $(addprefix $(B)/bin/,$($(1)-copies)) $$(<D)/bin
	mkdir -p $$(<D)/lib/python3
	cp -uP $(B)/lib/libpbft.so $(B)/lib/libpbft.so.0 $$(<D)/lib
	ln -sfn $(CURDIR)/userspace/python $$(<D)/lib/python3/dist-packages
	ln -sfn ../../tools $$(<D)/tools
endef

.PHONY: sanitize-address sanitize-thread
## sanitize-address: build the programs and unit tests with AddressSanitizer and UBSan
## sanitize-thread: build the daemon with ThreadSanitizer
$(foreach s,address thread,$(eval $(call sanitize-rules,$(s))))
