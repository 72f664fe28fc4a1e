"""Finds, replaces and compares the parts of a JSON value."""

from collections.abc import Hashable, Iterable
from typing import Any

type Steps = tuple[str | int, ...]
"""A path: the name of each field, and the index of each element of a list."""

MISSING = sentinel("MISSING")


def pointer_of(steps: Iterable[object]) -> str:
    return "".join("/" + str(step).replace("~", "~0").replace("/", "~1") for step in steps)


def names_of(pointer: str) -> list[str]:
    return [name.replace("~1", "/").replace("~0", "~") for name in pointer.split("/")[1:]]


def overlap(one: Steps, other: Steps) -> bool:
    """Whether the paths are equal, or one lies inside the other."""
    return one[: len(other)] == other[: len(one)]


def part_at(value: Any, steps: Steps) -> Any:
    for step in steps:
        if isinstance(value, dict):
            value = value.get(step, MISSING)
        elif isinstance(value, list) and isinstance(step, int) and step < len(value):
            value = value[step]
        else:
            return MISSING
    return value


def with_part(value: Any, steps: Steps, part: Any) -> Any:
    """A copy with `part` at the path, and with the objects that lead there. MISSING removes what is at the path."""
    if not steps:
        return part
    inner = with_part(part_at(value, steps[:1]), steps[1:], part)
    if isinstance(value, list) and isinstance(at := steps[0], int):
        return [*value[:at], *([] if inner is MISSING else [inner]), *value[at + 1 :]]
    if inner is MISSING:
        return {name: each for name, each in value.items() if name != steps[0]} if isinstance(value, dict) else value
    return (value if isinstance(value, dict) else {}) | {steps[0]: inner}


def frozen(value: Any) -> Hashable:
    """The results for two values are equal if their JSON is, which Python's `True == 1` would not give."""
    if isinstance(value, dict):
        return frozendict({name: frozen(part) for name, part in value.items()})
    if isinstance(value, list):
        return tuple(map(frozen, value))
    return (bool, value) if isinstance(value, bool) else value
