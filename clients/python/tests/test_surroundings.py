"""The client among event loops, forks, the collector, silent networks, and the values of other clients (I1784)."""

import asyncio
import gc
import os
import socket
import threading
import warnings

import httpx
import pytest
from faulty import fails, hangs

import kvorum


def test_one_client_serves_several_event_loops(node, name):
    kv = kvorum.aio.connect([node.url], timeout=60)
    counters = kv.documents(name, merge={"/n": "sum"})

    async def add():
        await asyncio.gather(
            *(counters.update("k", lambda old: {"n": old["n"] + 1}, initial={"n": 0}) for _ in range(3))
        )

    for _ in range(3):
        asyncio.run(add())
    threads = [threading.Thread(target=asyncio.run, args=[add()]) for _ in range(3)]
    for step in (threading.Thread.start, threading.Thread.join):
        for thread in threads:
            step(thread)
    assert asyncio.run(counters.get("k")).value == {"n": 18}
    asyncio.run(kv.close())
    gc.collect()


def test_a_child_works_although_its_parent_held_all_slots_and_the_key(node, proxy, name, monkeypatch):
    monkeypatch.setattr("kvorum._io.REQUESTS_MAX", 1)
    hung = proxy(hangs)
    with kvorum.connect([hung.url], timeout=60) as kv:
        documents = kv.documents(name)
        busy = threading.Thread(target=documents.update, args=["k", lambda _: 1])
        busy.start()
        hung.hanging.wait()
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            child = os.fork()
        if child == 0:
            try:
                os._exit(documents.update("k", lambda _: 7).value)
            finally:
                os._exit(1)
        assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 7
        busy.join()


def test_the_collector_may_close_a_watch_while_a_call_holds_the_pool(kv, name):
    events = kv.documents(name).watch()
    next(events)
    kv.documents(name).get("k")
    with kv._inner._cluster.io._processes[os.getpid()].idle[-1]._pool._optional_thread_lock:
        del events
        gc.collect()


def test_a_wait_that_times_out_does_not_end_the_watch(node, name):
    async def main():
        async with kvorum.aio.connect([node.url], timeout=60) as kv:
            events = kv.documents(name).watch()
            await anext(events)
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(anext(events), 0.01)
            await kv.documents(name).put("k", 1)
            assert (await anext(events)).value == 1
            await events.aclose()

    asyncio.run(main())


def test_a_silent_name_server_leaves_time_for_the_next_url(node, name, monkeypatch):
    over, resolve = threading.Event(), socket.getaddrinfo

    def silent(host, *arguments, **options):
        if host != "silent.invalid":
            return resolve(host, *arguments, **options)
        over.wait()
        raise socket.gaierror

    monkeypatch.setattr(socket, "getaddrinfo", silent)
    try:
        with kvorum.connect(["http://silent.invalid:1"], timeout=0.2) as kv, pytest.raises(kvorum.TimeoutError):
            kv.documents(name).get("k")
        with kvorum.connect(["http://silent.invalid:1", node.url], timeout=60) as kv:
            assert kv.documents(name).get("k") is None
    finally:
        over.set()


def test_a_watch_leaves_a_proxy_that_buffers(node, proxy, name, monkeypatch):
    def buffers(request):
        request.begin(200)
        hangs(request)

    monkeypatch.setattr("kvorum._watch._SILENCE_MAX", 1000)
    with kvorum.connect([proxy(then=buffers, on="/v1/watch").url, node.url], timeout=60) as kv:
        events = kv.documents(name).watch()
        assert next(events).type == "ready"
        events.close()


HOSTILE = ['{"n":1e9999999999999999999}', f'{{"n":{"9" * 5000}}}', '{"n":NaN}', "[" * 2000 + "]" * 2000]


@pytest.mark.parametrize("text", HOSTILE, ids=["exponent", "digits", "nan", "depth"])
def test_a_hostile_value_is_no_document_and_hides_no_other(node, kv, name, text):
    def put(query):
        url = f"{node.url}/v1/kv/{name}/bad{query}"
        return httpx.put(url, content=text, headers={"Content-Type": "application/json"}, timeout=60, trust_env=False)

    carts = kv.documents(name)
    events = carts.watch()
    next(events)
    assert put("?siblings=document").is_client_error
    # A plain put stores any bytes in a bucket without rules.
    assert put("").is_success
    assert next(events).type == "unreadable"
    carts.put("good", {"n": 1})
    assert next(events).value == {"n": 1}
    events.close()
    seen = []
    with fails("bad-value"):
        seen.extend(item.key for item in carts.entries())
    assert seen == ["good"]
    # Python's own parser copes with this depth.
    if not text.startswith("["):
        with fails("bad-value"):
            carts.get("bad")
    kv.configure(name, merge={"/n": "sum"})
    assert put("").status_code == 422


def test_half_an_emoji_is_written_back(kv, name):
    notes = kv.documents(name)
    notes.put("k", {"text": "cut \ud83d", "n": 0})
    notes.update("k", lambda old: old | {"n": 1})
    assert notes.get("k").value == {"text": "cut \ud83d", "n": 1}


def test_a_counter_takes_no_text(kv, name):
    carts = kv.documents(name, merge={"/*": "sum"})
    for write in (carts.put, carts.patch):
        with fails("bad-value", "/pen must be a number"):
            write("k", {"pen": "many"})
