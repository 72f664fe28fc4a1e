"""What mypy sees of the client. In strict mode, an ignore comment without an error is an error itself."""

import kvorum


def blocking() -> list[str]:
    with kvorum.connect(["http://127.0.0.1:7400"], name="shop") as kv:
        carts: kvorum.Documents = kv.documents("carts", merge={"/*": "sum"})
        cart: kvorum.Document | None = carts.get("alice")
        carts.put("alice", {}, base=cart)
        print(carts.get("alice").value)  # type: ignore[union-attr]
        carts.patch("alice", incremnt={"/pen": 1})  # type: ignore[call-overload]
        print(carts.patch("alice", {"pen": 1}).value)
        print(carts.patch("alice", {"pen": 1}, returning=False).value)  # type: ignore[union-attr]
        carts.get(7)  # type: ignore[arg-type]
        kvorum.connect([], tokn="")  # type: ignore[call-arg]
        kv.bucket("notes", resolve=max)
        kv.bucket("notes", resolve="oldest")  # type: ignore[arg-type]
        print(kv.consistent_bucket("seats").put("12A", "ada").context)  # type: ignore[attr-defined]
        return [item.context for item in carts.collection("alice").range(limit=1)]


async def with_asyncio() -> list[str]:
    async with kvorum.aio.connect(["http://127.0.0.1:7400"]) as kv:
        seats: kvorum.aio.ConsistentBucket = kv.consistent_bucket("seats")
        seats.delete("12A")  # type: ignore[unused-coroutine]
        return [event.found.version async for event in seats.watch() if event.found]
