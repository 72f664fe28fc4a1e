"""The blocking classes. Each method runs the coroutine of the same name, and has its signature and its docstring."""

import functools
from collections.abc import AsyncGenerator, Callable, Coroutine, Generator, Mapping
from typing import Any, Concatenate, Literal, Protocol, Self, Unpack, cast, overload

from . import aio
from ._arguments import Duration, Moment
from ._patches import PatchOptions
from ._results import Document, Versioned
from ._threads import BlockingIO, run


def _iterate[T](items: AsyncGenerator[T]) -> Generator[T]:
    try:
        while True:
            yield run(items.__anext__())
    except StopAsyncIteration:
        return
    finally:
        run(items.aclose())


def _method[**P, Inner, T](
    method: Callable[Concatenate[Any, P], Inner], convert: Callable[[Inner], T]
) -> Callable[Concatenate[Any, P], T]:
    @functools.wraps(method)
    def blocking(self: _Wrapper, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return convert(method(self._inner, *args, **kwargs))

    return blocking


def _call[**P, T](method: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]) -> Callable[Concatenate[Any, P], T]:
    return _method(method, run)


def _iterator[**P, T](
    method: Callable[Concatenate[Any, P], AsyncGenerator[T]],
) -> Callable[Concatenate[Any, P], Generator[T]]:
    return _method(method, _iterate)


class _Patch(Protocol):
    """The signatures of a document's `patch`. `_call` would keep only the first."""

    @overload
    def __call__(
        self,
        key: str,
        fields: Mapping[str, Any] | None = None,
        *,
        returning: Literal[True] = True,
        **options: Unpack[PatchOptions],
    ) -> Document: ...

    @overload
    def __call__(
        self, key: str, fields: Mapping[str, Any] | None = None, *, returning: bool, **options: Unpack[PatchOptions]
    ) -> Document | None: ...


class _Wrapper:
    def __init__(self, inner: Any) -> None:
        self._inner = inner


class _Keyspace(_Wrapper):
    @property
    def name(self) -> str:
        return cast(str, self._inner.name)

    def collection(self, key: str) -> Self:
        """The items of one key in an ordered bucket. The result has the same calls, which take sort keys."""
        return type(self)(self._inner.collection(key))


class Documents(_Keyspace):
    """JSON documents, whose concurrent changes the nodes merge. Create it with `kv.documents`."""

    get = _call(aio.Documents.get)
    get_many = _call(aio.Documents.get_many)
    put_many = _call(aio.Documents.put_many)
    touch = _call(aio.Documents.touch)
    keys = _iterator(aio.Documents.keys)
    put = _call(aio.Documents.put)
    update = _call(aio.Documents.update)
    patch: _Patch = cast(Any, _call(aio.Documents.patch))
    decide = _call(aio.Documents.decide)
    delete = _call(aio.Documents.delete)
    entries = _iterator(aio.Documents.entries)
    range = _iterator(aio.Documents.range)
    find = _iterator(aio.Documents.find)
    count = _call(aio.Documents.count)
    explain = _call(aio.Documents.explain)
    indexes = _call(aio.Documents.indexes)
    patch_where = _call(aio.Documents.patch_where)
    delete_where = _call(aio.Documents.delete_where)
    backfill = _call(aio.Documents.backfill)
    watch = _iterator(aio.Documents.watch)
    subscribe = _call(aio.Documents.subscribe)
    unsubscribe = _call(aio.Documents.unsubscribe)


class Bucket(_Keyspace):
    """Values that may have siblings. Create it with `kv.bucket`."""

    get = _call(aio.Bucket.get)
    get_many = _call(aio.Bucket.get_many)
    put_many = _call(aio.Bucket.put_many)
    touch = _call(aio.Bucket.touch)
    keys = _iterator(aio.Bucket.keys)
    put = _call(aio.Bucket.put)
    update = _call(aio.Bucket.update)
    delete = _call(aio.Bucket.delete)
    entries = _iterator(aio.Bucket.entries)
    range = _iterator(aio.Bucket.range)
    find = _iterator(aio.Bucket.find)
    count = _call(aio.Bucket.count)
    explain = _call(aio.Bucket.explain)
    indexes = _call(aio.Bucket.indexes)
    watch = _iterator(aio.Bucket.watch)
    subscribe = _call(aio.Bucket.subscribe)
    unsubscribe = _call(aio.Bucket.unsubscribe)


class ConsistentBucket(_Keyspace):
    """Strongly consistent values. Create it with `kv.consistent_bucket`."""

    get = _call(aio.ConsistentBucket.get)
    get_many = _call(aio.ConsistentBucket.get_many)
    put_many = _call(aio.ConsistentBucket.put_many)
    touch = _call(aio.ConsistentBucket.touch)
    patch = _call(aio.ConsistentBucket.patch)
    keys = _iterator(aio.ConsistentBucket.keys)
    put = _call(aio.ConsistentBucket.put)
    update = _call(aio.ConsistentBucket.update)
    delete = _call(aio.ConsistentBucket.delete)
    entries = _iterator(aio.ConsistentBucket.entries)
    range = _iterator(aio.ConsistentBucket.range)
    find = _iterator(aio.ConsistentBucket.find)
    count = _call(aio.ConsistentBucket.count)
    explain = _call(aio.ConsistentBucket.explain)
    indexes = _call(aio.ConsistentBucket.indexes)
    patch_where = _call(aio.ConsistentBucket.patch_where)
    delete_where = _call(aio.ConsistentBucket.delete_where)
    backfill = _call(aio.ConsistentBucket.backfill)
    watch = _iterator(aio.ConsistentBucket.watch)
    subscribe = _call(aio.ConsistentBucket.subscribe)
    unsubscribe = _call(aio.ConsistentBucket.unsubscribe)


class Transaction(_Wrapper):
    """What the function of `kv.transaction` gets. Its buckets may also be collections."""

    def get(self, bucket: ConsistentBucket, key: str) -> Versioned | None:
        """All reads of one run see the same moment, and the run's own writes."""
        return cast(Versioned | None, run(self._inner.get(_inner_of(bucket), key)))

    def put(
        self,
        bucket: ConsistentBucket,
        key: str,
        value: Any,
        *,
        ttl: Duration | None = None,
        expires: Moment | None = None,
    ) -> None:
        """Writes at the commit. Without `ttl`, a key that this run has read keeps its expiry."""
        self._inner.put(_inner_of(bucket), key, value, ttl=ttl, expires=expires)

    def delete(self, bucket: ConsistentBucket, key: str) -> None:
        """Deletes at the commit."""
        self._inner.delete(_inner_of(bucket), key)


def _inner_of(bucket: object) -> object:
    return bucket._inner if isinstance(bucket, _Wrapper) else bucket


class Lock(_Wrapper):
    """Create it with `kv.lock`, and hold it with `with`."""

    name = property(lambda self: self._inner.name)
    token = property(lambda self: self._inner.token, doc=aio.Lock.token.__doc__)
    is_held = property(lambda self: self._inner.is_held, doc=aio.Lock.is_held.__doc__)

    def __enter__(self) -> Lock:
        run(self._inner.__aenter__())
        return self

    def __exit__(self, *exception: object) -> None:
        run(self._inner.__aexit__(*exception))


class Client(_Wrapper):
    """A connection to a cluster, which threads may share. Create it with `connect`."""

    documents = _method(aio.Client.documents, Documents)
    bucket = _method(aio.Client.bucket, Bucket)
    consistent_bucket = _method(aio.Client.consistent_bucket, ConsistentBucket)
    configure = _call(aio.Client.configure)
    lock = _method(aio.Client.lock, Lock)
    close = _call(aio.Client.close)

    def transaction[T](self, function: Callable[[Transaction], T], *, timeout: Duration = 30) -> T:
        wrapped = (lambda tx: function(Transaction(tx))) if callable(function) else function
        return cast(T, run(self._inner.transaction(wrapped, timeout=timeout)))

    transaction.__doc__ = aio.Client.transaction.__doc__

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class _OnBlockingIO(aio.Client):
    _io = BlockingIO


def _connector[**P](create: Callable[P, aio.Client]) -> Callable[P, Client]:
    @functools.wraps(create, assigned=(), updated=())
    def connect(*args: P.args, **kwargs: P.kwargs) -> Client:
        return Client(create(*args, **kwargs))

    connect.__doc__ = aio.Client.__init__.__doc__
    return connect


connect = _connector(_OnBlockingIO)
