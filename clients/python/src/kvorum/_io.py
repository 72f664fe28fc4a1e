"""The only operations that wait. `_asyncio.py` has them for asyncio, and `_threads.py` for the blocking client.

All other code is written as coroutines on top of these. The blocking operations never suspend a coroutine, so it can
run to its end without an event loop.
"""

import ssl
from collections.abc import AsyncGenerator, Callable, Coroutine
from dataclasses import dataclass, field
from typing import Any, Protocol
from weakref import WeakSet, WeakValueDictionary

import httpx

from ._flood import Queue, Semaphore

REQUESTS_MAX = 20
# `Cluster` limits the requests, so the pool need not.
POOLED = httpx.Limits(max_connections=None, max_keepalive_connections=REQUESTS_MAX, keepalive_expiry=30)
# The collector may close a watch in the middle of any other call, so a watch must share no pool, and no pool's lock.
UNPOOLED = httpx.Limits(max_keepalive_connections=0)


@dataclass
class Local[Transport]:
    """What a client has once in each process and event loop, because it is of no use in another."""

    pool: Transport
    slots: Queue
    turns: WeakValueDictionary[object, Queue] = field(default_factory=WeakValueDictionary)
    streams: WeakSet[Transport] = field(default_factory=WeakSet)


class IO(Protocol):
    def __init__(self, tls: ssl.SSLContext) -> None: ...
    async def local(self) -> Local[Any]: ...
    async def send(self, request: httpx.Request, is_stream: bool) -> httpx.Response: ...
    def chunks(self, response: httpx.Response) -> AsyncGenerator[bytes]: ...
    async def discard(self, response: httpx.Response) -> None: ...
    async def sleep(self, seconds: float) -> None: ...
    def semaphore(self, count: int) -> Semaphore: ...

    async def within[T](
        self, seconds: float, work: Coroutine[Any, Any, T], drop: Callable[[T], Any], *, may_hang: bool
    ) -> T | None:
        """Waits for `work`, or returns None after `seconds`. Unless it `may_hang`, it may be trusted to end in time.

        Work that is given up or cancelled runs on to its end, because httpx would leak its connection. The coroutine
        function `drop` then gets its result.
        """

    def start(self, work: Coroutine[Any, Any, None]) -> None:
        """Runs `work` in the background."""

    def resumable[T](self, items: AsyncGenerator[T]) -> AsyncGenerator[T]:
        """The same items, but a cancelled wait for the next one does not end them."""

    async def result(self, returned: Any) -> Any:
        """The result of a function of the program, which in asyncio may be a coroutine function."""

    async def close(self) -> None: ...
