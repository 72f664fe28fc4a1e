"""Strongly consistent buckets, in which a write can have a condition and there are no siblings."""

from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any

from ._arguments import OMITTED, Duration, Moment, expiry_header, header_of
from ._changes import patch_of
from ._cluster import Call, Cluster, Reply
from ._codecs import Codec, operation_value, text_in
from ._declaration import Declaration
from ._errors import ConditionFailedError, ValidationError, bad_parameter
from ._json import Json
from ._keyspace import Change, Keyspace, not_found, suppress_missing
from ._models import Model
from ._results import Versioned, extras_in, kept_expiry

_Edit = Callable[[Json | None], Awaitable[tuple[dict[str, str], bytes]]]


class ConsistentBucket(Keyspace[Versioned]):
    """Create it with `kv.consistent_bucket`. Every call needs a majority of the key's replicas."""

    def __init__(self, cluster: Cluster, name: str, declaration: Declaration, codec: Codec) -> None:
        super().__init__(cluster, name, declaration)
        self._codec = codec

    async def put(
        self,
        key: str,
        value: Any,
        *,
        if_absent: bool = False,
        if_version: str | OMITTED | None = OMITTED,
        ttl: Duration | None = None,
        expires: Moment | None = None,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> Versioned:
        """Writes the value. If a condition does not hold, it raises a ConditionFailedError."""
        with self._cluster.call(timeout) as call:
            headers, body = self._encode(value)
            headers |= _condition(if_absent, if_version) | expiry_header(ttl, expires)
            reply = await self._write_if(call, "PUT", key, headers, body, idempotency_key)
            return self._written(reply, key, value)

    async def update(
        self,
        key: str,
        change: Change,
        *,
        if_exists: bool = False,
        ttl: Duration | None = None,
        expires: Moment | None = None,
        timeout: Duration | None = None,
    ) -> Versioned:
        """Replaces the value, or None, with the result of `change`, atomically. It may call `change` several times."""
        with self._cluster.call(timeout) as call:

            async def edit(stored: Json | None) -> tuple[dict[str, str], bytes]:
                if if_exists and stored is None:
                    raise not_found(key)
                old = stored and self._codec.decode(key, stored)
                return self._codec.encode(await self._changed(call, change, old), stored)

            return await self._update(call, key, edit, expiry_header(ttl, expires))

    async def _update(self, call: Call, key: str, edit: _Edit, expiry: dict[str, str]) -> Versioned:
        await self._declaration.ensure(call, writes=True)
        async with self._cluster.turn(call, self._path_and_sort(key)):
            lost_ms = 0
            while True:
                item = await self._read(call, key, lost_ms)
                siblings = item["siblings"]
                headers, body = await edit(siblings[0] if siblings else None)
                written = operation_value(headers, body)
                headers |= _condition(not siblings, self._version_in(item) if siblings else OMITTED)
                headers |= expiry or kept_expiry(siblings)
                with suppress(ConditionFailedError):
                    reply = await self._write_if(call, "PUT", key, headers, body, None)
                    return self._written(reply, key, self._codec.decode(key, written))
                lost_ms = self._lost_race(call)

    async def patch(
        self,
        key: str,
        fields: Mapping[str, Any] | None = None,
        *,
        set: Mapping[str, Any] | None = None,
        increment: Mapping[str, float] | None = None,
        add: Mapping[str, list[Any]] | None = None,
        remove: Mapping[str, list[Any]] | None = None,
        if_exists: bool = False,
        if_version: str | OMITTED | None = OMITTED,
        ttl: Duration | None = None,
        expires: Moment | None = None,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> Versioned:
        """Changes a part of a JSON value atomically, as `patch` of documents does. It needs no merge rules."""
        model = self._codec.model
        headers, body = patch_of(fields, model.defaults(), set=set, increment=increment, add=add, remove=remove)
        headers |= (
            ({"If-Match": "*"} if if_exists else {}) | _condition(False, if_version) | expiry_header(ttl, expires)
        )
        with self._cluster.call(timeout) as call:
            if isinstance(model, Model):

                def check(stored: str | None) -> None:
                    if stored is not None or not if_exists:
                        start = stored or (fields is None and model.defaults()) or "{}"
                        model.check_patch(start, headers["Content-Type"], body, idempotency_key is not None)

                headers |= await self._store_defaults(call, key, model, if_version, check)
            try:
                reply = await self._write_if(call, "PATCH", key, headers, body, idempotency_key)
            except ConditionFailedError:
                if if_version is OMITTED:
                    raise not_found(key) from None
                raise
            return self._written(
                reply, key, self._codec.decode(key, {"value": reply.body.decode(), "encoding": "utf8"})
            )

    async def _store_defaults(
        self, call: Call, key: str, model: Model, version: str | OMITTED | None, check: Callable[[str | None], None]
    ) -> dict[str, str]:
        """A node patches what is stored, so an increment of a field with a default would start from 0.

        `check` first gets the value that the patch will start from, unless `version` is outdated.
        Returns the condition that takes the place of `version`, which this write ends.
        """
        await self._declaration.ensure(call, writes=True)
        while (item := await self._read(call, key))["siblings"] and version in (OMITTED, self._version_in(item)):
            stored = text_in(item["siblings"][0])
            check(shown := model.shown(stored))
            if shown == stored:
                break
            headers = {"Content-Type": "application/json", "If-Match": self._version_in(item)}
            with suppress(ConditionFailedError):
                reply = await self._write_if(
                    call, "PUT", key, headers | kept_expiry(item["siblings"]), shown.encode(), None
                )
                call.may_have_written = False
                return {} if version is OMITTED else {"If-Match": reply.response.headers["ETag"]}
        if not item["siblings"] and version in (OMITTED, None):
            check(None)
        return {}

    async def touch(self, key: str, ttl: Duration, *, timeout: Duration | None = None) -> bool:
        """Gives the value a new time to live, or none with 0. Returns whether there was one."""
        with self._cluster.call(timeout) as call, suppress_missing():
            await self._write(call, "PATCH", key, expiry_header(ttl), query={"touch": "true"})
            return True
        return False

    async def delete(
        self,
        key: str,
        *,
        if_version: str | OMITTED | None = OMITTED,
        purge: bool = False,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> None:
        """Deletes the value. If it has another version than `if_version`, it raises a ConditionFailedError.

        With `purge`, no retry of an earlier patch or transaction returns the value either.
        """
        with self._cluster.call(timeout) as call:
            query = {"purge": "true"} if purge else None
            await self._write_if(call, "DELETE", key, _condition(False, if_version), None, idempotency_key, query)

    async def _write_if(
        self,
        call: Call,
        method: str,
        key: str,
        headers: dict[str, str],
        body: bytes | None,
        once: str | None,
        query: dict[str, str] | None = None,
    ) -> Reply:
        expected = (200, 204, 412)
        reply = await self._write(call, method, key, headers, body, query=query, idempotency_key=once, expected=expected)
        if reply.response.status_code == 412:
            # A retry gets the result of the first attempt, so no attempt has written.
            call.may_have_written = False
            raise ConditionFailedError("condition-failed", reply.error().message)
        return reply

    def _written(self, reply: Reply, key: str, value: Any) -> Versioned:
        return Versioned(*self._names(key), value, self._version_of(reply.response.headers.get("ETag")))

    def _encode(self, value: Any) -> tuple[dict[str, str], bytes]:
        return self._codec.encode(value)

    async def _found(self, item: Json) -> Versioned:
        value = self._codec.decode(item["key"], item["siblings"][0])
        return Versioned(item["key"], item.get("sort"), value, self._version_in(item), **extras_in(item))

    def _version_in(self, item: Json) -> str:
        return self._version_of(item.get("version") or item.get("etag"))

    def _version_of(self, etag: str | None) -> str:
        if etag is None:
            self._declaration.forget()
            raise ValidationError("kind-fixed", f"the bucket {self.name} was deleted, and is no longer consistent")
        # A proxy may have marked the ETag as weak.
        return etag.removeprefix("W/").strip('"')


def _condition(if_absent: bool, if_version: str | OMITTED | None) -> dict[str, str]:
    """The version None says that the read found nothing, so the key must still have no value."""
    if if_version is OMITTED or if_version is None:
        return {"If-None-Match": "*"} if if_absent or if_version is None else {}
    if if_absent:
        raise bad_parameter("a write takes if_absent or if_version, but not both")
    return {"If-Match": header_of(if_version, "if_version")}
