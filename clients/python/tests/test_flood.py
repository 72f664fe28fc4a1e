"""More calls than the cluster can serve (I2500 to I2502), in virtual time and against a model of a node."""

import asyncio
import selectors
import ssl
from types import SimpleNamespace

import pytest

import kvorum
from kvorum._asyncio import AsyncIO
from kvorum._cluster import Cluster, Request

CAPACITY = 100
"""The requests that the node serves in a second."""


class VirtualLoop(asyncio.SelectorEventLoop):
    """Jumps to its next timer instead of waiting for it."""

    def __init__(self):
        self.now = 0.0
        loop = self

        class Selector(selectors.DefaultSelector):
            def select(self, timeout=None):
                loop.now += timeout
                return []

        super().__init__(Selector())

    def time(self):
        return self.now


class OneAtATime(AsyncIO):
    """In place of the network: a node that works on one request after the other."""

    def __init__(self):
        super().__init__(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
        self.applied = []
        self.busy = asyncio.Lock()

    async def send(self, request):
        if request.method == "PUT":
            async with self.busy:
                await asyncio.sleep(1 / CAPACITY)
                self.applied.append(int(request.body))
        return Response()


class Response:
    status = 200

    def __init__(self):
        self.chunks = [b"", b'{"nodes": []}']

    async def read(self, seconds):
        return self.chunks.pop()

    def close(self):
        pass


class Caller:
    def __init__(self):
        self.node = OneAtATime()
        self.cluster = Cluster(self.node, ["http://127.0.0.1:1"], {}, 5, False)
        self.calls = 0

    async def put(self):
        await self._timed(self._send)

    async def update(self):
        """Two requests in the queue of one key."""

        async def in_turn(call, body):
            async with self.cluster.turn(call, "key"):
                await self.cluster.request(call, Request("GET", "/v1/kv/b/k"))
                await self._send(call, body)

        await self._timed(in_turn)

    async def _send(self, call, body):
        await self.cluster.request(call, Request("PUT", "/v1/kv/b/k", body=body, writes=True))

    async def _timed(self, send):
        self.calls += 1
        with self.cluster.call(None) as call:
            await send(call, b"%d" % self.calls)


async def outcome_of(call):
    """The seconds that the call took, or its error."""
    loop = asyncio.get_running_loop()
    begun = loop.time()
    try:
        await call()
    except kvorum.KvorumError as error:
        return error
    return loop.time() - begun


async def arriving(call, per_second, seconds):
    tasks = []
    for _ in range(per_second * seconds):
        tasks.append(asyncio.create_task(outcome_of(call)))
        await asyncio.sleep(1 / per_second)
    return tasks


def count_within(seconds, outcomes):
    return sum(isinstance(each, float) and each <= seconds for each in outcomes)


@pytest.fixture
def run(monkeypatch):
    loop = VirtualLoop()
    for module in ("_cluster", "_flood"):
        monkeypatch.setattr(f"kvorum.{module}.time", SimpleNamespace(monotonic=loop.time))
    return lambda main: asyncio.run(main, loop_factory=lambda: loop)


@pytest.mark.parametrize("kind", ["put", "update"])
def test_a_flood_leaves_the_capacity_to_fresh_calls(run, kind):
    async def main():
        caller = Caller()
        call = getattr(caller, kind)
        flood = await arriving(call, 2 * CAPACITY, 10)
        recovery = await arriving(call, CAPACITY // 5, 2)
        calm = await asyncio.gather(*await arriving(call, CAPACITY // 5, 1))
        outcomes = await asyncio.gather(*flood, *recovery) + calm
        assert count_within(1, outcomes[: len(flood)]) >= 0.7 * 10 * CAPACITY
        assert count_within(0.05, calm) == len(calm)
        errors = {(each.code, each.effect) for each in outcomes if not isinstance(each, float)}
        assert errors == {("overloaded", "none")}
        # Exactly the calls that succeeded were applied, and in their order.
        assert caller.node.applied == [at for at, each in enumerate(outcomes, 1) if isinstance(each, float)]

    run(main())


def test_a_burst_is_not_shed_though_its_queue_stands_and_other_calls_arrive(run):
    async def main():
        caller = Caller()

        async def twice():
            await caller.put()
            await caller.put()

        burst = asyncio.gather(*(twice() for _ in range(3 * CAPACITY)))
        others = await asyncio.gather(*await arriving(caller.put, CAPACITY // 10, 5))
        await burst
        assert count_within(5, others) == len(others)

    run(main())
