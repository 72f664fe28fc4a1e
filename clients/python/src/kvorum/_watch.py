"""Reads a watch as server-sent events, and resumes it on another node when its connection fails."""

from collections.abc import AsyncGenerator, Mapping
from contextlib import aclosing

from ._cluster import Call, Cluster, Reply, Request
from ._errors import KvorumError, ValidationError
from ._io import NetworkError

# An idle stream sends a comment every five seconds, so a longer silence means that the node hangs.
_SILENCE_MAX = 7.5
_REFUSALS = {"unauthorized", "forbidden", "closed"}


async def follow(
    cluster: Cluster, call: Call, path: str, query: Mapping[str, object], cursor: str | None
) -> AsyncGenerator[tuple[str, str, str]]:
    """Yields each event's type, cursor and data. `call` limits the first connection, but not the later ones."""
    is_ready = False
    while True:
        request = Request("GET", path, {**query, "cursor": cursor}, is_timed=False, silence=_SILENCE_MAX)
        try:
            reply = await cluster.request(Call(10) if is_ready else call, request)
        except KvorumError as error:
            if not is_ready or error.code in _REFUSALS or isinstance(error, ValidationError):
                raise
            await cluster.io.sleep(1)
            continue
        try:
            async with aclosing(_messages(reply)) as messages:
                async for message in messages:
                    cursor = message.get("id", cursor)
                    kind = message.get("event")
                    # Each connection begins with `ready`, but the program needs only the first.
                    if kind in ("change", "reset") or (kind == "ready" and not is_ready):
                        is_ready = True
                        yield kind, cursor or "", message["data"]
        except NetworkError:
            pass
        finally:
            reply.response.close()
        cluster.leave(reply.node)
        await cluster.io.sleep(0.1)


async def _messages(reply: Reply) -> AsyncGenerator[dict[str, str]]:
    """Splits bytes, because `splitlines` also ends a line at characters that a JSON string may contain."""
    buffer = bytearray()
    chunk = reply.body
    while chunk:
        searched = max(len(buffer) - 1, 0)
        buffer += chunk
        while (end := buffer.find(b"\n\n", searched)) >= 0:
            fields = (line.partition(":") for line in buffer[:end].decode().split("\n"))
            del buffer[: end + 2]
            searched = 0
            yield {name: value.removeprefix(" ") for name, _, value in fields}
        chunk = await reply.response.read(_SILENCE_MAX)
