"""JSON documents, whose concurrent changes the nodes merge."""

import time
from collections.abc import Awaitable, Callable, Iterable, Mapping
from contextlib import suppress
from typing import Any, Literal, Unpack, overload

from ._arguments import OMITTED, Duration, Moment, context_header, expiry_header, segment_of
from ._bulk import Changeable
from ._cluster import Call, Cluster, Request
from ._conflicts import conflicts_in
from ._declaration import Declaration
from ._errors import KvorumError, bad_parameter
from ._json import Json, dumps, loads
from ._keyspace import ENVELOPE, Change, Quorum, maybe_repeated, not_found, suppress_missing
from ._model_patches import Patched, decided, two_steps
from ._models import Model, Plain
from ._patches import Patch, PatchOptions, patch_of
from ._results import Document, Snapshot, extras_in
from ._views import View, context_with, deletes_in, split_context, versions_in, view_of

_AS_DOCUMENT = {"siblings": "document"}
_JSON_TYPE = "application/json"
# A context begins with a name that each read has for itself.
_READ_NAME_LENGTH = 24
# In seconds: how long a write-back may delay its call, and when the same versions get another one.
_WRITE_BACK_TIMEOUT = 2.0
_WRITE_BACK_AGAIN = 30.0
_WRITTEN_BACK_MAX = 1_000

_Edit = Callable[[str | None, View | None], Awaitable[tuple[str | None, str]]]
"""Takes the JSON to start from, and the view of the document if there is one. Returns what `Plain.edit` does."""


class _Resolves(Exception):
    """A patch may assign a path that has a conflict. That resolves it, which an update cannot tell a node."""


class Documents(Changeable[Document]):
    """Create it with `kv.documents`. Writing a document takes the permissions `read` and `write`."""

    _siblings = "document"

    def __init__(
        self,
        cluster: Cluster,
        name: str,
        declaration: Declaration,
        model: Plain,
        initial: Any,
        r: Quorum | None,
        w: Quorum | None,
    ) -> None:
        super().__init__(cluster, name, declaration, model, r, w)
        self._initial = None if initial is None else model.write(initial, "initial")
        self._written_back: dict[str, float] = {}

    async def get(self, key: str, *, timeout: Duration | None = None) -> Document | None:
        """Returns None if the key has no value. A conflict never makes it fail.

        If the model refuses the merged value, it returns the newest version that the model accepts, with a conflict at
        the path "". Edits change only that version, and keep the others.
        """
        with self._cluster.call(timeout) as call:
            await self._declaration.ensure(call)
            path, sort = self._path_and_sort(key)
            query = {"sort": sort, "r": self._r, **_AS_DOCUMENT}
            reply = await self._cluster.request(call, Request("GET", path, query, expected=(200, 300, 404)))
            status, headers = reply.response.status, reply.response.headers
            if status == 404 and reply.error().code == "not-found":
                return None
            if status == 200 and headers.get("Kvorum-Questions") == "0" and headers["Content-Type"] == _JSON_TYPE:
                with suppress(ValueError):
                    text = reply.body.decode()
                    context, expires = headers.get("Kvorum-Context", ""), headers.get("Kvorum-Expires")
                    value = self._model.read(text)
                    if headers.get("Kvorum-Siblings", "1") != "1":
                        await self._write_back(*self._names(key), context)
                    return Document(
                        *self._names(key), value, context, text, [], expires=int(expires) if expires else None
                    )
            # The envelope is twice as large, so it is read only to explain a conflict or an unusual value.
            item = await self._read(call, key)
            return await self._found(item) if item["siblings"] else None

    async def put(
        self,
        key: str,
        value: Any,
        *,
        base: Snapshot | OMITTED | None = OMITTED,
        context: str | OMITTED | None = OMITTED,
        ttl: Duration | None = None,
        expires: Moment | None = None,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> Snapshot:
        """Replaces the document. With `base`, it saves an edit of that version, and the changes of others stay.

        `base` is what `get` returned, even if that is None. If you have kept only its `context`, pass that instead.
        The result is the base for the next save of `value`. Each read is good for one save, which applies once however
        often it is sent. A different save from the same read fails with the code "context-used".
        """
        with self._cluster.call(timeout) as call:
            old = self._initial if base is None or context is None else None
            if base is not OMITTED:
                if context is not OMITTED:
                    raise bad_parameter("put takes base or context, but not both")
                if base is not None and not isinstance(base, Snapshot):
                    raise bad_parameter(f"base is what get or put returned, not a {type(base).__name__}")
                context, old = (None, old) if base is None else (base.context, base.json)
            elif isinstance(context, str) and isinstance(self._model, Model):
                old = await self._base_of(call, key, context, self._model)
            context, only = split_context(context)
            shown, text = self._model.edit(old, value)
            headers, body = _save(text, old, shown)
            headers |= expiry_header(ttl, expires) | ({} if context is OMITTED else context_header(context))
            query = {**_AS_DOCUMENT, "only": only}
            reply = await self._write(
                call, "PUT", key, headers, body, query=query, idempotency_key=idempotency_key, is_save=True
            )
            answer = reply.response.headers
            if answer.get("Kvorum-Siblings", "1") != "1" and answer.get("Kvorum-Questions") == "0":
                # The save has met another write. A read checks their merge against the model, and writes it back.
                with suppress(KvorumError):
                    await self.get(key, timeout=call.left() / 2)
            following = context_with(reply.response.headers["Kvorum-Context"], only)
            return Snapshot(*self._names(key), self._model.read(text), following, text)

    async def _base_of(self, call: Call, key: str, context: str, model: Model) -> str | None:
        """A model needs the value that was read, and a context names it only while nobody else has written."""
        item = await self._read(call, key)
        if (only := split_context(context)[1]) is not None:
            # Without a base, a node that has forgotten the read would replace all the versions that it covers.
            if (version := versions_in(item).get(only)) is None:
                why = f"that read has shown one of the versions of {key!r}, which has changed since"
                raise bad_parameter(f"{why}: read again, or pass what get returned as base")
            return version
        if not item["siblings"]:
            return None
        now = await self._found(item)
        if now.context[_READ_NAME_LENGTH:] == context[_READ_NAME_LENGTH:]:
            return now.json
        if model.hides_fields(now.json):
            why = f"{key!r} has changed since that read, and this save would remove fields that the model lacks"
            raise bad_parameter(f"{why}: pass what get returned as base")
        return None

    async def update(
        self,
        key: str,
        change: Change,
        *,
        initial: Any = None,
        if_exists: bool = False,
        ttl: Duration | None = None,
        expires: Moment | None = None,
        timeout: Duration | None = None,
    ) -> Document:
        """Calls `change` with the value, or with `initial` if there is none, and writes what it returns.

        If another write comes first, `change` is called again, so it must not have side effects.
        """
        with self._cluster.call(timeout) as call:
            start = self._initial if initial is None else self._model.write(initial, "initial")

            async def edit(old: str | None, _: View | None) -> tuple[str | None, str]:
                return self._model.edit(old, await self._changed(call, change, old and self._model.read(old)))

            return await self._update(call, key, edit, start, if_exists, expiry_header(ttl, expires))

    async def _update(
        self, call: Call, key: str, edit: _Edit, initial: str | None, if_exists: bool, expiry: dict[str, str]
    ) -> Document:
        await self._declaration.ensure(call, writes=True)
        async with self._cluster.turn(call, self._path_and_sort(key)):
            lost_ms = 0
            while True:
                item = await self._read(call, key, lost_ms)
                if if_exists and not item["siblings"]:
                    raise not_found(key)
                view = view_of(item, self._model) if item["siblings"] else None
                old = view.json if view else initial
                shown, text = await edit(old, view)
                headers, body = _save(text, old, shown)
                headers |= ENVELOPE | context_header(item["context"]) | expiry
                # With `rebase`, the node responds with 412 if it has a version that the read has not seen.
                query = {**_AS_DOCUMENT, "rebase": "true", "lostFor": lost_ms, "only": view and view.only}
                reply = await self._write(call, "PUT", key, headers, body, query=query, expected=(200, 412))
                if reply.response.status == 200:
                    return await self._found(reply.json())
                lost_ms = self._lost_race(call)

    @overload
    async def patch(
        self,
        key: str,
        fields: Mapping[str, Any] | None = None,
        *,
        returning: Literal[True] = True,
        **options: Unpack[PatchOptions],
    ) -> Document: ...

    @overload
    async def patch(
        self, key: str, fields: Mapping[str, Any] | None = None, *, returning: bool, **options: Unpack[PatchOptions]
    ) -> Document | None: ...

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
        ttl: Duration | None = None,
        expires: Moment | None = None,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
        returning: bool = True,
    ) -> Document | None:
        """Changes a part of the document in one request. A missing key counts as `initial`, or else as `{}`.

        Pass either `fields`, a JSON Merge Patch in which None removes a field, or operations by JSON Pointer.
        `increment` needs the merge rule "sum" at its path, and `add` and `remove` need the rule "set".
        With `returning=False`, the call returns None, which saves sending and parsing the whole document.
        """
        patch = patch_of(fields, set=set, rename=rename, increment=increment, add=add, remove=remove)
        model, initial, expiry, view = self._model, self._initial, expiry_header(ttl, expires), None
        with self._cluster.call(timeout) as call:
            if isinstance(model, Model):
                await self._declaration.ensure(call, writes=True)
                # As an update, the patch stores exactly what the model has checked. But only a node can tell a repeat.
                if idempotency_key is None and await self._declaration.has_rules(call, patch.rules()):
                    with suppress(_Resolves):
                        updated = await self._patch_as_update(call, key, patch, if_exists, expiry)
                        return updated if returning else None
                view = await self._view(call, key)
                if view is None and if_exists:
                    raise not_found(key)
                with maybe_repeated(idempotency_key):
                    first, sent, initial = two_steps(model, view.json if view else None, initial, patch)
                if first is not None and view is None and fields is not None:
                    await self._patch_as_update(call, key, patch, False, expiry, may_resolve=False)
                elif first is not None:
                    await self._store_defaults(call, key, patch, None if view else first)
                patch = sent
            headers, body = patch.encode(initial)
            headers |= ENVELOPE | expiry | ({} if returning else {"Prefer": "return=minimal"})
            # A merge patch has no place for the initial value, so an update creates the document in that case.
            if if_exists or (fields is not None and initial not in (None, "{}")):
                headers["If-Match"] = "*"
            query = {**_AS_DOCUMENT, "only": view and view.only}
            reply = await self._write(
                call,
                "PATCH",
                key,
                headers,
                body,
                query=query,
                idempotency_key=idempotency_key,
                expected=(200, 204, 412),
            )
            if reply.response.status != 412:
                return await self._found(reply.json()) if returning else None
            if if_exists:
                raise not_found(key)
            created = await self._patch_as_update(call, key, patch, False, expiry, may_resolve=False)
            return created if returning else None

    async def _patch_as_update(
        self, call: Call, key: str, patch: Patch, if_exists: bool, expiry: dict[str, str], may_resolve: bool = True
    ) -> Document:
        model = self._model

        async def edit(old: str | None, view: View | None) -> tuple[str | None, str]:
            if may_resolve and view and any(patch.may_assign(each.path) for each in view.conflicts):
                raise _Resolves
            if not isinstance(model, Model):
                return old, dumps(patch.applied(old and loads(old)))
            result = Patched(model, old or "{}", patch)
            return result.shown, result.text

        return await self._update(call, key, edit, self._initial or model.defaults() or "{}", if_exists, expiry)

    async def _view(self, call: Call, key: str) -> View | None:
        """What the model shows of the document before a write. Without a model, there is no need to read it."""
        if not isinstance(self._model, Model):
            return None
        await self._declaration.ensure(call, writes=True)
        item = await self._read(call, key)
        return view_of(item, self._model) if item["siblings"] else None

    async def _store_defaults(self, call: Call, key: str, patch: Patch, initial: str | None = None) -> None:
        """A node patches what is stored, so an increment of a field with a default would start from 0."""

        async def edit(old: str | None, _: View | None) -> tuple[str | None, str]:
            shown = self._model.shown(patch.after_renames(old or "{}"))
            return shown, shown

        with suppress_missing():
            await self._update(call, key, edit, initial, initial is None, {})
        call.may_have_written = initial is not None

    async def touch(self, key: str, ttl: Duration, *, timeout: Duration | None = None) -> bool:
        """Gives the document a new time to live, or none with 0. Returns whether there was one."""
        with self._cluster.call(timeout) as call:
            view = await self._view(call, key)
            query = {**_AS_DOCUMENT, "touch": "true", "only": view and view.only}
            reply = await self._write(call, "PATCH", key, ENVELOPE | expiry_header(ttl), query=query)
            return bool(reply.json()["siblings"])

    async def decide(
        self,
        key: str,
        values: Mapping[str, Any] | None = None,
        *,
        remove: Iterable[str] = (),
        context: str | OMITTED | None = OMITTED,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> Document | None:
        """Resolves conflicts, with a value for each path. It removes the paths in `remove`; "" deletes the document.

        With the `context` of a read, it resolves only the conflicting values that this read has seen.
        """
        if isinstance(remove, str) or not isinstance(values, Mapping | None):
            raise bad_parameter('decide takes a dict such as {"/title": "Rome"}, and in remove a list of paths')
        choices = [[path, value] for path, value in (values or {}).items()] + [[path] for path in remove]
        if context is None:
            raise bad_parameter("the read found no document, so it has shown no conflict to resolve")
        with self._cluster.call(timeout) as call:
            context, only = split_context(context)
            whole = None
            if only is not None or isinstance(self._model, Model):
                await self._declaration.ensure(call, writes=True)
                now = await self._read(call, key)
                view = view_of(now, self._model) if now["siblings"] else None
                is_refused = only is not None or (context is OMITTED and view is not None and view.only is not None)
                if is_refused and not (choices == [[""]] and deletes_in(now)):
                    context = now["context"] if context is OMITTED else context
                    whole = self._whole_in(choices, now, view)
                    # A concurrent delete is a conflict that the nodes know of, and only a decision ends it.
                    if deletes_in(now):
                        choices, whole = [["", loads(whole)]], None
                elif view is not None and isinstance(self._model, Model):
                    choices = decided(self._model, view.json, conflicts_in(now), choices)
            method, kind = ("PATCH", "application/vnd.kvorum.decision+json") if whole is None else ("PUT", _JSON_TYPE)
            headers = {"Content-Type": kind, **ENVELOPE} | ({} if context is OMITTED else context_header(context))
            body = (whole or dumps(choices, "the decision")).encode()
            reply = await self._write(
                call, method, key, headers, body, query=_AS_DOCUMENT, idempotency_key=idempotency_key
            )
            item = reply.json()
            return await self._found(item) if item["siblings"] else None

    def _whole_in(self, choices: list[list[Any]], item: Json, view: View | None) -> str:
        """The JSON that replaces all versions whose merge the model refuses. It keeps unknown fields."""
        match choices:
            case [["", value]]:
                for version in versions_in(item).values():
                    if loads(version) == value and self._model.accepts(version):
                        return version
                return self._model.edit(view.json if view else None, value)[1]
        raise bad_parameter('the model refuses the merged value, so the only conflict is at "", and it needs a value')

    async def delete(
        self,
        key: str,
        *,
        context: str | None = "current",
        purge: bool = False,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> None:
        """Deletes the current versions, or only those that the `context` of a read covers. None covers nothing.

        With `purge`, it also erases the history of the key, on every node.
        """
        with self._cluster.call(timeout) as call:
            await self._delete(call, key, split_context(context)[0], purge, idempotency_key)

    def _stored_in(self, item: Json) -> str:
        return view_of(item, self._model).json

    def _encode(self, value: Any) -> tuple[dict[str, str], bytes]:
        return _save(self._model.write(value), None, None)

    async def _found(self, item: Json) -> Document:
        if not item["siblings"]:
            # Only the response to a write gets here: that of a retry shows the key as it is now.
            raise KvorumError("not-found", f"the write was applied, but {item['key']!r} has been deleted since")
        view = view_of(item, self._model)
        value = self._model.read(view.json) if isinstance(self._model, Model) else item["merged"]
        context = context_with(item.get("context") or "", view.only)
        if len(item["siblings"]) > 1 and not view.conflicts:
            await self._write_back(item["key"], item.get("sort"), context)
        return Document(item["key"], item.get("sort"), value, context, view.json, view.conflicts, **extras_in(item))

    async def _write_back(self, key: str, sort: str | None, context: str) -> None:
        """Has the versions of a read stored as one, so that what one has removed is gone. The token may forbid that."""
        versions, now = context[_READ_NAME_LENGTH:], time.monotonic()
        if now < self._written_back.get(versions, 0.0):
            return
        if len(self._written_back) >= _WRITTEN_BACK_MAX:
            self._written_back.clear()
        self._written_back[versions] = now + _WRITE_BACK_AGAIN
        path = f"/v1/kv/{self._bucket}/{segment_of(key, 'the key')}"
        query = {"sort": sort, "r": self._r, "w": self._w, "touch": "true", **_AS_DOCUMENT}
        with suppress(KvorumError), self._cluster.call(_WRITE_BACK_TIMEOUT, is_next_step=True) as call:
            request = Request("PATCH", path, query, context_header(context), expected=(200, 204), writes=True)
            await self._cluster.request(call, request)


def _save(value: str, base: str | None, shown: str | None) -> tuple[dict[str, str], bytes]:
    """With the value that was read, a node can tell what the writer has changed, even if it has lost that version."""
    if base is None:
        return {"Content-Type": _JSON_TYPE}, value.encode()
    derived = "" if shown == base else f',"shown":{shown}'
    return {"Content-Type": "application/vnd.kvorum.save+json"}, f'{{"base":{base}{derived},"value":{value}}}'.encode()
