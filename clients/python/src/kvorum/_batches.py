"""Sends many reads or writes in few requests. Each succeeds or fails by itself."""

import uuid
from collections.abc import AsyncGenerator, Iterable, Iterator

from ._arguments import Duration
from ._cluster import Call, Cluster, Request
from ._errors import KvorumError, error_in
from ._json import Json, dumps

# Small enough that a node responds well within one attempt's time.
_OPERATIONS_MAX = 200
_CHARACTERS_MAX = 1_000_000
_PASSING = (408, 429, 502, 503, 504)


async def results_of(
    cluster: Cluster, operations: Iterable[Json], query: Json, timeout: Duration | None
) -> AsyncGenerator[tuple[Json, Json | KvorumError]]:
    """Yields each operation with its result, in their order. `timeout` applies to each request."""
    for at, batch in enumerate(_batches_of(operations)):
        with cluster.call(timeout, is_next_step=at > 0) as call:
            results = await _send(cluster, call, batch, query)
        for pair in zip(batch, results, strict=True):
            yield pair


def _batches_of(operations: Iterable[Json]) -> Iterator[list[Json]]:
    batch: list[Json] = []
    size = 0
    for operation in operations:
        batch.append(operation)
        size += len(operation.get("value", ""))
        if len(batch) == _OPERATIONS_MAX or size > _CHARACTERS_MAX:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch


async def _send(cluster: Cluster, call: Call, batch: list[Json], query: Json) -> list[Json | KvorumError]:
    """A retry repeats the whole batch, because the nodes recognize each write by its place in it."""
    writes = batch[0]["op"] != "get"
    headers = {"Content-Type": "application/json"} | ({"Idempotency-Key": uuid.uuid4().hex} if writes else {})
    request = Request("POST", "/v1/batch", query, headers, dumps({"operations": batch}).encode(), writes=writes)
    results: list[Json] = [{"status": _PASSING[0]}] * len(batch)
    unsure: set[int] = set()
    while True:
        fresh = (await cluster.request(call, request)).json()["results"]
        results = [new if old["status"] in _PASSING else old for old, new in zip(results, fresh, strict=True)]
        unsure |= {at for at, each in enumerate(results) if each.get("effect") == "unknown"}
        if call.left() < call.timeout / 4 or not any(each["status"] in _PASSING for each in results):
            break
        await cluster.io.sleep(call.next_pause())
    # A response holds only so many bytes. The reads that it has left out follow in another.
    left_out = [at for at, each in enumerate(results) if not writes and each["status"] == 413]
    outcomes: list[Json | KvorumError] = [
        error_in(each, "unknown" if writes and at in unsure else "none") if "type" in each else each
        for at, each in enumerate(results)
    ]
    if 0 < len(left_out) < len(batch):
        with cluster.call(call.timeout, is_next_step=True) as further:
            rest = await _send(cluster, further, [batch[at] for at in left_out], query)
        for at, outcome in zip(left_out, rest, strict=True):
            outcomes[at] = outcome
    return outcomes
