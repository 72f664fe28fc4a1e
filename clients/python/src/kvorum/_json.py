"""JSON that reads back as it was written.

`json.dumps` would write NaN, and would silently turn the key 1 into "1" and a tuple into a list.
"""

import json
import math
import re
from collections.abc import Callable
from decimal import Decimal
from json.encoder import encode_basestring
from typing import Any

from ._errors import ValidationError
from ._paths import pointer_of

Json = dict[str, Any]

_SURROGATE = re.compile("[\ud800-\udfff]")
_EXPONENT_DIGITS_MAX = 4
_ADVICE = {
    "tuple": "use a list",
    "set": "use a sorted list",
    "frozenset": "use a sorted list",
    "bytes": 'encode it as a string, or use a bucket with codec="bytes"',
    "datetime": 'open the bucket with a model, or use a string such as "2027-01-05T10:00:00Z"',
    "date": "open the bucket with a model, or use its isoformat()",
    "Decimal": "use its str()",
    "UUID": "open the bucket with a model, or use its str()",
}


class _LongFloat(float):
    """A number with more digits than a float holds. Writing it back restores them, so an update rounds nothing."""

    digits: str


class _Huge:
    """Stands for a number that Python cannot read."""


def loads(text: str | bytes) -> Any:
    """Raises a ValueError for all that is no JSON, or is beyond what Python can read."""
    try:
        return _DECODER.decode(text if isinstance(text, str) else text.decode())
    except RecursionError:
        raise ValueError("it is nested too deeply") from None


def loads_response(text: str | bytes) -> Any:
    """Marks each item with a number that Python cannot read as `unmerged`, so that it does not hide the others."""
    try:
        return loads(text)
    except ValueError:
        return json.loads(text, parse_float=_or_huge(_parse_float), parse_int=_or_huge(int), object_hook=_marked)


def _or_huge(parse: Callable[[str], Any]) -> Callable[[str], Any]:
    def tolerant(digits: str) -> Any:
        try:
            return parse(digits)
        except ValueError:
            return _Huge()

    return tolerant


def _marked(item: dict[str, Any]) -> dict[str, Any]:
    if "siblings" in item:
        try:
            dumps([item.get("merged"), item.get("paths")])
        except ValidationError:
            item["unmerged"] = "it has a number that is too large for Python"
    return item


def _parse_float(digits: str) -> float:
    number = float(digits)
    # A float holds any 15 digits, so most numbers need no comparison.
    if len(digits) <= 15 and 1e-300 < abs(number) < 1e300:
        return number
    if len(digits.lower().partition("e")[2].lstrip("+-0")) > _EXPONENT_DIGITS_MAX:
        raise ValueError("it has a number that is too large for Python")
    if Decimal(repr(number)) == Decimal(digits):
        return number
    long = _LongFloat(digits)
    long.digits = digits
    return long


def _refuse_constant(name: str) -> None:
    raise ValueError(f"{name} is not JSON")


_DECODER = json.JSONDecoder(parse_float=_parse_float, parse_constant=_refuse_constant)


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
        # UTF-8 cannot encode half a surrogate pair, which JavaScript may have stored, but an escape can.
        return json.dumps(value) if has_surrogate(value) else encode_basestring(value)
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
    if isinstance(value, dict | frozendict):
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
        refused.path = pointer_of([step]) + refused.path
        raise


def has_surrogate(text: str) -> bool:
    return not text.isascii() and _SURROGATE.search(text) is not None
