"""Siblings with each resolution, and strongly consistent buckets."""

import pickle
from concurrent.futures import ThreadPoolExecutor

import httpx
import pytest
from faulty import fails

import kvorum


def test_a_function_resolves_siblings(kv, name):
    scores = kv.bucket(name, resolve=max)
    scores.put("k", 7)
    scores.put("k", 5)
    assert (scores.get("k").value, scores.get("k").siblings) == (7, 2)
    assert [item.value for item in scores.entries()] == [7]
    with fails("resolver-failed"):
        kv.bucket(name, resolve=list.sort).update("k", str)
    scores.update("k", lambda best: best + 1)
    assert (scores.get("k").value, scores.get("k").siblings) == (8, 1)
    scores.put("k", 1, context="current")
    assert scores.get("k").value == 1
    scores.delete("k")
    assert scores.get("k") is None


def test_a_put_after_a_get_loses_no_value_and_piles_up_no_siblings(kv, name):
    carts = kv.bucket(name, resolve=lambda all_: sorted({*each for each in all_}))
    carts.put("k", [])
    for item in range(5):
        carts.put("k", [*carts.get("k").value, item])
    one, other = carts.get("k"), carts.get("k")
    assert (one.value, one.siblings) == ([0, 1, 2, 3, 4], 1)
    carts.put("k", [*one.value, 5])
    carts.put("k", [*other.value, 6])
    assert carts.get("k").value == [0, 1, 2, 3, 4, 5, 6]
    carts.put("k", [7])
    assert carts.get("k").value == [0, 1, 2, 3, 4, 5, 6, 7]


def test_the_last_write_wins(kv, name):
    quotes = kv.bucket(name, resolve="newest")
    for price in (3, 9, 4):
        quotes.put("k", price)
    assert (quotes.get("k").value, quotes.get("k").siblings) == (4, 3)
    kv.configure(f"{name}-lww", conflicts="lww")
    quotes = kv.bucket(f"{name}-lww")
    quotes.put("k", 2)
    assert quotes.put("k", 1).value == quotes.get("k").value == 1


@pytest.mark.parametrize(
    ("codec", "values"),
    [
        ("json", [{"a": 0, "b": 0}, {"a": 1, "b": 0}, {"a": 0, "b": 1}, {"a": 1, "b": 1}, {"a": 2, "b": 0}]),
        ("text", ["a\n-\nb\n", "A\n-\nb\n", "a\n-\nB\n", "A\n-\nB\n", "Z\n-\nb\n"]),
    ],
)
def test_the_node_merges_siblings(kv, name, codec, values):
    base, left, right, merged, rival = values
    notes = kv.bucket(name, resolve="merge", codec=codec)
    context = notes.put("k", base).context
    notes.put("k", left, context=context)
    notes.put("k", right, context=context)
    assert notes.get("k").value == merged
    notes.put("k", rival, context=context)
    with fails("conflict", "cannot be merged") as caught:
        notes.get("k")
    assert len(caught.value.conflicts) == 1


def test_a_person_chooses_between_siblings(kv, name):
    scans = kv.bucket(name, codec="bytes")
    scans.put("k", b"\xff\x00")
    scans.put("k", "é".encode())
    with fails("conflict") as caught:
        scans.update("k", bytes)
    error = pickle.loads(pickle.dumps(caught.value))
    assert (type(error), error.siblings) == (kvorum.ConflictError, [b"\xff\x00", "é".encode()])
    scans.put("k", b"", context=error.context)
    assert scans.get("k").value == b""


def test_conditions(kv, name):
    seats = kv.consistent_bucket(name)
    first = seats.put("12A", "ada", if_absent=True)
    assert seats.get("12A") == first == next(seats.entries())
    with fails("condition-failed"):
        seats.put("12A", "bob", if_absent=True)
    second = seats.put("12A", "eve", if_version=first.version)
    with fails("condition-failed"):
        seats.put("12A", "bob", if_version=first.version)
    with fails("condition-failed"):
        seats.delete("12A", if_version=first.version)
    with fails("bad-parameter", "if_version must be a string"):
        seats.put("12A", "bob", if_version=1)
    seats.delete("12A", if_version=second.version)
    with fails("not-found"):
        seats.update("12A", str, if_exists=True)


def test_consistent_updates_of_several_clients_are_atomic(node, name):
    def draw(_):
        with kvorum.connect([node.url], timeout=60) as kv:
            return [kv.consistent_bucket(name).update("k", lambda n: (n or 0) + 1).value for _ in range(5)]

    with ThreadPoolExecutor(4) as threads:
        assert sorted(n for drawn in threads.map(draw, range(4)) for n in drawn) == list(range(1, 21))


def test_a_bucket_of_the_other_kind_is_refused(kv, node, name):
    kv.bucket(name).put("k", 1)
    with fails("kind-fixed"):
        kv.consistent_bucket(name).put("k", 2)

    seats = kv.consistent_bucket(f"{name}-deleted")
    seats.get("k")
    httpx.delete(f"{node.url}/v1/buckets/{seats.name}", trust_env=False).raise_for_status()
    with fails("kind-fixed", "was deleted", effect="unknown"):
        seats.put("k", 1, if_absent=True)
