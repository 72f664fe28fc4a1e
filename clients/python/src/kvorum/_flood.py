"""The queues of a client, and the rule by which they shed calls under overload.

A long queue is no sign of overload: `asyncio.gather` makes one, and it drains. A *flood* is a queue that keeps growing
although it is served. There, every call would wait for nearly its whole timeout. So during a flood, the queue refuses
each call that has waited for more than a moment, and serves the fresh ones behind it. No call overtakes another.

The rule and its numbers are those of `packages/core/src/base/flood-watch.ts`, which explains them.
"""

import math
import time
from typing import Literal, Protocol

_SAMPLE = 0.5
_RISE_SHARE = 1 / 4
_RISE_MIN = 4
_RISES = 4
_ONSET_SHARE = 1 / 4
_WAIT_SHARE = 1 / 50
_WAIT_MIN = 0.1
_CALM = 1.0


class Semaphore(Protocol):
    async def acquire(self, seconds: float) -> bool: ...
    def release(self) -> None: ...


class Queue:
    """A semaphore that sheds its oldest waiters during a flood. A race of threads only blurs its counts."""

    def __init__(self, semaphore: Semaphore) -> None:
        self._semaphore = semaphore
        self._waiting: set[object] = set()
        self._shed_at = -math.inf
        self._forget_growth(0.0)

    async def enter(self, seconds: float, timeout: float) -> Literal["entered", "timed-out", "shed"]:
        """Waits for at most `seconds`, and during a flood for a small share of `timeout`, which may be infinite."""
        since, waiter = time.monotonic(), object()
        if not self._waiting:
            self._forget_growth(since)
        self._growth += 1
        self._waiting.add(waiter)
        try:
            if not await self._semaphore.acquire(seconds):
                return "timed-out"
        finally:
            self._waiting.discard(waiter)
        now = time.monotonic()
        is_flooded = now - self._shed_at < _CALM
        limit = max(_WAIT_MIN, timeout * (_WAIT_SHARE if is_flooded else _ONSET_SHARE))
        if (is_flooded or self._keeps_growing(now)) and now - since > limit:
            self._shed_at = now
            self._forget_growth(now)
            self.leave()
            return "shed"
        self._growth -= 1
        self._served += 1
        return "entered"

    def leave(self) -> None:
        self._semaphore.release()

    def _forget_growth(self, now: float) -> None:
        self._growth = self._served = self._rises = 0
        self._is_growing = False
        self._sampled_at = now

    def _keeps_growing(self, now: float) -> bool:
        if now - self._sampled_at >= _SAMPLE:
            is_rise = self._served > 0 and self._growth >= max(_RISE_MIN, self._served * _RISE_SHARE)
            if is_rise:
                self._growth = 0
                self._rises += 1
            self._is_growing = is_rise and self._rises >= _RISES
            self._served = 0
            self._sampled_at = now
        return self._is_growing
