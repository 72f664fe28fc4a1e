"""Values whose concurrent versions (siblings) the program resolves in a way that it chooses."""

from collections.abc import Callable
from contextlib import suppress
from typing import Any, Literal

from ._arguments import OMITTED, Duration, Moment, context_header, expiry_header
from ._cluster import Cluster
from ._codecs import Codec, operation_value
from ._conflicts import conflicts_in
from ._declaration import Declaration
from ._errors import ConflictError, ValidationError, bad_parameter
from ._json import Json
from ._keyspace import Change, Quorum
from ._queries import Queryable
from ._results import Resolved, extras_in, kept_expiry

Resolve = Callable[[list[Any]], Any] | Literal["merge", "newest"]


class Bucket(Queryable[Resolved]):
    """Create it with `kv.bucket`."""

    def __init__(
        self,
        cluster: Cluster,
        name: str,
        declaration: Declaration,
        codec: Codec,
        resolve: Resolve | None,
        r: Quorum | None,
        w: Quorum | None,
    ) -> None:
        if not callable(resolve) and resolve not in ("merge", "newest", None):
            raise bad_parameter(f'resolve is "merge", "newest", a function or None, not {resolve!r}')
        if resolve == "merge" and codec.name == "bytes":
            raise bad_parameter('resolve="merge" needs the codec "json" or "text"')
        super().__init__(cluster, name, declaration, codec.model, r, w)
        self._codec = codec
        self._resolve = resolve
        self._siblings = "merge" if resolve == "merge" else None

    async def get(self, key: str, *, timeout: Duration | None = None) -> Resolved | None:
        """Returns None if the key has no value."""
        with self._cluster.call(timeout) as call:
            await self._declaration.ensure(call)
            item = await self._read(call, key)
            self._cluster.last_read = self._path_and_sort(key), item
            return await self._found(item) if item["siblings"] else None

    async def put(
        self,
        key: str,
        value: Any,
        *,
        context: str | OMITTED | None = OMITTED,
        ttl: Duration | None = None,
        expires: Moment | None = None,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> Resolved:
        """Replaces the versions that `context` covers, or with "current" all that exist now.

        Without a context, an existing value stays as a sibling of the new one, unless no read could tell.
        """
        with self._cluster.call(timeout) as call:
            headers, body = self._encode(value)
            if context is OMITTED and (ttl, expires, idempotency_key) == (None, None, None):
                context = await self._outweighed(key, operation_value(headers, body))
            headers |= expiry_header(ttl, expires) | ({} if context is OMITTED else context_header(context))
            reply = await self._write(call, "PUT", key, headers, body, idempotency_key=idempotency_key)
            return Resolved(*self._names(key), value, reply.response.headers.get("Kvorum-Context", ""), 1)

    async def _outweighed(self, key: str, written: Json) -> str | OMITTED:
        """The context of the latest read, if its versions and the `written` one resolve to just the written value.

        Then replacing those versions loses nothing, even if another thread has read them. So a loop of `get` and `put`
        piles up no siblings, while two writers that have read the same version still keep both their values (I2804).
        """
        read = self._cluster.last_read
        if read is None or read[0] != self._path_and_sort(key) or not (siblings := read[1]["siblings"]):
            return OMITTED
        self._cluster.last_read = None
        if self._resolve not in (None, "merge") and not any("expires" in each for each in siblings):
            with suppress(Exception):
                together = await self._found(read[1] | {"siblings": [*siblings, written]})
                if together.value == self._codec.decode(key, written):
                    return together.context
        return OMITTED

    async def update(
        self,
        key: str,
        change: Change,
        *,
        ttl: Duration | None = None,
        expires: Moment | None = None,
        timeout: Duration | None = None,
    ) -> Resolved:
        """Calls `change` once with the resolved value, or with None, and replaces the versions that it has read."""
        with self._cluster.call(timeout) as call:
            await self._declaration.ensure(call, writes=True)
            async with self._cluster.turn(call, self._path_and_sort(key)):
                item = await self._read(call, key)
                old = (await self._found(item)).value if item["siblings"] else None
                value = await self._changed(call, change, old)
                headers, body = self._encode(value)
                headers |= context_header(item["context"]) | (
                    expiry_header(ttl, expires) or kept_expiry(item["siblings"])
                )
                reply = await self._write(call, "PUT", key, headers, body)
            return Resolved(*self._names(key), value, reply.response.headers.get("Kvorum-Context", ""), 1)

    async def delete(
        self,
        key: str,
        *,
        context: str | None = "current",
        purge: bool = False,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> None:
        """Deletes the current versions, or only those that the `context` of a read covers.

        With `purge`, it also erases the history of the key, on every node.
        """
        with self._cluster.call(timeout) as call:
            await self._delete(call, key, context, purge, idempotency_key)

    async def touch(self, key: str, ttl: Duration, *, timeout: Duration | None = None) -> bool:
        """Writes the resolved value again, with a new time to live, or none with 0. Returns whether there was one."""
        with self._cluster.call(timeout) as call:
            await self._declaration.ensure(call, writes=True)
            item = await self._read(call, key)
            if item["siblings"]:
                headers, body = self._encode((await self._found(item)).value)
                await self._write(
                    call, "PUT", key, headers | context_header(item["context"]) | expiry_header(ttl), body
                )
            return bool(item["siblings"])

    def _encode(self, value: Any) -> tuple[dict[str, str], bytes]:
        return self._codec.encode(value)

    async def _found(self, item: Json) -> Resolved:
        key, context = item["key"], item.get("context") or ""
        values = [self._codec.decode(key, sibling) for sibling in item["siblings"]]
        if len(values) == 1 or self._resolve == "newest":
            value = values[-1]
        elif callable(self._resolve):
            value = await self._cluster.io.result(self._resolve(values))
            if value is None:
                raise ValidationError("resolver-failed", f"resolve returned None for the siblings of {key!r}")
        elif self._resolve == "merge" and not item["paths"] and "unmerged" not in item:
            value = item["merged"]
        else:
            why = "that cannot be merged" if self._resolve == "merge" else "and the bucket was opened without resolve"
            error = ConflictError("conflict", f"{key!r} has {len(values)} concurrent values (siblings) {why}")
            error.siblings, error.context, error.conflicts = values, context, conflicts_in(item)
            raise error
        return Resolved(key, item.get("sort"), value, context, len(item["siblings"]), **extras_in(item))
