"""Draws Pydantic models, and values for their fields, from a seeded `random.Random`."""

import enum
import itertools
import os
import uuid
from collections.abc import Callable
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from typing import Annotated, Any, Literal, NamedTuple

from pydantic import (
    AfterValidator,
    BaseModel,
    Field,
    PlainSerializer,
    SecretStr,
    StringConstraints,
    TypeAdapter,
    create_model,
)

Lower = Annotated[str, StringConstraints(strip_whitespace=True, to_lower=True)]
Level = enum.IntEnum("Level", "LOW HIGH")
Color = enum.Enum("Color", {"RED": "red", "BLUE": "blue"})
_names = itertools.count()


def seeds(count):
    """KVORUM_SEEDS draws more cases."""
    return range(int(os.environ.get("KVORUM_SEEDS", count)))


class Kind(NamedTuple):
    annotation: Any
    draw: Callable[[], Any]
    """Returns an input, which may be untidy."""
    is_lossy: bool = False
    """Whether some of its values would not read back equal."""


class Tree(BaseModel):
    children: list[Tree] = []
    weight: Annotated[int, Field(ge=0)]


def word(rng):
    return rng.choice(["", " "]) + "".join(rng.choices('abAB é😀"/~', k=rng.randint(1, 3))) + "x"


def moment(rng):
    zone = rng.choice([UTC, timezone(timedelta(hours=2)), None])
    return datetime(2027, 1, rng.randint(1, 31), 10, 0, 0, rng.choice([0, 5, 123000]), zone)


def exact_leaves(rng):
    """The types of which JSON Schema can say all that Pydantic's strict mode checks."""

    def tree(depth):
        return {"weight": rng.randint(0, 3), "children": [tree(depth - 1) for _ in range(rng.randint(0, depth))]}

    return [
        Kind(str, lambda: word(rng)),
        Kind(Annotated[str, Field(min_length=2, max_length=5)], lambda: word(rng)),
        Kind(Annotated[str, Field(pattern=r"^\p{L}+\-\d+$")], lambda: rng.choice(["Zoe-1", "Zoë-22"])),
        Kind(bool, lambda: rng.random() < 0.5),
        Kind(int, lambda: rng.choice([0, -1, 2**53 + 1, 2**70])),
        Kind(Annotated[int, Field(ge=0, le=2**63 - 1)], lambda: rng.choice([0, 7, 2**63 - 1])),
        Kind(Annotated[int, Field(multiple_of=5)], lambda: 5 * rng.randint(-9, 9)),
        Kind(Annotated[float, Field(gt=0, lt=1)], lambda: rng.choice([0.1, 1e-9, 0.999])),
        Kind(Literal["a", "b", 2], lambda: rng.choice(["a", "b", 2])),
        Kind(Color, lambda: rng.choice(list(Color))),
        Kind(date, lambda: moment(rng).date()),
        Kind(uuid.UUID, lambda: uuid.UUID(int=rng.getrandbits(128))),
        Kind(Tree, lambda: tree(2)),
    ]


def all_leaves(rng):
    seconds = PlainSerializer(lambda at: int(at.timestamp()), int)
    return [
        *exact_leaves(rng),
        Kind(Lower, lambda: word(rng)),
        Kind(SecretStr, lambda: rng.choice([str, SecretStr])(word(rng))),
        Kind(datetime, lambda: moment(rng)),
        Kind(time, lambda: moment(rng).timetz()),
        Kind(timedelta, lambda: timedelta(seconds=rng.choice([0, -1.5, 90, 10**8]))),
        Kind(Decimal, lambda: Decimal(rng.choice(["12.50", "-0", "1E+3", "0.1234567890123456789012"]))),
        Kind(set[Lower], lambda: {word(rng) for _ in range(3)}),
        Kind(dict[Level, int], lambda: {rng.choice(list(Level)): rng.randint(0, 9)}),
        Kind(Annotated[datetime, seconds], lambda: moment(rng), is_lossy=True),
        Kind(Annotated[int, AfterValidator(lambda n: n * 100)], lambda: rng.randint(0, 1), is_lossy=True),
        Kind(Any, lambda: rng.choice([1, "a", [None], (1, 2), moment(rng), float("inf")]), is_lossy=True),
    ]


def kind_of(rng, leaves, depth):
    shape = rng.choice(["leaf"] * 4 + ["optional", "list", "tuple", "dict", "model", "union"]) if depth else "leaf"
    if shape == "leaf":
        return rng.choice(leaves)
    if shape == "model":
        return model_of(rng, leaves, depth - 1)[0]
    if shape == "union":
        one, other = (model_of(rng, leaves, depth - 1, tag=Kind(Literal[tag], lambda t=tag: t))[0] for tag in "ab")
        annotation = Annotated[one.annotation | other.annotation, Field(discriminator="tag")]
        return Kind(annotation, lambda: rng.choice([one, other]).draw(), one.is_lossy or other.is_lossy)
    inner, draw, is_lossy = kind_of(rng, leaves, depth - 1)
    return {
        "optional": Kind(inner | None, lambda: rng.choice([None, draw()]), is_lossy),
        "list": Kind(list[inner], lambda: [draw() for _ in range(rng.randint(0, 3))], is_lossy),
        "tuple": Kind(tuple[int, inner], lambda: (rng.randint(0, 9), draw()), is_lossy),
        "dict": Kind(dict[str, inner], lambda: {word(rng): draw() for _ in range(rng.randint(0, 2))}, is_lossy),
    }[shape]


def model_of(rng, leaves, depth, **fixed):
    """Returns a model with the `fixed` fields and some more, and the kind of each field."""
    kinds = {f"f{at}": kind_of(rng, leaves, depth) for at in range(rng.randint(1, 3))}
    optional = [name for name in kinds if rng.random() < 0.4]
    kinds |= fixed
    fields = {
        name: (annotation, TypeAdapter(annotation).validate_python(draw()) if name in optional else ...)
        for name, (annotation, draw, _) in kinds.items()
    }

    def draw():
        return {name: kind.draw() for name, kind in kinds.items() if name not in optional or rng.random() < 0.5}

    model = create_model(f"Model{next(_names)}", **fields)
    return Kind(model, draw, any(kind.is_lossy for kind in kinds.values())), kinds
