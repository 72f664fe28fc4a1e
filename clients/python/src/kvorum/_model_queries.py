"""Filters see stored values, but a model may show a default or a migrated value instead (I2912).

So a query tells the node the model's constant defaults for its paths, and the node sends back each document for which
only the model can tell.
"""

from collections.abc import Iterable, Iterator
from enum import Enum
from typing import Any

from ._errors import bad_parameter
from ._json import Json, dumps, loads
from ._models import Model
from ._paths import MISSING, frozen, names_of, pointer_of

type Names = tuple[str, ...]

_UNSURE = sentinel("_UNSURE")
_EACH = "*"
_COMPARISONS = ("$eq", "$ne", "$gt", "$gte", "$lt", "$lte", "$beginsWith")
_WRAPPERS = ("definitions", "model", "dataclass", "nullable", "default", "function-after")


class ModelOfQuery:
    def __init__(self, model: Model, where: Any, ordering: list[Names], others: list[Names]) -> None:
        """`others` has the paths that the query depends on beside those of `where` and of its order."""
        _refuse_missed_arrays(model.core_schema, where)
        self._model = model
        self._tells_null = '"$exists"' in dumps(where)
        self._paths = [*dict.fromkeys([*_tested(where), *ordering, *others])]
        self._defaults: Json = {}
        unsure = []
        for names in self._paths:
            fillings = [((), _UNSURE)] if model.migrates else _fillings(model.core_schema, names)
            for along, value in fillings:
                # An index sorts a document by what it stores, where a missing value counts as null.
                is_ordering = value is not None and any(each[: len(along)] == along for each in ordering)
                if value is _UNSURE or is_ordering:
                    unsure.append(pointer_of(names))
                else:
                    self._defaults[pointer_of(along)] = value
        self.is_certain = not unsure
        """Whether the node can tell the matches by itself."""
        hints = {"defaults": self._defaults, "unsure": unsure, "migrates": model.migrates}
        self.json = hints if self._defaults or unsure else None
        """None if the model shows what is stored at all paths of the query."""

    def check(self, doubtful: Iterable[str]) -> None:
        """Raises an error if the model shows one of these stored documents with another value at a path."""
        for text in doubtful:
            start = self._model.start(text)
            if start.old is MISSING:
                continue
            stored = loads(text)
            for names in self._paths:
                if self._values(stored, names) != self._values(start.shown, names):
                    why = f"the query depends on {pointer_of(names)}, where the model shows a value that some documents"
                    remedy = "run backfill() once, which stores defaults and migrations"
                    raise bad_parameter(f"{why} do not store: {remedy}")

    def _values(self, value: Any, names: Names, above: Names = ()) -> list[Any]:
        """The values at a path as the node sees them."""
        if not names:
            return [None if value is MISSING and not self._tells_null else frozen(value)]
        name, here = names[0], (*above, names[0])
        if isinstance(value, list):
            parts = value if name == _EACH else value[int(name) : int(name) + 1] if name.isdecimal() else []
        else:
            default = self._defaults.get(pointer_of(here), MISSING)
            parts = [value.get(name, default) if isinstance(value, dict) else MISSING]
        return [*self._values(part, names[1:], here) for part in parts]


def names_in(path: object) -> Names:
    """A path has dots, or is a JSON Pointer. The node refuses any other."""
    return () if not isinstance(path, str) else tuple(names_of(path) if path.startswith("/") else path.split("."))


def _tested(where: Any, above: Names = ()) -> Iterator[Names]:
    if above and not (isinstance(where, dict) and any(name.startswith("$") for name in where)) and above[-1] != _EACH:
        yield above
        return
    for name, operand in where.items() if isinstance(where, dict) else ():
        if name in ("$and", "$or", "$nor"):
            yield from (*_tested(each, above) for each in (operand if isinstance(operand, list) else ()))
        elif name in ("$not", "$elemMatch"):
            yield from _tested(operand, above if name == "$not" else (*above, _EACH))
        if not name.startswith("$"):
            yield from _tested(operand, (*above, *names_in(name)))
        elif above and name not in ("$and", "$or", "$nor", "$not"):
            yield above


def _refuse_missed_arrays(root: Json, where: Any) -> None:
    """`{"tags": "vip"}` matches no list, although other stores let it match an element."""
    for path, test in where.items() if isinstance(where, dict) else ():
        if path in ("$and", "$or", "$nor", "$not"):
            for each in test if isinstance(test, list) else [test]:
                _refuse_missed_arrays(root, each)
        elif _is_of_scalar(test) and _is_array(root, names_in(path)):
            remedy = f'match its elements with $all, as in {{{dumps(path)}: {{"$all": ["a"]}}}}, or with $elemMatch'
            raise bad_parameter(f"the filter would never match the array {dumps(path)}: {remedy}")


def _is_of_scalar(test: Any) -> bool:
    if not isinstance(test, dict):
        return test is not None and not isinstance(test, list)
    operands = [each for name, each in test.items() if name in _COMPARISONS]
    operands += [*test[name] for name in ("$in", "$nin") if isinstance(test.get(name), list)]
    return any(_is_of_scalar(each) for each in operands)


def _is_array(root: Json, names: Names) -> bool:
    schema = _unwrapped(root, root)
    for name in names:
        if (field := _field_of(schema, name)) is None:
            return False
        schema = _unwrapped(root, field["schema"])
    return schema["type"] in ("list", "set", "frozenset", "tuple") and "serialization" not in schema


def _unwrapped(root: Json, schema: Json) -> Json:
    definitions = {each["ref"]: each for each in root.get("definitions", ())}
    while schema["type"] in (*_WRAPPERS, "definition-ref"):
        schema = schema.get("schema") or definitions[schema["schema_ref"]]
    return schema


def _field_of(schema: Json, name: str) -> Json | None:
    fields = schema.get("fields", ())
    named = fields if isinstance(fields, dict) else {each["name"]: each for each in fields}
    return next((each for key, each in named.items() if each.get("serialization_alias", key) == name), None)


def _fillings(root: Json, names: Names) -> list[tuple[Names, Any]]:
    """The defaults along a path in a core schema of Pydantic, each as a constant or as `_UNSURE`."""
    schema, found = root, list[tuple[Names, Any]]()
    for at, name in enumerate(names):
        schema = _unwrapped(root, schema)
        if schema["type"] in ("any", "list", "dict"):
            schema = schema.get("items_schema") or schema.get("values_schema") or {"type": "any"}
            continue
        # A validator that runs first, a union or a choice of names may find the value elsewhere.
        if "fields" not in schema:
            return [*found, (names, _UNSURE)]
        if (field := _field_of(schema, name)) is None:
            return found
        if field.get("validation_alias", name) != name:
            return [*found, (names, _UNSURE)]
        if (schema := field["schema"])["type"] == "default":
            found.append((names[: at + 1], _constant_of(schema)))
    return found


def _constant_of(schema: Json) -> Any:
    if (factory := schema.get("default_factory")) is not None:
        return factory() if factory in (list, dict) else _UNSURE
    value = schema["default"].value if isinstance(schema["default"], Enum) else schema["default"]
    is_json = value is None or type(value) in (bool, int, float, str) or value in ([], {})
    return value if is_json and not schema.get("validate_default") else _UNSURE
