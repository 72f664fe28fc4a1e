"""Runs a subscription's worker. The handlers run in the foreground, and the requests in the background."""

import time
from collections import deque
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any, Protocol

from ._cluster import Call, Cluster, Request
from ._errors import KvorumError, ValidationError
from ._json import Json, dumps
from ._results import Event

OnError = Callable[[Exception, Event[Any] | None], Any]

CHANGES_MAX = 256
# A worker fetches about as many changes as it can handle in this time, so that other workers get their share.
_BATCH = 0.1
# A busy worker reports this often, and then gives back the changes that it has not begun.
_REPORT = 1.0
_WAIT_MS_IDLE, _WAIT_MS_BUSY = 1000, 50
_PROBLEM_MAX = 300
_LASTING = {"unauthorized", "forbidden", "closed", "not-found", "subscription-ended"}


class Stop(Protocol):
    """Such as `threading.Event` or `asyncio.Event`."""

    def is_set(self) -> bool: ...


@dataclass
class Subscription:
    name: str
    path: str
    siblings: str | None
    decode: Callable[[Json], Awaitable[Event[Any]]]
    handler: Callable[[Event[Any]], Any]
    on_error: OnError | None
    concurrency: int
    stop: Stop | None


class Worker:
    """Threads share its state without a lock, so each change of it is one operation on a deque or a set."""

    def __init__(self, cluster: Cluster, subscription: Subscription) -> None:
        self._cluster = cluster
        self._of = subscription
        self._queue: deque[tuple[float, Json]] = deque()
        self._held: set[str] = set()
        self._reports: deque[tuple[str, Any]] = deque()
        """The field of a report in which each belongs, and its entry there."""
        self._batch = 1
        self._is_left = False
        self._error: Exception | None = None
        self._queued, self._freed, self._finished = (cluster.io.semaphore(0) for _ in range(3))

    async def run(self) -> None:
        io = self._cluster.io
        io.start(self._talk())
        for _ in range(self._of.concurrency - 1):
            io.start(self._work())
        try:
            await self._work()
        finally:
            self._is_left = True
            self._freed.release()
            while not await self._finished.acquire(_REPORT):
                pass
        if self._error is not None:
            raise self._error

    def _is_ending(self) -> bool:
        return self._is_left or self._error is not None or (self._of.stop is not None and self._of.stop.is_set())

    async def _talk(self) -> None:
        try:
            while not self._is_ending() or self._held or self._reports:
                if self._held and self._wanted() == 0:
                    await self._freed.acquire(_REPORT)
                while self._queue and (self._is_ending() or self._is_stale()):
                    self._give_back()
                await self._exchange()
        except Exception as error:
            # A report that fails after the stop only makes its changes come again.
            if not self._is_ending():
                self._error = error
            while self._queue:
                self._give_back()
            while self._held:
                await self._freed.acquire(_REPORT)
        finally:
            self._finished.release()

    def _wanted(self) -> int:
        free = 0 if self._is_ending() or self._queue else self._of.concurrency - len(self._held)
        return max(0, min(CHANGES_MAX, free * self._batch))

    def _is_stale(self) -> bool:
        return any(time.monotonic() - since >= _REPORT for since, _ in self._queue.copy())

    def _take(self) -> tuple[float, Json] | None:
        try:
            return self._queue.popleft()
        except IndexError:
            return None

    def _give_back(self) -> None:
        if taken := self._take():
            self._settle(taken[1]["ticket"], "returned")

    def _settle(self, ticket: str, field: str, entry: Json | None = None) -> None:
        self._reports.append((field, entry or ticket))
        self._held.discard(ticket)

    async def _exchange(self) -> None:
        """Reports on this worker's changes, and asks for more."""
        limit, reports = self._wanted(), self._reports.copy()
        body: Json = {"limit": limit, "working": list(self._held.copy())}
        for field, entry in reports:
            body.setdefault(field, []).append(entry)
        query = {"wait": _WAIT_MS_BUSY if body["working"] else _WAIT_MS_IDLE, "siblings": self._of.siblings}
        headers = {"Content-Type": "application/json"}
        data = dumps(body, "the report").encode()
        request = Request("POST", f"{self._of.path}/changes", query, headers, data, is_timed=False)
        try:
            work = (await self._cluster.request(Call(8), request)).json()
        except KvorumError as error:
            if error.code in _LASTING or isinstance(error, ValidationError) or (self._is_ending() and not self._held):
                raise
            return await self._cluster.io.sleep(_REPORT / 2)
        for _ in reports:
            self._reports.popleft()
        for item in [work["restart"]] if "restart" in work else work["changes"]:
            self._held.add(item["ticket"])
            self._queue.append((time.monotonic(), item))
            self._queued.release()

    async def _work(self) -> None:
        while not self._is_ending():
            if not (await self._queued.acquire(_BATCH) and (taken := self._take())):
                continue
            since, item = taken
            begun = time.monotonic()
            # After that time, another worker may have got the change.
            if self._is_ending() or begun - since >= _REPORT:
                self._settle(item["ticket"], "returned")
            else:
                await self._attempt(item)
                self._batch = max(1, min(self._batch + 1, CHANGES_MAX, int(_BATCH / (time.monotonic() - begun + 1e-6))))
            if not self._queue:
                self._freed.release()

    async def _attempt(self, item: Json) -> None:
        ticket, problem = item["ticket"], "the worker was interrupted"
        try:
            failure = await self._handle(item)
            if failure is None:
                return self._settle(ticket, "done")
            problem = repr(failure)
        except Exception as error:
            self._error, problem = self._error or error, repr(error)
        finally:
            if ticket in self._held:
                text = problem[:_PROBLEM_MAX].encode(errors="replace").decode()
                self._settle(ticket, "failed", {"ticket": ticket, "error": text})

    async def _handle(self, item: Json) -> Exception | None:
        """Returns why the change has failed. An error of `on_error` is raised instead."""
        if "reason" in item:
            why = f"the subscription {self._of.name} starts over with all keys, because {item['reason']}"
            await self._tell(
                KvorumError("subscription-restarted", f"{why}; keys that it has delivered may be gone"), None
            )
            return None
        event = await self._of.decode(item)
        try:
            if event.error is not None:
                raise event.error
            await self._cluster.io.result(self._of.handler(event))
        except Exception as error:
            await self._tell(error, event)
            return error
        return None

    async def _tell(self, error: Exception, event: Event[Any] | None) -> None:
        if self._of.on_error is not None:
            await self._cluster.io.result(self._of.on_error(error, event))
        elif event is None:
            # No change would tell a program that keeps a copy of the bucket to drop the keys that are gone.
            raise KvorumError("subscription-restarted", f"{error.args[1]}: pass on_error, and clear any copy there")
        else:
            what = f"the handler of {self._of.name} has raised {type(error).__name__}, so its key comes again later"
            self._cluster.warn(f"{what}; on_error gets each failure, and `kvorum subscriptions` lists the keys")
