# SPDX-License-Identifier: GPL-2.0
# Install the dissector and its colouring rules for a Wireshark with the same PREFIX and LIBDIR.
WIRESHARKDIR ?= $(LIBDIR)/wireshark/plugins
wireshark-installed = userspace/wireshark/pbft.lua:$(WIRESHARKDIR) \
	userspace/wireshark/colorfilters:$(PREFIX)/share/wireshark/profiles/PBFT
