# SPDX-License-Identifier: GPL-2.0
"""A client that submits many operations at once, so that libpbft packs them."""
import asyncio
from typing import Optional, Union

import pbft

from . import naming
from .clients import TIMEOUT, RegisteredClient, Unknown, encode_string, private_conf
from .common import Failure
from .plan import Plan
from .workloads import Workload, new_token

KEYS = [f"pipeline-{i}" for i in range(4)]
OPERATIONS = 40


class Pipeline(Workload):
    """Sends bursts of puts and gets, and checks that each get returns the preceding put.

    No other workload writes these keys. The client with the id `number + 1` sends the bursts, and
    the one with the id `number` reads the keys back at the end.
    """

    def __init__(self, number: int, plan: Plan) -> None:
        self._reader = RegisteredClient(number, number, logged=False)
        super().__init__("pipeline", self._reader, plan)
        self._number = number
        self._arguments = private_conf("pipeline"), f"keys/client-{number + 1}.key"
        self._loop = asyncio.new_event_loop()
        self._async: Optional[pbft.AsyncClient] = None
        # The expected value of each key. A key is removed while its value is unknown, because a put
        # has timed out.
        self._values: dict[str, Optional[bytes]] = dict.fromkeys(KEYS)

    def _next(self) -> tuple[str, Optional[bytes]]:
        """Return the next operation: a key, and a value to put or None to get.

        A few values are so large that their results do not all fit into one packed reply.
        """
        size = 30000 if self.rng.random() < 0.02 else 20
        put = self.rng.random() < 0.5
        return self.rng.choice(KEYS), new_token().encode() + bytes(size) if put else None

    def _check(self, key: str, found: Optional[bytes]) -> None:
        if found != self._values.setdefault(key, found):
            raise Failure(f"{key} is {found!r:.40}, but {self._values[key]!r:.40} was put")

    def _take(self, key: str, value: Optional[bytes], result: Union[bytes, BaseException]) -> None:
        if isinstance(result, pbft.Refused) and value is not None and self.may_be_full:
            self.refused += 1
        elif isinstance(result, pbft.Timeout):
            self._values.pop(key, None)
        elif isinstance(result, BaseException):
            raise Failure(f"an operation on {key} has failed: {result}")
        elif value is None:
            self._check(key, None if result[0] else result[5:])
        else:
            self._values[key] = value

    async def _burst(self) -> None:
        client = self._async = self._async or pbft.AsyncClient(*self._arguments, timeout=TIMEOUT)
        naming.note(client.standings())
        operations = [self._next() for _ in range(OPERATIONS)]
        results = await asyncio.gather(*(
            client.call(b"\2" + encode_string(key.encode()) if value is None else
                        b"\1" + encode_string(key.encode()) + encode_string(value))
            for key, value in operations), return_exceptions=True)
        for (key, value), result in zip(operations, results):
            self._take(key, value, result)
        if any(isinstance(result, pbft.Timeout) for result in results):
            raise Unknown("operations have timed out")
        try:
            for key, found in zip(KEYS * 4, await asyncio.gather(*map(client.get, KEYS * 4))):
                self._check(key, found)
        except pbft.Timeout as error:
            raise Unknown(error) from None

    def pause(self) -> float:
        return 2 * super().pause()

    def step(self) -> None:
        self._loop.run_until_complete(self._burst())

    def verify(self) -> None:
        # Open a new client, because an idle one knows no machine once all have been replaced.
        self._reader.pbft.close()
        self.client = RegisteredClient(self._number, self._number, logged=False)
        for key in KEYS:
            self._check(key, self.read(key))
