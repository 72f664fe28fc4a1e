"""The client for asyncio. Its results and errors are those of `kvorum`."""

from ._bucket import Bucket
from ._client import Client
from ._consistent import ConsistentBucket
from ._documents import Documents

__all__ = ["Bucket", "Client", "ConsistentBucket", "Documents", "connect"]

connect = Client
