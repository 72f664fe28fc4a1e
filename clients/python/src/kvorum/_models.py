"""Converts between stored JSON and the instances of a program's model. Only a program with a model needs Pydantic.

Every write gets its JSON from `Model.stored`, which reads it back before it is sent (I2801).
"""

import functools
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from datetime import date, time
from enum import Enum
from typing import Any, NamedTuple
from uuid import UUID

lazy import pydantic
lazy import pydantic_core

from ._edits import has_unknown_fields, with_defaults, with_edit, with_unknown
from ._errors import Issue, ValidationError, bad_parameter
from ._instances import Difference, converted, corrected, differences, explanation_of, unserializable_in
from ._json import Json, dumps, loads
from ._paths import MISSING, Steps, overlap, part_at, pointer_of, with_part

Migrate = Callable[[Any], Any]


@functools.lru_cache(maxsize=256)
def _cached_adapter(model: Any) -> Any:
    try:
        return pydantic.TypeAdapter(model)
    except ImportError:
        raise bad_parameter("a model needs Pydantic 2: pip install pydantic") from None
    except pydantic.PydanticUserError as error:
        raise bad_parameter(f"{model!r} is not a model that Pydantic can validate: {error.message}") from None


def adapter_of(model: Any) -> Any:
    if isinstance(model, dict | list | str) or hasattr(type(model), "model_fields"):
        raise bad_parameter(f"a model is a class, such as a Pydantic model, and not a {type(model).__name__}")
    return _cached_adapter(model)


def own_serializer_of(schema: Json) -> Json | None:
    """The serializer that the program, and not Pydantic, has given to a part of a model's core schema."""
    serializer = schema.get("serialization")
    if not isinstance(serializer, dict) or "function" not in serializer:
        return None
    function = getattr(serializer["function"], "func", serializer["function"])
    package = (getattr(function, "__module__", None) or "").partition(".")[0]
    return None if package == "pydantic" else serializer


class _Traits(NamedTuple):
    has_usual_json: bool
    """Whether dates, UUIDs and enums are stored as Pydantic does by default."""
    has_usual_equality: bool
    """Whether `==` compares all fields."""
    needs_correction: bool
    """Whether the model may have secrets or sets."""


@functools.lru_cache(maxsize=256)
def _traits_of(adapter: Any) -> _Traits:
    # A model that names a later class, or has `defer_build`, gets its schema only now.
    adapter.rebuild()
    parts = list(_dicts_in(adapter.core_schema))
    classes = [each.get("cls") for each in parts if each.get("type") in ("model", "dataclass")]
    return _Traits(
        not any(
            own_serializer_of(each) or each.get("ser_json_temporal") in ("seconds", "milliseconds") for each in parts
        ),
        all(each.__eq__ in (pydantic.BaseModel.__eq__, pydantic.RootModel.__eq__) for each in classes),
        any("serialization" in each or each.get("type") in ("set", "frozenset") for each in parts),
    )


class Plain:
    """Without a model, the program gets and gives what JSON holds."""

    def read(self, text: str) -> Any:
        return loads(text)

    def write(self, value: Any, what: str = "the value") -> str:
        return dumps(value, what)

    def accepts(self, stored: str) -> bool:
        return True

    def shown(self, stored: str) -> str:
        """The stored value with the defaults and migrations of the model. The same text, if they change nothing."""
        return stored

    def edit(self, stored: str | None, value: Any) -> tuple[str | None, str]:
        """Returns what `shown` gives for the stored value, and the text to write in its place."""
        return stored, self.write(value)

    def defaults(self) -> str | None:
        """The value of the model if all its fields have defaults."""
        return None

    def indexed(self, bound: Any) -> Any:
        """A filter, or the bound of an index query, with its values in the form in which they are stored."""
        return bound

    def jsonable(self, patch: Any) -> Any:
        """A patch with the model's types, such as dates, in their usual JSON form."""
        return patch


class Start(NamedTuple):
    """The value that an edit starts from. `_edits.py` explains its forms."""

    text: str
    shown: Any
    old: Any
    """MISSING if the model refuses the stored value."""

    def edited(self, new: Any) -> Any:
        return with_unknown(new, self.shown) if self.old is MISSING else with_edit(self.shown, self.old, new)


class Model(Plain):
    def __init__(self, model: Any, migrate: Migrate | None) -> None:
        self._adapter = adapter_of(model)
        self._migrate = migrate

    @property
    def _traits(self) -> _Traits:
        return _traits_of(self._adapter)

    def read(self, text: str) -> Any:
        return self._load(text)[1]

    def write(self, value: Any, what: str = "the value") -> str:
        return self.stored(self.validated(value, what), what)

    def accepts(self, stored: str) -> bool:
        try:
            self._load(stored)
        except ValidationError:
            return False
        return True

    def shown(self, stored: str) -> str:
        return self.start(stored).text

    def edit(self, stored: str | None, value: Any) -> tuple[str | None, str]:
        if stored is None:
            return None, self.write(value)
        start = self.start(stored)
        what = "the value" if start.old is not MISSING else "the value with the other fields of the invalid stored one"
        return start.text, self.stored(self.validated(value, "the value"), what, start.edited)

    def defaults(self) -> str | None:
        try:
            return self.write({})
        except ValidationError:
            return None

    def indexed(self, bound: Any) -> Any:
        if isinstance(bound, list):
            return [self.indexed(each) for each in bound]
        if isinstance(bound, dict):
            return {name: self.indexed(each) for name, each in bound.items()}
        if not isinstance(bound, UUID | Enum | date | time):
            return bound
        if not self._traits.has_usual_json and not isinstance(bound, str | int):
            why = f"the model has serializers of its own, so a query cannot tell how it stores a {type(bound).__name__}"
            raise bad_parameter(f"{why}: pass the value as it is stored")
        return pydantic_core.to_jsonable_python(bound)

    def jsonable(self, patch: Any) -> Any:
        try:
            return pydantic_core.to_jsonable_python(patch)
        except ValueError as error:
            raise ValidationError("bad-value", f"the patch has no JSON form: {error}") from None

    @property
    def migrates(self) -> bool:
        return self._migrate is not None

    @property
    def core_schema(self) -> Json:
        self._adapter.rebuild()
        return dict(self._adapter.core_schema)

    def hides_fields(self, stored: str) -> bool:
        start = self.start(stored)
        return has_unknown_fields(start.shown, start.old)

    def start(self, stored: str) -> Start:
        try:
            migrated, instance = self._load(stored)
        except ValidationError:
            with suppress(ValueError):
                return Start(stored, loads(stored), MISSING)
            return Start(stored, MISSING, MISSING)
        before, old = loads(migrated), self.dump(instance, "the stored value")
        shown = with_defaults(before, old)
        return Start(stored if migrated is stored and shown == before else dumps(shown), shown, old)

    def validated(self, value: Any, what: str, **options: Any) -> Any:
        try:
            instance = self._adapter.validate_python(value, **options)
        except ValueError as error:
            raise _invalid(what, error) from None
        try:
            self._adapter.dump_json(instance, round_trip=True, warnings=False)
        except ValueError:
            with suppress(RecursionError):
                return converted(instance)
        return instance

    def parsed(self, text: str, what: str) -> Any:
        try:
            return self._adapter.validate_json(text)
        except ValueError as error:
            raise _invalid(what, error) from None

    def dump(self, instance: Any, what: str) -> Any:
        """The JSON value of an instance, which may not read back equal."""
        try:
            text = self._adapter.dump_json(instance, by_alias=True, round_trip=True, warnings=False)
            return corrected(loads(text), instance) if self._traits.needs_correction else loads(text)
        except ValueError as error:
            steps = None
            with suppress(RecursionError):
                steps = unserializable_in(instance)
            problem = f"has no JSON form ({error}): convert it, or give its field a serializer"
            raise refusal_of(what, [Issue(pointer_of(steps or ()), problem)]) from None

    def stored(
        self, instance: Any, what: str, place: Callable[[Any], Any] = lambda new: new, within: list[Steps] | None = None
    ) -> str:
        """The JSON from which a read returns `instance`, or what the model's validators make of it.

        `place` turns the dumped instance into the value to store. If only the paths `within` come from the program,
        only those are compared.
        """
        for is_tidied in (False, True):
            value = place(self.dump(instance, what))
            text = dumps(value)
            read = self.parsed(text, what)
            found = [
                each
                for each in self._differences(instance, read)
                if within is None or any(overlap(each.steps, steps) for steps in within)
            ]
            if not found:
                return text
            if lost := found if is_tidied else self._lost(found, value, read):
                break
            instance = read
        issues = [
            Issue(pointer_of(each.steps), explanation_of(each, part_at(value, each.steps) is not MISSING))
            for each in lost
        ]
        raise refusal_of(what, issues)

    def _differences(self, instance: Any, read: Any) -> Iterable[Difference]:
        """`==` is much faster than `differences`. The JSON tells True from 1, and a subclass from its base."""
        dump = functools.partial(
            self._adapter.dump_json, polymorphic_serialization=True, round_trip=True, warnings=False
        )
        with suppress(ArithmeticError, TypeError, ValueError):
            if self._traits.has_usual_equality and instance == read and dump(instance) == dump(read):
                return ()
        return differences(instance, read)

    def _lost(self, found: list[Difference], value: Any, read: Any) -> list[Difference]:
        """The differences that are a loss on the way through JSON.

        Pydantic trusts an instance, although its fields may have been assigned anything since, such as a string that
        a validator would trim. That is no loss if the validators make the same of the assigned object as of its JSON.
        """
        if lost := [each for each in found if each.written.name is None or part_at(value, each.steps) is MISSING]:
            return lost
        for steps, (written, name), _ in found:
            if steps and name is not None and name != steps[-1]:
                value, steps = with_part(value, steps, MISSING), (*steps[:-1], name)
            value = with_part(value, steps, written)
        try:
            tidied = self.validated(value, "the value", strict=False, by_alias=True, by_name=True)
        except ValidationError:
            return found
        others = [each.steps for each in differences(tidied, read)]
        return [each for each in found if any(overlap(each.steps, steps) for steps in others)]

    def _load(self, stored: str) -> tuple[str, Any]:
        """As in TypeScript, `migrate` gets only the values that the model refuses."""
        try:
            return stored, self.parsed(stored, "the stored value")
        except ValidationError:
            if self._migrate is None:
                raise
        try:
            migrated = dumps(self._migrate(loads(stored)), "the result of migrate")
        except Exception as error:
            raise ValidationError("bad-value", f"migrate has failed: {error!r}") from error
        return migrated, self.parsed(migrated, "the result of migrate")


def model_of(model: Any, migrate: Migrate | None) -> Plain:
    if migrate is not None and (model is None or not callable(migrate)):
        raise bad_parameter("migrate is a function that gets the values which the model refuses, so it needs a model")
    return Plain() if model is None else Model(model, migrate)


def refusal_of(what: str, issues: list[Issue]) -> ValidationError:
    said = "; ".join(f"{issue.path or 'the value'}: {issue.message}" for issue in issues[:3])
    refusal = ValidationError("bad-value", f"the model refuses {what}: {said}")
    refusal.issues = issues
    return refusal


def _invalid(what: str, error: ValueError) -> ValidationError:
    found: Any = error.errors() if hasattr(error, "errors") else [{"loc": (), "msg": str(error)}]
    return refusal_of(what, [Issue(pointer_of(each["loc"]), each["msg"]) for each in found])


def _dicts_in(schema: Any) -> Iterator[Json]:
    if isinstance(schema, dict):
        yield schema
    if isinstance(schema, dict | list | tuple):
        yield from (*_dicts_in(part) for part in (schema.values() if isinstance(schema, dict) else schema))
