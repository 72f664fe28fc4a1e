"""The operations of `_io.py` for the blocking client, which threads and forked processes may share."""

import inspect
import os
import ssl
import threading
import time
from collections.abc import AsyncGenerator, Callable, Coroutine
from concurrent import futures
from typing import Any, cast

import httpx

from . import _io
from ._errors import bad_parameter
from ._flood import Queue, Semaphore


def run[T](coroutine: Coroutine[Any, Any, T]) -> T:
    """With `BlockingIO`, a coroutine never suspends, so its first step is also its last."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("a blocking call has suspended")


class BlockingIO:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        # A forked process would read responses that are meant for its parent, and wait for locks that nobody releases.
        self._processes: dict[int, _io.Local[httpx.HTTPTransport]] = {}

    async def local(self) -> _io.Local[httpx.HTTPTransport]:
        pid = os.getpid()
        if pid not in self._processes:
            pool = httpx.HTTPTransport(verify=self._tls, limits=_io.POOLED)
            self._processes.setdefault(pid, _io.Local(pool, Queue(self.semaphore(_io.REQUESTS_MAX))))
        return self._processes[pid]

    async def send(self, request: httpx.Request, is_stream: bool) -> httpx.Response:
        local = await self.local()
        if not is_stream:
            return local.pool.handle_request(request)
        own = httpx.HTTPTransport(verify=self._tls, limits=_io.UNPOOLED)
        local.streams.add(own)
        response = own.handle_request(request)
        response.extensions["kvorum_transport"] = own
        return response

    async def chunks(self, response: httpx.Response) -> AsyncGenerator[bytes]:
        for chunk in response.iter_raw():
            yield chunk

    async def discard(self, response: httpx.Response) -> None:
        response.close()

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251

    def semaphore(self, count: int) -> Semaphore:
        return _ThreadSemaphore(count)

    async def within[T](
        self, seconds: float, work: Coroutine[Any, Any, T], drop: Callable[[T], Any], *, may_hang: bool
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
        outcome.add_done_callback(lambda _: outcome.exception() or run(drop(outcome.result())))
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
        local = await self.local()
        for transport in [local.pool, *local.streams]:
            transport.close()


class _ThreadSemaphore:
    def __init__(self, count: int) -> None:
        self._semaphore = threading.Semaphore(count)

    async def acquire(self, seconds: float) -> bool:
        return self._semaphore.acquire(timeout=seconds)

    def release(self) -> None:
        self._semaphore.release()
