#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0
"""Follows the payments that ledger.py publishes, and checks that only the bank is ever in debt.

usage: auditor.py [COUNT]      exit after COUNT payments
"""
import itertools
import sys
from collections import Counter

import pbft

BANK = 100
balance: Counter[int] = Counter()

with pbft.Client() as client:
    entries = itertools.islice(client.follow(), int(sys.argv[1]) if sys.argv[1:] else None)
    for expected, (number, entry) in enumerate(entries, 1):
        payer, payee, amount = map(int, entry.split())
        balance[payer] -= amount
        balance[payee] += amount
        if int(number) != expected or (payer != BANK and balance[payer] < 0):
            sys.exit(f"payment {expected} is missing, or overdraws account {payer}")
        print(f"{expected}: {payer} pays {amount} to {payee}, who has {balance[payee]}", flush=True)
