"""Converts between stored JSON and the instances of a program's model. Only a program with a model needs Pydantic.

An edit stores only what the program has changed. The rest stays as it was stored, also fields that the model lacks:

    stored    {"name": "Ada", "tier": 2}                    `tier` comes from a newer model
    shown     {"name": "Ada", "tier": 2, "credits": 100}    with this model's defaults, which count as no change
    dumped    {"name": "Ada", "credits": 100}               the instance that the program has got
    edited    {"name": "Ada", "credits": 99}                and the one that it returns
    written   {"name": "Ada", "tier": 2, "credits": 99}
"""

import functools
from collections import defaultdict, deque
from collections.abc import Callable
from typing import Any

lazy import pydantic

from ._changes import preview_of
from ._errors import Issue, ValidationError, bad_parameter
from ._json import dumps, loads, pointer_of

Migrate = Callable[[Any], Any]


@functools.lru_cache(maxsize=256)
def _adapter_of(model: Any) -> Any:
    try:
        return pydantic.TypeAdapter(model)
    except ImportError:
        raise bad_parameter("a model needs Pydantic 2: pip install pydantic") from None
    except pydantic.PydanticUserError as error:
        raise bad_parameter(f"{model!r} is not a model that Pydantic can validate: {error.message}") from None


def _checked_adapter(model: Any) -> Any:
    if isinstance(model, dict | list | str) or hasattr(type(model), "model_fields"):
        raise bad_parameter(f"a model is a class, such as a Pydantic model, and not a {type(model).__name__}")
    return _adapter_of(model)


def schema_of(model: Any) -> Any:
    """A JSON Schema is returned as it is."""
    return model if model is None or isinstance(model, dict) else _checked_adapter(model).json_schema()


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


class Model(Plain):
    def __init__(self, model: Any, migrate: Migrate | None) -> None:
        self._adapter = _checked_adapter(model)
        self._migrate = migrate

    def read(self, text: str) -> Any:
        return self._load(text)[1]

    def write(self, value: Any, what: str = "the value") -> str:
        try:
            text: str = self._dump(self._adapter.validate_python(value))
            # Pydantic trusts an instance, although its fields may have been assigned anything since.
            self._adapter.validate_json(text)
        except ValueError as error:
            raise _refusal(what, error) from None
        return text

    def accepts(self, stored: str) -> bool:
        try:
            self._load(stored)
        except ValidationError:
            return False
        return True

    def shown(self, stored: str) -> str:
        return self._views(stored)[0]

    def edit(self, stored: str | None, value: Any) -> tuple[str | None, str]:
        edited = self.write(value)
        if stored is None:
            return None, edited
        shown, dumped = self._views(stored)
        return shown, dumps(_with_edit(loads(shown), dumped, loads(edited)))

    def defaults(self) -> str | None:
        try:
            return self.write({})
        except ValidationError:
            return None

    def check_patch(self, stored: str, content_type: str, body: bytes, may_be_repeated: bool) -> None:
        """A node has no model, so it would store a result that this model could not read again."""
        if (result := preview_of(stored, content_type, body)) is None:
            return
        try:
            self._adapter.validate_json(result)
        except ValueError as error:
            refusal = _refusal("the result of the patch", error)
            # `stored` may already have the change of an earlier call with the same idempotency key.
            refusal.effect = "unknown" if may_be_repeated else "none"
            raise refusal from None

    def _dump(self, instance: Any) -> Any:
        return self._adapter.dump_json(instance, by_alias=True, round_trip=True, warnings=False).decode()

    def _views(self, stored: str) -> tuple[str, Any]:
        migrated, instance = self._load(stored)
        dumped = loads(self._dump(instance))
        shown = _with_defaults(loads(migrated), dumped)
        return stored if shown == loads(stored) else dumps(shown), dumped

    def _load(self, stored: str) -> tuple[str, Any]:
        """As in TypeScript, `migrate` gets only the values that the model refuses."""
        try:
            return stored, self._adapter.validate_json(stored)
        except ValueError as error:
            if self._migrate is None:
                raise _refusal("the stored value", error) from None
        try:
            migrated = dumps(self._migrate(loads(stored)), "the result of migrate")
        except Exception as error:
            raise ValidationError("bad-value", f"migrate has failed: {error!r}") from error
        try:
            return migrated, self._adapter.validate_json(migrated)
        except ValueError as error:
            raise _refusal("the result of migrate", error) from None


def model_of(model: Any, migrate: Migrate | None) -> Plain:
    if migrate is not None and (model is None or not callable(migrate)):
        raise bad_parameter("migrate is a function that gets the values which the model refuses, so it needs a model")
    return Plain() if model is None else Model(model, migrate)


def _refusal(what: str, error: ValueError) -> ValidationError:
    found: Any = error.errors() if hasattr(error, "errors") else [{"loc": (), "msg": str(error)}]
    issues = [Issue(pointer_of(each["loc"]), each["msg"]) for each in found]
    said = "; ".join(f"{issue.path or 'the value'}: {issue.message}" for issue in issues[:3])
    refusal = ValidationError("bad-value", f"the model refuses {what}: {said}")
    refusal.issues = issues
    return refusal


def _with_defaults(stored: Any, dumped: Any) -> Any:
    if isinstance(stored, dict) and isinstance(dumped, dict):
        return stored | {name: _with_defaults(stored.get(name, part), part) for name, part in dumped.items()}
    # Pydantic dumps a set in any order, but only of values that have no fields.
    if isinstance(stored, list) and isinstance(dumped, list) and len(stored) == len(dumped):
        return [_with_defaults(*pair) for pair in zip(stored, dumped, strict=True)]
    return stored


def _with_edit(shown: Any, old: Any, new: Any) -> Any:
    """Makes the changes from `old` to `new` in `shown`."""
    if isinstance(shown, dict) and isinstance(old, dict) and isinstance(new, dict):
        kept = {name: part for name, part in shown.items() if name in new or name not in old}
        return kept | {
            name: _with_edit(shown[name], old[name], part) if name in old else part for name, part in new.items()
        }
    if isinstance(shown, list) and isinstance(old, list) and isinstance(new, list) and len(shown) == len(old):
        if old != new and not any(isinstance(each, dict | list) for each in old):
            return new
        places = _places_in(old, new, may_guess=shown == old)
        return [
            part if at is None else _with_edit(shown[at], old[at], part) for at, part in zip(places, new, strict=True)
        ]
    return shown if old == new and isinstance(old, bool) == isinstance(new, bool) else new


def _places_in(old: list[Any], new: list[Any], may_guess: bool) -> list[int | None]:
    """For each new element, the index of the old one that it is an edit of. `may_guess`: a mistake loses no field."""

    def name_of(element: Any) -> str:
        return f"id {dumps(element['id'])}" if _has_id(element) else dumps(element)

    unused: dict[str, deque[int]] = defaultdict(deque)
    for at, element in enumerate(old):
        unused[name_of(element)].append(at)
    places = [unused[name].popleft() if unused[name] else None for name in map(name_of, new)]
    gone = sorted(at for left in unused.values() for at in left if not _has_id(old[at]))
    come = [at for at, place in enumerate(places) if place is None and not _has_id(new[at])]
    if gone == come or len(gone) == len(come) == 1:
        for at, place in zip(come, gone, strict=True):
            places[at] = place
    elif gone and come and not may_guess:
        why = "this edit both changes and adds or removes elements of a list that has fields which the model lacks"
        raise ValidationError(
            "bad-value", f'{why}, so those could be lost: give the elements an "id", or edit in steps'
        )
    return places


def _has_id(element: Any) -> bool:
    return isinstance(element, dict) and element.get("id") is not None


def has_unknown_fields(stored: Any, dumped: Any) -> bool:
    if isinstance(stored, dict) and isinstance(dumped, dict):
        return any(name not in dumped or has_unknown_fields(part, dumped[name]) for name, part in stored.items())
    return (
        isinstance(stored, list)
        and isinstance(dumped, list)
        and any(map(has_unknown_fields, stored, dumped, strict=False))
    )
