"""Tells whether a write changes a path that has a merge rule, and whether two values differ there."""

from typing import Any

from ._json import loads
from ._patches import merged
from ._paths import MISSING, names_of


def changes_at(pointer: str, current: Any, content_type: str, body: bytes) -> bool:
    """Whether a write of `body` over the `current` value changes the path of a merge rule, which may contain `*`."""
    names = names_of(pointer)
    if not content_type.endswith("json"):
        return not names
    sent = loads(body.decode())
    if content_type.endswith("kvorum.decision+json"):
        return False
    if content_type.endswith("kvorum.save+json"):
        return differ(names, sent.get("shown", sent["base"]), sent["value"])
    if content_type.endswith("kvorum.patch+json"):
        paths = (path for verb, each in sent.items() if verb != "initial" for path in each)
        return any(all(name in ("*", its) for name, its in zip(names, names_of(path), strict=False)) for path in paths)
    return differ(names, current, merged(current, sent) if content_type.endswith("merge-patch+json") else sent)


def differ(names: list[str], old: Any, new: Any) -> bool:
    if not names:
        return bool(old != new)
    olds, news = _parts_of(old), _parts_of(new)
    here = olds.keys() | news.keys() if names[0] == "*" else {names[0]}
    return any(differ(names[1:], olds.get(name, MISSING), news.get(name, MISSING)) for name in here)


def _parts_of(value: Any) -> dict[str, Any]:
    if isinstance(value, list):
        return {str(at): each for at, each in enumerate(value)}
    return value if isinstance(value, dict) else {}
