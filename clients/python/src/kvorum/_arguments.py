"""Checks the arguments that a node cannot check, and encodes them for a request."""

import math
import os
import re
import ssl
from collections.abc import Sequence
from datetime import datetime, timedelta
from urllib.parse import quote, urlsplit

from ._errors import bad_parameter
from ._json import has_surrogate

Duration = float | timedelta
"""A number is in seconds."""
Moment = int | datetime
"""A number is in milliseconds since the Unix epoch, as the `expires` of a read is."""
Tls = str | os.PathLike[str] | ssl.SSLContext

# The nodes remember an idempotency key for ten minutes, so a later retry would be applied again.
_TIMEOUT_MAX = 300
# The year 1980. A smaller number is in seconds by mistake, and the value would expire at once.
_EXPIRES_MIN = 315_532_800_000
_EXAMPLE = '"http://127.0.0.1:7400"'

OMITTED = sentinel("OMITTED")
"""The default of an argument for which None has a meaning of its own."""


def urls_of(urls: Sequence[str]) -> list[str]:
    if isinstance(urls, str | bytes) or not isinstance(urls, Sequence):
        raise bad_parameter(f"connect takes a list of URLs, such as [{_EXAMPLE}], not a {type(urls).__name__}")
    if not urls:
        raise bad_parameter(f"connect needs the URL of at least one node, such as {_EXAMPLE}")
    return list(dict.fromkeys(_url_of(url) for url in urls))


def _url_of(url: str) -> str:
    if "@" in text_of(url, "a node's URL"):
        raise bad_parameter("a node's URL has no user name or password: pass a token to connect instead")
    try:
        parts = urlsplit(url)
        if parts.hostname and parts.port != 0 and re.fullmatch(r"https?://[^/?#\s]+/?", url, re.IGNORECASE):
            return f"{parts.scheme}://{parts.netloc.lower()}"
    except ValueError:
        pass
    raise bad_parameter(f"{url!r} is not a node's URL: write http:// or https://, a host and a port, as in {_EXAMPLE}")


def tls_of(tls: Tls | None, urls: list[str]) -> ssl.SSLContext:
    secure = [url.startswith("https:") for url in urls]
    if tls is None:
        # Loading the system's certificates is slow, and only https needs them.
        return ssl.create_default_context() if any(secure) else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if not all(secure):
        raise bad_parameter("with tls, every URL must begin with https://")
    if isinstance(tls, ssl.SSLContext):
        return tls
    try:
        return ssl.create_default_context(cafile=os.fspath(tls))
    except (OSError, TypeError) as error:
        raise bad_parameter(f"tls is an ssl.SSLContext or the path of a CA certificate, not {tls!r}: {error}") from None


def text_of(text: object, what: str) -> str:
    if not isinstance(text, str):
        raise bad_parameter(f"{what} must be a string, not {type(text).__name__}")
    if has_surrogate(text):
        raise bad_parameter(f"{what} has a lone surrogate, which UTF-8 cannot encode")
    return text


def segment_of(name: object, what: str) -> str:
    """A name as one segment of a path."""
    encoded = quote(text_of(name, what), safe="")
    if not encoded:
        raise bad_parameter(f"{what} is empty")
    # httpx removes the segments "." and ".." from a path.
    return encoded if encoded.strip(".") else encoded.replace(".", "%2E")


def header_of(text: object, what: str) -> str:
    """The error does not show the text, which may be a token."""
    header = text_of(text, what).strip()
    if not (header and header.isascii() and header.isprintable()):
        raise bad_parameter(f"{what} must consist of printable ASCII characters, and must not be empty")
    return header


def seconds_of(duration: Duration, what: str) -> float:
    seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if isinstance(seconds, bool) or not isinstance(seconds, int | float) or not 0 <= seconds < math.inf:
        raise bad_parameter(f"{what} is a number of seconds or a timedelta, and not negative; it is {duration!r}")
    return seconds


def timeout_of(timeout: Duration) -> float:
    seconds = seconds_of(timeout, "timeout")
    if not 0 < seconds <= _TIMEOUT_MAX:
        raise bad_parameter(f"timeout is in seconds, above 0 and at most {_TIMEOUT_MAX}; it is {seconds}")
    return seconds


def expiry_fields(ttl: Duration | None, expires: Moment | None) -> dict[str, int]:
    """When a value expires, as an operation of a batch or a transaction says it."""
    if expires is None:
        return {} if ttl is None else {"ttl": math.ceil(seconds_of(ttl, "ttl"))}
    if ttl is not None:
        raise bad_parameter("a write takes ttl or expires, but not both")
    if isinstance(expires, datetime) and expires.tzinfo is not None:
        return {"expires": round(expires.timestamp() * 1000)}
    if not isinstance(expires, int) or expires < _EXPIRES_MIN:
        raise bad_parameter(f"expires is a datetime with a time zone, or milliseconds since 1970; it is {expires!r}")
    return {"expires": expires}


def expiry_header(ttl: Duration | None, expires: Moment | None = None) -> dict[str, str]:
    names = {"ttl": "Kvorum-TTL", "expires": "Kvorum-Expires"}
    return {names[name]: str(value) for name, value in expiry_fields(ttl, expires).items()}


def context_header(context: str | None) -> dict[str, str]:
    """An empty header tells the node that the read found nothing."""
    return {"Kvorum-Context": "" if context is None else header_of(context, "context")}
