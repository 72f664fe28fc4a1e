"""Changes all items that match, as a series of steps in each of which a node reads a page and writes its matches.

Only the client knows the program's model. So with one, a step first only lists its matches, and the client sends back
those that it has checked.
"""

import copy
import uuid
from abc import abstractmethod
from collections import deque
from collections.abc import Callable, Generator, Mapping
from contextlib import contextmanager, suppress
from typing import Any

from ._arguments import Duration
from ._cluster import Call
from ._errors import KvorumError, bad_parameter, error_of
from ._json import Json, dumps, loads
from ._model_patches import two_steps
from ._models import Model
from ._patches import Patch, patch_of
from ._queries import Query, Queryable, Where
from ._results import BulkResult

type OnProgress = Callable[[BulkResult], Any]

_LISTED_MAX = 256
_FAILURES_MAX = 100
_WRITES_AT_ONCE = 8
# The errors that lie in one item. Any other would hit the next item too, and so ends the change.
_OF_ITEM = ("bad-value", "unpatchable", "too-large", "not-unique", "siblings")


class _Progress:
    def __init__(self) -> None:
        self.totals = BulkResult(examined=0, matched=0, changed=0)
        self._failed = 0
        self._failures: list[tuple[str, str | None, KvorumError]] = []

    def add(self, step: Json) -> None:
        for name in ("examined", "matched", "changed"):
            self.totals[name] += step.get(name, 0)
        self._failed += step.get("failed", 0)
        for each in step.get("failures", ())[: _FAILURES_MAX - len(self._failures)]:
            self._failures.append((each["key"], each.get("sort"), error_of(each["code"], each["detail"])))

    @contextmanager
    def item(self, item: Json) -> Generator[None]:
        """Notes the failure of one item, and goes on."""
        try:
            yield
        except KvorumError as error:
            if error.code not in _OF_ITEM:
                raise
            self.add({"matched": 1, "failed": 1, "failures": [item | {"code": error.code, "detail": error.message}]})

    @contextmanager
    def running(self) -> Generator[None]:
        """Raises the failures of items at the end."""
        try:
            yield
            if self._failures:
                key, _, first = self._failures[0]
                matched, changed = self.totals["matched"], self.totals["changed"]
                counts = f"{self._failed} of {matched} items failed, and {changed} were changed"
                raise error_of(first.code, f"{counts}; see `failed`. {key!r}: {first.message}")
        except KvorumError as error:
            error.failed = self._failures
            if self.totals["changed"] or any(each.code == "outcome-unknown" for *_, each in self._failures):
                error.effect = "unknown"
            raise


class Changeable[Found](Queryable[Found]):
    @abstractmethod
    def _stored_in(self, item: Json) -> str:
        """The JSON that a listed item shows."""

    @abstractmethod
    async def _store_defaults(self, call: Call, key: str, patch: Patch) -> None:
        """Stores what the model shows of an item after the patch's renames, unless the item has been deleted."""

    async def patch_where(
        self,
        fields: Mapping[str, Any] | None = None,
        *,
        where: Where | None = None,
        search: str | None = None,
        prefix: str | None = None,
        all: bool = False,
        scan: bool = False,
        set: Mapping[str, Any] | None = None,
        rename: Mapping[str, str] | None = None,
        increment: Mapping[str, float] | None = None,
        add: Mapping[str, list[Any]] | None = None,
        remove: Mapping[str, list[Any]] | None = None,
        dry_run: bool = False,
        on_progress: OnProgress | None = None,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> BulkResult:
        """Applies a patch, as `patch` takes it, once to each item that matches. `timeout` applies to each step.

        Without `where`, `search` or `prefix`, it needs `all`. If an item fails, the others are still patched, and an
        error at the end lists it in `failed`. With the same `idempotency_key`, the call can be repeated for 30 days.
        """
        patch = patch_of(fields, set=set, rename=rename, increment=increment, add=add, remove=remove)
        body = {"where": where, "search": search, "all": all, "scan": scan} | self._body_of(patch)
        return await self._change(prefix, body, patch, dry_run, on_progress, idempotency_key, timeout)

    async def delete_where(
        self,
        *,
        where: Where | None = None,
        search: str | None = None,
        prefix: str | None = None,
        all: bool = False,
        scan: bool = False,
        purge: bool = False,
        dry_run: bool = False,
        on_progress: OnProgress | None = None,
        idempotency_key: str | None = None,
        timeout: Duration | None = None,
    ) -> BulkResult:
        """Deletes each item that matches, with the options of `patch_where`. `purge` also erases their history."""
        body = {"where": where, "search": search, "all": all, "scan": scan, "purge": purge}
        return await self._change(prefix, body, None, dry_run, on_progress, idempotency_key, timeout)

    async def backfill(
        self, *, prefix: str | None = None, on_progress: OnProgress | None = None, timeout: Duration | None = None
    ) -> BulkResult:
        """Stores the model's defaults, and the result of `migrate`, in every item that lacks them."""
        if not isinstance(self._model, Model):
            raise bad_parameter("backfill stores the defaults and migrations of a model: open the bucket with one")
        query, progress, cursor = Query(self, prefix, {}), _Progress(), None
        with progress.running():
            while True:
                call = self._cluster.call(timeout, is_next_step=cursor is not None)
                page = await query.ask(call, "", {"limit": _LISTED_MAX, "cursor": cursor})
                lacking = []
                for item in page["entries"]:
                    with progress.item(names := _names_in(item)):
                        self._model.read(stored := self._stored_in(item))
                        if self._model.shown(stored) != stored:
                            lacking.append(names)
                await self._complete_all(lacking, progress, timeout)
                progress.add({"examined": len(page["entries"])})
                await self._report(on_progress, progress)
                if (cursor := page["cursor"]) is None:
                    break
        return progress.totals

    async def _change(
        self,
        prefix: str | None,
        body: Json,
        patch: Patch | None,
        dry_run: bool,
        on_progress: OnProgress | None,
        idempotency_key: str | None,
        timeout: Duration | None,
    ) -> BulkResult:
        # A node recognizes a repeated first step by `runId`. A dry run must not use up the real one's idempotency key.
        names = {"runId": uuid.uuid4().hex, "idempotencyKey": None if dry_run else idempotency_key}
        query, progress, cursor = Query(self, prefix, body | names), _Progress(), None
        below = "/delete" if patch is None else "/patch"
        call = self._cluster.call(timeout)
        await self._declaration.ensure(call, writes=True)
        await query.prepare(call)
        is_unsure = query.model is not None and not query.model.is_certain
        is_checked = not dry_run and (is_unsure or (patch is not None and isinstance(self._model, Model)))
        step: Json = {"dryRun": True, "limit": _LISTED_MAX} if is_checked else {"dryRun": dry_run}
        with progress.running():
            while True:
                with self._cluster.call(timeout, is_next_step=True) as call:
                    page = await query.ask(call, below, step | {"cursor": cursor})
                # The node has counted the items that it lists, and counts them again when it writes them.
                progress.add(page | {"matched": page["failed"]} if is_checked else page)
                listed = await self._checked(page.get("entries", []), patch, progress, timeout) if is_checked else {}
                for more, items in listed.items():
                    while items:
                        with self._cluster.call(timeout, is_next_step=True) as call:
                            done = await query.ask(call, below, loads(more) | {"run": page["run"], "items": items})
                        progress.add(done)
                        del items[: done["done"]]
                await self._report(on_progress, progress)
                if (cursor := page["cursor"]) is None:
                    break
        return progress.totals

    async def _checked(
        self, items: list[Json], patch: Patch | None, progress: _Progress, timeout: Duration | None
    ) -> dict[str, list[Json]]:
        """The names of the items by the JSON to send with them, because the model may adapt the patch to each item."""
        if patch is None or not isinstance(self._model, Model):
            return {"{}": items}
        listed: dict[str, list[Json]] = {}
        for item in items:
            with progress.item(names := _names_in(item)):
                steps = two_steps(self._model, self._stored_in(item), None, patch)
                if steps.first is not None:
                    await self._complete(item, patch, timeout)
                listed.setdefault(dumps(self._body_of(steps.patch)), []).append(names)
        return listed

    async def _complete_all(self, items: list[Json], progress: _Progress, timeout: Duration | None) -> None:
        """Writes several items at once. Only the caller counts them, because the workers may be threads."""
        io, waiting = self._cluster.io, deque(items)
        outcomes: list[tuple[Json, Exception | None]] = []
        ended = io.semaphore(0)

        async def work() -> None:
            # `popleft` raises an IndexError when the items have run out.
            with suppress(IndexError):
                while item := waiting.popleft():
                    try:
                        await self._complete(item, Patch(None, {}), timeout)
                        outcomes.append((item, None))
                    except Exception as error:
                        outcomes.append((item, error))
                        if not (isinstance(error, KvorumError) and error.code in _OF_ITEM):
                            waiting.clear()
            ended.release()

        workers = min(len(items), _WRITES_AT_ONCE)
        try:
            for _ in range(workers):
                io.start(work())
            while workers > 0:
                workers -= await ended.acquire(1)
        finally:
            waiting.clear()
        written = sum(error is None for _, error in outcomes)
        progress.add({"matched": written, "changed": written})
        for item, error in outcomes:
            with progress.item(item):
                if error is not None:
                    raise error

    async def _complete(self, item: Json, patch: Patch, timeout: Duration | None) -> None:
        space = copy.copy(self)
        space._collection = item["key"] if item.get("sort") else None
        with self._cluster.call(timeout, is_next_step=True) as call:
            await space._store_defaults(call, item.get("sort") or item["key"], patch)

    def _body_of(self, patch: Patch) -> Json:
        given = patch.operations if patch.fields is None else dict(patch.fields)
        return {"patch": self._model.jsonable(given), "mergePatch": patch.fields is not None}

    async def _report(self, on_progress: OnProgress | None, progress: _Progress) -> None:
        if on_progress is not None:
            await self._cluster.io.result(on_progress(progress.totals.copy()))


def _names_in(item: Json) -> Json:
    return {name: item[name] for name in ("key", "sort") if name in item}
