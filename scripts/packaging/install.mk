# SPDX-License-Identifier: GPL-2.0
# Install the system files: systemd units, their user, the limits of socket buffers, shell
# completion, and a directory for cluster files and keys. All paths are prefixed with DESTDIR.

SYSCONFDIR ?= /etc
UNITDIR ?= $(PREFIX)/lib/systemd/system
GENERATORDIR ?= $(UNITDIR)-generators
SYSUSERSDIR ?= $(PREFIX)/lib/sysusers.d
SYSCTLDIR ?= $(PREFIX)/lib/sysctl.d
BASHCOMPDIR ?= $(PREFIX)/share/bash-completion/completions
ZSHCOMPDIR ?= $(PREFIX)/share/zsh/site-functions

system-tools := $(installed-progs) pbft-compare
system-units := pbft@.service pbft-etcd.service pbft-etcd@.service pbft-redis.service
with-places = sed 's|@BINDIR@|$(PREFIX)/bin|g; s|@CONFDIR@|$(SYSCONFDIR)/pbft|g'

.PHONY: install-system uninstall-system
## install-system: install the systemd units, and completion for bash and zsh
install-system:
	install -d $(addprefix $(DESTDIR),$(SYSCONFDIR)/pbft $(UNITDIR) $(SYSUSERSDIR) \
		$(SYSCTLDIR) $(GENERATORDIR) $(BASHCOMPDIR) $(ZSHCOMPDIR))
	for unit in $(system-units); do \
		$(with-places) scripts/packaging/systemd/$$unit | \
			install -m 644 /dev/stdin $(DESTDIR)$(UNITDIR)/$$unit || exit; \
	done
	$(with-places) scripts/packaging/systemd/pbft-generator | \
		install -m 755 /dev/stdin $(DESTDIR)$(GENERATORDIR)/pbft-generator
	install -m 644 scripts/packaging/systemd/pbft.sysusers $(DESTDIR)$(SYSUSERSDIR)/pbft.conf
	install -m 644 scripts/packaging/systemd/pbft.sysctl $(DESTDIR)$(SYSCTLDIR)/30-pbft.conf
	{ cat scripts/packaging/completion/words.sh scripts/packaging/completion/bash.sh && \
		echo 'complete -o default -F _pbft $(system-tools)'; } | \
		install -m 644 /dev/stdin $(DESTDIR)$(BASHCOMPDIR)/$(firstword $(system-tools))
	for tool in $(filter-out $(firstword $(system-tools)),$(system-tools)); do \
		ln -sf $(firstword $(system-tools)) $(DESTDIR)$(BASHCOMPDIR)/$$tool || exit; \
	done
	{ echo '#compdef $(system-tools)' && cat scripts/packaging/completion/words.sh \
		scripts/packaging/completion/zsh.sh; } | install -m 644 /dev/stdin $(DESTDIR)$(ZSHCOMPDIR)/_pbft

## uninstall-system: undo install-system, but keep the configuration, the state and the user
uninstall-system:
	rm -f $(addprefix $(DESTDIR)$(UNITDIR)/,$(system-units)) $(DESTDIR)$(GENERATORDIR)/pbft-generator \
		$(DESTDIR)$(SYSUSERSDIR)/pbft.conf $(DESTDIR)$(SYSCTLDIR)/30-pbft.conf \
		$(addprefix $(DESTDIR)$(BASHCOMPDIR)/,$(system-tools)) $(DESTDIR)$(ZSHCOMPDIR)/_pbft
