"""What differs in asyncio: tasks, coroutine functions and cancellation."""

import asyncio
import itertools
import time
from contextlib import aclosing

import pytest
from faulty import fails, hangs, loses_response

import kvorum


@pytest.mark.parametrize("kind", ["Client", "Documents", "Bucket", "ConsistentBucket"])
def test_both_clients_have_the_same_calls(kind):
    blocking, awaited = ({name for name in dir(getattr(each, kind)) if name[0] != "_"} for each in (kvorum, kvorum.aio))
    assert blocking - {"name"} == awaited


def test_many_tasks_share_a_client(node, proxy, dead_url, name):
    async def add_one(old):
        await asyncio.sleep(0)
        return {**old, "n": old["n"] + 1}

    async def main():
        async with kvorum.aio.connect([dead_url, proxy(then=loses_response).url, node.url], timeout=60) as kv:
            counters = kv.documents(name, initial={"n": 0}, merge={"/hits": "sum"})
            await counters.get("k")
            updates = [counters.update("k", add_one) for _ in range(30)]
            await asyncio.gather(*updates, *(counters.patch("k", increment={"/hits": 1}) for _ in range(100)))
            return [item.value async for item in counters.entries()]

    assert asyncio.run(main()) == [{"n": 30, "hits": 100}]


def test_cancelled_calls_leave_the_client_usable(proxy, name, monkeypatch):
    monkeypatch.setattr("kvorum._io.REQUESTS_MAX", 1)
    hung = proxy(hangs)

    async def main():
        kv = await kvorum.aio.connect([hung.url], timeout=60)
        documents = kv.documents(name)
        tasks = [asyncio.create_task(documents.update(key, lambda _: "cancelled")) for key in "kkl"]
        await asyncio.to_thread(hung.hanging.wait)
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
        assert all(task.cancelled() for task in tasks)
        assert (await documents.update("k", lambda old: [old])).value == [None]
        await kv.close()

    asyncio.run(main())


def test_a_cancellation_at_any_moment_leaks_no_connection(node, name):
    async def main():
        async with kvorum.aio.connect([node.url], timeout=60) as kv:
            documents = kv.documents(name)
            for steps in itertools.count():
                await documents.get("k")
                task = asyncio.create_task(documents.get("k"))
                for _ in range(steps):
                    # Blocking the loop lets the response arrive within a few of its steps.
                    time.sleep(0.002)  # noqa: ASYNC251
                    await asyncio.sleep(0)
                if not task.cancel():
                    break
                await asyncio.wait([task])
            await documents.get("k")
            local = await kv._cluster.io.local()
            assert not local.session.connector._acquired

    asyncio.run(main())


def test_a_watch_ends_by_cancellation_or_with_its_client(node, name):
    async def main():
        async with kvorum.aio.connect([node.url], timeout=60) as kv:
            flags = kv.documents(name)
            async with aclosing(flags.watch("k")) as first, aclosing(flags.watch("k")) as second:
                for events in (first, second):
                    assert (await anext(events)).type == "ready"
                await flags.put("k", True)
                assert (await anext(first)).value is True
                waiting = asyncio.ensure_future(anext(first))
                await asyncio.sleep(0)
                waiting.cancel()
                await asyncio.wait([waiting])
                assert waiting.cancelled()
                await kv.close()
                with fails("closed"):
                    [event async for event in second]

    asyncio.run(main())


def test_the_blocking_client_works_inside_a_loop_but_awaits_nothing(kv, name):
    async def change(old):
        return 2

    async def main():
        documents = kv.documents(name)
        documents.put("k", 1)
        assert next(documents.entries()).value == 1
        assert next(documents.watch()).type == "ready"
        with fails("bad-parameter", r"kvorum\.aio"):
            documents.update("k", change)

    asyncio.run(main())
