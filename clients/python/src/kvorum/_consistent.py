"""Strongly consistent buckets, in which a write can have a condition and there are no siblings."""

from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any

from ._arguments import OMITTED, Duration, Moment, expiry_header, header_of
from ._bulk import Changeable
from ._cluster import Call, Cluster, Reply
from ._codecs import Codec, operation_value, text_in
from ._declaration import Declaration
from ._errors import ConditionFailedError, ValidationError, bad_parameter
from ._json import Json
from ._keyspace import Change, maybe_repeated, not_found, suppress_missing
from ._model_patches import Patched, two_steps
from ._models import Model
from ._patches import Patch, patch_of
from ._results import Versioned, extras_in, kept_expiry

type Version = str | OMITTED | None
_JSON = {"Content-Type": "application/json"}
_Edit = Callable[[Json | None], Awaitable[tuple[dict[str, str], bytes]]]


class ConsistentBucket(Changeable[Versioned]):
    """Create it with `kv.consistent_bucket`. Every call needs a majority of the key's replicas."""

    def __init__(self, cluster: Cluster, name: str, declaration: Declaration, codec: Codec) -> None:
        super().__init__(cluster, name, declaration, codec.model)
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
        """Writes the value. If a condition does not hold, it raises a ConditionFailedError.

        With `if_version`, it is an edit of that version, and keeps the fields that the model lacks.
        """
        with self._cluster.call(timeout) as call:
            conditions = _condition(if_absent, if_version) | expiry_header(ttl, expires)
            headers, body = (
                self._encode(value) if "If-Match" not in conditions else await self._edit(call, key, value, if_version)
            )
            reply = await self._write_if(call, "PUT", key, headers | conditions, body, idempotency_key)
            return self._written(reply, key, headers, body)

    async def _edit(self, call: Call, key: str, value: Any, version: Version) -> tuple[dict[str, str], bytes]:
        """If `version` is outdated, only a repeated call can succeed. The newer value gives it the same body."""
        if not isinstance(self._model, Model):
            return self._encode(value)
        await self._declaration.ensure(call, writes=True)
        item = await self._read(call, key)
        try:
            return self._codec.encode(value, _stored_in(item))
        except ValidationError:
            self._encode(value)
            self._check(item, version)
            raise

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

    async def _update(
        self, call: Call, key: str, edit: _Edit, expiry: dict[str, str], version: Version = OMITTED
    ) -> Versioned:
        await self._declaration.ensure(call, writes=True)
        async with self._cluster.turn(call, self._path_and_sort(key)):
            lost_ms = 0
            while True:
                item = await self._read(call, key, lost_ms)
                siblings = item["siblings"]
                self._check(item, version)
                headers, body = await edit(_stored_in(item))
                headers |= _condition(not siblings, self._version_in(item) if siblings else OMITTED)
                headers |= expiry or kept_expiry(siblings)
                with suppress(ConditionFailedError):
                    reply = await self._write_if(call, "PUT", key, headers, body, None)
                    return self._written(reply, key, headers, body)
                lost_ms = self._lost_race(call)

    async def patch(
        self,
        key: str,
        fields: Mapping[str, Any] | None = None,
        *,
        set: Mapping[str, Any] | None = None,
        rename: Mapping[str, str] | None = None,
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
        patch = patch_of(fields, set=set, rename=rename, increment=increment, add=add, remove=remove)
        expiry = expiry_header(ttl, expires)
        conditions = ({"If-Match": "*"} if if_exists else {}) | _condition(False, if_version)
        model, initial = self._model, None
        with self._cluster.call(timeout) as call:
            if isinstance(model, Model):

                async def edit(stored: Json | None) -> tuple[dict[str, str], bytes]:
                    if if_exists and stored is None:
                        raise not_found(key)
                    start = text_in(stored) if stored else model.defaults() or "{}"
                    return dict(_JSON), Patched(model, start, patch).text.encode()

                # As an update, the patch stores exactly what the model has checked. But only a node can tell a repeat.
                if idempotency_key is None:
                    return await self._update(call, key, edit, expiry, if_version)
                if if_version is None and not if_exists:
                    headers, body = await edit(None)
                    reply = await self._write_if(call, "PUT", key, headers | conditions | expiry, body, idempotency_key)
                    return self._written(reply, key, headers, body)
                with maybe_repeated(idempotency_key):
                    patch, initial, version = await self._prepare(call, key, model, patch, if_exists, if_version)
                if version is not OMITTED:
                    conditions = _condition(False, version)
            headers, body = patch.encode(initial)
            try:
                reply = await self._write_if(call, "PATCH", key, headers | conditions | expiry, body, idempotency_key)
            except ConditionFailedError:
                if if_version is OMITTED:
                    raise not_found(key) from None
                raise
            return self._written(reply, key, _JSON, reply.body)

    async def _prepare(
        self, call: Call, key: str, model: Model, patch: Patch, if_exists: bool, version: Version
    ) -> tuple[Patch, str | None, Version]:
        """Takes the first of `two_steps`. Returns the patch to send, its `initial`, and the version to expect."""
        await self._declaration.ensure(call, writes=True)
        while True:
            item = await self._read(call, key)
            stored = _stored_in(item)
            if stored is None and if_exists:
                raise not_found(key) if version is OMITTED else _outdated()
            steps = two_steps(model, text_in(stored) if stored else None, None, patch)
            if steps.first is None or not self._has(item, version):
                return steps.patch, steps.initial, version
            headers = _JSON | _condition(False, self._version_in(item) if stored else None)
            with suppress(ConditionFailedError):
                body = steps.first.encode()
                reply = await self._write_if(call, "PUT", key, headers | kept_expiry(item["siblings"]), body, None)
                call.may_have_written = stored is None
                written = self._version_of(reply.response.headers.get("ETag"))
                return steps.patch, steps.initial, OMITTED if version is OMITTED else written

    def _has(self, item: Json, version: Version) -> bool:
        now = self._version_in(item) if item["siblings"] else None
        return version is OMITTED or now == (version and self._version_of(version))

    def _check(self, item: Json, version: Version) -> None:
        if not self._has(item, version):
            raise _outdated()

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
        reply = await self._write(
            call, method, key, headers, body, query=query, idempotency_key=once, expected=expected
        )
        if reply.response.status == 412:
            # A retry gets the result of the first attempt, so no attempt has written.
            call.may_have_written = False
            raise ConditionFailedError("condition-failed", reply.error().message)
        return reply

    def _written(self, reply: Reply, key: str, headers: dict[str, str], body: bytes) -> Versioned:
        value = self._codec.decode(key, operation_value(headers, body))
        return Versioned(*self._names(key), value, self._version_of(reply.response.headers.get("ETag")))

    async def _store_defaults(self, call: Call, key: str, patch: Patch) -> None:
        async def edit(stored: Json | None) -> tuple[dict[str, str], bytes]:
            if stored is None:
                raise not_found(key)
            return dict(_JSON), self._model.shown(patch.after_renames(text_in(stored))).encode()

        with suppress_missing():
            await self._update(call, key, edit, {})

    def _stored_in(self, item: Json) -> str:
        return text_in(item["siblings"][0])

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


def _stored_in(item: Json) -> Json | None:
    return next(iter(item["siblings"]), None)


def _outdated() -> ConditionFailedError:
    return ConditionFailedError("condition-failed", "the key has changed since the read that has returned if_version")


def _condition(if_absent: bool, if_version: str | OMITTED | None) -> dict[str, str]:
    """The version None says that the read found nothing, so the key must still have no value."""
    if if_version is OMITTED or if_version is None:
        return {"If-None-Match": "*"} if if_absent or if_version is None else {}
    if if_absent:
        raise bad_parameter("a write takes if_absent or if_version, but not both")
    return {"If-Match": header_of(if_version, "if_version")}
