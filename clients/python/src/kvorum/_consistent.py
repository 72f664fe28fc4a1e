"""Strongly consistent buckets, in which a write can have a condition and there are no siblings."""

from typing import Any

from ._arguments import OMITTED, Duration, Omitted, header_of, ttl_header
from ._cluster import Call, Cluster, Reply
from ._codecs import Codec, checked_codec, decode, encode, kept_expiry
from ._declaration import Declaration
from ._errors import KvorumError, ValidationError, bad_parameter
from ._keyspace import Change, Json, Keyspace
from ._results import Versioned


class ConsistentBucket(Keyspace[Versioned]):
    """Create it with `kv.consistent_bucket`. Every call needs a majority of the key's replicas."""

    def __init__(self, cluster: Cluster, name: str, declaration: Declaration, codec: Codec) -> None:
        super().__init__(cluster, name, declaration)
        self._codec = checked_codec(codec)

    async def put(
        self,
        key: str,
        value: Any,
        *,
        if_absent: bool = False,
        if_version: str | Omitted = OMITTED,
        ttl: Duration | None = None,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> Versioned:
        """Writes the value. If a condition does not hold, it raises an error with the code "condition-failed"."""
        with self._cluster.call(timeout) as call:
            headers, body = encode(self._codec, value)
            headers |= _condition(if_absent, if_version) | ttl_header(ttl)
            reply = await self._write_if(call, "PUT", key, headers, body, idempotency_key)
            return self._written(reply, key, value)

    async def update(
        self,
        key: str,
        change: Change,
        *,
        if_exists: bool = False,
        ttl: Duration | None = None,
        timeout: Duration | None = None,
    ) -> Versioned:
        """Replaces the value, or None, with the result of `change`, atomically. It may call `change` several times."""
        with self._cluster.call(timeout) as call:
            await self._declaration.ensure(call, writes=True)
            async with self._cluster.turn(call, self._path_and_sort(key)):
                while True:
                    item = await self._read(call, key)
                    old = await self._found(item) if item["siblings"] else None
                    if if_exists and old is None:
                        raise KvorumError("not-found", f"{key!r} has no value, and if_exists forbids creating it")
                    value = await self._changed(call, change, old and old.value)
                    headers, body = encode(self._codec, value)
                    headers |= _condition(old is None, old.version if old else OMITTED)
                    headers |= ttl_header(ttl) or kept_expiry(item["siblings"])
                    try:
                        return self._written(await self._write_if(call, "PUT", key, headers, body, None), key, value)
                    except KvorumError as error:
                        if error.code != "condition-failed":
                            raise
                    await self._lost_race(call)

    async def delete(
        self,
        key: str,
        *,
        if_version: str | Omitted = OMITTED,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> None:
        """Deletes the value. If it has another version than `if_version`, the error's code is "condition-failed"."""
        with self._cluster.call(timeout) as call:
            await self._write_if(call, "DELETE", key, _condition(False, if_version), None, idempotency_key)

    async def _write_if(
        self, call: Call, method: str, key: str, headers: dict[str, str], body: bytes | None, once: str | None
    ) -> Reply:
        reply = await self._write(call, method, key, headers, body, idempotency_key=once, expected=(204, 412))
        if reply.response.status_code == 412:
            # A retry gets the result of the first attempt, so no attempt has written.
            call.may_have_written = False
            raise KvorumError("condition-failed", reply.error().message)
        return reply

    def _written(self, reply: Reply, key: str, value: Any) -> Versioned:
        return Versioned(*self._names(key), value, self._version_of(reply.response.headers.get("ETag")))

    async def _found(self, item: Json) -> Versioned:
        version = self._version_of(item.get("version") or item.get("etag"))
        return Versioned(item["key"], item.get("sort"), decode(self._codec, item["key"], item["siblings"][0]), version)

    def _version_of(self, etag: str | None) -> str:
        if etag is None:
            self._declaration.forget()
            raise ValidationError("kind-fixed", f"the bucket {self.name} was deleted, and is no longer consistent")
        # A proxy may have marked the ETag as weak.
        return etag.removeprefix("W/").strip('"')


def _condition(if_absent: bool, if_version: str | Omitted) -> dict[str, str]:
    """None is not a valid version: taking it for "no condition" would silently overwrite a value."""
    if if_version is OMITTED:
        return {"If-None-Match": "*"} if if_absent else {}
    if if_absent:
        raise bad_parameter("a write takes if_absent or if_version, but not both")
    return {"If-Match": header_of(if_version, "if_version")}
