"""What all kinds of bucket share: the requests for one key, lists, collections and watches."""

import copy
import re
import uuid
from abc import ABC, abstractmethod
from collections.abc import AsyncGenerator, Awaitable, Callable, Collection, Generator, Iterable, Mapping
from contextlib import aclosing, contextmanager
from typing import Any, Literal, Self

from ._arguments import Duration, Moment, context_header, expiry_fields, header_of, seconds_of, segment_of, text_of
from ._batches import results_of
from ._changes import changes_at
from ._cluster import Call, Cluster, Reply, Request
from ._codecs import operation_value
from ._declaration import Declaration
from ._errors import KvorumError, ValidationError, bad_parameter, error_of
from ._json import Json, dumps, loads_response
from ._models import Plain
from ._results import Event
from ._subscriptions import CHANGES_MAX, OnError, Stop, Subscription, Worker
from ._watch import follow

Quorum = int | Literal["one", "quorum", "all"]
Change = Callable[[Any], Any]

ENVELOPE = {"Accept": "application/vnd.kvorum+json"}
_READ_NAME = re.compile("[NEB][0-9a-f]{23}")
_PAGE_MAX = 1000
_UNREADABLE_MAX = 100


class Keyspace[Found](ABC):
    """A bucket, or one collection in it. `Found` is the result of a read."""

    _siblings: str | None = None
    """How the node merges what it reads: the parameter `siblings`."""

    def __init__(
        self,
        cluster: Cluster,
        name: str,
        declaration: Declaration,
        model: Plain,
        r: Quorum | None = None,
        w: Quorum | None = None,
    ) -> None:
        self.name = name
        self._cluster = cluster
        self._bucket = segment_of(name, "the bucket's name")
        self._declaration = declaration
        self._model = model
        self._r, self._w = r, w
        self._collection: str | None = None

    @abstractmethod
    async def _found(self, item: Json) -> Found:
        """Converts an envelope, or an item of a list or a watch, that has at least one version."""

    @abstractmethod
    def _encode(self, value: Any) -> tuple[dict[str, str], bytes]:
        """The headers and the body of a put that follows no read."""

    async def get(self, key: str, *, timeout: Duration | None = None) -> Found | None:
        """Returns None if the key has no value."""
        with self._cluster.call(timeout) as call:
            await self._declaration.ensure(call)
            item = await self._read(call, key)
            return await self._found(item) if item["siblings"] else None

    async def get_many(self, keys: Iterable[str], *, timeout: Duration | None = None) -> list[Found | None]:
        """Returns what `get` would for each key, in their order. `timeout` applies to each request."""
        if isinstance(keys, str):
            raise bad_parameter("get_many takes several keys, such as a list, and not one string")
        await self._declaration.ensure(self._cluster.call(timeout))
        gets = (self._operation("get", key) for key in keys)
        found = []
        async with aclosing(
            results_of(self._cluster, gets, {"siblings": self._siblings, "r": self._r}, timeout)
        ) as all_:
            async for operation, result in all_:
                if isinstance(result, KvorumError):
                    raise result
                found.append(await self._found(operation | result) if result["siblings"] else None)
        return found

    async def put_many(
        self,
        pairs: Iterable[tuple[str, Any]] | Mapping[str, Any],
        *,
        ttl: Duration | None = None,
        expires: Moment | None = None,
        timeout: Duration | None = None,
    ) -> int:
        """Does what `put` would for each key and value, and returns their number. `timeout` applies to each request.

        A value that is refused stops no other. At the end, an error lists those in `failed`.
        """
        expiry = expiry_fields(ttl, expires)
        failed: list[tuple[str, str | None, KvorumError]] = []
        call = self._cluster.call(timeout)
        await self._declaration.ensure(call, writes=True)
        for text in (await self._declaration.disputes(call)).values():
            raise bad_parameter(f"{text}, so nothing was written")

        def puts() -> Iterable[Json]:
            for key, value in pairs.items() if isinstance(pairs, Mapping) else pairs:
                try:
                    yield self._operation("put", key) | operation_value(*self._encode(value)) | expiry
                except ValidationError as error:
                    failed.append((key, None, error) if self._collection is None else (self._collection, key, error))

        stored = 0
        query = {"siblings": self._siblings if self._siblings == "document" else None, "w": self._w}
        try:
            async for operation, result in results_of(self._cluster, puts(), query, timeout):
                if isinstance(result, KvorumError):
                    failed.append((operation["key"], operation.get("sort"), result))
                else:
                    stored += 1
        except KvorumError as error:
            error.failed, error.effect = failed, "unknown" if stored else error.effect
            raise
        if failed:
            key, _, first = failed[0]
            why = f"{len(failed)} values were not stored, and {stored} were; see `failed`. {key!r}: {first.message}"
            has_written = stored or any(error.effect == "unknown" for *_, error in failed)
            failure = error_of(first.code, why, "unknown" if has_written else "none")
            failure.failed, failure.issues = failed, first.issues
            raise failure
        return stored

    def _operation(self, kind: str, key: str) -> Json:
        key, sort = self._names(key)
        return {"op": kind, "bucket": self.name, "key": key} | ({} if sort is None else {"sort": sort})

    def collection(self, key: str) -> Self:
        """The items of one key in an ordered bucket. The result has the same calls, which take sort keys."""
        if self._collection is not None:
            raise bad_parameter("a collection has no collections inside it")
        segment_of(key, "the key")
        collection = copy.copy(self)
        collection._collection = key
        return collection

    async def keys(
        self, *, prefix: str | None = None, limit: int | None = None, timeout: Duration | None = None
    ) -> AsyncGenerator[str]:
        """Lists a bucket's keys in no particular order, or a collection's sort keys, without decoding any value."""
        check_limit(limit)
        path, query = f"/v1/kv/{self._bucket}", {"prefix": prefix}
        if self._collection is not None:
            path = f"/v1/ranges/{self._bucket}/{segment_of(self._collection, 'the key')}"
        while limit != 0:
            call = self._cluster.call(timeout, is_next_step="cursor" in query)
            await self._declaration.ensure(call)
            request = Request("GET", path, {**query, "limit": min(limit or _PAGE_MAX, _PAGE_MAX)})
            page = (await self._cluster.request(call, request)).json()
            for key in page["keys"] if "keys" in page else [item["sort"] for item in page["items"]]:
                yield key
                limit = limit and limit - 1
            if page["cursor"] is None:
                break
            query["cursor"] = page["cursor"]

    def entries(
        self,
        *,
        prefix: str | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        timeout: Duration | None = None,
    ) -> AsyncGenerator[Found]:
        """Lists a bucket in no particular order, or a collection by sort key. `timeout` applies to each page."""
        if self._collection is not None:
            return self.range(prefix=prefix, limit=limit, cursor=cursor, timeout=timeout)
        return self._list(f"/v1/kv/{self._bucket}", {"values": "true", "prefix": prefix}, limit, cursor, timeout)

    def range(
        self,
        *,
        prefix: str | None = None,
        start: str | None = None,
        end: str | None = None,
        reverse: bool = False,
        limit: int | None = None,
        cursor: str | None = None,
        timeout: Duration | None = None,
    ) -> AsyncGenerator[Found]:
        """Lists a collection by sort key, from `start` up to but not including `end`."""
        path, query = self._range_of(prefix, start, end)
        query["reverse"] = "true" if reverse else None
        # The node would take an empty `end` for none, but no sort key is below it.
        return self._list(path, query, 0 if end == "" else limit, cursor, timeout)

    def _range_of(self, prefix: str | None, start: str | None, end: str | None) -> tuple[str, Json]:
        if self._collection is None:
            raise bad_parameter("range lists the items of one key: call collection(key).range()")
        path = f"/v1/ranges/{self._bucket}/{segment_of(self._collection, 'the key')}"
        return path, {"prefix": prefix, "start": start, "end": end}

    async def subscribe(
        self,
        name: str,
        handler: Callable[[Event[Found]], Any],
        *,
        prefix: str | None = None,
        from_: Literal["start", "now"] = "start",
        concurrency: int = 1,
        keep: Duration | None = None,
        on_error: OnError | None = None,
        on_ready: Callable[[], Any] | None = None,
        stop: Stop | None = None,
        timeout: Duration | None = None,
    ) -> None:
        """Runs a worker of the subscription `name`, until the event `stop` is set or the task is cancelled.

        `handler` gets each key's last state, or its delete, at least once. If it raises, `on_error` gets the error and
        the change, and the key comes again later. `on_error` gets the code "subscription-restarted" and no change
        before all keys come again because the bucket has lost data. Without `on_error`, that error ends this call.
        `timeout` limits the wait for `on_ready`.
        """
        if not callable(handler):
            raise bad_parameter("subscribe takes a name, and then a function that handles a change")
        if type(concurrency) is not int or not 1 <= concurrency <= CHANGES_MAX:
            raise bad_parameter(f"concurrency is 1-{CHANGES_MAX}, not {concurrency!r}")
        path = self._subscription_path(name)
        order = {"from": from_, "key": self._collection or "", "prefix": prefix or ""}
        body = dumps(order if keep is None else order | {"keep": seconds_of(keep, "keep")}, "the options").encode()
        call = self._cluster.call(timeout)
        await self._declaration.ensure(call)
        headers = {"Content-Type": "application/json"}
        await self._cluster.request(call, Request("PUT", path, {}, headers, body, expected=(204,), is_timed=False))
        if on_ready is not None:
            await self._cluster.io.result(on_ready())
        subscription = Subscription(name, path, self._siblings, self._event_of, handler, on_error, concurrency, stop)
        await Worker(self._cluster, subscription).run()

    async def unsubscribe(self, name: str, *, timeout: Duration | None = None) -> None:
        """Deletes a subscription with its backlog, if it exists. Its running workers fail."""
        request = Request("DELETE", self._subscription_path(name), expected=(204, 404), is_timed=False)
        await self._cluster.request(self._cluster.call(timeout), request)

    def _subscription_path(self, name: str) -> str:
        return f"/v1/subscriptions/{self._bucket}/{segment_of(name, 'the name of the subscription')}"

    def watch(
        self,
        key: str | None = None,
        *,
        prefix: str | None = None,
        cursor: str | None = None,
        timeout: Duration | None = None,
    ) -> AsyncGenerator[Event[Found]]:
        """Yields `ready`, and then the changes of a key, a prefix or the bucket, until you leave the loop.

        `timeout` limits the wait for `ready`. After that, the watch outlasts any outage, and resumes where it was.
        """
        return self._cluster.io.resumable(self._watch(key, prefix, cursor, timeout))

    async def _watch(
        self, key: str | None, prefix: str | None, cursor: str | None, timeout: Duration | None
    ) -> AsyncGenerator[Event[Found]]:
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
                    yield await self._event_of(loads_response(data), after)
                else:
                    yield Event("ready" if kind == "ready" else "reset", after)

    async def _event_of(self, item: Json, cursor: str = "") -> Event[Found]:
        key, sort = item["key"], item.get("sort")
        if item["deleted"]:
            return Event("change", cursor, key, sort, deleted=True)
        try:
            return Event("change", cursor, key, sort, found=await self._found(item))
        except KvorumError as error:
            return Event("unreadable", cursor, key, sort, error=error)

    def _list(
        self,
        path: str,
        query: Json,
        limit: int | None,
        cursor: str | None,
        timeout: Duration | None,
        index: str | None = None,
    ) -> AsyncGenerator[Found]:
        async def ask(call: Call, page: Json) -> Json:
            await self._declaration.ensure(call, index=index)
            parameters = {**query, **page, "siblings": self._siblings, "r": self._r, "cursors": "true"}
            return (await self._cluster.request(call, Request("GET", path, parameters))).json()

        return self._results(ask, self._found, limit, cursor, timeout)

    async def _results[Result](
        self,
        ask: Callable[[Call, Json], Awaitable[Json]],
        convert: Callable[[Json], Awaitable[Result]],
        limit: int | None,
        cursor: str | None,
        timeout: Duration | None,
    ) -> AsyncGenerator[Result]:
        """Yields all readable items first, so that one bad value does not hide the others."""
        check_limit(limit)
        after = cursor = cursor or None
        unreadable: list[tuple[str, str | None, KvorumError]] = []
        while limit != 0:
            call = self._cluster.call(timeout, is_next_step=after != cursor)
            page = await ask(call, {"limit": min(limit or _PAGE_MAX, _PAGE_MAX), "cursor": after})
            for item in page["items" if "items" in page else "entries"]:
                item.setdefault("key", self._collection)
                try:
                    found = await convert(item)
                except KvorumError as error:
                    if len(unreadable) < _UNREADABLE_MAX:
                        unreadable.append((item["key"], item.get("sort"), error))
                    continue
                yield found
                limit = limit and limit - 1
            if (after := page["cursor"]) is None:
                break
        if unreadable:
            first = unreadable[0][2]
            failure = error_of(first.code, f"items were left out, see `unreadable`. The first: {first.message}")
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

    async def _read(self, call: Call, key: str, lost_ms: int | None = None) -> Json:
        """Returns the envelope. That of a missing key has no siblings, but a context for the write that creates it.

        With `lost_ms`, the time for which an update has been losing races, the read waits for that update's turn.
        """
        path, sort = self._path_and_sort(key)
        query = {"sort": sort, "siblings": self._siblings, "r": self._r, "lostFor": lost_ms}
        reply = await self._cluster.request(call, Request("GET", path, query, ENVELOPE, expected=(200, 404)))
        if reply.response.headers.get("Content-Type") != ENVELOPE["Accept"]:
            raise reply.error()
        return reply.json()

    async def _delete(self, call: Call, key: str, context: str | None, purge: bool, once: str | None) -> None:
        query = {"purge": "true"} if purge else None
        await self._write(call, "DELETE", key, context_header(context), query=query, idempotency_key=once)

    async def _write(
        self,
        call: Call,
        method: str,
        key: str,
        headers: Mapping[str, str],
        body: bytes | None = None,
        *,
        query: Mapping[str, object] | None = None,
        idempotency_key: str | None = None,
        is_save: bool = False,
        expected: Collection[int] = (200, 204),
    ) -> Reply:
        """All attempts have the same idempotency key, so the nodes apply the write once.

        A save gets no random key: the name of its read, which is a part of its context, identifies it in every process.
        """
        path, sort = self._path_and_sort(key)
        if idempotency_key is not None:
            headers = {**headers, "Idempotency-Key": header_of(idempotency_key, "idempotency_key")}
        elif not (is_save and _READ_NAME.match(headers.get("Kvorum-Context", ""))):
            # The prefix tells the node that a second call of the program would come with another key.
            headers = {**headers, "Idempotency-Key": ("unnamed:" if is_save else "") + uuid.uuid4().hex}
        await self._declaration.ensure(call, writes=True)
        if body is not None:
            await self._refuse_disputed(call, key, headers.get("Content-Type", ""), body)
        parameters = {"sort": sort, "r": self._r, "w": self._w, **(query or {})}
        request = Request(method, path, parameters, headers, body, expected, writes=True)
        return await self._cluster.request(call, request)

    async def _refuse_disputed(self, call: Call, key: str, content_type: str, body: bytes) -> None:
        """A change of a path with another rule than the declared one would be merged in an unexpected way."""
        if not (disputes := await self._declaration.disputes(call)):
            return
        path, sort = self._path_and_sort(key)
        query = {"sort": sort, "siblings": "document", "r": self._r}
        reply = await self._cluster.request(call, Request("GET", path, query, ENVELOPE, expected=(200, 404)))
        for pointer, text in disputes.items():
            if changes_at(pointer, reply.json().get("merged"), content_type, body):
                remedy = "declare what the bucket has, or change the bucket with configure"
                raise bad_parameter(f"{text}, so this change was not written: {remedy}")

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

    def _lost_race(self, call: Call) -> int:
        """Returns the `lost_ms` for the next read, which need not pause: the node lets it wait for its turn."""
        if call.left() == 0:
            raise call.timed_out("other writers kept changing the key first")
        return max(call.spent_ms(), 1)


def check_limit(limit: int | None) -> None:
    if limit is not None and (not isinstance(limit, int) or limit < 0):
        raise bad_parameter(f"limit is a whole number that is not negative, not {limit!r}")


def not_found(key: str) -> KvorumError:
    return KvorumError("not-found", f"{key!r} has no value, and if_exists forbids creating it")


@contextmanager
def maybe_repeated(idempotency_key: str | None) -> Generator[None]:
    """A patch may be refused because the value already has the change of an earlier call with the same key."""
    try:
        yield
    except ValidationError as error:
        error.effect = error.effect if idempotency_key is None else "unknown"
        raise


@contextmanager
def suppress_missing() -> Generator[None]:
    try:
        yield
    except KvorumError as error:
        if error.code != "not-found":
            raise
