"""JSON documents, whose concurrent changes the nodes merge."""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any

from ._arguments import OMITTED, Duration, Omitted, context_header, ttl_header
from ._cluster import Call, Cluster, Request
from ._declaration import Declaration
from ._errors import KvorumError, ValidationError, bad_parameter
from ._json import dumps, loads
from ._keyspace import ENVELOPE, Change, Json, Keyspace, Quorum
from ._results import Document, Snapshot, conflicts_in

_AS_DOCUMENT = {"siblings": "document"}
_JSON_TYPE = "application/json"


class Documents(Keyspace[Document]):
    """Create it with `kv.documents`. Writing a document takes the permissions `read` and `write`."""

    _siblings = "document"

    def __init__(
        self, cluster: Cluster, name: str, declaration: Declaration, initial: Any, r: Quorum | None, w: Quorum | None
    ) -> None:
        super().__init__(cluster, name, declaration, r, w)
        self._initial = None if initial is None else dumps(initial, "initial")

    async def get(self, key: str, *, timeout: Duration | None = None) -> Document | None:
        """Returns None if the key has no value. A conflict never makes it fail."""
        with self._cluster.call(timeout) as call:
            await self._declaration.ensure(call)
            path, sort = self._path_and_sort(key)
            query = {"sort": sort, "r": self._r, **_AS_DOCUMENT}
            reply = await self._cluster.request(call, Request("GET", path, query, expected=(200, 300, 404)))
            status, headers = reply.response.status_code, reply.response.headers
            if status == 404 and reply.error().code == "not-found":
                return None
            if status == 200 and headers.get("Kvorum-Questions") == "0" and headers["Content-Type"] == _JSON_TYPE:
                with suppress(ValueError):
                    text = reply.body.decode()
                    return Document(*self._names(key), loads(text), headers.get("Kvorum-Context", ""), text, [])
            # The envelope is twice as large, so it is read only to explain a conflict or an unusual value.
            item = await self._read(call, key)
            return await self._found(item) if item["siblings"] else None

    async def put(
        self,
        key: str,
        value: Any,
        *,
        base: Snapshot | Omitted | None = OMITTED,
        context: str | Omitted | None = OMITTED,
        ttl: Duration | None = None,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> Snapshot:
        """Replaces the document. With `base`, it saves an edit of that version, and the changes of others stay.

        `base` is what `get` returned, even if that is None. If you have kept only its `context`, pass that instead.
        The result is the base for the next save of `value`.
        """
        with self._cluster.call(timeout) as call:
            text = dumps(value)
            old = self._initial if base is None or context is None else None
            if base is not OMITTED:
                if context is not OMITTED:
                    raise bad_parameter("put takes base or context, but not both")
                if base is not None and not isinstance(base, Snapshot):
                    raise bad_parameter(f"base is what get or put returned, not a {type(base).__name__}")
                context, old = (None, old) if base is None else (base.context, base.json)
            headers, body = _save(text, old)
            headers |= ttl_header(ttl) | ({} if context is OMITTED else context_header(context))
            reply = await self._write(
                call, "PUT", key, headers, body, query=_AS_DOCUMENT, idempotency_key=idempotency_key
            )
            return Snapshot(*self._names(key), loads(text), reply.response.headers["Kvorum-Context"], text)

    async def update(
        self,
        key: str,
        change: Change,
        *,
        initial: Any = None,
        if_exists: bool = False,
        ttl: Duration | None = None,
        timeout: Duration | None = None,
    ) -> Document:
        """Calls `change` with the value, or with `initial` if there is none, and writes what it returns.

        If another write comes first, `change` is called again, so it must not have side effects.
        """
        with self._cluster.call(timeout) as call:
            start = self._initial if initial is None else dumps(initial, "initial")
            return await self._update(call, key, change, start, if_exists, ttl)

    async def _update(
        self, call: Call, key: str, change: Change, initial: str | None, if_exists: bool, ttl: Duration | None
    ) -> Document:
        await self._declaration.ensure(call, writes=True)
        async with self._cluster.turn(call, self._path_and_sort(key)):
            while True:
                item = await self._read(call, key)
                if if_exists and not item["siblings"]:
                    raise _not_found(key)
                old = (await self._found(item)).json if item["siblings"] else initial
                headers, body = _save(dumps(await self._changed(call, change, old and loads(old))), old)
                headers |= ENVELOPE | context_header(item["context"]) | ttl_header(ttl)
                # With `rebase`, the node responds with 412 if it has a version that the read has not seen.
                query = _AS_DOCUMENT | {"rebase": "true"}
                reply = await self._write(call, "PUT", key, headers, body, query=query, expected=(200, 412))
                if reply.response.status_code == 200:
                    return await self._found(reply.json())
                await self._lost_race(call)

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
        ttl: Duration | None = None,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> Document:
        """Changes a part of the document in one request. A missing key counts as `initial`, or else as `{}`.

        Pass either `fields`, a JSON Merge Patch in which None removes a field, or operations by JSON Pointer.
        `increment` needs the merge rule "sum" at its path, and `add` and `remove` need the rule "set".
        """
        given = {"set": set, "increment": increment, "add": add, "remove": remove}
        operations: Json = {verb: paths for verb, paths in given.items() if paths is not None}
        if (fields is not None) == bool(operations) or not isinstance(fields, dict | None):
            raise bad_parameter("patch takes either a dict of fields, or the operations set, increment, add and remove")
        if self._initial is not None:
            operations["initial"] = loads(self._initial)
        kind = "vnd.kvorum.patch" if fields is None else "merge-patch"
        body = dumps(operations if fields is None else fields, "the patch").encode()
        headers = {"Content-Type": f"application/{kind}+json", **ENVELOPE, **ttl_header(ttl)}
        # A merge patch has no place for the initial value, so an update creates the document in that case.
        if if_exists or (fields is not None and self._initial not in (None, "{}")):
            headers["If-Match"] = "*"
        with self._cluster.call(timeout) as call:
            reply = await self._write(
                call,
                "PATCH",
                key,
                headers,
                body,
                query=_AS_DOCUMENT,
                idempotency_key=idempotency_key,
                expected=(200, 412),
            )
            if reply.response.status_code == 200:
                return await self._found(reply.json())
            if if_exists:
                raise _not_found(key)
            return await self._update(call, key, lambda old: _patched(old, loads(body)), self._initial, False, ttl)

    async def decide(
        self,
        key: str,
        values: Mapping[str, Any] | None = None,
        *,
        remove: Iterable[str] = (),
        context: str | None = None,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> Document | None:
        """Resolves conflicts, with a value for each path. It removes the paths in `remove`; "" deletes the document.

        With the `context` of a read, it resolves only the conflicting values that this read has seen.
        """
        if isinstance(remove, str) or not isinstance(values, Mapping | None):
            raise bad_parameter('decide takes a dict such as {"/title": "Rome"}, and in remove a list of paths')
        choices = [[path, value] for path, value in (values or {}).items()] + [[path] for path in remove]
        body = dumps(choices, "the decision").encode()
        headers = {"Content-Type": "application/vnd.kvorum.decision+json", **ENVELOPE}
        if context is not None:
            headers |= context_header(context)
        with self._cluster.call(timeout) as call:
            reply = await self._write(
                call, "PATCH", key, headers, body, query=_AS_DOCUMENT, idempotency_key=idempotency_key
            )
            item = reply.json()
            return await self._found(item) if item["siblings"] else None

    async def delete(
        self,
        key: str,
        *,
        context: str | None = "current",
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> None:
        """Deletes the current versions, or only those that the `context` of a read covers."""
        with self._cluster.call(timeout) as call:
            await self._write(call, "DELETE", key, context_header(context), idempotency_key=idempotency_key)

    async def _found(self, item: Json) -> Document:
        if not item["siblings"]:
            # Only the response to a write gets here: that of a retry shows the key as it is now.
            raise KvorumError("not-found", f"the write was applied, but {item['key']!r} has been deleted since")
        media_types = (sibling["contentType"].partition(";")[0].strip().lower() for sibling in item["siblings"])
        if "unmerged" in item or not any(each.endswith(("/json", "+json")) for each in media_types):
            why = item.get("unmerged", "it is not JSON")
            raise ValidationError("bad-value", f"{item['key']!r} cannot be read as a document: {why}; use kv.bucket")
        value, (first, *others) = item["merged"], item["siblings"]
        text = dumps(value, f"the merged value of {item['key']!r}") if others else first["value"].lstrip("\ufeff")
        return Document(item["key"], item.get("sort"), value, item.get("context") or "", text, conflicts_in(item))


def _save(value: str, base: str | None) -> tuple[dict[str, str], bytes]:
    """With the value that was read, a node can tell what the writer has changed, even if it has lost that version."""
    if base is None:
        return {"Content-Type": _JSON_TYPE}, value.encode()
    return {"Content-Type": "application/vnd.kvorum.save+json"}, f'{{"base":{base},"value":{value}}}'.encode()


def _patched(target: Any, patch: Any) -> Any:
    """Applies a JSON Merge Patch (RFC 7396)."""
    if not isinstance(patch, dict):
        return patch
    result = dict(target) if isinstance(target, dict) else {}
    for name, part in patch.items():
        if part is None:
            result.pop(name, None)
        else:
            result[name] = _patched(result.get(name), part)
    return result


def _not_found(key: str) -> KvorumError:
    return KvorumError("not-found", f"{key!r} has no value, and if_exists forbids creating it")
