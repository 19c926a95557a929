# SPDX-License-Identifier: GPL-2.0
"""The modules of pbft-compare(8). They are no interface for other programs; main.py is the top."""
