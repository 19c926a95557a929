# SPDX-License-Identifier: GPL-2.0
# Install the Python package pbft into a directory below PREFIX that the system's Python searches.
# If there is none, it goes to PREFIX/lib/python3/dist-packages, which PYTHONPATH must then include.
PYTHON ?= $(firstword $(wildcard /usr/bin/python3) python3)
python-looks = $(shell $(PYTHON) -c 'import site; print(*[p for p in site.getsitepackages() \
	if p.startswith("$(PREFIX)/lib")][:1])' 2>/dev/null)
python-target = $(DESTDIR)$(or $(PYTHONDIR),$(python-looks),$(PREFIX)/lib/python3/dist-packages)/pbft
python-files := $(wildcard userspace/python/pbft/*.py) userspace/python/pbft/py.typed

.PHONY: install-python uninstall-python
install: install-python
## install-python: install only the Python package
install-python:
	install -D -m 644 -t $(python-target) $(python-files)

uninstall: uninstall-python
## uninstall-python: remove only the Python package
uninstall-python:
	dir=$(python-target) && rm -f $(patsubst %,$$dir/%,$(notdir $(python-files))) && \
		rm -rf $$dir/__pycache__ && \
		{ [ ! -d $$dir ] || rmdir --ignore-fail-on-non-empty $$dir; }

# pbft-compare finds its modules in ../share/kpbft, both in the build tree and below PREFIX.
compare-dir := share/kpbft/pbft_compare
compare-installed := $(B)/bin/pbft-compare:$(PREFIX)/bin $(addsuffix :$(PREFIX)/$(compare-dir), \
	$(wildcard $(addprefix userspace/python/pbft_compare/*.,py sh)))

userspace: $(B)/bin/pbft-compare
$(B)/bin/pbft-compare: userspace/python/pbft-compare.in kmod/shared/release.h
	@mkdir -p $(@D) $(dir $(B)/$(compare-dir))
	ln -sfnr userspace/python/pbft_compare $(B)/$(compare-dir)
	sed 's/@VERSION@/$(VERSION)/' $< >$@ && chmod +x $@
