"""The only operations that wait, once for asyncio and once for threads.

All other code is written as coroutines on top of these. The blocking operations never suspend a coroutine, so
`_blocking.py` can run it to its end without an event loop.
"""

import asyncio
import inspect
import os
import ssl
import threading
import time
from collections.abc import AsyncGenerator
from typing import Any, Protocol

import httpx

from ._errors import bad_parameter

# Each watch holds a connection, so the pool has no limit. `Cluster` limits the other requests.
REQUESTS_MAX = 20
_LIMITS = httpx.Limits(max_connections=None, max_keepalive_connections=None, keepalive_expiry=30)


class Semaphore(Protocol):
    async def acquire(self, seconds: float) -> bool: ...
    def release(self) -> None: ...


class IO(Protocol):
    def __init__(self, tls: ssl.SSLContext) -> None: ...
    async def send(self, request: httpx.Request) -> httpx.Response: ...
    def chunks(self, response: httpx.Response) -> AsyncGenerator[bytes, None]: ...
    async def discard(self, response: httpx.Response) -> None: ...
    async def sleep(self, seconds: float) -> None: ...
    def semaphore(self, count: int) -> Semaphore: ...
    async def result(self, returned: Any) -> Any:
        """The result of a function of the program, which in asyncio may be a coroutine function."""

    async def close(self) -> None: ...


class AsyncIO:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._transport = httpx.AsyncHTTPTransport(verify=tls, limits=_LIMITS)

    async def send(self, request: httpx.Request) -> httpx.Response:
        return await self._transport.handle_async_request(request)

    async def chunks(self, response: httpx.Response) -> AsyncGenerator[bytes, None]:
        assert isinstance(response.stream, httpx.AsyncByteStream)
        async for chunk in response.stream:
            yield chunk

    async def discard(self, response: httpx.Response) -> None:
        # If a task is cancelled while httpx closes a response, the connection stays open and is never used again.
        await asyncio.shield(response.aclose())

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    def semaphore(self, count: int) -> Semaphore:
        return _TaskSemaphore(count)

    async def result(self, returned: Any) -> Any:
        return await returned if inspect.isawaitable(returned) else returned

    async def close(self) -> None:
        await self._transport.aclose()


class _TaskSemaphore:
    def __init__(self, count: int) -> None:
        self._semaphore = asyncio.Semaphore(count)

    async def acquire(self, seconds: float) -> bool:
        if not self._semaphore.locked():
            return await self._semaphore.acquire()
        # Before Python 3.12, `asyncio.wait_for` can swallow a cancellation, and the cancelled call would then write.
        waiter = asyncio.ensure_future(self._semaphore.acquire())
        try:
            await asyncio.wait([waiter], timeout=seconds)
        except asyncio.CancelledError:
            if not waiter.cancel() and not waiter.cancelled():
                self.release()
            raise
        return not waiter.cancel()

    def release(self) -> None:
        self._semaphore.release()


class BlockingIO:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        self._transport = httpx.HTTPTransport(verify=tls, limits=_LIMITS)
        self._pid = os.getpid()

    async def send(self, request: httpx.Request) -> httpx.Response:
        # A forked process that used its parent's connections would read responses that are meant for the parent.
        if self._pid != os.getpid():
            self._transport = httpx.HTTPTransport(verify=self._tls, limits=_LIMITS)
            self._pid = os.getpid()
        return self._transport.handle_request(request)

    async def chunks(self, response: httpx.Response) -> AsyncGenerator[bytes, None]:
        for chunk in response.iter_raw():
            yield chunk

    async def discard(self, response: httpx.Response) -> None:
        response.close()

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251

    def semaphore(self, count: int) -> Semaphore:
        return _ThreadSemaphore(count)

    async def result(self, returned: Any) -> Any:
        if inspect.iscoroutine(returned):
            returned.close()
            raise bad_parameter("the blocking client cannot await your function: use kvorum.aio.connect")
        return returned

    async def close(self) -> None:
        self._transport.close()


class _ThreadSemaphore:
    def __init__(self, count: int) -> None:
        self._semaphore = threading.Semaphore(count)

    async def acquire(self, seconds: float) -> bool:
        return self._semaphore.acquire(timeout=seconds)

    def release(self) -> None:
        self._semaphore.release()
