"""Sends a request to the cluster: one deadline, retries of the identical request, and failover between nodes."""

import math
import os
import random
import re
import ssl
import time
import warnings
from collections.abc import AsyncGenerator, Collection, Mapping
from contextlib import ExitStack, asynccontextmanager
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote

from ._arguments import Duration, text_of, timeout_of
from ._errors import KvorumError, KvorumWarning, bad_parameter, error_in, error_of
from ._flood import Queue
from ._io import IO, NetworkError, Outgoing, Response
from ._json import loads_response

# The HTTP library knows whether a request that timed out was sent. This is the time that it gets to report that.
_GRACE = 0.05
_URL_MAX = 65_536
_NUMERIC_HOST = re.compile(r"https?://(\[.*\]|[\d.]+)(:\d+)?$")


class Call:
    """One call of the program, which may take several requests. As a context manager, it sets an error's effect."""

    def __init__(self, timeout: float) -> None:
        self.timeout = timeout
        self.may_have_written = False
        self.queue_timeout = timeout
        """During a flood, the call is shed after a small share of this. It is infinite once a request was sent."""
        self._deadline = time.monotonic() + timeout
        self._pause = 0.005

    def left(self) -> float:
        return max(0.0, self._deadline - time.monotonic())

    def spent_ms(self) -> int:
        return round((self.timeout - self.left()) * 1000)

    def next_pause(self) -> float:
        """Exponential backoff with jitter."""
        self._pause = min(2 * self._pause, 0.5)
        return min(self.left(), self._pause * random.uniform(0.5, 1))

    async def enter(self, queue: Queue) -> bool:
        """Returns False if the call's time is up first."""
        outcome = await queue.enter(self.left(), self.queue_timeout)
        if outcome == "shed":
            why = "this client makes calls faster than the cluster responds, so it has not sent this one; slow down"
            raise KvorumError("overloaded", why)
        return outcome == "entered"

    def timed_out(self, why: str) -> KvorumError:
        return error_of("timeout", f"the call did not finish within {self.timeout:g} s: {why}")

    def __enter__(self) -> Call:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if isinstance(error, KvorumError) and self.may_have_written:
            error.effect = "unknown"


@dataclass
class Request:
    method: str
    path: str
    query: Mapping[str, object] = field(default_factory=dict)
    """Parameters that are None are left out."""
    headers: Mapping[str, str] = field(default_factory=dict)
    body: bytes | None = None
    expected: Collection[int] = (200,)
    """Every other status is an error."""
    writes: bool = False
    """Whether this is the write that the program has asked for, and so decides an error's effect."""
    is_timed: bool = True
    """Whether the route takes the parameter `timeout`."""
    silence: float | None = None
    """Set for a stream, which fails after this many seconds without bytes."""


@dataclass
class Reply:
    node: str
    response: Response
    body: bytes
    """Of a stream, only the first bytes. Its response is then still open."""

    def json(self) -> dict[str, Any]:
        try:
            document = loads_response(self.body)
        except ValueError:
            document = None
        if not isinstance(document, dict):
            raise self._foreign()
        return document

    def error(self) -> KvorumError:
        """The error that the response reports, as a problem document (RFC 9457)."""
        if b'"urn:kvorum:' not in self.body:
            return self._foreign()
        return error_in(self.json())

    def _foreign(self) -> KvorumError:
        said = f"status {self.response.status}, {self.body[:200]!r}"
        return KvorumError("protocol", f"the response of {self.node} is not from Kvorum's HTTP API: {said}")


class _Failover(Exception):
    """An attempt has failed, and another node may do better. `is_lasting`: waiting for this node will not help."""

    def __init__(self, error: KvorumError, is_lasting: bool = False) -> None:
        self.error = error
        self.is_lasting = is_lasting


class Cluster:
    """What all calls of one client share.

    It has no lock, which a fork or the collector could find taken. A race of threads only repeats a failover.
    """

    def __init__(self, io: IO, urls: list[str], headers: dict[str, str], timeout: float, discover: bool) -> None:
        self.io = io
        self._seeds = urls
        self._nodes = urls
        self._current = urls[0]
        self._greeted: set[str] = set()
        self._headers = headers
        self._timeout = timeout
        self._discover = discover
        self._is_closed = False
        self._warned: set[str] = set()
        self.last_read: tuple[object, dict[str, Any]] | None = None
        """The key and the envelope of the latest `get` of a `kv.bucket`."""

    def call(self, timeout: Duration | None, *, is_next_step: bool = False) -> Call:
        """A next step, such as a list's second page, continues earlier work, and so is never shed during a flood."""
        call = Call(self._timeout if timeout is None else timeout_of(timeout))
        if is_next_step:
            call.queue_timeout = math.inf
        return call

    def long_call(self, timeout: Duration | None) -> Call:
        """A call of many requests. Its long timeout does not mean that it should queue for longer during a flood."""
        call = self.call(timeout)
        call.queue_timeout = min(call.timeout, self._timeout)
        return call

    async def request(self, call: Call, request: Request) -> Reply:
        """Repeats the request, on one node after the other, until it has a definite result or the call's time is up."""
        # A hung node accepts connections, so only this limit on an attempt leaves time for another node.
        patience = min(max(call.timeout / 4, 0.25), 2)
        failures: dict[str, _Failover] = {}
        slots = (await self.io.local()).slots
        while True:
            if self._is_closed:
                raise KvorumError("closed", "the client is closed")
            # Waiting here, and not in a connection pool, keeps a long queue from looking like a hung node.
            if call.left() == 0 or not await call.enter(slots):
                raise _summary(failures) if failures else call.timed_out("no time was left to send its next request")
            # To shed a later request would waste the work of the earlier ones.
            call.queue_timeout = math.inf
            node, begun = self._current, time.monotonic()
            try:
                if node not in self._greeted:
                    await self._greet(call, node, min(patience, call.left()))
                return await self._attempt(call, node, request, min(patience, call.left()))
            except _Failover as failure:
                # The last attempt is cut short by the deadline, so an earlier one tells more about the node.
                if call.left() > 0.01 or node not in failures:
                    failures[node] = failure
            finally:
                slots.leave()
            self.leave(node)
            if all(each in failures and failures[each].is_lasting for each in self._nodes):
                raise _summary(failures)
            if time.monotonic() - begun > patience / 2:
                patience *= 2
            if self._current in failures:
                await self.io.sleep(call.next_pause())

    def leave(self, node: str) -> None:
        """Sends all further requests to the next node, unless another call has moved on already."""
        nodes = self._nodes
        self._greeted.discard(node)
        if self._current == node:
            self._current = nodes[(nodes.index(node) + 1 if node in nodes else 0) % len(nodes)]

    async def _greet(self, call: Call, node: str, seconds: float) -> None:
        """Learns the other nodes' URLs. No write goes to an address before it has responded like a node."""
        reply = await self._attempt(
            call, node, Request("GET", "/v1/nodes", expected=range(500), is_timed=False), seconds
        )
        status = reply.response.status
        try:
            if status != 200:
                raise reply.error()
            urls = [each["url"] for each in reply.json()["nodes"]]
        except (KvorumError, KeyError, TypeError) as problem:
            code = problem.code if isinstance(problem, KvorumError) else "protocol"
            if code == "unauthorized":
                raise
            # A grant may not list the nodes.
            if code != "forbidden":
                # Such a node would store the body of a save, with its base, as the document.
                why = "runs a release before 0.6" if code == "no-such-route" else "is not a node's HTTP address"
                raise _Failover(KvorumError("protocol", f"{node} {why} (status {status})"), True) from None
            urls = []
        # If the node knows itself under another URL, a proxy or a tunnel is in between. From here, the URLs that it
        # lists might then lead to another cluster.
        if self._discover and {node, node.replace("//localhost:", "//127.0.0.1:")} & set(urls):
            self._nodes = list(dict.fromkeys(self._seeds + urls))
        self._greeted.add(node)

    async def _attempt(self, call: Call, node: str, request: Request, seconds: float) -> Reply:
        if seconds < 0.002:
            raise _Failover(call.timed_out(f"no time was left to ask {node}"))
        try:
            # A socket's timeout covers neither a name server, nor the wait for a stream's first bytes.
            may_hang = request.silence is not None or not _NUMERIC_HOST.match(node)
            exchange = self._exchange(node, request, seconds)
            reply = await self.io.within(seconds + _GRACE, exchange, _drop, may_hang=may_hang)
            if reply is None:
                raise NetworkError(is_timeout=True)
        except NetworkError as cause:
            call.may_have_written |= request.writes and cause.was_connected
            raise _failure_of(node, cause, seconds) from cause
        status = reply.response.status
        if status in request.expected:
            call.may_have_written |= request.writes and status < 300
            return reply
        error = reply.error()
        # A proxy that responds itself may have passed the request on before it failed.
        is_harmless = error.code not in ("protocol", "outcome-unknown") and reply.json().get("effect") == "none"
        call.may_have_written |= request.writes and not is_harmless
        # `members` says that the quorum is larger than the cluster.
        is_passing = status in (408, 429, 502, 503, 504) and b'"members":' not in reply.body
        if is_passing or error.code == "transaction-conflict":
            raise _Failover(error)
        raise error

    async def _exchange(self, node: str, request: Request, seconds: float) -> Reply:
        query = dict(request.query)
        if request.is_timed:
            # The node gives up a little earlier than the client, so that it can still say why.
            query["timeout"] = min(int(seconds * 900), 120_000)
        pairs = [f"{name}={_parameter_of(name, value)}" for name, value in query.items() if value is not None]
        url = node + request.path + ("?" + "&".join(pairs) if pairs else "")
        if len(url) > _URL_MAX:
            raise bad_parameter(f"the key and the parameters do not fit into a URL of {_URL_MAX} characters")
        # With Kvorum-Path, the node notices if a proxy has rewritten the path into that of another key.
        # Only this client knows whether a program's model accepts a merge, so it writes that back itself.
        headers = {**self._headers, "Kvorum-Path": request.path, "Prefer": "write-back=false", **request.headers}
        end = time.monotonic() + seconds
        response = await self.io.send(Outgoing(request.method, url, headers, request.body, seconds))
        with ExitStack() as closing:
            closing.callback(response.close)
            if request.silence is not None and response.status in request.expected:
                # A proxy that buffers a stream may send its headers, but holds back these bytes.
                first = await response.read(request.silence)
                closing.pop_all()
                return Reply(node, response, first)
            chunks: list[bytes] = []
            while chunk := await response.read(max(end - time.monotonic(), _GRACE)):
                # A socket's timeout limits each read, but not their sum.
                if chunks and time.monotonic() > end:
                    raise NetworkError(is_timeout=True)
                chunks.append(chunk)
            return Reply(node, response, b"".join(chunks))

    @asynccontextmanager
    async def turn(self, call: Call, name: object) -> AsyncGenerator[None]:
        """Lets this client's calls with the same `name` run one at a time, so that they do not compete at the nodes."""
        turn = (await self.io.local()).turns.setdefault(name, Queue(self.io.semaphore(1)))
        if not await call.enter(turn):
            raise call.timed_out("it waited for an earlier call of this client on the same key or bucket")
        try:
            yield
        finally:
            turn.leave()

    def warn(self, text: str) -> None:
        """Warns once for each text, at the line of the program that has made the call."""
        if text in self._warned:
            return
        self._warned.add(text)
        warnings.warn(text, KvorumWarning, skip_file_prefixes=(os.path.dirname(__file__) + os.sep,))

    async def close(self) -> None:
        self._is_closed = True
        await self.io.close()


def _drop(reply: Reply) -> None:
    reply.response.close()


def _parameter_of(name: str, value: object) -> str:
    if name in ("timeout", "limit", "r", "w", "lostFor", "wait"):
        value = str(value)
    return quote(text_of(value, name), safe="")


def _failure_of(node: str, cause: NetworkError, seconds: float) -> _Failover:
    if cause.is_timeout:
        return _Failover(error_of("timeout", f"{node} did not respond within {seconds:.2g} s"))
    root: BaseException = cause
    while inner := root.__cause__ or root.__context__:
        root = inner
        if isinstance(root, OSError):
            break
    if isinstance(root, ssl.SSLCertVerificationError):
        why = f"the TLS certificate of {node} is not trusted ({root.verify_message}): pass the cluster's CA as tls"
        return _Failover(KvorumError("unreachable", why), True)
    if not cause.was_connected:
        if type(root) is ssl.SSLError:
            why = f"the TLS handshake with {node} failed ({root}): if the node has no TLS, use http://"
            return _Failover(KvorumError("unreachable", why), True)
        return _Failover(KvorumError("unreachable", f"cannot connect to {node}: {root}"))
    advice = "if that persists, check that this is the node's HTTP port, not its TCP port, and whether it uses TLS"
    return _Failover(KvorumError("unreachable", f"the connection to {node} broke ({root!r}); {advice}"))


def _summary(failures: dict[str, _Failover]) -> KvorumError:
    """One error with what each node did. A node's own code says more than a timeout or a failed connection."""
    errors = [failure.error for failure in failures.values()]
    errors.sort(key=lambda error: {"unreachable": 3, "protocol": 2, "timeout": 1}.get(error.code, 0))
    return error_of(errors[0].code, "; ".join(dict.fromkeys(error.message for error in errors)))
