"""Runs a function whose reads and writes of consistent buckets take effect together, or not at all."""

import uuid
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ._arguments import Duration, Moment, expiry_fields
from ._cluster import Call, Cluster, Request
from ._codecs import operation_value
from ._consistent import ConsistentBucket
from ._errors import KvorumError, bad_parameter
from ._json import Json, dumps
from ._results import Versioned

Name = tuple[str, str, str | None]
"""The bucket, the key and the sort key."""


class _Outdated(BaseException):
    """A key has changed since this run has read it. It is no `Exception`, so that the function lets it pass."""


@dataclass(frozen=True)
class _Reservation:
    """After a lost race, the nodes hold the keys for a moment, so that the next run is likely to win."""

    how: str
    idempotency_key: str


class Transaction:
    """What the function of `kv.transaction` gets. Its buckets may also be collections."""

    def __init__(self, cluster: Cluster, call: Call) -> None:
        self._cluster = cluster
        self._call = call
        self._buckets: dict[str, ConsistentBucket] = {}
        self._reads: dict[Name, Json] = {}
        self._writes: dict[Name, Json] = {}
        self._reservation: _Reservation | None = None
        self._is_outdated = False
        self._has_ended = False

    async def get(self, bucket: ConsistentBucket, key: str) -> Versioned | None:
        """All reads of one run see the same moment, and the run's own writes. Those have no `version` yet."""
        name = self._name_of(bucket, key)
        # Reads take turns, because each must confirm all earlier ones.
        async with self._cluster.turn(self._call, self):
            if name not in self._writes and name not in self._reads:
                await bucket._declaration.ensure(self._call)
                checks = [_operation("check", each, _condition(read)) for each, read in self._reads.items()]
                self._reads[name] = (await self._send([*checks, _operation("get", name, {})]))[-1]
        known = self._writes[name] if name in self._writes else self._reads[name]
        if "value" not in known:
            return None
        return await bucket._found(
            {"key": name[1], "sort": name[2], "etag": known.get("etag", ""), "siblings": [known]}
        )

    def put(
        self,
        bucket: ConsistentBucket,
        key: str,
        value: Any,
        *,
        ttl: Duration | None = None,
        expires: Moment | None = None,
    ) -> None:
        """Writes at the commit. Without `ttl`, a key that this run has read keeps its expiry."""
        name = self._name_of(bucket, key)
        known = self._writes.get(name, self._reads.get(name, {}))
        fields = operation_value(*bucket._codec.encode(value, known if "value" in known else None))
        if expiry := expiry_fields(ttl, expires):
            fields |= expiry
        elif "value" in known:
            kept: Json = {each: known[each] for each in ("ttl", "expires") if each in known}
            fields |= kept or ({"ttl": 0} if "etag" in known else {})
        self._writes[name] = fields

    def delete(self, bucket: ConsistentBucket, key: str) -> None:
        """Deletes at the commit."""
        self._writes[self._name_of(bucket, key)] = {}

    def _name_of(self, bucket: ConsistentBucket, key: str) -> Name:
        if self._has_ended:
            raise bad_parameter("this run of the transaction has ended: use tx only inside its function")
        if not isinstance(bucket, ConsistentBucket):
            why = f"a transaction takes buckets of kv.consistent_bucket, not a {type(bucket).__name__}"
            raise bad_parameter(
                f"{why}: keep this data in such a bucket, or change it with update outside the transaction"
            )
        if bucket._cluster is not self._cluster:
            raise bad_parameter(f"the bucket {bucket.name} was opened with another client than this transaction's")
        self._buckets[bucket.name] = bucket
        return (bucket.name, *bucket._names(key))

    async def _reserve(self, lost: Transaction) -> None:
        """Reads the keys of the run that has lost. Only every second attempt may go to the front of their queue."""
        how = "remake" if lost._reservation and lost._reservation.how == "make" else "make"
        self._reservation = _Reservation(how, uuid.uuid4().hex)
        names = list(lost._reads)
        results = await self._send([_operation("get", name, {}) for name in names], how)
        self._reads = dict(zip(names, results, strict=True))

    async def _commit(self) -> None:
        if self._is_outdated:
            raise _Outdated
        if not self._writes:
            return
        for bucket in self._buckets.values():
            await bucket._declaration.ensure(self._call, writes=True)
        operations = []
        for name in self._reads | self._writes:
            write = self._writes.get(name)
            condition = _condition(self._reads[name]) if name in self._reads else {}
            kind = "check" if write is None else "put" if write else "delete"
            operations.append(_operation(kind, name, condition | (write or {})))
        await self._send(operations, "use" if self._reservation else None, writes=True)

    async def _send(self, operations: list[Json], reserve: str | None = None, writes: bool = False) -> list[Json]:
        headers = {"Content-Type": "application/json"}
        if writes or reserve:
            headers["Idempotency-Key"] = self._reservation.idempotency_key if self._reservation else uuid.uuid4().hex
        body = dumps({"operations": operations}).encode()
        request = Request("POST", "/v1/transactions", {"reserve": reserve}, headers, body, (200, 412), writes)
        reply = await self._cluster.request(self._call, request)
        if reply.response.status == 412:
            # A retry gets the result of the first attempt, so no attempt has written.
            self._call.may_have_written = False
            self._is_outdated = True
            raise _Outdated
        results: list[Json] = reply.json()["results"]
        return results


async def transact(cluster: Cluster, call: Call, function: Callable[[Transaction], Any]) -> Any:
    if not callable(function):
        raise bad_parameter(f"transaction takes a function of tx, not a {type(function).__name__}")
    lost: Transaction | None = None
    while True:
        run = Transaction(cluster, call)
        try:
            if lost is not None:
                await run._reserve(lost)
            result = await cluster.io.result(function(run))
            await run._commit()
            return result
        except _Outdated:
            lost = run
        except Exception as error:
            # The function may have turned an outdated read into an error of its own.
            if not run._is_outdated or (isinstance(error, KvorumError) and call.may_have_written):
                raise
            lost = run
        finally:
            run._has_ended = True
        if call.left() == 0:
            raise call.timed_out("other writers kept changing its keys first")


def _condition(read: Json) -> Json:
    return {"ifMatch": read["etag"]} if "etag" in read else {"ifAbsent": True}


def _operation(kind: str, name: Name, fields: Json) -> Json:
    bucket, key, sort = name
    return {"op": kind, "bucket": bucket, "key": key} | ({} if sort is None else {"sort": sort}) | fields
