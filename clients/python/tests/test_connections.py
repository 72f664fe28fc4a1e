"""The two clients use different HTTP libraries, and must report each failure of a connection alike."""

import asyncio
import subprocess
import sys
from pathlib import Path

import pytest
from faulty import fails, hangs, loses_response, refuses, responds, trickles

import kvorum


def blocking(urls, name, key, **options):
    with kvorum.connect(urls, **options) as kv:
        return kv.documents(name).put(key, 1).value


def awaited(urls, name, key, **options):
    async def main():
        async with kvorum.aio.connect(urls, **options) as kv:
            return (await kv.documents(name).put(key, 1)).value

    return asyncio.run(main())


@pytest.fixture(params=[blocking, awaited])
def put(request, name):
    return lambda *urls, key="k", timeout=60, **options: request.param(urls, name, key, timeout=timeout, **options)


def test_wrong_addresses(put, node, secure_node, dead_url, proxy):
    for url, code, cause in [
        (dead_url, "unreachable", f"cannot connect to {dead_url}.*(refused|Errno 111)"),
        (f"http://127.0.0.1:{node.tcp_port}", "protocol", "HTTP address"),
        (node.url.replace("http:", "https:"), "unreachable", "TLS handshake.*use http://"),
        (secure_node.url.replace("https:", "http:"), "unreachable", "whether it uses TLS"),
        (secure_node.url, "unreachable", "certificate.*not trusted"),
        (proxy(on="/", then=responds(200, "<html>")).url, "protocol", "not a node's HTTP address"),
        (proxy(on="/", then=refuses(404, "no-such-route")).url, "protocol", "before 0.6"),
    ]:
        # A node that is starting refuses or drops connections too, so only the deadline ends those calls.
        is_retried = url == dead_url or "whether" in cause
        with fails(code, cause):
            put(url, timeout=2 if is_retried else 60)


def test_tls_with_a_token(put, secure_node):
    token = (secure_node.folder / "data/admin-token").read_text().strip()
    assert put(secure_node.url, token=token, tls=secure_node.folder / "certs/ca.crt") == 1


@pytest.mark.parametrize("fault", [loses_response, hangs, trickles])
def test_a_failed_write_is_sent_once_and_then_to_the_next_node(put, node, proxy, fault):
    failing = proxy(then=fault)
    assert put(failing.url, node.url) == 1
    assert len(failing.requests) == 1


def test_a_long_header_arrives(put, proxy):
    def long_header(request):
        with request.forwarded() as response:
            request.begin(response.status, [*response.getheaders(), ("Padding", "x" * 30_000)])
            request.wfile.write(response.read())

    assert put(proxy(then=long_header).url) == 1


@pytest.mark.parametrize("key", [".", "..", "a/../b", "%2F ?#&+é"])
def test_a_key_is_sent_as_it_is(put, kv, node, name, key):
    put(node.url, key=key)
    assert list(kv.documents(name).keys()) == [key]


def test_the_blocking_client_does_not_wait_for_the_import_of_aiohttp():
    program = "import sys, kvorum; kvorum.connect(['http://127.0.0.1:1']).close(); assert 'aiohttp' not in sys.modules"
    subprocess.run([sys.executable, "-B", "-c", program], cwd=Path(kvorum.__file__).parents[1], check=True)
