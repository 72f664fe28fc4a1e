"""The requests through the Python client for asyncio. It is the counterpart of load.ts, and python.ts starts it.

The first line of stdin describes the cluster and its data. Each further line is a kind of request and its load, and
gets one line of stdout with the samples.
"""

import asyncio
import itertools
import json
import random
import sys
import time
from collections.abc import Awaitable, Callable
from typing import Any

import kvorum
import kvorum.aio

type Request = Callable[[], Awaitable[object]]


def requests_of(kv: Any, setup: dict[str, Any]) -> dict[str, Request]:
    orders = kv.documents("orders")
    checked = kv.documents("checked")
    subscribed = kv.documents("subscribed")
    indexed = kv.documents("indexed")
    strong = kv.consistent_bucket("strong")
    keys = itertools.cycle(setup["keys"])
    owners = itertools.cycle(setup["owners"])

    def status() -> dict[str, str]:
        return {"status": f"step {random.random()}"}

    def visited(order: dict[str, Any]) -> dict[str, Any]:
        return {**order, "visits": order["visits"] + 1}

    def check(count: int, wanted: int) -> None:
        if count != wanted:
            raise LookupError(f"the response has {count} of {wanted} documents")

    async def get(bucket: Any) -> None:
        check(int(await bucket.get(next(keys)) is not None), 1)

    async def save() -> None:
        key = next(keys)
        base = await orders.get(key)
        await orders.put(key, visited(base.value), base=base)

    async def find() -> None:
        page = [each async for each in indexed.find("byOwner", equal=[next(owners)], limit=setup["page"])]
        check(len(page), setup["page"])

    async def query() -> None:
        where = {"owner": next(owners), "visits": {"$gte": 0}}
        check(len([each async for each in indexed.find(where=where, limit=setup["page"])]), setup["page"])

    async def count() -> None:
        check(await indexed.count("byOwner", equal=[next(owners)]), setup["ordersOfOwner"])

    def batch() -> list[str]:
        return list(itertools.islice(keys, setup["batch"]))

    async def transaction() -> None:
        pair = [next(keys), next(keys)]

        async def visit_both(tx: Any) -> None:
            for key in pair:
                tx.put(strong, key, visited((await tx.get(strong, key)).value))

        await kv.transaction(visit_both)

    return {
        "get": lambda: get(orders),
        "put": lambda: orders.put(next(keys), setup["order"] | status()),
        "patch": lambda: orders.patch(next(keys), status()),
        "minimal-patch": lambda: orders.patch(next(keys), status(), returning=False),
        "update": lambda: orders.update(next(keys), visited),
        "save": save,
        "schema-patch": lambda: checked.patch(next(keys), status()),
        "subscribed-patch": lambda: subscribed.patch(next(keys), status()),
        "find": find,
        "query": query,
        "count": count,
        "get-many": lambda: orders.get_many(batch()),
        "put-many": lambda: orders.put_many((key, setup["order"] | status()) for key in batch()),
        "consistent-get": lambda: get(strong),
        "consistent-put": lambda: strong.put(next(keys), setup["order"] | status()),
        "transaction": transaction,
    }


async def send_load(request: Request, load: dict[str, Any]) -> list[dict[str, Any]]:
    start = time.perf_counter()
    samples = []

    def now() -> float:
        return 1000 * (time.perf_counter() - start)

    async def send(due: float) -> None:
        sent = now()
        failure = None
        try:
            await request()
        except (kvorum.KvorumError, LookupError) as error:
            failure = [getattr(error, "code", type(error).__name__), str(error)]
        samples.append({"dueMs": due, "sentMs": sent, "endMs": now(), "failure": failure})

    async def closed_loop() -> None:
        await send(now())
        while now() < 1000 * load["seconds"]:
            await send(now())

    async with asyncio.TaskGroup() as tasks:
        for _ in range(load.get("inFlight", 0)):
            tasks.create_task(closed_loop())
        begin = 0.0
        for phase in load.get("phases", []):
            sent = 0
            while sent < phase["rate"] * phase["seconds"]:
                due = begin + 1000 * sent / phase["rate"]
                if due > now():
                    await asyncio.sleep((due - now()) / 1000)
                tasks.create_task(send(due))
                sent += 1
            begin += 1000 * phase["seconds"]
    return samples


async def main() -> None:
    setup = json.loads(await asyncio.to_thread(sys.stdin.readline))
    async with kvorum.aio.connect(setup["urls"]) as kv:
        requests = requests_of(kv, setup)
        while line := await asyncio.to_thread(sys.stdin.readline):
            order = json.loads(line)
            print(json.dumps(await send_load(requests[order["kind"]], order["load"])), flush=True)


asyncio.run(main())
