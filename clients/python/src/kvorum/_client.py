"""The client, which opens buckets."""

from collections.abc import Callable, Generator, Mapping, Sequence
from typing import Any

from ._arguments import Duration, Tls, header_of, segment_of, timeout_of, tls_of, urls_of
from ._asyncio import AsyncIO
from ._bucket import Bucket, Resolve
from ._cluster import Cluster, Request
from ._codecs import Codec, CodecName
from ._consistent import ConsistentBucket
from ._declaration import Declaration
from ._documents import Documents
from ._errors import bad_parameter
from ._io import IO
from ._json import dumps
from ._keyspace import Quorum
from ._locks import Lock
from ._models import Migrate, Plain, adapter_of, model_of
from ._transactions import transact
lazy from ._schemas import schema_of

MergeRules = Mapping[str, str | Mapping[str, str]]
Indexes = Mapping[str, Mapping[str, Any]]


class Client:
    """A connection to a cluster. Create one for the whole program, and close it at the end."""

    _io: type[IO] = AsyncIO

    def __init__(
        self,
        urls: Sequence[str],
        *,
        token: str | None = None,
        name: str | None = None,
        timeout: Duration = 5,
        tls: Tls | None = None,
        discover: bool = True,
    ) -> None:
        """Sends nothing before the first call.

        Args:
            urls: HTTP addresses of nodes. The client uses the first one until it fails.
            token: An access token, if the cluster asks for one.
            name: Shown as the `writer` of this client's values in a conflict.
            timeout: The default limit for a call with all its retries, in seconds.
            tls: The path of the cluster's CA certificate, or an `ssl.SSLContext`.
            discover: Whether the client also fails over to the nodes that the cluster names.
        """
        nodes = urls_of(urls)
        headers = {}
        if token is not None:
            headers["Authorization"] = f"Bearer {header_of(token, 'the token')}"
        if name is not None:
            headers["Kvorum-Writer"] = segment_of(name, "the client's name")
        self._cluster = Cluster(self._io(tls_of(tls, nodes)), nodes, headers, timeout_of(timeout), discover)
        self._declarations: dict[tuple[str, str], Declaration] = {}

    def documents(
        self,
        name: str,
        *,
        model: Any = None,
        migrate: Migrate | None = None,
        initial: Any = None,
        merge: MergeRules | None = None,
        indexes: Indexes | None = None,
        ordered: bool = False,
        r: Quorum | None = None,
        w: Quorum | None = None,
    ) -> Documents:
        """Opens a bucket of JSON documents. `initial` is the value that an edit of a missing key starts from.

        The first call adds the `merge` rules and `indexes` that the bucket lacks, and makes it `ordered` if asked.
        With a Pydantic `model`, values are its instances. `migrate` converts the stored values that it refuses.
        """
        declaration = self._declare(name, merge=merge, indexes=indexes, ordered=ordered)
        return Documents(self._cluster, name, declaration, model_of(model, migrate), initial, r, w)

    def bucket(
        self,
        name: str,
        *,
        resolve: Resolve | None = None,
        codec: CodecName = "json",
        merge: MergeRules | None = None,
        indexes: Indexes | None = None,
        ordered: bool = False,
        r: Quorum | None = None,
        w: Quorum | None = None,
    ) -> Bucket:
        """Opens a bucket whose keys may have concurrent values (siblings).

        `resolve` turns them into one: "merge" lets the node merge them, "newest" takes the last write, and a function
        gets the list of values. Without it, a read of siblings raises a ConflictError.
        """
        declaration = self._declare(name, merge=merge, indexes=indexes, ordered=ordered)
        return Bucket(self._cluster, name, declaration, Codec(codec, Plain()), resolve, r, w)

    def consistent_bucket(
        self,
        name: str,
        *,
        model: Any = None,
        migrate: Migrate | None = None,
        codec: CodecName = "json",
        indexes: Indexes | None = None,
        ordered: bool = False,
    ) -> ConsistentBucket:
        """Opens a strongly consistent bucket. The first call makes an empty bucket consistent."""
        declaration = self._declare(name, consistency="consistent", indexes=indexes, ordered=ordered)
        return ConsistentBucket(self._cluster, name, declaration, Codec(codec, model_of(model, migrate)))

    async def transaction(self, function: Callable[[Any], Any], *, timeout: Duration = 30) -> Any:
        """Calls `function` with a `Transaction`, commits its writes together, and returns its result.

        If a key that it has read changes first, it runs again, so it must not have side effects. If it raises an
        error, nothing is written. `timeout` covers all runs.
        """
        with self._cluster.long_call(timeout) as call:
            return await transact(self._cluster, call, function)

    def lock(self, name: str, *, ttl: Duration = 30, timeout: Duration | None = None, bucket: str = "_locks") -> Lock:
        """A lock for `with`, which waits for it, by default without a limit.

        The holder renews it in the background. If the holder dies, it becomes free after `ttl`.
        """
        return Lock(self._cluster, self.consistent_bucket(bucket, codec="text"), name, ttl, timeout)

    def _declare(self, name: str, **settings: Any) -> Declaration:
        """Equal declarations share one object, so a program may open a bucket for each request."""
        merge, indexes = settings.get("merge") or {}, settings.get("indexes") or {}
        if not isinstance(merge, dict) or None in merge.values():
            raise bad_parameter('merge is a dict of rules by path, such as {"/stock": "sum"}')
        if not isinstance(indexes, dict) or not all(isinstance(index, dict) for index in indexes.values()):
            raise bad_parameter('indexes is a dict such as {"byTag": {"paths": ["/tags/*"]}}')
        # A node sees the definition only if the bucket lacks the index.
        for option in {*index for index in indexes.values()} - {"paths", "words", "local", "unique"}:
            raise bad_parameter(f'an index has "paths", "words", "local" and "unique", but no option {option!r}')
        if "consistency" not in settings and any(index.get("unique") for index in indexes.values()):
            raise bad_parameter("a unique index needs consistent_bucket: other buckets accept every write")
        bucket = segment_of(name, "the bucket's name")
        declared = dumps({setting: value for setting, value in settings.items() if value}, "the declaration")
        return self._declarations.setdefault((bucket, declared), Declaration(self._cluster, bucket, declared))

    async def configure(self, name: str, /, *, timeout: Duration | None = None, **settings: Any) -> dict[str, Any]:
        """Changes the named settings of a bucket, such as `conflicts="lww"`, and returns all. None resets one.

        `schema` is a JSON Schema or a Pydantic model, which the nodes then enforce on the writes of all clients.
        """
        if not isinstance(schema := settings.get("schema"), dict | None):
            adapter = adapter_of(schema)
            settings["schema"] = schema_of(adapter)
        bucket = segment_of(name, "the bucket's name")
        request = Request("PATCH", f"/v1/buckets/{bucket}", body=dumps(settings).encode(), is_timed=False, writes=True)
        with self._cluster.call(timeout) as call:
            changed = (await self._cluster.request(call, request)).json()
        self._declarations = {key: each for key, each in self._declarations.copy().items() if key[0] != bucket}
        return changed

    async def close(self) -> None:
        """Closes all connections. Later calls fail with the code "closed"."""
        await self._cluster.close()

    async def __aenter__(self) -> Client:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    def __await__(self) -> Generator[Any, None, Client]:
        return self.__aenter__().__await__()
