"""A lock is a key of a consistent bucket, which names its holder and expires unless that one renews it."""

import math
import random
import time
import uuid
from contextlib import suppress

from ._arguments import Duration, seconds_of
from ._cluster import Cluster
from ._consistent import ConsistentBucket
from ._errors import ConditionFailedError, KvorumError, TimeoutError, bad_parameter

# Fractions of the time to live. The holder gives the lock up a little before the nodes do.
_RENEW = 0.3
_RETRY = 0.05
_LAPSE = 0.9
_TTL_MAX = 86_400
_PAUSE_MAX = 0.25
_PASSING = ("timeout", "unreachable", "quorum-not-met", "overloaded")


class Lock:
    """Create it with `kv.lock`, and hold it with `with`. It excludes the locks of the TypeScript client too."""

    def __init__(
        self, cluster: Cluster, keys: ConsistentBucket, name: str, ttl: Duration, wait: Duration | None
    ) -> None:
        self.name = name
        self._cluster = cluster
        self._keys = keys
        self._ttl = math.ceil(seconds_of(ttl, "ttl"))
        if not 1 <= self._ttl <= _TTL_MAX:
            raise bad_parameter(f"the ttl of a lock is from 1 to {_TTL_MAX} seconds, not {ttl!r}")
        self._wait = math.inf if wait is None else seconds_of(wait, "timeout")
        self._holder = str(uuid.uuid4())
        self._token = self._version = ""
        self._renewed = -math.inf
        self._is_used = self._is_over = False

    @property
    def token(self) -> str:
        """A fencing token: that of each later holder compares greater."""
        return self._token

    @property
    def is_held(self) -> bool:
        """False once the lock is released, or could not be renewed in time. Another holder may have it then."""
        return not self._is_over and time.monotonic() - self._renewed < self._ttl * _LAPSE

    async def __aenter__(self) -> Lock:
        if self._is_used:
            raise bad_parameter("a lock is held once: call kv.lock again")
        self._is_used = True
        try:
            await self._acquire()
        except BaseException:
            # A write that was cancelled, or got no response, may still have taken the lock.
            if self._version:
                self._cluster.io.start(self._release_quietly())
            raise
        self._token = self._version
        ended = self._ended = self._cluster.io.semaphore(0)

        async def keep_renewing() -> None:
            pause = _RENEW
            while not await ended.acquire(self._ttl * pause) and self.is_held:
                pause = _RENEW if await self._renew() else _RETRY

        self._cluster.io.start(keep_renewing())
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        was_held = self.is_held
        self._is_over = True
        self._ended.release()
        # The work is done, and a lock that cannot be released expires.
        await self._release_quietly()
        if not was_held and error is None:
            why = "it could not be renewed in time, so another holder may have had it meanwhile"
            raise KvorumError("lock-lost", f"the lock {self.name} was lost: {why}", "unknown")

    async def _acquire(self) -> None:
        begun = time.monotonic()
        has_waited = False
        while True:
            try:
                if await self._try():
                    return
                obstacle: KvorumError = TimeoutError("timeout", f"another holder still has the lock {self.name}")
            except KvorumError as error:
                # A waiter must outlast the outages that the holder outlasts.
                if not has_waited or error.code not in _PASSING:
                    raise
                obstacle = error
            has_waited = True
            waited = time.monotonic() - begun
            if waited >= self._wait:
                raise obstacle
            pause = min(0.003 + waited / 5, _PAUSE_MAX) * random.uniform(0.5, 1)
            await self._cluster.io.sleep(min(pause, self._wait - waited))

    async def _try(self) -> bool:
        found = await self._keys.get(self.name)
        if found is not None and found.value != self._holder:
            return False
        self._version = "?"
        with suppress(ConditionFailedError):
            await self._write(found.version if found else None, None)
        return self.is_held

    async def _write(self, version: str | None, timeout: float | None) -> None:
        begun = time.monotonic()
        written = await self._keys.put(self.name, self._holder, if_version=version, ttl=self._ttl, timeout=timeout)
        # A lock that has lapsed stays lost, even if this write is late.
        if not self._token or self.is_held:
            self._renewed = begun
        self._version = written.version

    async def _renew(self) -> bool:
        timeout = min(self._ttl * _RENEW, 5)
        with suppress(KvorumError):
            try:
                await self._write(self._version, timeout)
                return True
            except ConditionFailedError:
                # An earlier renewal may have succeeded without a response.
                if not await self._is_own(timeout):
                    self._is_over = True
        return False

    async def _is_own(self, timeout: float | None = None) -> bool:
        found = await self._keys.get(self.name, timeout=timeout)
        if found is None or found.value != self._holder:
            return False
        self._version = found.version
        return True

    async def _release_quietly(self) -> None:
        with suppress(KvorumError):
            while self._version != "?" or await self._is_own():
                try:
                    return await self._keys.delete(self.name, if_version=self._version)
                except ConditionFailedError:
                    self._version = "?"
