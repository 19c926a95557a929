# SPDX-License-Identifier: GPL-2.0
"""A connection that returns Redis' replies as they are, so that they can be compared."""
import socket
from typing import Any


class Redis:
    def __init__(self, path: str) -> None:
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(120)
        self.socket.connect(path)
        self.replies = self.socket.makefile("rb")

    def send(self, *commands: Any) -> None:
        words = [[str(word).encode() for word in command] for command in commands]
        self.socket.sendall(b"".join(
            b"*%d\r\n" % len(command) + b"".join(b"$%d\r\n%b\r\n" % (len(w), w) for w in command)
            for command in words))

    def reply(self) -> Any:
        """A status or an error keeps its first character."""
        line = self.replies.readline().decode()[:-2]
        if line[0] in "+-":
            return line
        number = int(line[1:])
        if line[0] == ":":
            return number
        if number < 0:
            return None
        if line[0] == "$":
            return self.replies.read(number + 2).decode()[:-2]
        return [self.reply() for _ in range(number)]

    def pipeline(self, commands: Any) -> list[Any]:
        self.send(*commands)
        return [self.reply() for _ in commands]

    def __call__(self, *command: Any) -> Any:
        return self.pipeline([command])[0]

    def fill(self, count: int) -> None:
        """Add the keys fill0, fill1 and so on, of which KEYS needs several pages."""
        for first in range(0, count, 1000):
            words = [word for i in range(first, first + 1000) for word in (f"fill{i}", 1)]
            assert self("mset", *words) == "+OK"
