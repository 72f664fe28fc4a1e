"""Subscriptions and counts."""

import asyncio
import json
import threading

import pytest
from faulty import fails, refuses, responds

import kvorum


def drain(handle, count, **options):
    """Runs a worker until it has handled so many changes."""
    stop, seen = threading.Event(), {}

    def note(change):
        seen[change.sort or change.key] = None if change.deleted else change.value
        if len(seen) == count:
            stop.set()

    handle.subscribe("copy", note, stop=stop, **options)
    return seen


@pytest.mark.parametrize(
    "open_bucket",
    [
        lambda kv, name: kv.documents(name),
        lambda kv, name: kv.consistent_bucket(name),
        lambda kv, name: kv.documents(name, ordered=True).collection("ada"),
    ],
    ids=["documents", "consistent", "collection"],
)
def test_a_worker_gets_what_exists_and_later_what_it_has_missed(kv, name, open_bucket):
    bucket = open_bucket(kv, name)
    bucket.put("a", 1)
    bucket.put("b", 1)
    assert drain(bucket, 2) == {"a": 1, "b": 1}
    bucket.delete("a")
    bucket.put("c", 2)
    assert drain(bucket, 2, concurrency=3) == {"a": None, "c": 2}
    bucket.unsubscribe("copy")
    assert drain(bucket, 1, from_="now", on_ready=lambda: bucket.put("d", 3)) == {"d": 3}


def test_a_failing_key_comes_again_and_blocks_no_other(kv, name):
    orders = kv.documents(name)
    orders.put_many({"bad": 1, "good": 1})
    stop, seen, errors = threading.Event(), [], []

    def mail(change):
        if change.key == "bad" and not (seen and errors):
            raise RuntimeError("the mail server is down")
        seen.append(change.key)
        if len(seen) == 2:
            stop.set()

    orders.subscribe("mailer", mail, stop=stop, on_error=lambda error, change: errors.append((str(error), change.key)))
    assert (seen, set(errors)) == (["good", "bad"], {("the mail server is down", "bad")})


def test_an_interrupted_handler_leaves_its_change_to_the_next_worker(kv, name):
    orders = kv.documents(name)
    orders.put("k", 1)

    def interrupt(_):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        orders.subscribe("copy", interrupt)
    assert drain(orders, 1) == {"k": 1}


def test_a_worker_outlasts_refusals(proxy, kv, name):
    kv.documents(name).put("k", 1)
    flaky = proxy(refuses, refuses, on=f"/v1/subscriptions/{name}/copy/changes")
    with kvorum.connect([flaky.url], timeout=60) as other:
        assert drain(other.documents(name), 1) == {"k": 1}


def test_a_restart_ends_a_worker_that_could_not_learn_of_it(proxy, name):
    restart = responds(200, json.dumps({"restart": {"ticket": "1", "reason": "the bucket was restored"}}))
    restored = proxy(restart, on=f"/v1/subscriptions/{name}/copy/changes", then=responds(200, '{"changes": []}'))
    with kvorum.connect([restored.url], timeout=60) as kv, fails("subscription-restarted", "restored.*on_error"):
        kv.documents(name).subscribe("copy", print)


def test_a_task_runs_handlers_at_once_until_it_is_cancelled(node, kv, name):
    kv.documents(name).put_many({"a": 1, "b": 2, "c": 3})

    async def main():
        begun, all_begun = set(), asyncio.Event()

        async def handle(change):
            begun.add(change.key)
            if len(begun) == 3:
                all_begun.set()
            await all_begun.wait()

        async with kvorum.aio.connect([node.url], timeout=60) as client:
            task = asyncio.create_task(client.documents(name).subscribe("copy", handle, concurrency=3))
            await all_begun.wait()
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task

    asyncio.run(main())


def test_count(kv, name):
    orders = kv.documents(name, ordered=True, indexes={"byStatus": {"paths": ["/status"]}})
    ada = orders.collection("ada")
    ada.put_many({f"s{at}": {"status": "open" if at % 3 else "paid"} for at in range(30)})
    ada.delete("s1")
    assert [orders.count("byStatus", equal=["open"], limit=limit) for limit in (None, 5)] == [19, 5]
    assert [ada.count(), ada.count(prefix="s2")] == [29, 11]
    assert orders.count() == 29
