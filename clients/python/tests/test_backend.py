"""Transactions, locks, batches, cursors and expiry (I1782)."""

import asyncio
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import pytest
from faulty import fails, loses_response, passes

import kvorum

KINDS = ["documents", "bucket", "consistent_bucket"]


def test_concurrent_checkouts_sell_each_item_once(node, kv, name):
    kv.consistent_bucket(name).put("lamp", 20)

    def buy(buyer):
        with kvorum.connect([node.url], timeout=60) as own:
            stock = own.consistent_bucket(name)
            orders = own.consistent_bucket(f"{name}-orders", ordered=True).collection("all")

            def checkout(tx):
                left = tx.get(stock, "lamp").value
                if left > 0:
                    tx.put(stock, "lamp", left - 1)
                    tx.put(orders, f"{buyer}-{left}", {})
                return left > 0

            return sum(own.transaction(checkout, timeout=100) for _ in range(5))

    with ThreadPoolExecutor(6) as pool:
        assert sum(pool.map(buy, range(6))) == 20
    assert kv.consistent_bucket(name).get("lamp").value == 0
    assert len(list(kv.consistent_bucket(f"{name}-orders").collection("all").keys())) == 20


def test_a_run_sees_one_moment_and_its_own_writes(kv, name):
    accounts = kv.consistent_bucket(name)
    accounts.put_many({"a": 5, "b": 5}, ttl=1000)
    sums = []

    def audit(tx):
        first = tx.get(accounts, "a").value
        if first == 5:
            accounts.put_many({"a": 0, "b": 10}, ttl=1000)
        sums.append(first + tx.get(accounts, "b").value)
        tx.put(accounts, "a", 1)
        tx.delete(accounts, "b")
        return tx.get(accounts, "a").value, tx.get(accounts, "b")

    assert (kv.transaction(audit), sums) == ((1, None), [10])
    assert [each and each.expires is not None for each in accounts.get_many(["a", "b"])] == [True, None]


def test_a_transaction_applies_once_or_not_at_all(proxy, name):
    with kvorum.connect([proxy(passes, loses_response, on="/v1/transactions").url], timeout=60) as kv:
        counters = kv.consistent_bucket(name)
        counters.put("n", 0)
        kv.transaction(lambda tx: tx.put(counters, "n", tx.get(counters, "n").value + 1))
        with pytest.raises(ZeroDivisionError):
            kv.transaction(lambda tx: (tx.put(counters, "n", 7), 1 / 0))
        with fails("bad-parameter", "consistent_bucket"):
            kv.transaction(lambda tx: tx.get(kv.documents("other"), "n"))
        assert counters.get("n").value == 1


def test_a_lock_has_one_holder_and_outlasts_its_ttl(kv, name):
    inside, tokens = threading.Lock(), []

    def work(_):
        with kv.lock(name) as lock:
            assert inside.acquire(blocking=False)
            tokens.append(lock.token)
            inside.release()

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(12)))
    assert tokens == sorted(set(tokens))

    keys = kv.consistent_bucket("_locks", codec="text")
    with kv.lock(name, ttl=6) as lock:
        while keys.get(name).version == lock.token:
            time.sleep(0.1)
        with pytest.raises(kvorum.TimeoutError), kv.lock(name, timeout=0):
            pass
    assert (keys.get(name), lock.is_held) == (None, False)


def test_a_lost_lock_is_reported_and_stays_with_its_new_holder(kv, name):
    keys = kv.consistent_bucket("_locks", codec="text")
    with fails("lock-lost", effect="unknown"), kv.lock(name, ttl=4) as lock:
        keys.put(name, "another")
        while lock.is_held:
            time.sleep(0.05)
    assert keys.get(name).value == "another"


def test_asyncio_has_transactions_and_locks(node, name):
    async def main():
        async with kvorum.aio.connect([node.url], timeout=60) as kv:
            counters = kv.consistent_bucket(name)

            async def add(tx):
                a, b = await asyncio.gather(tx.get(counters, "a"), tx.get(counters, "b"))
                tx.put(counters, "a", a.value + 1)
                tx.put(counters, "b", b.value - 1)

            await counters.put_many({"a": 0, "b": 0})
            async with kv.lock(name):
                await asyncio.gather(*(kv.transaction(add, timeout=100) for _ in range(10)))
            return [each.value for each in await counters.get_many(["a", "b"])]

    assert asyncio.run(main()) == [10, -10]


@pytest.mark.parametrize("kind", KINDS)
def test_many_values_are_stored_once_and_a_refused_one_stops_no_other(proxy, name, kind):
    with kvorum.connect([proxy(loses_response, on="/v1/batch").url], timeout=60) as kv:
        values = getattr(kv, kind)(name)
        assert values.put_many((f"k{n}", {"n": n}) for n in range(450)) == 450
        assert [each and each.value for each in values.get_many(["k449", "none", "k0"])] == [{"n": 449}, None, {"n": 0}]
        kv.configure(name, schema={"required": ["n"]})
        with fails("bad-value", effect="unknown") as caught:
            values.put_many([("set", {1}), ("empty", {}), ("good", {"n": 1})])
        assert [key for key, _, _ in caught.value.failed] == ["set", "empty"]
        assert len(list(values.keys())) == 451


@pytest.mark.parametrize("kind", KINDS)
def test_a_cursor_continues_after_its_item(kv, name, kind):
    values = getattr(kv, kind)(name, ordered=True, indexes={"byN": {"paths": ["/n"]}})
    items = values.collection("all")
    items.put_many((f"k{n}", {"n": -n}) for n in range(7))
    lists = [values.entries, items.range, lambda **page: items.range(reverse=True, **page)]
    for listing in [*lists, lambda **page: values.find("byN", **page)]:
        paged = []
        while page := list(listing(limit=3, cursor=paged[-1].cursor if paged else None)):
            paged += page[:2]
        assert [each.sort for each in paged] == [each.sort for each in listing()]
        assert len(paged) == 7
    with fails("bad-parameter", "cursor"):
        list(items.range(cursor=paged[0].cursor))


@pytest.mark.parametrize("kind", KINDS)
def test_touch_changes_only_the_expiry(kv, name, kind):
    values = getattr(kv, kind)(name)
    values.put("k", [1])
    assert (values.get("k").expires, values.touch("none", 1000), values.touch("k", 1000)) == (None, False, True)
    assert 800 < values.get("k").expires / 1000 - time.time() <= 1001
    values.touch("k", 0)
    assert (values.get("k").value, values.get("k").expires, values.get("none")) == ([1], None, None)


@pytest.mark.parametrize("kind", KINDS)
def test_a_write_can_name_the_moment_of_its_expiry(kv, name, kind):
    values = getattr(kv, kind)(name)
    moment = datetime.now(UTC).replace(microsecond=0) + timedelta(days=1)
    ms = int(moment.timestamp()) * 1000
    values.put("a", {}, expires=moment)
    values.put_many({"b": {}}, expires=ms)
    values.update("c", lambda _: {}, expires=ms)
    assert [each.expires for each in values.get_many(["a", "b", "c"])] == [ms] * 3
    for wrong in (ms // 1000, moment.replace(tzinfo=None)):
        with fails("bad-parameter", "time zone"):
            values.put("a", {}, expires=wrong)


def test_a_consistent_value_is_patched_under_conditions(kv, name):
    stock = kv.consistent_bucket(name)
    first = stock.patch("lamp", increment={"/n": 2})
    assert stock.patch("lamp", {"title": "Lamp"}, if_version=first.version).value == {"n": 2, "title": "Lamp"}
    with pytest.raises(kvorum.ConditionFailedError):
        stock.patch("lamp", {"n": 0}, if_version=first.version)
    with fails("not-found"):
        stock.patch("pen", {"n": 0}, if_exists=True)
