"""The conflicts of a merged value, which both a read and an error can report."""

from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True)
class Candidate:
    """One of the conflicting values at a path."""

    value: Any
    deleted: bool
    """The writer has removed the field or the document. `value` is then None."""
    timestamp: int
    """When the value was set, in milliseconds since the Unix epoch."""
    writer: str | None
    """The `name` that its client gave to `connect`."""


@dataclass(frozen=True)
class Conflict:
    """A path that concurrent writers have changed in different ways."""

    path: str
    """A JSON Pointer. The empty path is the whole document."""
    candidates: list[Candidate]
    """Oldest first, except that the one which the document shows comes last."""
    ancestor: Any
    """The value that the writers started from, or None if there was none or it is not known."""


def conflicts_in(item: dict[str, Any]) -> list[Conflict]:
    return [
        Conflict(
            path=each["path"],
            candidates=[
                Candidate(one.get("value"), "value" not in one, one["timestamp"], one.get("writer"))
                for one in each["candidates"]
            ],
            ancestor=each.get("ancestor", {}).get("value"),
        )
        for each in item.get("paths", [])
    ]
