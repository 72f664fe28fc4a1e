"""A real node for an application's tests. pytest finds the fixtures by itself.

The node is the command `kvorum` from the npm package of that name. `KVORUM_COMMAND` names another way to run it.
"""

import os
import re
import shlex
import shutil
import subprocess
import tempfile
import time
from collections.abc import Generator, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest

from ._blocking import Client, connect

_START_SECONDS = 60
_READY = re.compile(r"^ready \S+ (?P<url>\S+) peer \S+:(?P<port>\d+)\s", re.MULTILINE)


@dataclass(frozen=True)
class Node:
    url: str
    tcp_port: int
    folder: Path
    """Its working directory."""


@contextmanager
def started_node(*flags: str) -> Generator[Node]:
    """Runs an empty cluster of one node, with further `flags` of `kvorum start`, and deletes its data afterwards."""
    command = [*_program(), "start", "--name", "n1", "--data", "data", "--partitions", "64", *flags]
    # The node chooses its ports itself. One that was found free here could be taken before the node binds it.
    command += ["--http", "127.0.0.1:0", "--listen", "127.0.0.1:0"]
    # The settings of another cluster, such as its seeds, must not reach this node.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("KVORUM_")}
    with tempfile.TemporaryDirectory(prefix="kvorum-") as folder:
        log = Path(folder, "log")
        with (
            log.open("w") as output,
            subprocess.Popen(command, cwd=folder, env=environment, stdout=output, stderr=output) as process,
        ):
            try:
                deadline = time.monotonic() + _START_SECONDS
                while not (ready := _READY.search(log.read_text())):
                    if process.poll() is not None or time.monotonic() > deadline:
                        raise RuntimeError(f"the node for the tests did not start:\n{log.read_text()}")
                    time.sleep(0.02)
                yield Node(ready["url"], int(ready["port"]), Path(folder))
            finally:
                process.kill()


def _program() -> list[str]:
    if command := os.environ.get("KVORUM_COMMAND"):
        return shlex.split(command)
    near = [str(folder / "node_modules/.bin") for folder in [Path.cwd(), *Path.cwd().parents]]
    if found := shutil.which("kvorum", path=os.pathsep.join([*near, os.environ.get("PATH", "")])):
        return [found]
    raise RuntimeError("the tests need the command kvorum: install the npm package kvorum, or set KVORUM_COMMAND")


@pytest.fixture
def kvorum_url() -> Iterator[str]:
    """The URL of a new, empty node."""
    with started_node() as node:
        yield node.url


@pytest.fixture
def kv(kvorum_url: str) -> Iterator[Client]:
    """A client of the node at `kvorum_url`."""
    with connect([kvorum_url], timeout=_START_SECONDS) as client:
        yield client
