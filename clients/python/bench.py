"""Compares the client's `get` and `patch` with the same requests from a bare `httpx.Client`, one at a time.

PYTHONPATH=clients/python/src python3 clients/python/bench.py [URL of a node]
"""

import statistics
import sys
import time
from collections.abc import Callable

import httpx

import kvorum

ROUNDS = 30
CALLS = 50


def rate(call: Callable[[], object]) -> float:
    begun = time.perf_counter()
    for _ in range(CALLS):
        call()
    return CALLS / (time.perf_counter() - begun)


def compare(name: str, bare: Callable[[], object], client: Callable[[], object]) -> None:
    """Short rounds alternate, so that other load on the machine slows both alike."""
    rounds = [(rate(bare), rate(client)) for _ in range(ROUNDS)]
    of_bare, of_client = (statistics.median(rates) for rates in zip(*rounds, strict=True))
    ratio = statistics.median(ours / theirs for theirs, ours in rounds)
    print(f"{name:14} httpx {of_bare:6.0f} ops/s   kvorum {of_client:6.0f} ops/s   ratio {ratio:.2f}")


def measure(url: str, lines: int) -> None:
    with kvorum.connect([url]) as kv, httpx.Client(trust_env=False) as http:
        carts = kv.documents("python-bench", merge={"/n": "sum"})
        saved = carts.put("cart", {"n": 0, "lines": [{"id": f"item-{at}", "price": 9.5} for at in range(lines)]})
        cart = f"{url}/v1/kv/python-bench/cart?siblings=document"
        headers = {"Content-Type": "application/vnd.kvorum.patch+json"}
        size = f"{len(saved.json)} B"
        compare(f"get {size}", lambda: http.get(cart).raise_for_status().json(), lambda: carts.get("cart"))
        compare(
            f"patch {size}",
            lambda: http.patch(cart, headers=headers, json={"increment": {"/n": 1}}).raise_for_status().json(),
            lambda: carts.patch("cart", increment={"/n": 1}),
        )
        carts.delete("cart")


if __name__ == "__main__":
    for count in (3, 300):
        measure(sys.argv[1] if len(sys.argv) > 1 else "http://127.0.0.1:7400", count)
