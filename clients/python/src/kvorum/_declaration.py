"""What a program declares where it opens a bucket. The first call adds what the bucket lacks, and removes nothing."""

from typing import Any

from ._cluster import Call, Cluster, Request
from ._errors import KvorumError, bad_parameter
from ._json import dumps, loads
from ._paths import names_of

_PARTS = ("merge", "indexes")
ANY_INDEX = ""
"""Stands for the index of a query that names none."""


class Declaration:
    def __init__(self, cluster: Cluster, bucket: str, declared: str) -> None:
        """`bucket` is encoded for a path, and `declared` is JSON in the format of a bucket's settings."""
        self._cluster = cluster
        self._bucket = bucket
        self._declared: dict[str, Any] = loads(declared)
        self._settings: dict[str, Any] | None = None

    async def ensure(self, call: Call, *, writes: bool = False, index: str | None = None) -> None:
        """Returns once the bucket has what the call needs: a write the rules and unique indexes, a query its index."""
        if not self._declared or self._is_ready(writes, index):
            return
        async with self._cluster.turn(call, self):
            if self._is_ready(writes, index):
                return
            self._settings = settings = await self._add_missing(call)
        if obstacle := self._obstacle(settings, writes, index):
            raise obstacle

    def forget(self) -> None:
        self._settings = None

    def _is_ready(self, writes: bool, index: str | None) -> bool:
        settings = self._settings
        return settings is not None and self._obstacle(settings, writes, index) is None

    async def _add_missing(self, call: Call) -> dict[str, Any]:
        path = f"/v1/buckets/{self._bucket}"
        settings = (await self._cluster.request(call, Request("GET", path, is_timed=False))).json()
        if missing := self._missing(settings):
            change = Request("PATCH", path, body=dumps(missing).encode(), is_timed=False)
            try:
                settings = (await self._cluster.request(call, change)).json()
            except KvorumError as error:
                # Without the permission, `_obstacle` refuses the calls that need what is missing.
                if error.code != "forbidden":
                    error.message = f"cannot add {dumps(missing)} to the bucket {self._bucket}: {error.message}"
                    raise
        return settings

    async def disputes(self, call: Call) -> dict[str, str]:
        """The paths for which the bucket applies another rule than the declared one, each with a text that says so."""
        if self._settings is None or not self._disputes(self._settings):
            return {}
        # An operator may have given the bucket the declared rule since.
        return self._disputes(await self._refresh(call))

    async def has_rules(self, call: Call, needed: list[tuple[str, str]]) -> bool:
        """Whether the bucket certainly has each rule at its path. If not, a node must judge a patch that needs them."""
        if needed and (self._settings is None or not _has_rules(self._settings, needed)):
            await self._refresh(call)
        return not needed or _has_rules(self._settings or {}, needed)

    async def paths_of(self, call: Call, index: str) -> list[str]:
        """Empty for an unknown index, which the query itself reports."""
        declared = self._declared.get("indexes", {}).get(index)
        setting = declared or (await self._refresh(call)).get("indexes", {}).get(index, {})
        return list(setting.get("paths", []))

    async def _refresh(self, call: Call) -> dict[str, Any]:
        request = Request("GET", f"/v1/buckets/{self._bucket}", is_timed=False)
        self._settings = settings = (await self._cluster.request(call, request)).json()
        return settings

    def _disputes(self, settings: dict[str, Any]) -> dict[str, str]:
        disputes = {}
        for pointer, rule in self._declared.get("merge", {}).items():
            declared = f"the bucket {self._bucket} is declared with the rule {rule} for {pointer}"
            if (actual := settings.get("merge", {}).get(pointer, rule)) != rule:
                disputes[pointer] = f"{declared}, but its rule {actual} applies"
            elif settings.get("conflicts") == "lww" and rule not in ("newest", {"whole": "newest"}):
                disputes[pointer] = f"{declared}, but it keeps only the newest write"
        return disputes

    def _missing(self, settings: dict[str, Any]) -> dict[str, Any]:
        missing = {}
        for name, declared in self._declared.items():
            if name in _PARTS:
                if parts := {key: part for key, part in declared.items() if key not in settings.get(name, {})}:
                    missing[name] = parts
            elif settings.get(name) != declared:
                missing[name] = declared
        return missing

    def _obstacle(self, settings: dict[str, Any], writes: bool, index: str | None) -> KvorumError | None:
        missing = self._missing(settings)
        lacks_kind = "consistency" in missing or "ordered" in missing
        if lacks_kind or (writes and "merge" in missing):
            return self._forbidden(missing)
        for name, setting in self._declared.get("indexes", {}).items():
            is_decisive = name == index or (writes and setting.get("unique"))
            if (is_decisive or index == ANY_INDEX) and name in missing.get("indexes", {}):
                return self._forbidden(missing)
            # Which indexes a bucket has changes no result of a query that names none, unless it searches for words.
            if is_decisive or (index == ANY_INDEX and "words" in setting):
                declared, actual = _shape_of(setting), _shape_of(settings["indexes"][name])
                if declared != actual:
                    return bad_parameter(f"the index {name} is declared with the paths {declared}, but has {actual}")
        return None

    def _forbidden(self, missing: dict[str, Any]) -> KvorumError:
        why = "adding that takes a token with the configure permission"
        return KvorumError("forbidden", f"the bucket {self._bucket} lacks {dumps(missing)}: {why}")


def _has_rules(settings: dict[str, Any], needed: list[tuple[str, str]]) -> bool:
    if settings.get("conflicts") == "lww" or settings.get("changes") == "off":
        return False
    rules = [(names_of(pointer), rule) for pointer, rule in settings.get("merge", {}).items()]
    for pointer, wanted in needed:
        path = names_of(pointer)
        along = [
            (names, rule) for names, rule in rules if all(a in ("*", b) for a, b in zip(names, path, strict=False))
        ]
        if any(len(names) < len(path) and "whole" in rule for names, rule in along):
            return False
        # Of the rules that match, the one that has a name where the others have `*` applies.
        here = [([name == "*" for name in names], rule) for names, rule in along if len(names) == len(path)]
        if not here or min(here, key=lambda each: each[0])[1] != wanted:
            return False
    return True


def _shape_of(index: dict[str, Any]) -> str:
    notes = [f"words {dumps(index['words'])}"] if "words" in index else []
    notes += [flag for flag in ("local", "unique") if index.get(flag)]
    return dumps(index.get("paths", [])) + (f" ({', '.join(notes)})" if notes else "")
