"""Builds the body of a patch, previews its result, and tells which parts of a JSON value a write changes."""

from decimal import Decimal
from typing import Any

from ._errors import bad_parameter
from ._json import dumps, loads

_MISSING = sentinel("_MISSING")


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


def preview_of(stored: str, content_type: str, body: bytes) -> str | None:
    """The JSON that a node would make of `stored` with this patch. None if it does not fit, which the node explains."""
    value, patch = loads(stored), loads(body)
    if content_type.endswith("merge-patch+json"):
        return dumps(patched(value, patch))
    try:
        for verb in ("set", "increment", "remove", "add"):
            for pointer, argument in patch.get(verb, {}).items():
                value = _operated(value, _names_of(pointer), verb, argument)
    except ArithmeticError, AttributeError, LookupError, TypeError:
        return None
    return dumps(value)


def _operated(value: Any, names: list[str], verb: str, argument: Any) -> Any:
    if names:
        name, *rest = names
        if isinstance(value, list):
            at = int(name) if name.isdecimal() else _place_of(name, value)
            value[at] = _operated(value[at], rest, verb, argument)
            return value
        fields = {} if value is _MISSING else value
        part = _operated(fields.get(name, _MISSING), rest, verb, argument)
        return value if part is _MISSING else fields | {name: part}
    if verb == "set":
        return argument
    if verb == "increment":
        old = 0 if value is _MISSING else value
        # A node adds decimals, so 0.1 and 0.2 give 0.3.
        is_whole = isinstance(old + argument, int)
        return old + argument if is_whole else loads(str(Decimal(dumps(old)) + Decimal(dumps(argument))))
    if verb == "remove":
        return value if value is _MISSING else [each for each in value if each not in argument]
    elements = [] if value is _MISSING else value
    for each in argument:
        if each not in elements:
            elements.append(each)
    return elements


def _place_of(name: str, elements: list[Any]) -> int:
    """The index of the first element that a name such as `sku=pen` stands for."""
    field, _, wanted = name.partition("=")
    for at, each in enumerate(elements):
        if isinstance(each, dict) and field in each and wanted in (each[field], dumps(each[field])):
            return at
    raise LookupError(name)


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
