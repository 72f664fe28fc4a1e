"""Real nodes for the tests, from the checkout's build (`npm run build`), and proxies that fail in front of them."""

import contextlib
import os
import shlex
import signal
import socket
import subprocess
import uuid
from pathlib import Path

import pytest
from faulty import Proxy

import kvorum
from kvorum.testing import started_node

PROGRAM = ["node", str(Path(__file__).parents[3] / "packages/server/bin/kvorum.js")]


os.environ["KVORUM_COMMAND"] = shlex.join(PROGRAM)


@pytest.fixture(scope="session")
def node():
    with started_node() as running:
        yield running


@pytest.fixture(scope="session")
def secure_node(tmp_path_factory):
    """A node with TLS and tokens."""
    certs = tmp_path_factory.mktemp("secure") / "certs"
    for action in (["init"], ["node", "n1"]):
        subprocess.run([*PROGRAM, "certs", *action, "--dir", certs], check=True, capture_output=True)
    with started_node("--auth", "--tls", str(certs / "n1")) as running:
        (running.folder / "certs").symlink_to(certs)
        yield running


@pytest.fixture(autouse=True)
def deadline():
    """A watch waits for ever, so a missing event would otherwise hang the test."""
    signal.signal(signal.SIGALRM, lambda *_: pytest.fail("the test still waits at this line after two minutes"))
    signal.alarm(0 if "KVORUM_SEEDS" in os.environ else 120)
    yield
    signal.alarm(0)


@pytest.fixture
def kv(node):
    with kvorum.connect([node.url], name="ada", timeout=60) as client:
        yield client


@pytest.fixture
def name():
    """A bucket that no other test uses."""
    return f"b-{uuid.uuid4().hex}"


@pytest.fixture
def proxy(node):
    """Starts a proxy in front of the node."""
    with contextlib.ExitStack() as stack:
        yield lambda *faults, **options: stack.enter_context(Proxy(node.url, faults, **options))


@pytest.fixture
def dead_url():
    """The port is bound, so that no other process can take it, but it refuses connections."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{bound.getsockname()[1]}"
