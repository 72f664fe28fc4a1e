"""Takes a patch through a model: the client applies it, and `Model.stored` makes the JSON, as for every other write."""

from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import suppress
from decimal import Decimal
from itertools import takewhile
from typing import Any, NamedTuple

from ._conflicts import Conflict
from ._edits import with_unknown
from ._errors import Issue, ValidationError, bad_parameter
from ._instances import differences, has_part, key_of
from ._json import Json, dumps, loads
from ._models import Model, refusal_of
from ._patches import Patch, merged, operated, patch_of, steps_in
from ._paths import MISSING, Steps, frozen, part_at, pointer_of, with_part

_WHAT = "the result of the patch"
_STORE_NULL = "None removes a field, so to store it, pass it in set"
_NAMES_MAX = 12


class Patched:
    """The result of a patch. `shown` and `text` are what `Plain.edit` returns."""

    def __init__(self, model: Model, stored: str, patch: Patch) -> None:
        self._model = model
        self._start = model.start(patch.after_renames(stored))
        self._renames = {verb: paths for verb, paths in patch.operations.items() if verb == "rename"}
        if self._start.shown is MISSING:
            raise ValidationError("unpatchable", "only JSON can be patched, and this value is none")
        try:
            self._fields = _with_json_keys(patch.fields)
        except RecursionError:
            raise ValidationError("bad-value", "the patch contains itself, or is nested too deeply") from None
        self._operations: list[tuple[str, str, Steps, Any]] = []
        if self._fields is None:
            value = self._operated(patch)
            self._removed: list[Steps] = []
            self._assigned = [steps for verb, _, steps, _ in self._operations if verb == "set"]
            named = [steps for _, _, steps, _ in self._operations if part_at(value, steps) is not MISSING]
        else:
            value = merged(self._start.shown, self._fields)
            paths = list(_paths_in(self._fields))
            self._removed = [steps for steps, part in paths if part is None]
            self._assigned = [steps for steps, part in paths if part is not None and not isinstance(part, dict)]
            named = [steps for steps, part in paths if part is not None]
        try:
            instance, is_json = self._validated(value)
        except ValidationError as error:
            if any(issue.path in map(pointer_of, self._removed) for issue in error.issues):
                error.message += f"; {_STORE_NULL}"
            raise
        if issues := [*dict.fromkeys(self._unknown(instance, named)), *self._nullable(instance, value)]:
            raise refusal_of("the patch", issues)
        # A validator may move the elements of a list, so each list is compared as a whole.
        within = None if is_json else [tuple(takewhile(lambda step: isinstance(step, str), each)) for each in named]
        self.shown = self._start.text
        self.text = model.stored(instance, _WHAT, self._placed, within)

    def for_nodes(self) -> Patch:
        """The patch with the stored form of each value, for a node to apply to `shown`."""
        result = loads(self.text)

        def stored_at(steps: Steps) -> Any:
            return None if (part := part_at(result, steps)) is MISSING else part

        fields, operations = self._fields, dict[str, Json](self._renames)
        for steps in self._assigned if fields is not None else ():
            fields = with_part(fields, steps, stored_at(steps))
        for verb, pointer, steps, argument in self._operations:
            if verb == "set" and any(steps == each[: len(steps)] for each in self._relative()):
                # The result already has the operations inside this value, which the node will apply again.
                argument = self._output(with_part(result, steps, argument), steps)
            elif verb == "set":
                argument = stored_at(steps)
            operations.setdefault(verb, {})[pointer] = argument
        patch = Patch(fields, operations)
        theirs = self._model.parsed(dumps(patch.applied(self._start.shown), _WHAT), _WHAT)
        why = "would get another value from a node, which applies a patch with idempotency_key, or one on a conflict"
        if found := list(differences(self._model.parsed(self.text, _WHAT), theirs)):
            issues = [Issue(pointer_of(each.steps), f"{why}: assign it with set, or use update") for each in found]
            raise refusal_of("the patch", issues)
        return patch

    def _relative(self) -> list[Steps]:
        return [steps for verb, _, steps, _ in self._operations if verb != "set"]

    def _validated(self, value: Any) -> tuple[Any, bool]:
        """Also returns whether the value is all JSON. If not, even a strict model must take the JSON in it."""
        try:
            text = dumps(value)
        except ValidationError:
            return self._model.validated(value, _WHAT, strict=False), False
        return self._model.parsed(text, _WHAT), True

    def _output(self, value: Any, steps: Steps) -> Any:
        """What the model makes of one part of a value. MISSING if it refuses the value."""
        with suppress(ValidationError):
            return part_at(self._model.dump(self._validated(value)[0], _WHAT), steps)
        return MISSING

    def _placed(self, new: Any) -> Any:
        shown = self._start.shown
        for steps in self._removed:
            shown = with_part(shown, steps, MISSING)
        value = self._start._replace(shown=shown).edited(new)
        # An assigned field gets the model's output even if it reads as before, because it may be stored untidied.
        for steps in self._assigned:
            if MISSING not in (output := part_at(new, steps), part := part_at(value, steps)):
                value = with_part(value, steps, with_unknown(output, part))
        return value

    def _unknown(self, instance: Any, named: list[Steps]) -> Iterator[Issue]:
        new = None
        for steps in (each for each in named if not has_part(instance, each)):
            new = new or self._model.dump(instance, _WHAT)
            for depth, step in enumerate(steps):
                if isinstance(parent := part_at(new, steps[:depth]), dict) and step not in parent:
                    names = ", ".join(list(parent)[:_NAMES_MAX]) or "none"
                    remedy = f"add it to the model, or use one of the stored names there ({names})"
                    yield Issue(pointer_of(steps[: depth + 1]), f"is not a field of the model: {remedy}")

    def _nullable(self, instance: Any, value: Any) -> Iterator[Issue]:
        """The caller of `{"keep_days": None}` hardly wants the default 30 back, if the field can be None."""
        for steps in (each for each in self._removed if has_part(instance, each)):
            can_be_null = self._output(with_part(value, steps, None), steps) is None
            if can_be_null and self._output(value, steps) not in (None, MISSING):
                yield Issue(pointer_of(steps), f"would get its default back: {_STORE_NULL}")

    def _operated(self, patch: Patch) -> Any:
        value = self._start.shown
        for verb, pointer, argument in patch:
            steps = steps_in(value, pointer)
            if verb != "set":
                value = self._with_default(value, steps)
                is_number = verb == "increment"
                argument = _number(pointer, argument) if is_number else self._elements(value, steps, verb, argument)
            value = operated(value, steps, verb, argument)
            self._operations.append((verb, pointer, steps, argument))
        return value

    def _with_default(self, value: Any, steps: Steps) -> Any:
        """An operation starts from a field's default, also in an object that this patch creates or assigns."""
        if part_at(value, steps) is not MISSING:
            return value
        parent = part_at(value, steps[:-1])
        if parent is not MISSING and parent == part_at(self._start.old, steps[:-1]):
            return value
        default = self._output(with_part(value, steps[:-1], {}) if parent is MISSING else value, steps)
        return value if default in (MISSING, None) else with_part(value, steps, default)

    def _elements(self, value: Any, steps: Steps, verb: str, given: Any) -> list[Any]:
        """The stored forms of the elements to add or remove. An element that reads the same counts as the same."""
        if not isinstance(given, list | tuple | set | frozenset):
            raise bad_parameter(f'{verb} at {pointer_of(steps)!r} needs a list of elements, such as ["a"]')
        stored = part if isinstance(part := part_at(value, steps), list) else []
        shown = part if isinstance(part := self._output(value, steps), list) else stored
        outputs = self._outputs(value, steps, list(given), stored)
        if isinstance(given, set | frozenset):
            outputs.sort(key=repr)
        # An earlier writer may have stored an element untidied, or with fields that the model lacks.
        as_shown, wanted = set(map(frozen, shown)), set(map(frozen, outputs))
        others = {}
        for element in (each for each in stored if frozen(each) not in as_shown) if wanted & as_shown else ():
            for output in self._outputs(value, steps, [element], stored):
                if frozen(output) in wanted:
                    others[frozen(element)] = frozen(output), element
        if verb == "remove":
            return outputs + [element for _, element in others.values()]
        forms = dict(others.values())
        return [forms.get(frozen(each), each) for each in outputs]

    def _outputs(self, value: Any, steps: Steps, elements: list[Any], stored: list[Any]) -> list[Any]:
        """What the model makes of the elements. The list may need others beside them, or have room for only one."""
        if not elements:
            return []
        for beside in ([], stored, stored[1:]):
            with_them = self._output(with_part(value, steps, beside + elements), steps)
            if isinstance(with_them, list):
                by_name = {frozen(each): each for each in with_them}
                before = self._output(with_part(value, steps, beside), steps) if beside else []
                known = Counter(map(frozen, before if isinstance(before, list) else beside))
                if added := Counter(map(frozen, with_them)) - known:
                    return [by_name[name] for name in added]
        if len(elements) > 1:
            return [*self._outputs(value, steps, [each], stored) for each in elements]
        if _frozen_json(elements) is MISSING:
            self._validated(with_part(value, steps, stored + elements))
        return list(loads(dumps(elements, f"the patch at {pointer_of(steps)!r}")))


class TwoSteps(NamedTuple):
    """A patch that a node applies. The node knows no defaults, so the client may have to store a value `first`."""

    first: str | None
    patch: Patch
    initial: str | None


def two_steps(model: Model, stored: str | None, initial: str | None, patch: Patch) -> TwoSteps:
    """A repeated call must send the same patch and `initial`, so a default that varies goes into the first step."""
    start = initial or model.defaults()
    sent = start if initial is not None or start == model.defaults() else None
    result = Patched(model, stored or start or "{}", patch)
    if stored is None and patch.fields is not None:
        # A merge patch has no place for an initial value, and changes nothing if it is applied to its own result.
        return TwoSteps(result.text, Patched(model, result.text, patch).for_nodes(), None)
    is_needed = result.shown != patch.after_renames(stored or sent or "{}")
    return TwoSteps(result.shown if is_needed else None, result.for_nodes(), sent)


def decided(model: Model, stored: str, conflicts: list[Conflict], choices: list[list[Any]]) -> list[list[Any]]:
    """The choices of `decide` in their stored form. One of the conflicting values stays as it is."""
    known = {(each.path, frozen(one.value)) for each in conflicts for one in each.candidates if not one.deleted}
    value, new = loads(stored), {}
    for pointer, *chosen in choices:
        if chosen and (pointer, _frozen_json(chosen[0])) not in known:
            new[pointer] = chosen[0]
        else:
            # The document may lack the place of a conflict, such as an element that it shows as removed.
            with suppress(ValidationError):
                value = with_part(value, steps_in(value, pointer), *chosen or [MISSING])
    if value is MISSING:
        return choices
    if not new:
        model.read(dumps(value))
        return choices
    result = loads(Patched(model, dumps(value), patch_of(None, set=new)).text)
    outputs = {pointer: part_at(result, steps_in(value, pointer)) for pointer in new}
    return [
        each if each[0] not in new else each[:1] if (output := outputs[each[0]]) is MISSING else [each[0], output]
        for each in choices
    ]


def _frozen_json(value: Any) -> Any:
    with suppress(ValidationError):
        return frozen(loads(dumps(value)))
    return MISSING


def _number(pointer: str, argument: Any) -> Any:
    if isinstance(argument, Decimal) and argument.is_finite():
        return loads(str(argument))
    dumps(argument, f"the increment at {pointer!r}")
    if isinstance(argument, bool) or not isinstance(argument, int | float):
        raise bad_parameter(f"increment at {pointer!r} needs a number, not a {type(argument).__name__}")
    return argument


def _with_json_keys(fields: Any) -> Any:
    if not isinstance(fields, Mapping):
        return fields
    return {key_of(key): _with_json_keys(part) for key, part in fields.items()}


def _paths_in(fields: Json, steps: Steps = ()) -> Iterator[tuple[Steps, Any]]:
    for name, part in fields.items():
        yield (*steps, name), part
        if isinstance(part, dict):
            yield from _paths_in(part, (*steps, name))
