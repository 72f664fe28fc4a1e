"""The operations of `_io.py` for asyncio. One client may serve several event loops, at once or in turn."""

import asyncio
import inspect
import os
import ssl
from collections.abc import AsyncGenerator, Callable, Coroutine
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

import httpx

from . import _io
from ._flood import Queue, Semaphore


@dataclass
class _OfLoop(_io.Local[httpx.AsyncHTTPTransport]):
    tasks: set[asyncio.Task[Any]] = field(default_factory=set)
    """A loop holds its tasks only weakly."""
    closer: AsyncGenerator[None] | None = None

    async def close(self) -> None:
        for transport in [self.pool, *self.streams]:
            await transport.aclose()


class AsyncIO:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        self._loops: dict[tuple[int, asyncio.AbstractEventLoop], _OfLoop] = {}

    async def local(self) -> _OfLoop:
        place = _place()
        if place not in self._loops:
            for other in [each for each in list(self._loops) if each[1].is_closed()]:
                self._loops.pop(other, None)
            pool = httpx.AsyncHTTPTransport(verify=self._tls, limits=_io.POOLED)
            local = self._loops[place] = _OfLoop(pool, Queue(self.semaphore(_io.REQUESTS_MAX)))
            local.closer = _closing_with_loop(local)
            await anext(local.closer)
        return self._loops[place]

    async def send(self, request: httpx.Request, is_stream: bool) -> httpx.Response:
        local = await self.local()
        if not is_stream:
            return await local.pool.handle_async_request(request)
        own = httpx.AsyncHTTPTransport(verify=self._tls, limits=_io.UNPOOLED)
        local.streams.add(own)
        response = await own.handle_async_request(request)
        response.extensions["kvorum_transport"] = own
        return response

    async def chunks(self, response: httpx.Response) -> AsyncGenerator[bytes]:
        assert isinstance(response.stream, httpx.AsyncByteStream)
        async for chunk in response.stream:
            yield chunk

    async def discard(self, response: httpx.Response) -> None:
        if "kvorum_transport" in response.extensions:
            # If a task is cancelled while httpx closes a response, the connection stays open.
            await asyncio.shield(response.aclose())
        else:
            await response.aclose()

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    def semaphore(self, count: int) -> Semaphore:
        return _TaskSemaphore(count)

    async def within[T](
        self, seconds: float, work: Coroutine[Any, Any, T], drop: Callable[[T], Any], *, may_hang: bool
    ) -> T | None:
        task = self._task(work)

        def dropped(_: object) -> None:
            if not task.cancelled() and task.exception() is None:
                self._task(drop(task.result()))

        try:
            await asyncio.wait([task], timeout=seconds)
        except asyncio.CancelledError:
            task.add_done_callback(dropped)
            raise
        if task.done():
            return task.result()
        task.add_done_callback(dropped)
        return None

    def start(self, work: Coroutine[Any, Any, None]) -> None:
        self._task(work)

    def _task[T](self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        tasks = self._loops[_place()].tasks
        task = asyncio.ensure_future(work)
        tasks.add(task)
        task.add_done_callback(tasks.discard)
        return task

    def resumable[T](self, items: AsyncGenerator[T]) -> AsyncGenerator[T]:
        return _Resumable(items)

    async def result(self, returned: Any) -> Any:
        return await returned if inspect.isawaitable(returned) else returned

    async def close(self) -> None:
        here = await self.local()
        for (pid, loop), local in list(self._loops.items()):
            if pid == os.getpid() and local is not here and loop.is_running():
                asyncio.run_coroutine_threadsafe(local.close(), loop)
        await here.close()
        # A request that was still connecting has opened its connection only since.
        if here.tasks:
            await asyncio.wait(here.tasks, timeout=1)
            await here.close()


def _place() -> tuple[int, asyncio.AbstractEventLoop]:
    return os.getpid(), asyncio.get_running_loop()


async def _closing_with_loop(local: _OfLoop) -> AsyncGenerator[None]:
    """`asyncio.run` closes the open generators before its loop, which is the last chance to close the connections."""
    try:
        yield
    finally:
        await local.close()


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
