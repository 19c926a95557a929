# SPDX-License-Identifier: GPL-2.0
"""The parts of scripts/check.py and scripts/lint.py."""
