# SPDX-License-Identifier: GPL-2.0
# `make deb` builds the Debian packages into $(B)/deb. DEBVERSION=0.1.0-2 sets another revision. The
# build runs in a copy of the tree, in which scripts/packaging/debian is the directory debian.

DEBVERSION ?= $(VERSION)-1
deb-tree = $(B)/deb/kpbft-$(VERSION)

.PHONY: deb
## deb: build the Debian packages in build/deb
deb:
	scripts/deps.sh deb
	rm -rf $(B)/deb
	mkdir -p $(deb-tree)
	cp -a Makefile README.md Documentation kmod scripts uapi userspace $(deb-tree)
	mv $(deb-tree)/scripts/packaging/debian $(deb-tree)
	printf 'kpbft (%s) unstable; urgency=medium\n\n  * Release %s.\n\n -- %s  %s\n' \
		'$(DEBVERSION)' '$(VERSION)' 'kpbft developers <kpbft@example.invalid>' \
		"$$(git log -1 --format=%cD 2>/dev/null || date -R)" >$(deb-tree)/debian/changelog
	cd $(deb-tree) && DEB_BUILD_OPTIONS='noautodbgsym $(DEB_BUILD_OPTIONS)' \
		env -u MAKEFLAGS -u MAKELEVEL -u MFLAGS dpkg-buildpackage -b -us -uc -jauto \
		>../build.log 2>&1 || { tail -n 30 ../build.log; exit 1; }
	rm -r $(deb-tree)
	@ls $(B)/deb/*.deb

# buildah keeps its layers beside the image, with the one driver that needs no mount.
buildah = buildah --root $(abspath $(B))/image/work/store --runroot $(abspath $(B))/image/work/run \
	--storage-driver vfs
image-progs = $(addprefix $(B)/bin/,$(installed-progs))

.PHONY: image
## image: build the container image, as the OCI archive build/image/kpbft.tar
image:
	scripts/deps.sh build image
	$(MAKE) -s -j$(shell nproc) $(image-progs)
	rm -rf $(B)/image
	mkdir -p $(B)/image/work
	scripts/packaging/image-root.sh $(B)/image/work/root $(image-progs)
	$(buildah) build --quiet --isolation chroot --build-arg VERSION=$(VERSION) --tag kpbft \
		--file scripts/packaging/Containerfile $(B)/image/work/root
	$(buildah) push --quiet kpbft oci-archive:$(B)/image/kpbft.tar:kpbft:$(VERSION)
	$(buildah) rmi kpbft >/dev/null
	rm -rf $(B)/image/work
	@du -h $(B)/image/kpbft.tar
