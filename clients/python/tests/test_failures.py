"""Retries, failover, deadlines, and what an error says about its effect."""

import os

import pytest
from faulty import fails, hangs, loses_response, passes, refuses, responds, trickles

import kvorum


def connect(*nodes, timeout=60):
    return kvorum.connect([getattr(node, "url", node) for node in nodes], timeout=timeout)


def test_an_increment_counts_once_over_all_kinds_of_failure(proxy, dead_url, name):
    faults = [loses_response, responds(502, "Bad Gateway"), refuses(503, "overloaded"), hangs, passes]
    proxies = [proxy(fault) for fault in faults]
    with connect(dead_url, *proxies) as kv:
        counters = kv.documents(name, merge={"/n": "sum"})
        assert counters.patch("k", increment={"/n": 1}).value == {"n": 1}
        assert len({each.requests[0].headers["Idempotency-Key"] for each in proxies}) == 1
        counters.get("k")
    # The next call goes straight to the node that has responded.
    assert [len(each.requests) for each in proxies[:-1]] == [1, 1, 1, 1]


@pytest.mark.parametrize("kind", ["documents", "consistent_bucket", "bucket"])
def test_an_update_whose_response_is_lost_is_applied_once(proxy, name, kind):
    with connect(proxy(passes, loses_response)) as kv:
        counters = getattr(kv, kind)(name)
        assert counters.update("k", lambda n: (n or 0) + 1).value == 1
        assert counters.get("k").value == 1


def test_a_condition_holds_for_its_own_retry(proxy, name):
    with connect(proxy(loses_response, passes, loses_response)) as kv:
        seats = kv.consistent_bucket(name)
        seats.put("k", "ada", if_absent=True)
        with fails("condition-failed", effect="none"):
            seats.put("k", "bob", if_absent=True)


@pytest.mark.parametrize(
    ("first", "effect"),
    [
        (loses_response, "unknown"),
        (responds(504, "Gateway Timeout"), "unknown"),
        (refuses(503, "quorum-not-met", "unknown"), "unknown"),
        (refuses(503, "quorum-not-met", "none"), "none"),
    ],
)
def test_the_effect_covers_all_attempts(proxy, name, first, effect):
    with connect(proxy(first, refuses(403, "forbidden"))) as kv, fails("forbidden", effect=effect):
        kv.documents(name).put("k", 1)


def test_only_the_write_itself_has_an_effect(proxy, name):
    with connect(proxy(loses_response, refuses(403, "forbidden"))) as kv, fails("forbidden", effect="none"):
        kv.documents(name).update("k", str)
    settings = proxy(passes, refuses(500, "internal", "unknown"), on="/v1/buckets")
    with connect(settings) as kv, fails("internal", "cannot add", effect="none"):
        kv.documents(name, merge={"/n": "sum"}).put("k", 1)


def test_a_quorum_that_exceeds_the_cluster_is_not_retried(proxy, name):
    with connect(proxy(refuses(503, "quorum-not-met", members=1))) as kv, fails("quorum-not-met"):
        kv.documents(name).put("k", 1)


@pytest.mark.parametrize("fault", [hangs, trickles])
def test_the_deadline_ends_a_call(proxy, name, fault):
    with connect(proxy(passes, then=fault)) as kv:
        documents = kv.documents(name)
        documents.get("k")
        with fails("timeout", "did not respond", effect="unknown"):
            documents.put("k", 1, timeout=0.5)
        with fails("timeout", effect="none"):
            documents.get("k", timeout=0.2)


def test_an_update_inside_another_times_out(kv, name):
    documents = kv.documents(name)
    with fails("timeout", "earlier call"):
        documents.update("k", lambda _: documents.update("k", str, timeout=0.05))


def test_an_own_idempotency_key_makes_a_repeated_call_safe(kv, name):
    counters = kv.documents(name, merge={"/n": "sum"})
    for _ in range(2):
        assert counters.patch("k", increment={"/n": 1}, idempotency_key=name).value == {"n": 1}


def test_a_client_behind_a_proxy_does_not_go_around_it(proxy, name):
    with connect(proxy(loses_response, refuses(403, "forbidden"))) as kv, fails("forbidden"):
        kv.documents(name).get("k")


def test_proxies_in_the_environment_are_ignored(node, dead_url, name, monkeypatch):
    for variable in ("http_proxy", "all_proxy", "HTTP_PROXY", "ALL_PROXY"):
        monkeypatch.setenv(variable, dead_url)
    for variable in ("no_proxy", "NO_PROXY"):
        monkeypatch.delenv(variable, raising=False)
    with connect(node) as kv:
        assert kv.documents(name).get("k") is None


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_a_forked_process_has_its_own_connections(kv, name):
    documents = kv.documents(name)
    documents.put("parent", 1)
    documents.put("child", 2)

    def reads_only(key):
        return all(documents.get(key).key == key for _ in range(100))

    if (child := os.fork()) == 0:
        is_right = False
        try:
            is_right = reads_only("child")
        finally:
            os._exit(0 if is_right else 1)
    assert reads_only("parent")
    assert os.waitpid(child, 0)[1] == 0
