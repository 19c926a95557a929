# SPDX-License-Identifier: GPL-2.0
"""Decrypts captured datagrams between replicas, as Documentation/develop/wire-format.rst says."""
import base64
import contextlib
import ctypes
import functools
import hmac
import itertools
from ctypes import byref, c_int, c_size_t, c_void_p
from typing import Optional

from .machine import Machine

VERSION_ENCRYPTED, HEADER, TRAILER = 0x82, 48, 32
NID_X25519, CTRL_SET_TAG = 1034, 0x11
BASE_POINT = b"\x09" + bytes(31)


class Pointer(c_void_p):
    """A pointer result. ctypes would turn a plain c_void_p into an int, and later truncate it."""


crypto = ctypes.CDLL("libcrypto.so.3")
for name in ("EVP_PKEY_new_raw_private_key", "EVP_PKEY_new_raw_public_key", "EVP_PKEY_CTX_new",
             "EVP_CIPHER_CTX_new", "EVP_aes_256_gcm"):
    getattr(crypto, name).restype = Pointer


@functools.cache
def x25519(private: bytes, public: bytes) -> bytes:
    own = crypto.EVP_PKEY_new_raw_private_key(NID_X25519, None, private, c_size_t(32))
    peer = crypto.EVP_PKEY_new_raw_public_key(NID_X25519, None, public, c_size_t(32))
    context, out = crypto.EVP_PKEY_CTX_new(own, None), ctypes.create_string_buffer(32)
    crypto.EVP_PKEY_derive_init(context)
    crypto.EVP_PKEY_derive_set_peer(context, peer)
    crypto.EVP_PKEY_derive(context, out, byref(c_size_t(32)))
    crypto.EVP_PKEY_CTX_free(context)
    crypto.EVP_PKEY_free(own)
    crypto.EVP_PKEY_free(peer)
    return out.raw


def decrypt(data: bytes, sender_key: bytes, receiver_key: bytes) -> Optional[bytes]:
    """Return the header and the plaintext, or None if these keys do not decrypt the datagram."""
    header, text, trailer = data[:HEADER], data[HEADER:-TRAILER], data[-TRAILER:]
    sender, receiver = x25519(sender_key, BASE_POINT), x25519(receiver_key, BASE_POINT)
    # The key is derived from the cluster id and epoch, the sender, the receiver, the key
    # generation, the time period and both public keys.
    key = hmac.digest(x25519(sender_key, receiver),
                      b"pbft aead key v1" + header[16:28] + header[12:16] + trailer[28:] +
                      header[6:7] + header[28:31] + sender + receiver, "sha256")
    context, out = crypto.EVP_CIPHER_CTX_new(), ctypes.create_string_buffer(len(text))
    length = byref(c_int())
    crypto.EVP_DecryptInit_ex(context, crypto.EVP_aes_256_gcm(), None, key, trailer[16:28])
    crypto.EVP_DecryptUpdate(context, None, length, header, HEADER)
    crypto.EVP_DecryptUpdate(context, out, length, text, len(text))
    crypto.EVP_CIPHER_CTX_ctrl(context, CTRL_SET_TAG, 16, trailer[:16])
    authentic = crypto.EVP_DecryptFinal_ex(context, out, length) == 1
    crypto.EVP_CIPHER_CTX_free(context)
    return header + out.raw if authentic else None


class Keys:
    """Remembers every private key of each machine, because a daemon replaces it at a new epoch."""

    def __init__(self, machines: list[Machine]) -> None:
        self._machines = machines
        self._of_host: dict[int, list[bytes]] = {}

    def collect(self) -> None:
        for machine in self._machines:
            known = self._of_host.setdefault(machine.host, [])
            # Skip a key file that is missing or only partly written.
            with contextlib.suppress(OSError, ValueError, IndexError):
                lines = machine.key.read_bytes().splitlines()
                key = base64.b64decode([x for x in lines if x and not x.startswith(b"#")][0])
                if len(key) == 32 and key not in known:
                    known.insert(0, key)

    def plaintext(self, data: bytes, source: int, destination: int) -> Optional[bytes]:
        """Decrypt a captured datagram, or return None if no known pair of keys fits.

        That happens if it is forged, or if its receiver has not reached the sender's epoch yet.
        """
        if data[4] != VERSION_ENCRYPTED:
            return data
        pairs = itertools.product(self._of_host.get(source, ()), self._of_host.get(destination, ()))
        return next(filter(None, (decrypt(data, *pair) for pair in pairs)), None)
