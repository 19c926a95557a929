# SPDX-License-Identifier: GPL-2.0
"""The torture test: see selftests/torture/README."""
