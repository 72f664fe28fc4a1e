"""JSON that reads back as it was written.

`json.dumps` would write NaN, and would silently turn the key 1 into "1" and a tuple into a list.
"""

import json
import math
import re
from decimal import Decimal
from json.encoder import encode_basestring
from typing import Any

from ._errors import ValidationError

_SURROGATE = re.compile("[\ud800-\udfff]")
_ADVICE = {
    "tuple": "use a list",
    "set": "use a sorted list",
    "frozenset": "use a sorted list",
    "bytes": 'encode it as a string, or use a bucket with codec="bytes"',
    "datetime": "store its isoformat()",
    "date": "store its isoformat()",
}


class _LongFloat(float):
    """A number with more digits than a float holds. Writing it back restores them, so an update rounds nothing."""

    digits: str


def loads(text: str | bytes) -> Any:
    return _DECODER.decode(text if isinstance(text, str) else text.decode())


def _parse_float(digits: str) -> float:
    number = float(digits)
    # A float holds any 15 digits, so most numbers need no comparison.
    if (len(digits) <= 15 and 1e-300 < abs(number) < 1e300) or Decimal(repr(number)) == Decimal(digits):
        return number
    long = _LongFloat(digits)
    long.digits = digits
    return long


_DECODER = json.JSONDecoder(parse_float=_parse_float)


def dumps(value: Any, what: str = "the value") -> str:
    """Raises a ValidationError with the path of the first part that JSON cannot hold."""
    try:
        return _encode(value)
    except _Refused as refused:
        place = f" at {refused.path!r}" if refused.path else ""
        raise ValidationError("bad-value", f"{what}{place} {refused}") from None
    except RecursionError:
        raise ValidationError("bad-value", f"{what} contains itself, or is nested too deeply") from None


class _Refused(Exception):
    path = ""


def _encode(value: Any) -> str:
    if isinstance(value, str):
        if has_surrogate(value):
            raise _Refused("has a lone surrogate, which UTF-8 cannot encode")
        return encode_basestring(value)
    if value is None:
        return "null"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int):
        try:
            return int.__repr__(value)
        except ValueError:
            raise _Refused("is an integer with more digits than Python converts to text") from None
    if isinstance(value, _LongFloat):
        return value.digits
    if isinstance(value, float):
        if not math.isfinite(value):
            raise _Refused(f"is {json.dumps(value)} ({value}), which JSON cannot hold")
        return float.__repr__(value)
    if isinstance(value, list):
        return "[" + ",".join([_encode_at(index, part) for index, part in enumerate(value)]) + "]"
    if isinstance(value, dict):
        return "{" + ",".join([f"{_encode_key(name)}:{_encode_at(name, part)}" for name, part in value.items()]) + "}"
    kind = type(value).__name__
    advice = _ADVICE.get(kind, "convert it to a dict, a list, a string or a number")
    raise _Refused(f"has the type {kind}, which JSON cannot hold: {advice}")


def _encode_key(name: object) -> str:
    if not isinstance(name, str):
        raise _Refused(f"has the {type(name).__name__} key {name!r}, but the keys of a dict must be strings")
    return _encode(name)


def _encode_at(step: str | int, part: Any) -> str:
    try:
        return _encode(part)
    except _Refused as refused:
        refused.path = "/" + str(step).replace("~", "~0").replace("/", "~1") + refused.path
        raise


def has_surrogate(text: str) -> bool:
    return not text.isascii() and _SURROGATE.search(text) is not None
