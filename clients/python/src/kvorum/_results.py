"""What reads, writes and watches return."""

from dataclasses import dataclass, field
from typing import Any, Literal, TypedDict

from ._conflicts import Conflict
from ._errors import KvorumError
from ._json import Json


def expiry_of(siblings: list[Json]) -> int | None:
    """A key has a value until its last sibling expires."""
    if siblings and all("expires" in sibling for sibling in siblings):
        return int(max(sibling["expires"] for sibling in siblings))
    return None


def kept_expiry(siblings: list[Json]) -> dict[str, str]:
    """The header with which an update expires when the value that it has read would have expired."""
    if (expires := expiry_of(siblings)) is not None:
        return {"Kvorum-Expires": str(expires)}
    return {"Kvorum-TTL": "0"} if siblings else {}


def extras_in(item: Json) -> Json:
    return {"expires": expiry_of(item["siblings"]), "cursor": item.get("cursor")}


@dataclass(frozen=True)
class Item:
    key: str
    sort: str | None
    """The sort key, in an ordered bucket."""
    value: Any
    expires: int | None = field(default=None, kw_only=True, compare=False, repr=False)
    """From a read: when the value expires, in milliseconds since the Unix epoch. None if it never does."""
    cursor: str | None = field(default=None, kw_only=True, compare=False, repr=False)
    """From a list: pass it to the same call to continue after this item, also in another process."""


@dataclass(frozen=True)
class Snapshot(Item):
    """A version of a document. Pass it to `put` as `base`, to save an edit of it."""

    context: str
    """The causal context: an opaque string that identifies this read. It is good for one save."""
    json: str = field(repr=False, compare=False)
    """The value as it was read or written, even if the program has modified `value` since."""


@dataclass(frozen=True)
class Document(Snapshot):
    """A document with all concurrent changes merged. At a path with a conflict, `value` has the newest value."""

    conflicts: list[Conflict]


@dataclass(frozen=True)
class Resolved(Item):
    """The value of a key in `kv.bucket`."""

    context: str
    """A `put` with this context replaces the versions that `value` was made from."""
    siblings: int
    """How many versions that were."""


@dataclass(frozen=True)
class Versioned(Item):
    """The value of a key in a strongly consistent bucket."""

    version: str
    """What `if_version` takes."""


class BulkResult(TypedDict):
    """How many items a bulk change has read, how many of those matched, and how many of these it has written."""

    examined: int
    matched: int
    changed: int


@dataclass(frozen=True)
class Event[Found]:
    """An event of a watch or a subscription. After a `reset`, changes may have been missed, so read the data again."""

    type: Literal["ready", "change", "reset", "unreadable"]
    cursor: str
    """Pass it to `watch` to resume after this event, also in another process. Empty in a subscription."""
    key: str = ""
    sort: str | None = None
    deleted: bool = False
    found: Found | None = None
    """For a change that is not a delete: what `get` would return."""
    error: KvorumError | None = None
    """Why the value is unreadable."""

    @property
    def value(self) -> Any:
        return self.found.value if isinstance(self.found, Item) else None
