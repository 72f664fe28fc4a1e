"""Makes a program's changes in stored JSON. The rest stays as it was stored, also fields that the model lacks:

stored    {"name": "Ada", "tier": 2}                    `tier` comes from a newer model
shown     {"name": "Ada", "tier": 2, "credits": 100}    with this model's defaults, which count as no change
old       {"name": "Ada", "credits": 100}               the instance that the program has got, dumped
new       {"name": "Ada", "credits": 99}                and the one that it returns
written   {"name": "Ada", "tier": 2, "credits": 99}
"""

from collections import defaultdict, deque
from collections.abc import Callable, Hashable
from typing import Any

from ._errors import ValidationError
from ._paths import MISSING, Steps, frozen, pointer_of


def with_defaults(stored: Any, dumped: Any) -> Any:
    """`stored`, with the fields that only `dumped` has."""
    if stored == dumped:
        return stored
    if isinstance(stored, dict) and isinstance(dumped, dict):
        return stored | {
            name: with_defaults(stored[name], part) if name in stored else part for name, part in dumped.items()
        }
    if _are_nested_lists(stored, dumped):
        parts = dict(zip(_origins(stored, dumped), dumped, strict=True))
        return [with_defaults(element, parts.get(at)) for at, element in enumerate(stored)]
    return stored


def with_unknown(dumped: Any, stored: Any) -> Any:
    """`dumped`, with the fields that only `stored` has."""
    if isinstance(stored, dict) and isinstance(dumped, dict):
        return stored | {name: with_unknown(part, stored.get(name)) for name, part in dumped.items()}
    if _are_nested_lists(stored, dumped):
        pairs = zip(_origins(stored, dumped), dumped, strict=True)
        return [part if at is None else with_unknown(part, stored[at]) for at, part in pairs]
    return dumped


def has_unknown_fields(stored: Any, dumped: Any) -> bool:
    return bool(with_unknown(dumped, stored) != dumped)


def with_edit(shown: Any, old: Any, new: Any, steps: Steps = ()) -> Any:
    """Makes the changes from `old` to `new` in `shown`."""
    # `==` alone would take True for 1.
    if shown is not MISSING and old == new and (repr(old) == repr(new) or frozen(old) == frozen(new)):
        return shown
    if isinstance(shown, dict) and isinstance(old, dict) and isinstance(new, dict):
        kept = {name: part for name, part in shown.items() if name in new or name not in old}
        return kept | {
            name: with_edit(shown.get(name, MISSING), old.get(name, MISSING), part, (*steps, name))
            for name, part in new.items()
        }
    if not (_are_nested_lists(shown, old) and isinstance(new, list)):
        return new
    places = _places(old, new, frozen)
    gone, come = _unmatched(old, places)
    gone, come = [at for at in gone if not _has_id(old[at])], [at for at in come if not _has_id(new[at])]
    if gone == come or len(gone) == len(come) == 1:
        for at, place in zip(come, gone, strict=True):
            places[at] = place
    elif gone and come and has_unknown_fields(shown, old):
        why = f"this edit both changes and adds or removes elements of the list {pointer_of(steps)!r}"
        remedy = 'give the elements an "id", or edit in steps'
        raise ValidationError("bad-value", f"{why}, so their fields that the model lacks could be lost: {remedy}")
    sources = [MISSING if at is None else shown[at] for at in _origins(shown, old)]
    return [
        part if place is None else with_edit(sources[place], old[place], part, (*steps, at))
        for at, (place, part) in enumerate(zip(places, new, strict=True))
    ]


def _are_nested_lists(one: Any, other: Any) -> bool:
    return isinstance(one, list) and isinstance(other, list) and any(isinstance(each, dict | list) for each in one)


def _origins(stored: list[Any], dumped: list[Any]) -> list[int | None]:
    """For each dumped element, the index of the stored one. A set or a validator may have changed their order."""
    if stored == dumped:
        return list(range(len(stored)))
    objects = [each for each in stored + dumped if isinstance(each, dict)] or [{}]
    shared = [name for name in objects[0] if all(not isinstance(each.get(name, []), dict | list) for each in objects)]
    places = _places(
        stored, dumped, lambda each: frozen([each[name] for name in shared] if isinstance(each, dict) else each)
    )
    # The model has tidied the other elements, or their IDs.
    gone, come = _unmatched(stored, places)
    if len(gone) == len(come):
        for at, place in zip(come, gone, strict=True):
            places[at] = place
    return places


def _places(old: list[Any], new: list[Any], content_of: Callable[[Any], Hashable]) -> list[int | None]:
    """For each new element, the index of the old one with its ID, or else with its content."""

    def name_of(element: Any) -> Hashable:
        return ("id", None, frozen(element["id"])) if _has_id(element) else content_of(element)

    unused: dict[Hashable, deque[int]] = defaultdict(deque)
    for at, element in enumerate(old):
        unused[name_of(element)].append(at)
    return [unused[name].popleft() if unused[name] else None for name in map(name_of, new)]


def _unmatched(old: list[Any], places: list[int | None]) -> tuple[list[int], list[int]]:
    """The indexes of the old and of the new elements that `_places` has found no partner for."""
    taken = set(places)
    return [at for at in range(len(old)) if at not in taken], [at for at, place in enumerate(places) if place is None]


def _has_id(element: Any) -> bool:
    return isinstance(element, dict) and element.get("id") is not None
