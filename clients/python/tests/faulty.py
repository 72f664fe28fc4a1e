"""An HTTP proxy that fails as a test tells it to, and a check of errors."""

import contextlib
import http.client
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

import kvorum


@contextlib.contextmanager
def fails(code, match=None, effect="none"):
    with pytest.raises(kvorum.KvorumError, match=match) as caught:
        yield caught
    assert (caught.value.code, caught.value.effect) == (code, effect), caught.value


class Proxy(ThreadingHTTPServer):
    """Each request whose path begins with `on` meets the next of the `faults`, and after those it meets `then`."""

    def __init__(self, target, faults, on="/v1/kv/", then=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.target = target.removeprefix("http://")
        self.faults, self.on, self.then = list(faults), on, then
        self.requests = []
        self.hanging = threading.Event()
        self.closing = threading.Event()
        threading.Thread(target=self.serve_forever, args=[0.01]).start()

    def handle_error(self, request, address):
        """Clients hang up on purpose."""

    def server_close(self):
        self.closing.set()
        self.shutdown()
        super().server_close()


class Handler(BaseHTTPRequestHandler):
    def handle_any(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        fault = None
        if self.path.startswith(self.server.on):
            self.server.requests.append(self)
            fault = self.server.faults.pop(0) if self.server.faults else self.server.then
        (fault or passes)(self)

    do_GET = do_PUT = do_POST = do_PATCH = do_DELETE = handle_any

    @contextlib.contextmanager
    def forwarded(self):
        with contextlib.closing(http.client.HTTPConnection(self.server.target)) as connection:
            connection.request(self.command, self.path, self.body or None, dict(self.headers))
            with connection.getresponse() as response:
                yield response

    def begin(self, status, headers=()):
        self.send_response(status)
        for name, value in headers:
            if name.lower() not in ("transfer-encoding", "connection", "keep-alive"):
                self.send_header(name, value)
        self.end_headers()

    def log_message(self, *arguments):
        pass


def passes(request):
    with request.forwarded() as response:
        request.begin(response.status, response.getheaders())
        while chunk := response.read1():
            request.wfile.write(chunk)


def loses_response(request):
    with request.forwarded() as response:
        response.read()


def hangs(request):
    request.server.hanging.set()
    request.server.closing.wait()


def trickles(request):
    request.begin(200)
    while not request.server.closing.wait(0.02):
        request.wfile.write(b" ")


def responds(status, body):
    def fault(request):
        request.begin(status)
        request.wfile.write(body.encode())

    return fault


def refuses(status, code, effect="none", **more):
    return responds(status, json.dumps({"type": f"urn:kvorum:{code}", "detail": code, "effect": effect, **more}))


def only_ready(then):
    """Passes the first event of a watch on."""

    def fault(request):
        with request.forwarded() as response:
            request.begin(200)
            while (line := response.readline()) != b"\n":
                request.wfile.write(line)
            request.wfile.write(b"\nevent: change\nid: half-an-event\n")
        then(request)

    return fault
