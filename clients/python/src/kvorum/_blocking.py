"""The blocking classes. Each method runs the coroutine of the same name, and has its signature and its docstring."""

import functools
from collections.abc import AsyncGenerator, Callable, Coroutine, Generator
from typing import Any, Concatenate, ParamSpec, TypeVar, cast

from . import aio
from ._io import BlockingIO

P = ParamSpec("P")
T = TypeVar("T")
Inner = TypeVar("Inner")
Self = TypeVar("Self", bound="_Wrapper")


def _run(coroutine: Coroutine[Any, Any, T]) -> T:
    """With `BlockingIO`, a coroutine never suspends, so its first step is also its last."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("a blocking call has suspended")


def _iterate(items: AsyncGenerator[T, None]) -> Generator[T, None, None]:
    try:
        while True:
            yield _run(items.__anext__())
    except StopAsyncIteration:
        return
    finally:
        _run(items.aclose())


def _method(
    method: Callable[Concatenate[Any, P], Inner], convert: Callable[[Inner], T]
) -> Callable[Concatenate[Any, P], T]:
    @functools.wraps(method)
    def blocking(self: "_Wrapper", /, *args: P.args, **kwargs: P.kwargs) -> T:
        return convert(method(self._inner, *args, **kwargs))

    return blocking


def _call(method: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]) -> Callable[Concatenate[Any, P], T]:
    return _method(method, _run)


def _iterator(
    method: Callable[Concatenate[Any, P], AsyncGenerator[T, None]],
) -> Callable[Concatenate[Any, P], Generator[T, None, None]]:
    return _method(method, _iterate)


class _Wrapper:
    def __init__(self, inner: Any) -> None:
        self._inner = inner


class _Keyspace(_Wrapper):
    @property
    def name(self) -> str:
        return cast(str, self._inner.name)

    def collection(self: Self, key: str) -> Self:
        """The items of one key in an ordered bucket. The result has the same calls, which take sort keys."""
        return type(self)(self._inner.collection(key))


class Documents(_Keyspace):
    """JSON documents, whose concurrent changes the nodes merge. Create it with `kv.documents`."""

    get = _call(aio.Documents.get)
    put = _call(aio.Documents.put)
    update = _call(aio.Documents.update)
    patch = _call(aio.Documents.patch)
    decide = _call(aio.Documents.decide)
    delete = _call(aio.Documents.delete)
    entries = _iterator(aio.Documents.entries)
    range = _iterator(aio.Documents.range)
    find = _iterator(aio.Documents.find)
    watch = _iterator(aio.Documents.watch)


class Bucket(_Keyspace):
    """Values that may have siblings. Create it with `kv.bucket`."""

    get = _call(aio.Bucket.get)
    put = _call(aio.Bucket.put)
    update = _call(aio.Bucket.update)
    delete = _call(aio.Bucket.delete)
    entries = _iterator(aio.Bucket.entries)
    range = _iterator(aio.Bucket.range)
    find = _iterator(aio.Bucket.find)
    watch = _iterator(aio.Bucket.watch)


class ConsistentBucket(_Keyspace):
    """Strongly consistent values. Create it with `kv.consistent_bucket`."""

    get = _call(aio.ConsistentBucket.get)
    put = _call(aio.ConsistentBucket.put)
    update = _call(aio.ConsistentBucket.update)
    delete = _call(aio.ConsistentBucket.delete)
    entries = _iterator(aio.ConsistentBucket.entries)
    range = _iterator(aio.ConsistentBucket.range)
    find = _iterator(aio.ConsistentBucket.find)
    watch = _iterator(aio.ConsistentBucket.watch)


class Client(_Wrapper):
    """A connection to a cluster, which threads may share. Create it with `connect`."""

    documents = _method(aio.Client.documents, Documents)
    bucket = _method(aio.Client.bucket, Bucket)
    consistent_bucket = _method(aio.Client.consistent_bucket, ConsistentBucket)
    configure = _call(aio.Client.configure)
    close = _call(aio.Client.close)

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class _OnBlockingIO(aio.Client):
    _io = BlockingIO


def _connector(create: Callable[P, aio.Client]) -> Callable[P, Client]:
    @functools.wraps(create, assigned=(), updated=())
    def connect(*args: P.args, **kwargs: P.kwargs) -> Client:
        return Client(create(*args, **kwargs))

    connect.__doc__ = aio.Client.__init__.__doc__
    return connect


connect = _connector(_OnBlockingIO)
