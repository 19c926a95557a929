#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0
"""A service: `pay WHOM AMOUNT` moves money between clients. Only the bank may be overdrawn."""
from re import fullmatch
from pbft import service

BANK = 100


def move(state: service.State, account: int, amount: int) -> int:
    left = int(state.get(str(account)) or 0) + amount
    if left < 0 and account != BANK:
        raise service.Refuse(f"account {account} has only {left - amount}")
    state.put(str(account), str(left))
    return left


def ledger(state: service.State, operation: bytes, about: service.About) -> str:
    if not (words := fullmatch(rb"pay ([0-9]{1,9}) ([0-9]{1,12})", operation)):
        raise service.Refuse("what is known is: pay WHOM AMOUNT")
    move(state, int(words[1]), int(words[2]))       # undone if the next line refuses the operation
    left = move(state, about.client, -int(words[2]))
    number = int(state.get("payments") or 0) + 1    # auditor.py follows these entries
    state.put("payments", str(number))
    state.put(f"log/{number:012}", f"{about.client} {int(words[1])} {int(words[2])}")
    return str(left)


service.run("ledger", ledger, publishes="log/")
