"""Converts the values of `kv.bucket` and `kv.consistent_bucket` to bytes and back."""

import base64
from typing import Any, Literal, get_args

from ._errors import ValidationError, bad_parameter
from ._json import Json, has_surrogate
from ._models import Model, Plain

CodecName = Literal["json", "text", "bytes"]


class Codec:
    """A `stored` value is one version as the HTTP API shows it, with its `value` and `encoding`."""

    def __init__(self, name: CodecName, model: Plain) -> None:
        if name not in get_args(CodecName):
            raise bad_parameter(f'codec is "json", "text" or "bytes", not {name!r}')
        if name != "json" and isinstance(model, Model):
            raise bad_parameter('a model needs the codec "json"')
        self.name = name
        self.model = model

    def encode(self, value: Any, stored: Json | None = None) -> tuple[dict[str, str], bytes]:
        """Returns the headers and the body of a write. An edit of a `stored` value keeps what the model lacks."""
        if self.name == "json":
            _, text = self.model.edit(text_in(stored) if stored else None, value)
            return {"Content-Type": "application/json"}, text.encode()
        if self.name == "text" and isinstance(value, str):
            if has_surrogate(value):
                raise ValidationError("bad-value", "the value has a lone surrogate, which UTF-8 cannot encode")
            return {"Content-Type": "text/plain; charset=utf-8"}, value.encode()
        if self.name == "bytes" and isinstance(value, bytes | bytearray | memoryview):
            return {"Content-Type": "application/octet-stream"}, bytes(value)
        kind = type(value).__name__
        raise ValidationError("bad-value", f'the codec "{self.name}" cannot store a value of the type {kind}')

    def decode(self, key: str, stored: Json) -> Any:
        data = _bytes_in(stored)
        try:
            return (
                data
                if self.name == "bytes"
                else data.decode()
                if self.name == "text"
                else self.model.read(data.decode())
            )
        except ValidationError:
            raise
        except ValueError as error:
            kind = f", which has the type {stored['contentType']}" if "contentType" in stored else ""
            raise ValidationError("bad-value", f'the codec "{self.name}" cannot read {key!r}{kind}: {error}') from None


def _bytes_in(stored: Json) -> bytes:
    return base64.b64decode(stored["value"]) if stored["encoding"] == "base64" else stored["value"].encode()


def text_in(stored: Json) -> str:
    return _bytes_in(stored).decode(errors="replace")


def operation_value(headers: dict[str, str], body: bytes) -> Json:
    """A write's value as the fields of an operation in a batch or a transaction."""
    kind = headers["Content-Type"]
    if kind == "application/octet-stream":
        return {"value": base64.b64encode(body).decode(), "encoding": "base64", "contentType": kind}
    return {"value": body.decode(), "encoding": "utf8", "contentType": kind}
