"""Walks through the instances of a model: to compare two of them, and to correct the JSON that Pydantic makes."""

import copy
import dataclasses
import functools
import math
import pickle
from collections import deque
from collections.abc import Iterator, Mapping
from contextlib import suppress
from datetime import datetime
from typing import Any, NamedTuple

lazy import pydantic
lazy import pydantic_core

from ._json import dumps, loads
from ._paths import MISSING, Steps

_SCALARS = frozenset((str, int, float, bool, type(None)))


class Part(NamedTuple):
    value: Any
    name: str | int | None
    """The name under which Pydantic takes it as input with `by_name`. None if it takes no input."""


class Difference(NamedTuple):
    """A part of a written value, and what a read would return in its place."""

    steps: Steps
    written: Part
    read: Any


def parts_of(value: Any) -> dict[str | int, Part] | None:
    """The fields or elements of a value, by their names in its JSON. None if it has none, or they have no order."""
    if isinstance(value, list | tuple | deque):
        return {at: Part(each, at) for at, each in enumerate(value)}
    if isinstance(value, Mapping):
        return {(name := key_of(key)): Part(each, name) for key, each in value.items()}
    if (fields := _fields_of(value.__class__)) is None:
        return None
    parts: dict[str | int, Part] = {
        step: Part(getattr(value, name, MISSING), name if is_input else None) for step, name, is_input in fields
    }
    return parts | (parts_of(getattr(value, "__pydantic_extra__", None) or {}) or {})


@functools.lru_cache(maxsize=1024)
def _fields_of(kind: Any) -> list[tuple[str, str, bool]] | None:
    """For each field of a class: its name in JSON, its name in Python, and whether the class takes it as input."""
    infos = getattr(kind, "__pydantic_fields__", {})
    if issubclass(kind, pydantic.BaseModel):
        inputs = dict.fromkeys(infos, True)
    elif dataclasses.is_dataclass(kind):
        inputs = {field.name: field.init for field in dataclasses.fields(kind)}
    else:
        return None
    return [((name in infos and infos[name].serialization_alias) or name, name, init) for name, init in inputs.items()]


def key_of(key: Any) -> str:
    """The key of a dict, as JSON has it."""
    if type(key) is str:
        return key
    return str(*pydantic_core.to_jsonable_python({key: None}, serialize_unknown=True))


def _is_secret(value: Any) -> bool:
    return isinstance(value, pydantic.SecretStr | pydantic.SecretBytes | pydantic.Secret)


def _root_of(value: Any) -> Any:
    return _root_of(value.root) if getattr(type(value), "__pydantic_root_model__", False) else value


def has_part(instance: Any, steps: Steps) -> bool:
    for step in steps:
        if step not in (parts := parts_of(_root_of(instance)) or {}):
            return False
        instance = parts[step].value
    return True


def corrected(dumped: Any, instance: Any) -> Any:
    """Puts each secret in the place of its asterisks, and sorts sets, which each process would order differently."""
    instance = _root_of(instance)
    if isinstance(dumped, str) and _is_secret(instance) and dumped in (str(instance), "**********"):
        return _dumped(instance.get_secret_value())
    if isinstance(dumped, list) and isinstance(instance, set | frozenset) and len(dumped) == len(instance):
        return sorted(map(corrected, dumped, instance, strict=True), key=_order_of)
    if isinstance(dumped, dict | list):
        steps = dumped if isinstance(dumped, dict) else range(len(dumped))
        for step, (part, _) in (parts_of(instance) or {}).items():
            if type(part) not in _SCALARS and step in steps:
                dumped[step] = corrected(dumped[step], part)  # type: ignore[index]
    return dumped


def _dumped(value: Any) -> Any:
    return corrected(loads(pydantic_core.to_json(value, round_trip=True, inf_nan_mode="null")), value)


def _order_of(element: Any) -> tuple[int, Any]:
    return (0, element) if isinstance(element, int | float) else (1, dumps(element))


def converted(value: Any) -> Any:
    """A copy in which each field that its serializer fails on is validated, such as a str assigned to a SecretStr."""
    if type(value) in (list, tuple):
        return type(value)(map(converted, value))
    if type(value) is dict:
        return {key: converted(part) for key, part in value.items()}
    if not hasattr(type(value), "__pydantic_fields__"):
        return value
    value = copy.copy(value)
    for name, info in value.__class__.__pydantic_fields__.items():
        object.__setattr__(value, name, part := converted(getattr(value, name, None)))
        try:
            value.__pydantic_serializer__.to_json(value, include=None if name == "root" else {name}, warnings=False)
        except ValueError:
            with suppress(ValueError, pydantic.PydanticUserError):
                adapter = pydantic.TypeAdapter(info.rebuild_annotation())
                object.__setattr__(value, name, adapter.validate_python(part))
    return value


def unserializable_in(instance: Any, steps: Steps = ()) -> Steps | None:
    """The path of the first part that Pydantic has no JSON for. Its own error does not tell."""
    if (parts := parts_of(instance := _root_of(instance))) is not None:
        found = (unserializable_in(part.value, (*steps, step)) for step, part in parts.items())
        return next((each for each in found if each is not None), None)
    try:
        _dumped(instance.get_secret_value() if _is_secret(instance) else instance)
    except ValueError:
        return steps
    return None


def differences(written: Any, read: Any, steps: Steps = (), name: str | int | None = "") -> Iterator[Difference]:
    """Unlike `==`, this ignores private attributes, and a class's own idea of equality, such as by an ID."""
    if _kind_of(written) is _kind_of(read):
        one, another = _root_of(written), _root_of(read)
        ours, theirs = parts_of(one), parts_of(another)
        # Different keys of a dict, such as 1 and "1", may have the same name in JSON.
        has_same_keys = not isinstance(one, Mapping) or (isinstance(another, Mapping) and one.keys() == another.keys())
        if ours is not None and theirs is not None and has_same_keys and ours.keys() == theirs.keys():
            for step, (part, inner) in ours.items():
                other = theirs[step].value
                if not (type(part) in _SCALARS and type(part) is type(other) and part == other):
                    yield from differences(part, other, (*steps, step), inner)
            return
        if ours is None and _are_equal(one, another):
            return
    yield Difference(steps, Part(written, name), read)


def _kind_of(value: Any) -> object:
    """Values of different kinds are never equal."""
    if _fields_of(value.__class__) is not None:
        return getattr(value, "__pydantic_generic_metadata__", {}).get("origin") or type(value)
    return next((kind for kind in (bool, list, tuple, deque, Mapping) if isinstance(value, kind)), None)


def _are_equal(one: Any, other: Any) -> bool:
    if isinstance(one, datetime) and isinstance(other, datetime) and one.tzinfo and other.tzinfo:
        # In the hour that a time zone repeats, `==` is false for the same moment.
        return not one - other
    if _is_secret(one) and _is_secret(other):
        return not any(differences(one.get_secret_value(), other.get_secret_value()))
    with suppress(ArithmeticError, TypeError, ValueError):
        if one == other:
            return True
    # NaN, arrays of NumPy and objects without `__eq__` are not equal to their own copies.
    with suppress(AttributeError, TypeError, pickle.PicklingError):
        return type(one) is type(other) and pickle.dumps(one) == pickle.dumps(other)
    return False


def explanation_of(difference: Difference, is_dumped: bool) -> str:
    """Says what to do about a difference. It shows no value, which may be a secret."""
    written, read = difference.written.value, difference.read
    if isinstance(written, float) and not math.isfinite(written):
        return f"is {written}, which JSON cannot hold: use None, or a string"
    if not is_dumped:
        return "is left out of the model's JSON, so its value would be lost: do not exclude it, or keep its default"
    if type(written) is not type(read) and read is not None:
        why = f"is of the type {type(written).__name__}, but would be read as {type(read).__name__}"
        return f"{why}: convert it, or declare its type in the model, in a union with a discriminator"
    if isinstance(written, Mapping) and isinstance(read, Mapping) and written.keys() != read.keys():
        return "would be read with other keys: use strings as keys, or declare their type in the model"
    remedy = "give the field one alias for both directions, and a serializer that undoes what its validator does"
    return f"would be read as another value: {remedy}"
