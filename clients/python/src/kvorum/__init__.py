"""The blocking client of Kvorum. `kvorum.aio` has the same calls for asyncio."""

from . import aio
from ._blocking import Bucket, Client, ConsistentBucket, Documents, Lock, Transaction, connect
from ._conflicts import Candidate, Conflict
from ._errors import (
    ConditionFailedError,
    ConflictError,
    Issue,
    KvorumError,
    KvorumWarning,
    TimeoutError,
    ValidationError,
)
from ._results import BulkResult, Document, Event, Resolved, Snapshot, Versioned

__version__ = "0.8.0"

__all__ = [
    "Bucket",
    "BulkResult",
    "Candidate",
    "Client",
    "ConditionFailedError",
    "Conflict",
    "ConflictError",
    "ConsistentBucket",
    "Document",
    "Documents",
    "Event",
    "Issue",
    "KvorumError",
    "KvorumWarning",
    "Lock",
    "Resolved",
    "Snapshot",
    "TimeoutError",
    "Transaction",
    "ValidationError",
    "Versioned",
    "aio",
    "connect",
]
