"""The operations of `_io.py` for asyncio. One client may serve several event loops, at once or in turn."""

import asyncio
import inspect
import math
import os
import ssl
from collections.abc import AsyncGenerator, Callable, Coroutine, Generator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from typing import Any

lazy import aiohttp
lazy import yarl

from . import _io
from ._errors import KvorumError
from ._flood import Queue, Semaphore

# A context can be longer than aiohttp's default for a header.
_HEADER_BYTES_MAX = 100 * 1024
# A dataclass evaluates its annotations, but not an alias. So the blocking client alone imports no aiohttp.
type _Session = aiohttp.ClientSession


@dataclass
class _OfLoop(_io.Local):
    session: _Session
    tasks: set[asyncio.Task[None]] = field(default_factory=set)
    """A loop holds its tasks only weakly."""
    closer: AsyncGenerator[None] | None = None


class AsyncIO:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        self._loops: dict[tuple[int, asyncio.AbstractEventLoop], _OfLoop] = {}

    async def local(self) -> _OfLoop:
        place = _place()
        if place not in self._loops:
            for other in [each for each in list(self._loops) if each[1].is_closed()]:
                self._loops.pop(other, None)
            local = self._loops[place] = _OfLoop(Queue(self.semaphore(_io.REQUESTS_MAX)), _session_of(self._tls))
            local.closer = _closing_with_loop(local)
            await anext(local.closer)
        return self._loops[place]

    async def send(self, request: _io.Outgoing) -> _io.Response:
        session = (await self.local()).session
        if session.closed:
            raise KvorumError("closed", "the client or its event loop is closed")
        with _as_network_errors():
            response = await session.request(
                request.method,
                yarl.URL(request.url, encoded=True),
                headers=request.headers,
                data=request.body,
                allow_redirects=False,
                # `within` limits the rest.
                timeout=aiohttp.ClientTimeout(connect=request.seconds, ceil_threshold=math.inf),
            )
        return _Response(response)

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    def semaphore(self, count: int) -> Semaphore:
        return _TaskSemaphore(count)

    async def within[T](
        self, seconds: float, work: Coroutine[Any, Any, T], drop: Callable[[T], None], *, may_hang: bool
    ) -> T | None:
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                return await work
        return None

    def start(self, work: Coroutine[Any, Any, None]) -> None:
        tasks = self._loops[_place()].tasks
        task = asyncio.ensure_future(work)
        tasks.add(task)
        task.add_done_callback(tasks.discard)

    def resumable[T](self, items: AsyncGenerator[T]) -> AsyncGenerator[T]:
        return _Resumable(items)

    async def result(self, returned: Any) -> Any:
        return await returned if inspect.isawaitable(returned) else returned

    async def close(self) -> None:
        here = await self.local()
        for (pid, loop), local in list(self._loops.items()):
            if pid == os.getpid() and local is not here and loop.is_running():
                asyncio.run_coroutine_threadsafe(local.session.close(), loop)
        await here.session.close()
        if here.tasks:
            await asyncio.wait(here.tasks, timeout=1)


def _session_of(tls: ssl.SSLContext) -> aiohttp.ClientSession:
    return aiohttp.ClientSession(
        # `Cluster` limits the requests, so the pool need not.
        connector=aiohttp.TCPConnector(ssl=tls, limit=0, keepalive_timeout=_io.KEEP_ALIVE_SECONDS),
        cookie_jar=aiohttp.DummyCookieJar(),
        skip_auto_headers=("Accept", "Accept-Encoding", "Content-Type", "User-Agent"),
        max_field_size=_HEADER_BYTES_MAX,
        middlewares=[_sent_once],
    )


async def _sent_once(request: aiohttp.ClientRequest, send: aiohttp.ClientHandlerType) -> aiohttp.ClientResponse:
    """Hides aiohttp's errors from it. It would repeat a PUT, and a failure to connect then would hide the first one."""
    with _as_network_errors():
        return await send(request)


@contextmanager
def _as_network_errors(*further: type[Exception]) -> Generator[None]:
    caught: tuple[type[Exception], ...] = (aiohttp.ClientError, aiohttp.http.HttpProcessingError, OSError, *further)
    try:
        yield
    except caught as error:
        was_connected = not isinstance(error, aiohttp.ClientConnectorError | aiohttp.ConnectionTimeoutError)
        failure = _io.NetworkError(was_connected=was_connected, is_timeout=isinstance(error, TimeoutError))
        raise failure from error.__cause__ or error


class _Response:
    def __init__(self, response: aiohttp.ClientResponse) -> None:
        self._response = response
        self.status = response.status
        self.headers = response.headers

    async def read(self, seconds: float) -> bytes:
        body = self._response.content
        # aiohttp raises a RuntimeError if the session has just been closed.
        with _as_network_errors(RuntimeError):
            if body.is_eof():
                return body.read_nowait()
            async with asyncio.timeout(seconds):
                return await body.readany()

    def close(self) -> None:
        """aiohttp has released the connection of a complete response already, so that one stays open."""
        self._response.close()


def _place() -> tuple[int, asyncio.AbstractEventLoop]:
    return os.getpid(), asyncio.get_running_loop()


async def _closing_with_loop(local: _OfLoop) -> AsyncGenerator[None]:
    """`asyncio.run` closes the open generators before its loop, which is the last chance to close the connections."""
    try:
        yield
    finally:
        await local.session.close()


class _TaskSemaphore:
    def __init__(self, count: int) -> None:
        self._semaphore = asyncio.Semaphore(count)

    async def acquire(self, seconds: float) -> bool:
        if not self._semaphore.locked():
            return await self._semaphore.acquire()
        try:
            async with asyncio.timeout(seconds):
                return await self._semaphore.acquire()
        except TimeoutError:
            return False

    def release(self) -> None:
        self._semaphore.release()


class _Resumable[T](AsyncGenerator[T]):
    """A cancellation ends a generator, so `asyncio.wait_for` on its next item would. Here a task waits instead."""

    def __init__(self, items: AsyncGenerator[T]) -> None:
        self._items = items
        self._next: asyncio.Future[T] | None = None

    async def asend(self, value: None) -> T:
        waiting = self._next = self._next or asyncio.ensure_future(anext(self._items))
        await asyncio.wait([waiting])
        self._next = None
        if waiting.cancelled():
            raise StopAsyncIteration
        return waiting.result()

    async def athrow(self, *exception: Any) -> T:
        if (waiting := self._next) is not None:
            self._give_up()
            await asyncio.wait([waiting])
        await self._items.aclose()
        raise exception[0]

    def _give_up(self) -> None:
        waiting, self._next = self._next, None
        if waiting is not None:
            waiting.add_done_callback(lambda done: done.cancelled() or done.exception())
            waiting.get_loop().call_soon_threadsafe(waiting.cancel)

    def __del__(self) -> None:
        # The loop may be closed already.
        with suppress(RuntimeError):
            self._give_up()
