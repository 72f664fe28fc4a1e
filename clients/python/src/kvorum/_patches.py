"""A patch: its body, and what a node makes of a value with it."""

import decimal
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from decimal import Decimal
from itertools import combinations
from typing import Any, TypedDict

from ._arguments import Duration, Moment
from ._errors import ValidationError, bad_parameter
from ._json import Json, dumps, loads
from ._paths import MISSING, Steps, frozen, names_of, overlap, part_at, pointer_of, with_part

# A node applies the operations in this order, after the renames.
_VERBS = ("set", "increment", "remove", "add")
_RULES = {"increment": "sum", "remove": "set", "add": "set"}
_EXACT = decimal.Context(prec=decimal.MAX_PREC)


@dataclass(frozen=True)
class Patch:
    """It has either the `fields` of a JSON Merge Patch, or `operations`: for each verb, the arguments by path."""

    fields: Mapping[Any, Any] | None
    operations: Json

    def __iter__(self) -> Iterator[tuple[str, str, Any]]:
        """Yields the verb, the path and the argument of each operation."""
        for verb in _VERBS:
            for pointer, argument in self.operations.get(verb, {}).items():
                yield verb, pointer, argument

    def rules(self) -> list[tuple[str, str]]:
        """The paths at which a document needs a merge rule, each with that rule."""
        return [(pointer, _RULES[verb]) for verb, pointer, _ in self if verb in _RULES]

    def may_assign(self, pointer: str) -> bool:
        """Whether the patch assigns or removes something in the top-level field to which the path belongs."""
        assigned = [[name] for name in self.fields or {}] + [names_of(each) for each in self.operations.get("set", {})]
        names = names_of(pointer)
        return any(not names or not each or names[0] == each[0] or not isinstance(each[0], str) for each in assigned)

    def encode(self, initial: str | None) -> tuple[dict[str, str], bytes]:
        """The headers and the body of the request. A merge patch has no place for `initial`."""
        kind, body = "merge-patch", self.fields
        if body is None:
            kind, body = "vnd.kvorum.patch", self.operations | ({} if initial is None else {"initial": loads(initial)})
        return {"Content-Type": f"application/{kind}+json"}, dumps(body, "the patch").encode()

    def after_renames(self, stored: str) -> str:
        """A model must see a value after the renames, or its default for a new name would be in their way."""
        if "rename" not in self.operations:
            return stored
        try:
            value = loads(stored)
        except ValueError:
            return stored
        return stored if (renamed := self._renamed(value)) is value else dumps(renamed)

    def _renamed(self, value: Any) -> Any:
        for pointer, target in self.operations.get("rename", {}).items():
            source, steps = tuple(names_of(pointer)), tuple(names_of(target))
            if any(isinstance(part_at(value, path[:at]), list) for path in (source, steps) for at in range(len(path))):
                raise _unpatchable(pointer, "only fields of objects can be renamed")
            moved, there = part_at(value, source), part_at(value, steps)
            if moved is MISSING:
                continue
            if there not in (MISSING, None) and moved is not None and frozen(there) != frozen(moved):
                raise _unpatchable(pointer, f"{target!r} has another value already; remove one of the two")
            kept = there if moved is None and there is not MISSING else moved
            value = with_part(with_part(value, source, MISSING), steps_in(value, target), kept)
        return value

    def applied(self, value: Any) -> Any:
        if self.fields is not None:
            return merged(value, self.fields)
        value = self._renamed(value)
        for verb, pointer, argument in self:
            value = operated(value, steps_in(value, pointer), verb, argument)
        return value


class PatchOptions(TypedDict, total=False):
    """The keywords that both signatures of a document's `patch` have."""

    set: Mapping[str, Any] | None
    rename: Mapping[str, str] | None
    increment: Mapping[str, float] | None
    add: Mapping[str, list[Any]] | None
    remove: Mapping[str, list[Any]] | None
    if_exists: bool
    ttl: Duration | None
    expires: Moment | None
    idempotency_key: str | None
    timeout: Duration | None


def patch_of(fields: object, **given: object) -> Patch:
    operations: Json = {verb: paths for verb, paths in given.items() if paths is not None}
    if fields is not None and operations:
        why = "patch takes either a dict of fields, or operations"
        raise bad_parameter(f'{why}: beside {next(iter(operations))}, assign a field with set={{"/note": "…"}}')
    if not isinstance(fields, Mapping) and not operations:
        raise bad_parameter(
            "patch takes either a dict of fields, or the operations set, rename, increment, add and remove"
        )
    if isinstance(fields, Mapping):
        for verb in ("rename", *_VERBS):
            if isinstance(paths := fields.get(verb), Mapping) and any(str(each).startswith("/") for each in paths):
                why = f'this patch would store a field with the name "{verb}"'
                raise bad_parameter(f"{why}: pass an operation as a keyword argument, as in patch(key, {verb}={{…}})")
        return Patch(dict(fields), {})
    for verb, paths in operations.items():
        if not isinstance(paths, Mapping):
            raise bad_parameter(f'{verb} takes a dict with paths such as "/stock", not a {type(paths).__name__}')
        for pointer in paths:
            if not isinstance(pointer, str) or pointer[:1] not in ("", "/") or "*" in names_of(pointer):
                raise bad_parameter(f'{verb} at {pointer!r}: a path is a JSON Pointer such as "/stock", without "*"')
    if renames := operations.get("rename"):
        paths = [*renames, *renames.values()]
        if not all(isinstance(path, str) and path.startswith("/") for path in paths):
            raise bad_parameter('rename takes JSON Pointers, as in {"/assignee": "/owner"}')
        if any(overlap(tuple(names_of(a)), tuple(names_of(b))) for a, b in combinations(paths, 2)):
            raise bad_parameter("rename has a path twice, or with a path inside it: use two patches")
    return Patch(None, {verb: dict(paths) for verb, paths in operations.items()})


def merged(target: Any, patch: Any) -> Any:
    """Applies a JSON Merge Patch (RFC 7396)."""
    if not isinstance(patch, Mapping):
        return patch
    result = dict(target) if isinstance(target, dict) else {}
    for name, part in patch.items():
        if part is None:
            result.pop(name, None)
        else:
            result[name] = merged(result.get(name), part)
    return result


def steps_in(value: Any, pointer: str) -> Steps:
    """The path, with the index of each element that it names by its ID, as `/lines/sku=pen` does."""
    steps: Steps = ()
    for name in names_of(pointer):
        step = _place_of(name, value) if isinstance(value, list) else name
        if step is None or not (value is MISSING or isinstance(value, dict | list)):
            found = f"a list without the element {name!r}" if step is None else "not an object"
            raise _unpatchable(pointer, f"{pointer_of(steps) or 'the value'} is {found}")
        steps, value = (*steps, step), part_at(value, (step,))
    return steps


def _place_of(name: str, elements: list[Any]) -> int | None:
    if name.isdecimal():
        return int(name) if int(name) < len(elements) else None
    field, _, wanted = name.partition("=")
    # An ID is written as JSON, but a string has its quotes only if it looks like another value.
    with suppress(ValueError):
        wanted = loads(wanted)
    ids = (frozen(part_at(each, (field,))) for each in elements)
    return next((at for at, each in enumerate(ids) if each == frozen(wanted)), None)


def operated(value: Any, steps: Steps, verb: str, argument: Any) -> Any:
    if verb == "set":
        return with_part(value, steps, argument)
    old = part_at(value, steps)
    if verb == "increment":
        old = 0 if old is MISSING else old
        if isinstance(old, bool) or not isinstance(old, int | float):
            hint = ": a Decimal is stored as a string, so change it with update" if isinstance(old, str) else ""
            raise _unpatchable(pointer_of(steps), f"it is not a number{hint}")
        # A node adds decimals, so 0.1 and 0.2 give 0.3.
        return with_part(value, steps, loads(str(_EXACT.add(Decimal(dumps(old)), Decimal(dumps(argument))))))
    if old is not MISSING and not isinstance(old, list):
        raise _unpatchable(pointer_of(steps), "it is not a list")
    named = {frozen(each): each for each in argument}
    if verb == "remove":
        return value if old is MISSING else with_part(value, steps, [each for each in old if frozen(each) not in named])
    elements = [] if old is MISSING else old
    present = set(map(frozen, elements))
    return with_part(value, steps, elements + [each for name, each in named.items() if name not in present])


def _unpatchable(pointer: str, why: str) -> ValidationError:
    return ValidationError("unpatchable", f"the operation at {pointer!r} is not possible: {why}")
