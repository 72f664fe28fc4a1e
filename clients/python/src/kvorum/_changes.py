"""Builds the body of a patch, and tells which parts of a JSON value a write changes."""

from typing import Any

from ._errors import bad_parameter
from ._json import dumps, loads

_MISSING = object()


def patch_of(fields: object, initial: str | None, **given: object) -> tuple[dict[str, str], bytes]:
    """The headers and the body for a merge patch with `fields`, or for the `given` operations."""
    operations = {verb: paths for verb, paths in given.items() if paths is not None}
    if (fields is not None) == bool(operations) or not isinstance(fields, dict | None):
        raise bad_parameter("patch takes either a dict of fields, or the operations set, increment, add and remove")
    if initial is not None:
        operations["initial"] = loads(initial)
    kind = "vnd.kvorum.patch" if fields is None else "merge-patch"
    body = dumps(operations if fields is None else fields, "the patch").encode()
    return {"Content-Type": f"application/{kind}+json"}, body


def patched(target: Any, patch: Any) -> Any:
    """Applies a JSON Merge Patch (RFC 7396)."""
    if not isinstance(patch, dict):
        return patch
    result = dict(target) if isinstance(target, dict) else {}
    for name, part in patch.items():
        if part is None:
            result.pop(name, None)
        else:
            result[name] = patched(result.get(name), part)
    return result


def changes_at(pointer: str, current: Any, content_type: str, body: bytes) -> bool:
    """Whether a write of `body` over the `current` value changes the path of a merge rule, which may contain `*`."""
    names = _names_of(pointer)
    if not content_type.endswith("json"):
        return not names
    sent = loads(body.decode())
    if content_type.endswith("kvorum.decision+json"):
        return False
    if content_type.endswith("kvorum.save+json"):
        return _differ(names, sent.get("shown", sent["base"]), sent["value"])
    if content_type.endswith("kvorum.patch+json"):
        paths = (path for verb, each in sent.items() if verb != "initial" for path in each)
        return any(all(name in ("*", its) for name, its in zip(names, _names_of(path), strict=False)) for path in paths)
    return _differ(names, current, patched(current, sent) if content_type.endswith("merge-patch+json") else sent)


def _names_of(pointer: str) -> list[str]:
    return [name.replace("~1", "/").replace("~0", "~") for name in pointer.split("/")[1:]]


def _differ(names: list[str], old: Any, new: Any) -> bool:
    if not names:
        return bool(old != new)
    olds, news = _parts_of(old), _parts_of(new)
    here = olds.keys() | news.keys() if names[0] == "*" else {names[0]}
    return any(_differ(names[1:], olds.get(name, _MISSING), news.get(name, _MISSING)) for name in here)


def _parts_of(value: Any) -> dict[str, Any]:
    if isinstance(value, list):
        return {str(at): each for at, each in enumerate(value)}
    return value if isinstance(value, dict) else {}
