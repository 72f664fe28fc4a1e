"""The exceptions and the warning of the client."""

from collections.abc import Sequence
from typing import Any, Literal, NamedTuple

from ._conflicts import Conflict

Effect = Literal["none", "unknown"]


class Issue(NamedTuple):
    """What is wrong with one part of a value."""

    path: str
    """A JSON Pointer."""
    message: str


class KvorumError(Exception):
    """A call has failed. `code` never changes between releases, but the message may.

    `effect` is "none" if the call has written nothing, and "unknown" if its write may have been applied, or may
    still be. It covers all attempts of the call.
    """

    unreadable: Sequence[tuple[str, str | None, KvorumError]] = ()
    """At the end of a list: the key, the sort key and the error of the first 100 items that were left out."""
    failed: Sequence[tuple[str, str | None, KvorumError]] = ()
    """From `put_many`, a bulk change or `backfill`: the same for the values that were not stored."""
    issues: Sequence[Issue] = ()
    """Why the bucket or the model has refused a value."""

    def __init__(self, code: str, message: str, effect: Effect = "none") -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message
        self.effect = effect

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


class ValidationError(KvorumError, ValueError):
    """An argument or a value is invalid, so repeating the call cannot help."""


class TimeoutError(KvorumError):
    """A call's time was up. See `effect` for whether it may have written."""


class ConditionFailedError(KvorumError):
    """The condition of a write did not hold, so nothing was written."""


class ConflictError(KvorumError):
    """A key of `kv.bucket` has concurrent values (siblings) that were not resolved."""

    siblings: Sequence[Any] = ()
    """The values, oldest first."""
    context: str = ""
    """A `put` with this context replaces all of them."""
    conflicts: Sequence[Conflict] = ()
    """With `resolve="merge"`: the paths that the node could not merge."""


class KvorumWarning(UserWarning):
    """The handler of a subscription has failed, and will be called again."""


def bad_parameter(message: str) -> ValidationError:
    return ValidationError("bad-parameter", message)


_INVALID = (
    "bad-parameter bad-context bad-value context-used kind-fixed too-large idempotency-mismatch unpatchable needs-index"
)
_CLASSES: dict[str, type[KvorumError]] = {
    "timeout": TimeoutError,
    "condition-failed": ConditionFailedError,
    **dict.fromkeys(_INVALID.split(), ValidationError),
}


def error_of(code: str, message: str, effect: Effect = "none") -> KvorumError:
    return _CLASSES.get(code, KvorumError)(code, message, effect)


def error_in(problem: dict[str, Any], effect: Effect = "none") -> KvorumError:
    """The error that a node reports in a problem document (RFC 9457)."""
    error = error_of(problem["type"].removeprefix("urn:kvorum:"), problem["detail"], effect)
    error.issues = [Issue(each["path"], each["message"]) for each in problem.get("issues", [])]
    return error
