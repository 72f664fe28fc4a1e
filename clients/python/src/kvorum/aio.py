"""The client for asyncio. Its results and errors are those of `kvorum`."""

from ._bucket import Bucket
from ._client import Client
from ._consistent import ConsistentBucket
from ._documents import Documents
from ._locks import Lock
from ._transactions import Transaction

__all__ = ["Bucket", "Client", "ConsistentBucket", "Documents", "Lock", "Transaction", "connect"]

connect = Client
