"""What all kinds of bucket share: the requests for one key, lists, index queries, collections and watches."""

import copy
import uuid
from abc import ABC, abstractmethod
from collections.abc import AsyncGenerator, Callable, Collection, Mapping
from contextlib import aclosing
from typing import Any, Generic, Literal, TypeVar

from ._arguments import Duration, header_of, segment_of, text_of
from ._cluster import Call, Cluster, Reply, Request
from ._declaration import Declaration
from ._errors import KvorumError, ValidationError, bad_parameter
from ._json import dumps, loads
from ._results import Event, Found
from ._watch import follow

Quorum = int | Literal["one", "quorum", "all"]
Change = Callable[[Any], Any]
Json = dict[str, Any]
Self = TypeVar("Self", bound="Keyspace[Any]")

ENVELOPE = {"Accept": "application/vnd.kvorum+json"}
_PAGE_MAX = 1000
_UNREADABLE_MAX = 100


class Keyspace(ABC, Generic[Found]):
    """A bucket, or one collection in it. `Found` is the result of a read."""

    _siblings: str | None = None
    """How the node merges what it reads: the parameter `siblings`."""

    def __init__(
        self, cluster: Cluster, name: str, declaration: Declaration, r: Quorum | None = None, w: Quorum | None = None
    ) -> None:
        self.name = name
        self._cluster = cluster
        self._bucket = segment_of(name, "the bucket's name")
        self._declaration = declaration
        self._r, self._w = r, w
        self._collection: str | None = None

    @abstractmethod
    async def _found(self, item: Json) -> Found:
        """Converts an envelope, or an item of a list or a watch, that has at least one version."""

    async def get(self, key: str, *, timeout: Duration | None = None) -> Found | None:
        """Returns None if the key has no value."""
        with self._cluster.call(timeout) as call:
            await self._declaration.ensure(call)
            item = await self._read(call, key)
            return await self._found(item) if item["siblings"] else None

    def collection(self: Self, key: str) -> Self:
        """The items of one key in an ordered bucket. The result has the same calls, which take sort keys."""
        if self._collection is not None:
            raise bad_parameter("a collection has no collections inside it")
        segment_of(key, "the key")
        collection = copy.copy(self)
        collection._collection = key
        return collection

    def entries(
        self, *, prefix: str | None = None, limit: int | None = None, timeout: Duration | None = None
    ) -> AsyncGenerator[Found, None]:
        """Lists a bucket in no particular order, or a collection by sort key. `timeout` applies to each page."""
        if self._collection is not None:
            return self.range(prefix=prefix, limit=limit, timeout=timeout)
        return self._list(f"/v1/kv/{self._bucket}", {"values": "true", "prefix": prefix}, limit, timeout)

    def range(
        self,
        *,
        prefix: str | None = None,
        start: str | None = None,
        end: str | None = None,
        reverse: bool = False,
        limit: int | None = None,
        timeout: Duration | None = None,
    ) -> AsyncGenerator[Found, None]:
        """Lists a collection by sort key, from `start` up to but not including `end`."""
        if self._collection is None:
            raise bad_parameter("range lists the items of one key: call collection(key).range()")
        path = f"/v1/ranges/{self._bucket}/{segment_of(self._collection, 'the key')}"
        query = {"prefix": prefix, "start": start, "end": end, "reverse": "true" if reverse else None}
        # The node would take an empty `end` for none, but no sort key is below it.
        return self._list(path, query, 0 if end == "" else limit, timeout)

    def find(
        self,
        index: str,
        *,
        equal: list[Any] | None = None,
        prefix: str | None = None,
        start: Any = None,
        end: Any = None,
        reverse: bool = False,
        limit: int | None = None,
        timeout: Duration | None = None,
    ) -> AsyncGenerator[Found, None]:
        """Queries an index. `equal` has values for its first paths, and the other bounds apply to the next path."""
        bounds = {"equal": equal, "start": start, "end": end}
        query: Json = {name: dumps(bound, name) for name, bound in bounds.items() if bound is not None}
        query |= {"key": self._collection, "prefix": prefix, "reverse": "true" if reverse else None}
        path = f"/v1/indexes/{self._bucket}/{segment_of(index, 'the name of the index')}"
        return self._list(path, query, limit, timeout, index)

    async def watch(
        self,
        key: str | None = None,
        *,
        prefix: str | None = None,
        cursor: str | None = None,
        timeout: Duration | None = None,
    ) -> AsyncGenerator[Event[Found], None]:
        """Yields `ready`, and then the changes of a key, a prefix or the bucket, until you leave the loop.

        `timeout` limits the wait for `ready`. After that, the watch outlasts any outage, and resumes where it was.
        """
        if key is not None:
            segment_of(key, "the key")
            if self._collection is not None:
                raise bad_parameter("the watch of a collection takes a prefix of sort keys, but no key")
        call = self._cluster.call(timeout)
        await self._declaration.ensure(call)
        query = {"key": self._collection or key, "prefix": prefix, "siblings": self._siblings}
        async with aclosing(follow(self._cluster, call, f"/v1/watch/{self._bucket}", query, cursor)) as events:
            async for kind, after, data in events:
                if kind == "change":
                    yield await self._event_of(loads(data), after)
                else:
                    yield Event("ready" if kind == "ready" else "reset", after)

    async def _event_of(self, item: Json, cursor: str) -> Event[Found]:
        key, sort = item["key"], item.get("sort")
        if item["deleted"]:
            return Event("change", cursor, key, sort, deleted=True)
        try:
            return Event("change", cursor, key, sort, found=await self._found(item))
        except KvorumError as error:
            return Event("unreadable", cursor, key, sort, error=error)

    async def _list(
        self, path: str, query: Json, limit: int | None, timeout: Duration | None, index: str | None = None
    ) -> AsyncGenerator[Found, None]:
        """Yields all readable items first, so that one bad value does not hide the others."""
        if limit is not None and (not isinstance(limit, int) or limit < 0):
            raise bad_parameter(f"limit is a whole number that is not negative, not {limit!r}")
        query = {**query, "siblings": self._siblings, "r": self._r}
        unreadable: list[tuple[str, str | None, KvorumError]] = []
        while limit != 0:
            call = self._cluster.call(timeout)
            await self._declaration.ensure(call, index=index)
            query["limit"] = min(limit or _PAGE_MAX, _PAGE_MAX)
            page = (await self._cluster.request(call, Request("GET", path, query))).json()
            for item in page["items" if "items" in page else "entries"]:
                item.setdefault("key", self._collection)
                try:
                    found = await self._found(item)
                except KvorumError as error:
                    if len(unreadable) < _UNREADABLE_MAX:
                        unreadable.append((item["key"], item.get("sort"), error))
                    continue
                yield found
                limit = limit and limit - 1
            if page["cursor"] is None:
                break
            query["cursor"] = page["cursor"]
        if unreadable:
            first = unreadable[0][2]
            failure = KvorumError(first.code, f"items were left out, see `unreadable`. The first: {first.message}")
            failure.unreadable = unreadable
            raise failure

    def _names(self, key: str) -> tuple[str, str | None]:
        """The key and the sort key that a call means."""
        if self._collection is None:
            return text_of(key, "the key"), None
        return self._collection, text_of(key, "the sort key")

    def _path_and_sort(self, key: str) -> tuple[str, str | None]:
        key, sort = self._names(key)
        return f"/v1/kv/{self._bucket}/{segment_of(key, 'the key')}", sort

    async def _read(self, call: Call, key: str) -> Json:
        """Returns the envelope. That of a missing key has no siblings, but a context for the write that creates it."""
        path, sort = self._path_and_sort(key)
        query = {"sort": sort, "siblings": self._siblings, "r": self._r}
        reply = await self._cluster.request(call, Request("GET", path, query, ENVELOPE, expected=(200, 404)))
        if reply.response.headers.get("Content-Type") != ENVELOPE["Accept"]:
            raise reply.error()
        return reply.json()

    async def _write(
        self,
        call: Call,
        method: str,
        key: str,
        headers: Mapping[str, str],
        body: bytes | None = None,
        *,
        query: Mapping[str, str] | None = None,
        idempotency_key: str | None = None,
        expected: Collection[int] = (200, 204),
    ) -> Reply:
        """All attempts have the same idempotency key, so the nodes apply the write once."""
        path, sort = self._path_and_sort(key)
        once = uuid.uuid4().hex if idempotency_key is None else header_of(idempotency_key, "idempotency_key")
        await self._declaration.ensure(call, writes=True)
        parameters = {"sort": sort, "r": self._r, "w": self._w, **(query or {})}
        request = Request(method, path, parameters, {**headers, "Idempotency-Key": once}, body, expected, writes=True)
        return await self._cluster.request(call, request)

    async def _changed(self, call: Call, change: Change, value: Any) -> Any:
        """Runs the function of an update. It may modify `value`, which is a copy of its own."""
        if not callable(change):
            raise bad_parameter(f"update takes a function of the current value, not a {type(change).__name__}")
        before = copy.deepcopy(value)
        result = await self._cluster.io.result(change(value))
        # This catches `lambda cart: cart.update(...)` and `lambda cart: cart.pop(...)`, which would replace the value.
        is_other_kind = not isinstance(result, dict if isinstance(before, dict) else list)
        if result is None or (isinstance(before, dict | list) and is_other_kind and value != before):
            got = "None" if result is None else f"a {type(result).__name__} after it modified its argument"
            raise ValidationError("bad-value", f"the function of update returned {got}: return the whole new value")
        if call.left() == 0:
            raise call.timed_out("the time was up when your function returned")
        return result

    async def _lost_race(self, call: Call) -> None:
        await self._cluster.io.sleep(min(call.next_pause(), 0.1))
        if call.left() == 0:
            raise call.timed_out("other writers kept changing the key first")
