"""The operations of `_io.py` for the blocking client, which threads and forked processes may share."""

import inspect
import os
import ssl
import threading
import time
from collections.abc import AsyncGenerator, Callable, Coroutine, Generator
from concurrent import futures
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, field
from typing import Any, cast
from weakref import WeakSet

import httpx

from . import _io
from ._errors import bad_parameter
from ._flood import Queue, Semaphore

_LIMITS = httpx.Limits(keepalive_expiry=_io.KEEP_ALIVE_SECONDS)


def run[T](coroutine: Coroutine[Any, Any, T]) -> T:
    """With `BlockingIO`, a coroutine never suspends, so its first step is also its last."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("a blocking call has suspended")


@dataclass
class _OfProcess(_io.Local):
    """Each request borrows a transport of its own, which keeps its connections for later requests.

    Requests share no pool of httpx, because a pool polls all its connections twice for each request. And the collector
    may close a watch in the middle of any other call, which then must not hold the lock of the watch's pool.
    """

    transports: WeakSet[httpx.HTTPTransport] = field(default_factory=WeakSet)
    idle: list[httpx.HTTPTransport] = field(default_factory=list)


class BlockingIO:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        # A forked process would read responses that are meant for its parent, and wait for locks that nobody releases.
        self._processes: dict[int, _OfProcess] = {}

    async def local(self) -> _OfProcess:
        pid = os.getpid()
        if pid not in self._processes:
            self._processes.setdefault(pid, _OfProcess(Queue(self.semaphore(_io.REQUESTS_MAX))))
        return self._processes[pid]

    async def send(self, request: _io.Outgoing) -> _io.Response:
        timeouts = dict.fromkeys(("connect", "write", "read", "pool"), request.seconds)
        try:
            url = httpx.URL(request.url)
        except httpx.InvalidURL as error:
            raise bad_parameter(f"a node's address does not fit into a URL: {error}") from None
        outgoing = httpx.Request(
            request.method, url, headers=request.headers, content=request.body, extensions={"timeout": timeouts}
        )
        local = await self.local()
        try:
            transport = local.idle.pop()
        except IndexError:
            transport = httpx.HTTPTransport(verify=self._tls, limits=_LIMITS)
            local.transports.add(transport)
        with ExitStack() as loan, _as_network_errors():
            loan.callback(local.idle.append, transport)
            response = loan.enter_context(closing(transport.handle_request(outgoing)))
            return _Response(response, timeouts, loan.pop_all())

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251

    def semaphore(self, count: int) -> Semaphore:
        return _ThreadSemaphore(count)

    async def within[T](
        self, seconds: float, work: Coroutine[Any, Any, T], drop: Callable[[T], None], *, may_hang: bool
    ) -> T | None:
        if not may_hang:
            return await work
        outcome: futures.Future[T] = futures.Future()

        async def settle() -> None:
            try:
                outcome.set_result(await work)
            except Exception as error:
                outcome.set_exception(error)

        self.start(settle())
        if futures.wait([outcome], seconds).done:
            return outcome.result()
        outcome.add_done_callback(lambda _: None if outcome.exception() else drop(outcome.result()))
        return None

    def start(self, work: Coroutine[Any, Any, None]) -> None:
        threading.Thread(target=run, args=[work], daemon=True).start()

    def resumable[T](self, items: AsyncGenerator[T]) -> AsyncGenerator[T]:
        return items

    async def result(self, returned: Any) -> Any:
        if inspect.iscoroutine(returned):
            returned.close()
            raise bad_parameter("the blocking client cannot await your function: use kvorum.aio.connect")
        return returned

    async def close(self) -> None:
        for transport in list((await self.local()).transports):
            transport.close()


@contextmanager
def _as_network_errors() -> Generator[None]:
    try:
        yield
    except httpx.TransportError as error:
        was_connected = not isinstance(error, httpx.ConnectError | httpx.ConnectTimeout)
        is_timeout = isinstance(error, httpx.TimeoutException)
        raise _io.NetworkError(was_connected=was_connected, is_timeout=is_timeout) from error


class _Response:
    def __init__(self, response: httpx.Response, timeouts: dict[str, float], loan: ExitStack) -> None:
        self.status = response.status_code
        self.headers = response.headers
        self.close = loan.close
        self._chunks = response.iter_raw()
        self._timeouts = timeouts

    async def read(self, seconds: float) -> bytes:
        # httpx looks this up when it begins to read the body.
        self._timeouts["read"] = seconds
        with _as_network_errors():
            return next(self._chunks, b"")


class _ThreadSemaphore:
    def __init__(self, count: int) -> None:
        self._semaphore = threading.Semaphore(count)

    async def acquire(self, seconds: float) -> bool:
        return self._semaphore.acquire(timeout=seconds)

    def release(self) -> None:
        self._semaphore.release()
