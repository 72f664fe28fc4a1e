"""Uses the client that generated-client.test.ts has generated. Its argument is the URL of a node."""

import json
import sys
from io import BytesIO

from kvorum_client import Client
from kvorum_client import models as m
from kvorum_client.api.buckets import list_buckets, list_keys, set_bucket
from kvorum_client.api.cluster import get_cluster
from kvorum_client.api.keys import batch, delete_value, get_value, head_value, patch_value, put_value
from kvorum_client.types import File

client = Client(sys.argv[1], raise_on_unexpected_status=True)
ENVELOPE = "application/vnd.kvorum+json"


def call(operation, status, *path, **arguments):
    response = operation.sync_detailed(*path, client=client, **arguments)
    assert response.status_code == status, (response.status_code, response.content)
    return response


def value(**fields):
    return m.JsonValue.from_dict(fields)


def context_of(response):
    return response.headers["Kvorum-Context"]


# JSON, under a key that needs escapes.
cart = ("carts", "a/b ü?")
call(put_value, 204, *cart, body=value(n=1), if_none_match="*", kvorum_ttl="1h", kvorum_attempt=1, w=1)
read = call(get_value, 200, *cart, r=m.GetValueRType1.QUORUM)
assert (json.load(read.parsed.payload), read.headers["Content-Type"]) == ({"n": 1}, "application/json")
assert "Kvorum-Expires" in call(head_value, 200, *cart).headers

# Two writes from one read are siblings, and a write with their context replaces both.
for n in (2, 3):
    call(put_value, 204, *cart, body=value(n=n), kvorum_context=context_of(read), kvorum_ttl="3600")
envelope = call(get_value, 300, *cart).parsed
assert sorted(json.loads(sibling.value)["n"] for sibling in envelope.siblings) == [2, 3]
assert call(get_value, 409, *cart, siblings=m.GetValueSiblings.REFUSE).parsed.type_ == "urn:kvorum:siblings"
explained = call(put_value, 200, *cart, body=value(n=5), kvorum_context=envelope.context, explain=True)
assert isinstance(explained.parsed, m.ExplainedWrite)

# The three kinds of patches.
call(set_bucket, 200, "carts", body=m.BucketChange.from_dict({"merge": {"/n": "sum"}}))
assert call(patch_value, 200, *cart, body=m.MergePatch.from_dict({"to": "a"})).parsed == {"n": 5, "to": "a"}
read = call(patch_value, 200, *cart, body=m.KvorumPatch.from_dict({"increment": {"/n": 2}}), idempotency_key="k")
assert read.parsed == {"n": 7, "to": "a"}
for to in "bc":
    edit = dict(body=value(n=7, to=to), kvorum_context=context_of(read), accept=ENVELOPE)
    written = call(put_value, 200, *cart, siblings=m.PutValueSiblings.DOCUMENT, **edit)
assert [path.path for path in written.parsed.paths] == ["/to"]
read = call(patch_value, 200, *cart, body=m.PathDecision.from_dict({"/to": "b"}), siblings=m.PatchValueSiblings.DOCUMENT)
assert read.parsed == {"n": 7, "to": "b"}

call(delete_value, 204, *cart, kvorum_context=context_of(read))
assert isinstance(call(get_value, 404, *cart).parsed, m.Problem)
assert call(get_value, 404, *cart, accept=ENVELOPE).parsed.siblings == []

# Bytes, in a consistent bucket.
call(set_bucket, 200, "files", body=m.BucketChange.from_dict({"consistency": "consistent"}))
data = bytes(range(256))
etag = call(put_value, 204, "files", "k", body=File(BytesIO(data))).headers["ETag"]
assert call(get_value, 200, "files", "k").parsed.payload.read() == data
call(get_value, 304, "files", "k", if_none_match=etag)
call(put_value, 412, "files", "k", body=File(BytesIO(b"")), if_none_match="*")

# Other operations, without any of their optional parameters.
assert call(list_keys, 200, "files").parsed.keys == ["k"]
call(batch, 200, body=m.Batch.from_dict({"operations": [{"op": "get", "bucket": "files", "key": "k"}]}))
call(list_buckets, 200)
call(get_cluster, 200)

call(delete_value, 204, "files", "k", if_match=etag)
print("works")
