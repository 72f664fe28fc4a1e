"""Converts the values of `kv.bucket` and `kv.consistent_bucket` to bytes and back."""

import base64
from typing import Any, Literal, get_args

from ._errors import ValidationError, bad_parameter
from ._json import dumps, has_surrogate, loads

Codec = Literal["json", "text", "bytes"]


def checked_codec(codec: Codec) -> Codec:
    if codec not in get_args(Codec):
        raise bad_parameter(f'codec is "json", "text" or "bytes", not {codec!r}')
    return codec


def encode(codec: Codec, value: Any) -> tuple[dict[str, str], bytes]:
    """Returns the headers and the body of a write."""
    if codec == "json":
        return {"Content-Type": "application/json"}, dumps(value).encode()
    if codec == "text" and isinstance(value, str):
        if has_surrogate(value):
            raise ValidationError("bad-value", "the value has a lone surrogate, which UTF-8 cannot encode")
        return {"Content-Type": "text/plain; charset=utf-8"}, value.encode()
    if codec == "bytes" and isinstance(value, bytes | bytearray | memoryview):
        return {"Content-Type": "application/octet-stream"}, bytes(value)
    raise ValidationError("bad-value", f'the codec "{codec}" cannot store a value of the type {type(value).__name__}')


def decode(codec: Codec, key: str, sibling: dict[str, Any]) -> Any:
    """`sibling` is one version in an envelope."""
    stored: bytes = base64.b64decode(sibling["value"]) if sibling["encoding"] == "base64" else sibling["value"].encode()
    try:
        return stored if codec == "bytes" else stored.decode() if codec == "text" else loads(stored)
    except ValueError as error:
        why = f'the codec "{codec}" cannot read {key!r}, which has the type {sibling["contentType"]}: {error}'
        raise ValidationError("bad-value", why) from None


def kept_expiry(siblings: list[dict[str, Any]]) -> dict[str, str]:
    """The header with which an update expires when the value that it has read would have expired."""
    if not siblings:
        return {}
    if all("expires" in sibling for sibling in siblings):
        return {"Kvorum-Expires": str(max(sibling["expires"] for sibling in siblings))}
    return {"Kvorum-TTL": "0"}
