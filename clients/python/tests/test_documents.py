"""Documents, their declarations, lists and collections."""

import json
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import timedelta

import httpx
import pytest
from faulty import fails


def test_the_calls_of_a_cart(kv, name):
    carts = kv.documents(name, initial={}, merge={"/*": "sum"})
    assert carts.get("alice") is None
    carts.update("alice", lambda cart: {**cart, "pen": cart.get("pen", 0) + 1})
    cart, other = carts.get("alice"), carts.get("alice")
    assert carts.patch("alice", increment={"/pen": 2}).value == {"pen": 3}
    carts.put("alice", {**cart.value, "lamp": 1}, base=cart)
    carts.put("alice", {**cart.value, "ink": 1}, context=other.context)
    assert carts.get("alice").value == {"pen": 3, "lamp": 1, "ink": 1}
    carts.put("alice", {"cup": 1})
    assert carts.get("alice").value == {"cup": 1}
    carts.delete("alice")
    assert carts.get("alice") is None


def test_a_base_that_was_modified_in_place_is_still_what_was_read(kv, name):
    stock = kv.documents(name, merge={"/n": "sum"})
    stock.put("k", {"n": 10})
    read = stock.get("k")
    stock.patch("k", increment={"/n": 5})
    read.value["n"] -= 1
    saved = stock.put("k", read.value, base=read)
    read.value["n"] -= 1
    stock.put("k", read.value, base=saved)
    merged = stock.get("k")
    assert merged.value == {"n": 13}
    merged.value["n"] -= 1
    assert json.loads(merged.json) == {"n": 13}


@pytest.mark.parametrize("option", ["base", "context"])
def test_each_read_is_good_for_one_save(kv, name, option):
    accounts = kv.documents(name, merge={"/balance": "sum"})
    accounts.put("k", {"balance": 100})
    ada, bob = ({option: read if option == "base" else read.context} for read in (accounts.get("k"), accounts.get("k")))
    for read in (ada, ada, bob, bob):
        accounts.put("k", {"balance": 70}, **read)
    with fails("context-used"):
        accounts.put("k", {"balance": 50}, **ada)
    assert accounts.get("k").value == {"balance": 40}


def test_the_version_none_books_a_seat_once(kv, name):
    seats = kv.consistent_bucket(name)
    seats.put("1a", "ada", if_version=None)
    with fails("condition-failed"):
        seats.put("1a", "bob", if_version=None)
    assert seats.get("1a").value == "ada"


@pytest.mark.parametrize("nothing", ["base", "context"])
def test_two_creators_both_start_from_initial(kv, name, nothing):
    flights = kv.documents(name, initial={"seats": 100}, merge={"/seats": "sum"})
    flights.put("k", {"seats": 99}, **{nothing: None})
    flights.put("k", {"seats": 98}, **{nothing: None})
    assert flights.get("k").value == {"seats": 97}


def test_patches_start_from_initial(kv, name):
    trips = kv.documents(name, initial={"n": 100, "at": {"a": 1, "b": 2}}, merge={"/n": "sum", "/tags": "set"})
    assert trips.patch("ops", increment={"/n": -1}, add={"/tags": ["a", "b"]}).value["n"] == 99
    assert trips.patch("ops", remove={"/tags": ["a"]}, set={"/at": None}).value == {"n": 99, "at": None, "tags": ["b"]}
    assert trips.patch("fields", {"at": {"a": None, "c": 3}}).value == {"n": 100, "at": {"b": 2, "c": 3}}
    assert trips.patch("fields", {"at": None, "increment": 1}).value == {"n": 100, "increment": 1}


def test_a_patch_can_decline_its_result(kv, name):
    trips = kv.documents(name, initial={"n": 100}, merge={"/n": "sum"})
    assert trips.patch("rome", {"by": "train"}, returning=False) is None
    assert trips.patch("rome", increment={"/n": -1}, returning=False) is None
    assert trips.get("rome").value == {"n": 99, "by": "train"}
    with fails("not-found"):
        trips.patch("oslo", {"by": "ship"}, if_exists=True, returning=False)


def test_if_exists_creates_nothing(kv, name):
    trips = kv.documents(name, initial={"n": 1})
    with fails("not-found"):
        trips.patch("k", {"n": 2}, if_exists=True)
    with fails("not-found"):
        trips.update("k", dict, if_exists=True)
    assert trips.get("k") is None


def test_a_function_may_modify_its_argument_but_must_return_it(kv, name):
    initial = {"items": []}
    carts = kv.documents(name, initial=initial)

    def add_pen(cart):
        cart["items"].append("pen")
        return cart

    assert [carts.update(key, add_pen).value["items"] for key in "aba"] == [["pen"], ["pen"], ["pen", "pen"]]
    assert initial == {"items": []}
    for mistake in (lambda cart: cart.update(x=1), lambda cart: cart.pop("items"), lambda cart: None):
        with fails("bad-value", "return the whole new value"):
            carts.update("b", mistake)
    with pytest.raises(ZeroDivisionError):
        carts.update("b", lambda cart: 1 / 0)
    assert carts.get("b").value == {"items": ["pen"]}


def test_update_starts_again_after_another_write(kv, name):
    counters = kv.documents(name)
    seen = []

    def add_one(old):
        seen.append(old)
        if len(seen) < 3:
            counters.put("k", 10 * len(seen))
        return (old or 0) + 1

    assert counters.update("k", add_one).value == 21
    assert seen == [None, 10, 20]


def test_threads_share_a_client(kv, name):
    def work(_):
        counters = kv.documents(name, initial={"n": 0}, merge={"/hits": "sum"})
        counters.update("k", lambda old: {**old, "n": old["n"] + 1})
        counters.patch("k", increment={"/hits": 1})

    with ThreadPoolExecutor(30) as threads:
        list(threads.map(work, range(60)))
    assert kv.documents(name).get("k").value == {"n": 60, "hits": 60}


def test_a_person_resolves_conflicts(kv, name):
    trips = kv.documents(name)
    base = trips.put("k", {"title": "Italy", "note": "a"})
    trips.put("k", {"title": "Rome"}, base=trips.get("k"))
    trips.put("k", {"title": "Milan", "note": "b"}, base=base)
    trip = trips.get("k")
    conflicts = {each.path: each for each in trip.conflicts}
    assert conflicts["/title"].ancestor == "Italy"
    assert {(one.value, one.writer) for one in conflicts["/title"].candidates} == {("Rome", "ada"), ("Milan", "ada")}
    assert {one.deleted for one in conflicts["/note"].candidates} == {True, False}
    decided = trips.decide("k", {"/title": "Rome"}, remove=["/note"], context=trip.context)
    assert (decided.value, decided.conflicts) == ({"title": "Rome"}, [])

    trips.delete("k", context=decided.context)
    trips.put("k", {"title": "Pisa"}, base=decided)
    assert [each.path for each in trips.get("k").conflicts] == [""]
    assert trips.decide("k", remove=[""]) is None


def test_numbers_keep_their_digits(kv, node, name):
    url = f"{node.url}/v1/kv/{name}/k?siblings=document"
    httpx.put(url, content='{"price":0.12345678901234567890123,"far":1e400,"small":1e-7}', trust_env=False)
    values = kv.documents(name, merge={"/id": "sum"})
    assert type(values.update("k", lambda old: {**old, "id": 2**70 + 1}).value["small"]) is float
    assert values.patch("k", increment={"/id": 2**70}).value["id"] == 2**71 + 1
    assert '"price":0.12345678901234567890123,"far":1e400' in httpx.get(url, trust_env=False).text


def test_an_update_keeps_the_expiry(kv, node, name):
    for kind in ("documents", "bucket", "consistent_bucket"):
        bucket = getattr(kv, kind)(f"{name}-{kind[0]}")
        url = f"{node.url}/v1/kv/{bucket.name}/k"
        bucket.put("k", 1, ttl=timedelta(hours=1))
        expires = httpx.get(url, trust_env=False).headers["Kvorum-Expires"]
        bucket.update("k", lambda n: n + 1)
        assert httpx.get(url, trust_env=False).headers["Kvorum-Expires"] == expires


def test_collections_and_indexes(kv, name, monkeypatch):
    monkeypatch.setattr("kvorum._keyspace._PAGE_MAX", 2)
    orders = kv.documents(name, ordered=True, indexes={"byState": {"paths": ["/state", "/n"]}})
    ada = orders.collection("ada")
    for n in range(5):
        ada.put(f"2027+{n}", {"state": "open" if n else "paid", "n": n})
    orders.collection("bob").patch("", {"state": "open", "n": 2**64})

    def numbers(items):
        return [item.value["n"] for item in items]

    assert ada.update("2027+1", dict).sort == "2027+1"
    assert replace(ada.get("2027+0"), context="") == replace(next(ada.entries()), context="")
    assert numbers(ada.entries()) == [0, 1, 2, 3, 4]
    assert numbers(ada.range(start="2027+1", end="2027+4", reverse=True)) == [3, 2, 1]
    assert numbers(ada.range(end="")) == numbers(ada.range(limit=0)) == []
    assert [(item.key, item.sort) for item in ada.range(limit=3)] == [("ada", f"2027+{n}") for n in range(3)]
    assert numbers(orders.find("byState", equal=["open"], start=3)) == [3, 4, 2**64]
    assert sorted(numbers(orders.entries(prefix="a"))) == [0, 1, 2, 3, 4]
    with fails("not-found"):
        list(orders.find("byColor"))


def test_a_list_reports_unreadable_items_after_the_others(kv, name):
    kv.bucket(name, codec="text").put("text", "hello")
    kv.bucket(name, codec="bytes").put("bytes", b"\xff")
    documents = kv.documents(name)
    documents.put("null", None)
    listed = []
    with fails("bad-value", "cannot be read as a document") as caught:
        listed.extend((item.key, item.value) for item in documents.entries())
    assert listed == [("null", None)]
    assert {key for key, _, _ in caught.value.unreadable} == {"text", "bytes"}
    for key in ("text", "bytes"):
        with fails("bad-value"):
            documents.get(key)
    assert documents.get("null").value is None
    with fails("bad-value"):
        documents.update("text", lambda old: {})


def test_a_declaration_adds_and_never_changes(kv, name):
    kv.documents(name, merge={"/a": "sum", "/b": "set"}, indexes={"i": {"paths": ["/a"]}}).get("k")
    later = kv.documents(name, merge={"/a": "max", "/c": "sum"}, indexes={"i": {"paths": ["/c"]}})
    later.put("k", {})
    with fails("bad-parameter", "the rule max for /a, but its rule sum applies"):
        later.put("k", {"a": 1})
    with fails("bad-parameter", r'\["/c"\], but has \["/a"\]'):
        list(later.find("i"))
    with fails("bad-parameter", "no option 'lokal'"):
        kv.documents(name, indexes={"i": {"paths": ["/a"], "lokal": True}})
    assert kv.configure(name, r=1)["merge"] == {"/a": "sum", "/b": "set", "/c": "sum"}
    with fails("kind-fixed", "ordered"):
        kv.documents(name, ordered=True).get("k")


def test_a_path_with_another_rule_than_the_declared_one_is_not_written(kv, name):
    kv.documents(name, merge={"/lines/*/n": "max"}).put("k", {"lines": [{"id": 1, "n": 5}]})
    mine = kv.documents(name, merge={"/lines/*/n": "sum"})
    six = {"lines": [{"id": 1, "n": 6}]}
    writes = [
        lambda: mine.put("k", six, base=mine.get("k")),
        lambda: mine.put("new", six),
        lambda: mine.update("k", lambda old: six),
        lambda: mine.patch("k", six),
        lambda: mine.patch("k", set={"/lines/0/n": 6}),
        lambda: kv.bucket(name, merge={"/lines/*/n": "sum"}).put("k", six),
    ]
    for write in writes:
        with fails("bad-parameter", "rule max applies.*configure"):
            write()
    mine.update("k", lambda old: {**old, "a": 1})
    mine.patch("k", {"b": 1})
    assert mine.patch("k", set={"/c": 1}).value == {"lines": [{"id": 1, "n": 5}], "a": 1, "b": 1, "c": 1}
    kv.configure(name, merge={"/lines/*/n": "sum"})
    assert mine.update("k", lambda old: six).value == six
