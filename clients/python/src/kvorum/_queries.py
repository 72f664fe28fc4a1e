"""Finds and counts items by their values (docs/guide/queries.md)."""

import time
from collections.abc import AsyncGenerator, Mapping, Sequence
from decimal import MAX_PREC, Context, Decimal
from typing import Any, Never, cast

from ._arguments import Duration, seconds_of, segment_of
from ._cluster import Call, Request
from ._declaration import ANY_INDEX
from ._errors import KvorumError, bad_parameter, error_of
from ._json import Json, dumps, loads
from ._keyspace import Keyspace, check_limit
from ._model_queries import ModelOfQuery, names_in
from ._models import Model
from ._paths import frozen
from ._results import Item

type Where = Mapping[str, Any]

_OF_FILTER = ("where", "search", "orderBy", "fields", "groupBy", "sum")
_PATHS = ("orderBy", "fields", "groupBy", "sum")
_SAMPLES = 16
_EXACT = Context(prec=MAX_PREC)


class Query:
    """The requests of one call. `body` has the names of the HTTP API, and its values may be None."""

    def __init__(self, space: Queryable[Any], prefix: str | None, body: Json) -> None:
        self._space = space
        self._prefix = prefix
        self.body = {name: value for name, value in body.items() if value is not None and value is not False}
        self.body |= {name: False for name in ("start", "end") if body.get(name) is False}
        for name in (each for each in _PATHS if isinstance(self.body.get(each), tuple)):
            self.body[name] = list(self.body[name])
        for name in (each for each in ("where", "equal", "start", "end") if each in self.body):
            self.body[name] = loads(dumps(space._model.indexed(self.body[name]), name))
        self.index: str | None = self.body.get("index")
        self.model: ModelOfQuery | None = None
        self._is_prepared = False

    async def prepare(self, call: Call) -> None:
        """Finds out what the program's model adds at the query's paths."""
        space, body = self._space, self.body
        if self._is_prepared:
            return
        self._is_prepared = True
        await space._declaration.ensure(call, index=ANY_INDEX if self.index is None else self.index)
        if not isinstance(space._model, Model):
            return
        paths = {name: given if isinstance(given := body.get(name), list) else [] for name in _PATHS}
        ordering = [names_in(str(path).removeprefix("-")) for path in paths["orderBy"]]
        others = [names_in(path) for path in paths["groupBy"] + paths["sum"]]
        if self.index is not None:
            columns = [names_in(path) for path in await space._declaration.paths_of(call, self.index)]
            count = len(body.get("equal", ()))
            others += columns[:count]
            ordering += columns[count : count + 1] if self._prefix or "start" in body or "end" in body else []
        model = ModelOfQuery(space._model, body.get("where"), ordering, others)
        if model.json is None:
            return
        if space._model.migrates:
            # A migration may also replace values, and the node would then pass over a document that matches once read.
            page = await self._send(call, "", {"limit": _SAMPLES}, None if self.index else self._prefix)
            model.check(each["siblings"][0]["value"] for each in page["entries"])
        self.model, body["model"] = model, model.json

    @property
    def is_plain(self) -> bool:
        """Whether it only names a range of an index or a collection, which a node reads without parsing any item."""
        return self.model is None and not any(name in self.body for name in _OF_FILTER)

    async def ask(self, call: Call, below: str, more: Json) -> Json:
        await self.prepare(call)
        body = {name: value for name, value in (self.body | more).items() if value is not None or name in self.body}
        page = await self._send(call, below, body, self._prefix)
        if self.model is not None:
            self.model.check(page.get("doubtful", ()))
        return page

    async def _send(self, call: Call, below: str, body: Json, prefix: str | None) -> Json:
        space, is_bulk = self._space, below in ("/patch", "/delete")
        query = {"key": space._collection, "prefix": prefix, "r": space._r}
        if below == "" or is_bulk:
            query |= {"siblings": space._siblings} | ({"w": space._w} if is_bulk else {"cursors": "true"})
        path, headers = f"/v1/queries/{space._bucket}{below}", {"Content-Type": "application/json"}
        writes = is_bulk and not body.get("dryRun")
        request = Request("POST", path, query, headers, dumps(body, "the query").encode(), writes=writes)
        return (await space._cluster.request(call, request)).json()


class Queryable[Found](Keyspace[Found]):
    def find(
        self,
        index: str | None = None,
        *misplaced: Never,
        where: Where | None = None,
        search: str | None = None,
        order_by: Sequence[str] | None = None,
        fields: Sequence[str] | None = None,
        scan: bool = False,
        equal: list[Any] | None = None,
        prefix: str | None = None,
        start: Any = None,
        end: Any = None,
        reverse: bool = False,
        limit: int | None = None,
        cursor: str | None = None,
        timeout: Duration | None = None,
    ) -> AsyncGenerator[Found]:
        """Lists the documents that match `where` and `search`. Kvorum chooses the index, unless you name one.

        `order_by` has paths, with a minus for descending order. With `fields`, each result has only `key`, `sort`,
        `cursor`, and in `value` those parts of the document. `scan` allows reading a whole bucket that no index serves.
        Beside an index, `equal` has values for its first paths, and `prefix`, `start` and `end` apply to the next one.
        """
        _check_index("find", index, misplaced, equal)
        body = {"where": where, "search": search, "orderBy": order_by, "fields": fields, "scan": scan}
        query = Query(
            self, prefix, body | {"index": index, "equal": equal, "start": start, "end": end, "reverse": reverse}
        )

        async def ask(call: Call, page: Json) -> Json:
            await query.prepare(call)
            if index is None or not query.is_plain:
                return await query.ask(call, "", page)
            more = {"reverse": "true" if reverse else None, "siblings": self._siblings, "cursors": "true"}
            return await self._ask_plain(call, query, prefix, page | more)

        async def chosen(item: Json) -> Found:
            return cast(Found, Item(item["key"], item.get("sort"), item["value"], cursor=item["cursor"]))

        return self._results(ask, self._found if fields is None else chosen, limit, cursor, timeout)

    async def count(
        self,
        index: str | None = None,
        *misplaced: Never,
        where: Where | None = None,
        search: str | None = None,
        group_by: Sequence[str] | None = None,
        sum: Sequence[str] | None = None,
        scan: bool = False,
        equal: list[Any] | None = None,
        prefix: str | None = None,
        start: Any = None,
        end: Any = None,
        limit: int | None = None,
        timeout: Duration | None = None,
    ) -> Any:
        """Counts what `find` would list, up to `limit`.

        With `group_by` or `sum`, it returns a list with a dict for each group, in the order of the groups' values, such
        as `{"group": {"status": "open"}, "count": 3, "sum": {"minutes": 90}}`.
        """
        check_limit(limit)
        _check_index("count", index, misplaced, equal)
        body = {"where": where, "search": search, "groupBy": group_by, "sum": sum, "scan": scan}
        query = Query(self, prefix, body | {"index": index, "equal": equal, "start": start, "end": end})
        is_range = index is None and self._collection is not None and equal is None
        count, cursor, groups = 0, None, dict[object, Json]()
        while count != limit and not (is_range and end == ""):
            call = self._cluster.call(timeout, is_next_step=cursor is not None)
            await query.prepare(call)
            more: Json = {"limit": limit and limit - count, "cursor": cursor}
            if query.is_plain and (index is not None or is_range):
                page = await self._ask_plain(call, query, prefix, more | {"count": "true"})
            else:
                page = await query.ask(call, "/count", more)
            count += page["count"]
            for each in page.get("groups", ()):
                _add(groups, each)
            if (cursor := page["cursor"]) is None:
                break
        if group_by is None and sum is None:
            return count
        return sorted(groups.values(), key=lambda each: [_rank(each["group"][path]) for path in group_by or ()])

    async def explain(
        self,
        *,
        where: Where | None = None,
        search: str | None = None,
        order_by: Sequence[str] | None = None,
        prefix: str | None = None,
        scan: bool = False,
        timeout: Duration | None = None,
    ) -> dict[str, Any]:
        """Shows how a query would be run: its `index`, `ranges`, `filter`, `sortsInMemory` and `suggestedIndex`."""
        query = Query(self, prefix, {"where": where, "search": search, "orderBy": order_by, "scan": scan})
        return await query.ask(self._cluster.call(timeout), "/explain", {})

    async def indexes(self, *, wait: Duration | None = None, timeout: Duration | None = None) -> list[dict[str, Any]]:
        """Lists the indexes, each with `name`, `paths`, `ready` and `progress`. `wait` waits until all are ready."""
        deadline = None if wait is None else time.monotonic() + seconds_of(wait, "wait")
        while True:
            call = self._cluster.call(timeout)
            await self._declaration.ensure(call, index=ANY_INDEX)
            reply = await self._cluster.request(call, Request("GET", f"/v1/indexes/{self._bucket}"))
            indexes: list[Json] = reply.json()["indexes"]
            awaited = sorted((each for each in indexes if not each["ready"]), key=lambda it: "duplicates" not in it)
            if deadline is None or not awaited:
                return indexes
            name = awaited[0]["name"]
            if pair := awaited[0].get("duplicates"):
                why = f"{pair[0]} and {pair[1]} had the same values before the unique index {name} was added"
                raise KvorumError("not-unique", f"{why}: change or delete one")
            if (left := deadline - time.monotonic()) <= 0:
                raise error_of("timeout", f"the index {name} is not ready; {awaited[0]['progress']:.0%} is built")
            await self._cluster.io.sleep(min(left, 0.2))

    async def _ask_plain(self, call: Call, query: Query, prefix: str | None, more: Json) -> Json:
        body = query.body
        if query.index is None:
            path, parameters = self._range_of(prefix, body.get("start"), body.get("end"))
        else:
            path = f"/v1/indexes/{self._bucket}/{segment_of(query.index, 'the name of the index')}"
            parameters = {name: dumps(body[name]) for name in ("equal", "start", "end") if name in body}
            parameters |= {"key": self._collection, "prefix": prefix}
        return (await self._cluster.request(call, Request("GET", path, parameters | more | {"r": self._r}))).json()


def _check_index(call: str, index: object, misplaced: tuple[object, ...], equal: object) -> None:
    if misplaced or not isinstance(index, str | None) or not isinstance(equal, list | None):
        examples = f'{call}(where={{"owner": "ada"}}), or with an index {call}("byOwner", equal=["ada"])'
        raise bad_parameter(f"{call} takes the values to find in an option, as in {examples}")
    if index is not None:
        segment_of(index, "the name of the index")


def _add(groups: dict[object, Json], group: Json) -> None:
    """Adds a group of one page to those of the earlier pages. Sums are exact, as on the nodes."""
    known = groups.setdefault(frozen(group["group"]), group)
    if known is not group:
        known["count"] += group["count"]
        for path, number in group.get("sum", {}).items():
            known["sum"][path] = loads(str(_EXACT.add(Decimal(dumps(known["sum"][path])), Decimal(dumps(number)))))


def _rank(value: Any) -> tuple[int, Any]:
    """The order of indexes, in which lists and objects count as null."""
    kind = next((at for at, each in enumerate((bool, int | float, str), 1) if isinstance(value, each)), 0)
    return kind, value if kind else dumps(value)
