"""Chooses what a program sees of a document: the merged value, or one version if its model refuses the merge (I633).

The nodes have no model, so they know nothing of that conflict. A write names the version that it edits in the
parameter `only`, which keeps the others. The context of such a read ends in that version's dot, so a save can name it
from any process. A client that does not know this suffix is refused, instead of replacing versions that nobody saw.
"""

from dataclasses import dataclass

from ._conflicts import Candidate, Conflict, conflicts_in
from ._errors import ValidationError
from ._json import Json, dumps, loads
from ._models import Plain

_BEFORE_DOT = "~"


@dataclass(frozen=True)
class View:
    json: str
    conflicts: list[Conflict]
    only: str | None = None
    """The dot of the version that is shown in place of the merged value."""


def view_of(item: Json, model: Plain) -> View:
    """`item` has at least one version. If the model refuses them all, the result is the merged value."""
    merged = View(_merged_in(item), conflicts_in(item))
    if len(item["siblings"]) == 1 or model.accepts(merged.json):
        return merged
    versions = versions_in(item)
    dot = next((dot for dot in reversed(versions) if model.accepts(versions[dot])), None)
    if dot is None:
        return merged
    # As in every conflict, the value that is shown comes last.
    siblings = sorted((each for each in item["siblings"] if each["dot"] in versions), key=lambda it: it["dot"] == dot)
    candidates = [
        Candidate(loads(versions[each["dot"]]), False, each["timestamp"], each["origin"].get("writer"))
        for each in siblings
    ]
    return View(versions[dot], [Conflict("", deletes_in(item) + candidates, None)], dot)


def versions_in(item: Json) -> dict[str, str]:
    """The JSON of each version by its dot, oldest first."""
    versions = {}
    for sibling in item["siblings"]:
        if _is_json(sibling) and sibling["encoding"] == "utf8":
            text = sibling["value"].lstrip("\ufeff")
            try:
                loads(text)
            except ValueError:
                continue
            versions[sibling["dot"]] = text
    return versions


def deletes_in(item: Json) -> list[Candidate]:
    return [one for each in conflicts_in(item) if each.path == "" for one in each.candidates if one.deleted]


def context_with(context: str, only: str | None) -> str:
    return context if only is None else context + _BEFORE_DOT + only


def split_context[Context](context: Context) -> tuple[Context | str, str | None]:
    """Returns the context that a node has given, and the `only` of its read."""
    if not isinstance(context, str):
        return context, None
    token, _, only = context.partition(_BEFORE_DOT)
    return token, only or None


def _is_json(sibling: Json) -> bool:
    return bool(sibling["contentType"].partition(";")[0].strip().lower().endswith(("/json", "+json")))


def _merged_in(item: Json) -> str:
    if "unmerged" in item or not any(map(_is_json, item["siblings"])):
        why = item.get("unmerged", "it is not JSON")
        raise ValidationError("bad-value", f"{item['key']!r} cannot be read as a document: {why}; use kv.bucket")
    first, *others = item["siblings"]
    return dumps(item["merged"], f"the merged value of {item['key']!r}") if others else first["value"].lstrip("\ufeff")
