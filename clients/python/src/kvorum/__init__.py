"""The blocking client of Kvorum. `kvorum.aio` has the same calls for asyncio."""

from . import aio
from ._blocking import Bucket, Client, ConsistentBucket, Documents, connect
from ._errors import ConflictError, KvorumError, KvorumWarning, ValidationError
from ._results import Candidate, Conflict, Document, Event, Resolved, Snapshot, Versioned

__version__ = "0.6.0"

__all__ = [
    "Bucket",
    "Candidate",
    "Client",
    "Conflict",
    "ConflictError",
    "ConsistentBucket",
    "Document",
    "Documents",
    "Event",
    "KvorumError",
    "KvorumWarning",
    "Resolved",
    "Snapshot",
    "ValidationError",
    "Versioned",
    "aio",
    "connect",
]
