"""Watches, and how they resume."""

from contextlib import closing

import pytest
from faulty import fails, hangs, only_ready, refuses

import kvorum


def test_events(kv, name):
    flags = kv.documents(name)
    large = "\u2028\x85\n\n" + "é" * 200_000
    with closing(flags.watch(prefix="a/")) as events:
        assert next(events).type == "ready"
        flags.put("b/other", 1)
        flags.put("a/large", large)
        event = next(events)
        assert (event.type, event.key, event.deleted, event.value) == ("change", "a/large", False, large)
        flags.delete("a/large")
        assert next(each for each in events if each.deleted).key == "a/large"
        kv.bucket(name, codec="bytes").put("a/bytes", b"\xff")
        assert next(each for each in events if each.key == "a/bytes").error.code == "bad-value"


def test_a_cursor_resumes_and_a_foreign_one_resets(kv, name):
    orders = kv.consistent_bucket(name, ordered=True).collection("ada")
    cursor = next(orders.watch()).cursor
    written = orders.put("1", "pen")
    assert next(event for event in orders.watch(cursor=cursor) if event.type != "ready").found == written
    assert next(event for event in kv.bucket(f"{name}-2").watch(cursor=cursor) if event.type != "ready").type == "reset"


@pytest.mark.parametrize("fault", [hangs, lambda request: None], ids=["hangs", "breaks"])
def test_a_watch_resumes_on_another_node(proxy, node, kv, name, fault, monkeypatch):
    monkeypatch.setattr("kvorum._watch._SILENCE_MAX", 0.5)
    first = proxy(only_ready(fault), on="/v1/watch")
    with kvorum.connect([first.url, node.url], timeout=60) as other, closing(other.documents(name).watch()) as events:
        assert next(events).type == "ready"
        kv.documents(name).put("k", 1)
        event = next(events)
        assert (event.type, event.value) == ("change", 1)


def test_a_watch_ends_when_waiting_cannot_help(proxy, dead_url, name):
    revoked = proxy(only_ready(lambda request: None), on="/v1/watch", then=refuses(401, "unauthorized"))
    with kvorum.connect([revoked.url], timeout=60) as kv, fails("unauthorized"):
        list(kv.documents(name).watch())
    with kvorum.connect([dead_url], timeout=0.2) as kv, fails("unreachable"):
        next(kv.documents(name).watch())
