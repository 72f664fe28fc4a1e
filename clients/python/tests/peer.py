"""The Python side of test/python/models.test.ts. It reads one step from each line, and prints its result."""

import enum
import json
import sys
import uuid
from datetime import date, datetime
from decimal import Decimal
from typing import Annotated, Literal

from drawn import Color, Lower
from pydantic import BaseModel, Field, SecretStr, create_model

import kvorum

# For each name: the annotation, and how a program would make such a value from its JSON.
LEAVES = {
    "lower": (Lower, str),
    "integer": (int, int),
    "number": (float, float),
    "boolean": (bool, bool),
    "moment": (datetime, datetime.fromisoformat),
    "coercedMoment": (datetime, datetime.fromisoformat),
    "day": (date, date.fromisoformat),
    "uuid": (uuid.UUID, uuid.UUID),
    "decimal": (Decimal, Decimal),
    "secret": (SecretStr, SecretStr),
    "color": (Color, Color),
}


def annotation_of(shape):
    match shape:
        case {"is": "nullable", "of": inner}:
            return annotation_of(inner) | None
        case {"is": "list", "of": inner}:
            return list[annotation_of(inner)]
        case {"is": "pair", "of": inner}:
            return tuple[int, annotation_of(inner)]
        case {"is": "tag", "tag": tag}:
            return Literal[tag]
        case {"is": "union", "members": [one, other]}:
            return Annotated[annotation_of(one) | annotation_of(other), Field(discriminator="tag")]
        case {"is": "object", "fields": fields, "defaults": defaults}:
            return create_model(
                "Object",
                **{
                    name: (annotation_of(inner), Field(defaults.get(name, ...), validate_default=True))
                    for name, inner in fields.items()
                },
            )
    return LEAVES[shape["is"]][0]


def native(shape, value):
    match shape:
        case {"is": "nullable", "of": inner}:
            return None if value is None else native(inner, value)
        case {"is": "list", "of": inner}:
            return [native(inner, each) for each in value]
        case {"is": "pair", "of": inner}:
            return value[0], native(inner, value[1])
        case {"is": "tag"}:
            return value
        case {"is": "union", "members": members}:
            return native(members["ab".index(value["tag"])], value)
        case {"is": "object", "fields": fields}:
            return {name: native(fields[name], part) for name, part in value.items()}
    return LEAVES[shape["is"]][1](value)


def printable(value):
    match value:
        case BaseModel():
            return dict(value)
        case datetime():
            return value.isoformat(timespec="milliseconds").replace("+00:00", "Z")
        case SecretStr():
            return value.get_secret_value()
        case enum.Enum():
            return value.value
    return str(value)


class Peer:
    def __init__(self, kv):
        self.kv = kv

    def open(self, bucket, is_consistent, shape):
        self.shape = shape
        opened = self.kv.consistent_bucket if is_consistent else self.kv.documents
        self.values = opened(bucket, model=annotation_of(shape))

    def read(self, key):
        return self.values.get(key).value

    def put(self, key, value):
        self.values.put(key, native(self.shape, value))

    def edit(self, key, way, field, value):
        fields = native(self.shape, {field: value})
        if way == "patch":
            self.values.patch(key, set={f"/{field}": fields[field]})
        elif way == "update":
            self.values.update(key, lambda old: old.model_copy(update=fields))
        else:
            read = self.values.get(key)
            of_read = {"base": read} if isinstance(read, kvorum.Document) else {"if_version": read.version}
            self.values.put(key, read.value.model_copy(update=fields), **of_read)


with kvorum.connect([sys.argv[1]], timeout=60) as client:
    peer = Peer(client)
    for line in sys.stdin:
        step, *arguments = json.loads(line)
        print(json.dumps(getattr(peer, step)(*arguments), default=printable), flush=True)
