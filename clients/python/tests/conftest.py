"""Real nodes for the tests, from the checkout's build (`npm run build`), and proxies that fail in front of them."""

import contextlib
import signal
import socket
import subprocess
import time
import uuid
from dataclasses import dataclass
from pathlib import Path

import pytest
from faulty import Proxy

import kvorum

PROGRAM = ["node", str(Path(__file__).parents[3] / "packages/server/bin/kvorum.js")]


@dataclass
class Node:
    url: str
    tcp_port: int
    folder: Path


def free_ports(count):
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


@contextlib.contextmanager
def started(folder, scheme, *flags):
    http, tcp = free_ports(2)
    command = [*PROGRAM, "start", "--name", "n1", "--data", "data", "--partitions", "64", *flags]
    command += ["--http", f"127.0.0.1:{http}", "--listen", f"127.0.0.1:{tcp}"]
    log = folder / "log"
    with log.open("w") as output, subprocess.Popen(command, cwd=folder, stdout=output, stderr=output) as process:
        try:
            deadline = time.monotonic() + 60
            while not any(line.startswith("ready") for line in log.read_text().splitlines()):
                assert process.poll() is None and time.monotonic() < deadline, f"no node is ready: {log.read_text()}"
                time.sleep(0.05)
            yield Node(f"{scheme}://127.0.0.1:{http}", tcp, folder)
        finally:
            process.kill()


@pytest.fixture(scope="session")
def node(tmp_path_factory):
    with started(tmp_path_factory.mktemp("node"), "http") as running:
        yield running


@pytest.fixture(scope="session")
def secure_node(tmp_path_factory):
    """A node with TLS and tokens."""
    folder = tmp_path_factory.mktemp("secure")
    for action in (["init"], ["node", "n1"]):
        subprocess.run([*PROGRAM, "certs", *action, "--dir", "certs"], cwd=folder, check=True, capture_output=True)
    with started(folder, "https", "--auth", "--tls", "certs/n1") as running:
        yield running


@pytest.fixture(autouse=True)
def deadline():
    """A watch waits for ever, so a missing event would otherwise hang the test."""
    signal.signal(signal.SIGALRM, lambda *_: pytest.fail("the test still waits at this line after two minutes"))
    signal.alarm(120)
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
