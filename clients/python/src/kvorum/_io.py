"""The only operations that wait. `_asyncio.py` has them for asyncio, and `_threads.py` for the blocking client.

All other code is written as coroutines on top of these. The blocking operations never suspend a coroutine, so it can
run to its end without an event loop.
"""

import ssl
from collections.abc import AsyncGenerator, Callable, Coroutine, Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol
from weakref import WeakValueDictionary

from ._flood import Queue, Semaphore

REQUESTS_MAX = 20
KEEP_ALIVE_SECONDS = 30


@dataclass
class Local:
    """What a client has once in each process and event loop, because it is of no use in another."""

    slots: Queue
    turns: WeakValueDictionary[object, Queue] = field(default_factory=WeakValueDictionary, kw_only=True)


@dataclass
class Outgoing:
    method: str
    url: str
    """Percent-encoded, and sent as it is."""
    headers: Mapping[str, str]
    body: bytes | None
    seconds: float
    """The limit for connecting, and for the wait for the response's headers."""


class Response(Protocol):
    """A response whose headers have arrived."""

    @property
    def status(self) -> int: ...
    @property
    def headers(self) -> Mapping[str, str]: ...

    async def read(self, seconds: float) -> bytes:
        """The next bytes of the body, or none at its end. The first call's `seconds` may also hold for later ones."""

    def close(self) -> None: ...


class NetworkError(Exception):
    """A connection has failed. Unless it is a timeout, its `__cause__` says why."""

    def __init__(self, *, was_connected: bool = True, is_timeout: bool = False) -> None:
        self.was_connected = was_connected
        self.is_timeout = is_timeout


class IO(Protocol):
    def __init__(self, tls: ssl.SSLContext) -> None: ...
    async def local(self) -> Local: ...
    async def send(self, request: Outgoing) -> Response: ...
    async def sleep(self, seconds: float) -> None: ...
    def semaphore(self, count: int) -> Semaphore: ...

    async def within[T](
        self, seconds: float, work: Coroutine[Any, Any, T], drop: Callable[[T], None], *, may_hang: bool
    ) -> T | None:
        """Waits for `work`, or returns None after `seconds`. Unless it `may_hang`, it may be trusted to end in time.

        A thread cannot be cancelled, so its work runs on to its end, and `drop` then gets the result.
        """

    def start(self, work: Coroutine[Any, Any, None]) -> None:
        """Runs `work` in the background."""

    def resumable[T](self, items: AsyncGenerator[T]) -> AsyncGenerator[T]:
        """The same items, but a cancelled wait for the next one does not end them."""

    async def result(self, returned: Any) -> Any:
        """The result of a function of the program, which in asyncio may be a coroutine function."""

    async def close(self) -> None: ...
