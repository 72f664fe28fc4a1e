"""Makes the JSON Schema that the nodes enforce for a model. It must accept all that the model writes (I2803).

Pydantic's own describes the model's input, or its output, but a bucket gets both: the first from other clients.
"""

from collections.abc import Callable
from typing import Any

import pydantic
from pydantic.json_schema import GenerateJsonSchema

from ._errors import bad_parameter
from ._instances import key_of
from ._json import Json
from ._models import own_serializer_of


def schema_of(adapter: pydantic.TypeAdapter[Any]) -> Any:
    try:
        return adapter.json_schema(schema_generator=_Generator)
    except pydantic.PydanticUserError as error:
        raise bad_parameter(f"the model has no JSON Schema: {error.message}") from None


class _Generator(GenerateJsonSchema):
    def build_schema_type_to_method(self) -> dict[Any, Callable[[Any], Json]]:
        return {kind: self._widened(method) for kind, method in super().build_schema_type_to_method().items()}

    def _widened(self, method: Callable[[Any], Json]) -> Callable[[Any], Json]:
        def generate(schema: Any) -> Json:
            taken = method(_with_stored_names(schema))
            written = self._written(schema)
            return taken if written is None else self.get_union_of_schemas([taken, written])

        return generate

    def _written(self, schema: Any) -> Json | None:
        """What the model writes for this part, if that may not be what it is documented to take."""
        if serializer := own_serializer_of(schema):
            if "return_schema" not in serializer:
                name = getattr(serializer["function"], "__qualname__", serializer["function"])
                why = f"the serializer {name} does not say what it returns, so the nodes could refuse that"
                raise bad_parameter(f"{why}: annotate its return type, or pass return_type")
            return self.generate_inner(serializer["return_schema"])
        config = self._config.config_dict
        if schema["type"] in ("date", "time", "datetime", "timedelta"):
            return None if config.get("ser_json_temporal", "iso8601") == "iso8601" else {"type": "number"}
        if schema["type"] == "float" and config.get("ser_json_inf_nan") == "strings":
            return {"enum": ["Infinity", "-Infinity", "NaN"]}
        return None

    def dict_schema(self, schema: Any) -> Json:
        """The name of a field is a string, also if the model's key is a number."""
        result = super().dict_schema(schema)
        if (names := self.resolve_ref_schema(result.get("propertyNames", {}))).get("type", "string") != "string" or any(
            not isinstance(each, str) for each in names.get("enum", [])
        ):
            result["propertyNames"] = {"enum": list(map(key_of, names["enum"]))} if "enum" in names else {}
        return result

    def tagged_union_schema(self, schema: Any) -> Json:
        """A function may tell members apart that a value matches both of."""
        result = super().tagged_union_schema(schema)
        return {"anyOf": result["oneOf"]} if callable(schema["discriminator"]) else result


def _with_stored_names(schema: Any) -> Any:
    """A field is stored under its `serialization_alias`, or else its name, whichever other names the model takes."""
    if schema["type"] not in ("model-fields", "typed-dict", "dataclass-args"):
        return schema

    def renamed(name: str, field: Json) -> Json:
        return field | {"validation_alias": field.get("serialization_alias", name)}

    if isinstance(fields := schema["fields"], dict):
        return schema | {"fields": {name: renamed(name, field) for name, field in fields.items()}}
    return schema | {"fields": [renamed(field["name"], field) for field in fields]}
