# SPDX-License-Identifier: GPL-2.0
# The dissector and its colours go where a Wireshark with the same PREFIX and LIBDIR finds them.
WIRESHARKDIR ?= $(LIBDIR)/wireshark/plugins
wireshark-installed = userspace/wireshark/pbft.lua:$(WIRESHARKDIR) \
	userspace/wireshark/colorfilters:$(PREFIX)/share/wireshark/profiles/PBFT
