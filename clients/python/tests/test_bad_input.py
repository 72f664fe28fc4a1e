"""Bad input gets an exception that names the cause, and writes nothing."""

import datetime
import decimal
import ssl

import httpx
import pytest
from faulty import fails

import kvorum

CYCLE = []
CYCLE.append(CYCLE)


@pytest.mark.parametrize(
    ("part", "cause"),
    [
        (float("nan"), "'/a.*/0' is NaN"),
        (float("-inf"), "is -Infinity"),
        (datetime.datetime(2027, 1, 1), "datetime.*with a model"),
        (decimal.Decimal(1), "Decimal"),
        ({1: "one"}, "int key 1"),
        ({None: 1}, "NoneType key"),
        ({"x"}, "type set"),
        (b"x", "type bytes"),
        ((1, 2), "type tuple"),
        (CYCLE, "contains itself"),
    ],
    ids=ascii,
)
def test_values_that_json_cannot_hold(kv, name, part, cause):
    value = {"a": [part]}
    documents = kv.documents(name)
    for write in (
        lambda: documents.put("k", value),
        lambda: documents.update("k", lambda _: value),
        lambda: documents.patch("k", value),
        lambda: kv.documents(name, initial=value),
        lambda: kv.bucket(name).put("k", value),
        lambda: kv.consistent_bucket(name).put("k", value),
    ):
        with fails("bad-value", cause) as caught:
            write()
        assert isinstance(caught.value, ValueError)
    with fails("bad-value"):
        documents.patch("k", increment={"/n": part})
    with fails("bad-value"):
        documents.decide("k", {"/n": part})
    assert documents.get("k") is None


def test_every_key_is_itself(kv, name):
    keys = [
        "a/b",
        "/a",
        "a/",
        "a//b",
        ".",
        "..",
        "a/../b",
        "%2F",
        "100%",
        "a b",
        " a",
        "a+b",
        "?x=1#y",
        "ü😀",
        "a/history",
    ]
    plain, ordered = kv.documents(name), kv.documents(f"{name}-ordered", ordered=True)
    for key in keys:
        plain.put(key, key)
        ordered.collection(key).put(key, key)
    for key in keys:
        assert plain.get(key).value == key
        assert [(item.key, item.sort) for item in ordered.collection(key).range(prefix=key)] == [(key, key)]
    assert {item.key: item.value for item in plain.entries()} == {key: key for key in keys}


@pytest.mark.parametrize(
    ("mistake", "cause"),
    [
        (lambda docs: docs.get(7), "the key must be a string, not int"),
        (lambda docs: docs.get(None), "the key must be a string"),
        (lambda docs: docs.get(b"k"), "not bytes"),
        (lambda docs: docs.put("", 1), "the key is empty"),
        (lambda docs: docs.put("\ud800", 1), "lone surrogate"),
        (lambda docs: docs.put("k" * 5000, 1), "key"),
        (lambda docs: docs.put("k" * 100_000, 1), "key"),
        (lambda docs: docs.collection(None), "the key must be a string"),
        (lambda docs: docs.collection("k").get("s"), "ordered"),
        (lambda docs: docs.range(), "collection"),
        (lambda docs: docs.put("k", 1, base={"n": 1}), "base is what get"),
        (lambda docs: docs.put("k", 1, context="a\nb"), "context"),
        (lambda docs: docs.put("k", 1, ttl=-1), "ttl"),
        (lambda docs: docs.put("k", 1, idempotency_key="ü"), "idempotency_key"),
        (lambda docs: docs.get("k", timeout=5000), "in seconds"),
        (lambda docs: docs.get("k", timeout=float("nan")), "timeout"),
        (lambda docs: docs.update("k", {"n": 1}), "takes a function"),
        (lambda docs: docs.patch("k"), "either"),
        (lambda docs: docs.patch("k", [{"op": "add"}]), "dict of fields"),
        (lambda docs: docs.patch("k", {"a": 1}, increment={"/n": 1}), "beside increment, assign a field with set="),
        (lambda docs: docs.patch("k", {"a": 1, "increment": {"/n": 1}}), r"as in patch\(key, increment="),
        (lambda docs: docs.patch("k", set={"a": 1}), "JSON Pointer"),
        (lambda docs: docs.find("byOwner", ["ada"]), "equal=\\["),
        (lambda docs: docs.find("byOwner", equal="ada"), "equal=\\["),
        (lambda docs: docs.count("byOwner", ["ada"]), "equal=\\["),
        (lambda docs: docs.collection("k").count({"status": "open"}), "where="),
        (lambda docs: docs.patch("k", increment={"/n": 1}), '"sum"'),
        (lambda docs: list(docs.entries(limit=-1)), "limit"),
        (lambda docs: list(docs.entries(prefix=1)), "prefix must be a string"),
        (lambda docs: next(docs.watch("")), "the key is empty"),
    ],
)
def test_wrong_arguments(kv, name, mistake, cause):
    with fails("bad-parameter", cause):
        mistake(kv.documents(name))


@pytest.mark.parametrize(
    ("urls", "options", "cause"),
    [
        ("http://127.0.0.1:7400", {}, "list of URLs"),
        ([], {}, "at least one"),
        (["127.0.0.1:7400"], {}, "http://"),
        (["http://127.0.0.1:7400/v1"], {}, "not a node's URL"),
        (["http://127.0.0.1:port"], {}, "not a node's URL"),
        (["http://ada:secret@127.0.0.1:7400"], {}, "pass a token"),
        (["http://127.0.0.1:7400"], {"token": "secret\nsecret"}, "the token"),
        (["http://127.0.0.1:7400"], {"tls": "ca.crt"}, "https://"),
        (["https://127.0.0.1:7400"], {"tls": "missing.crt"}, "missing.crt"),
    ],
)
def test_wrong_arguments_of_connect(urls, options, cause):
    with fails("bad-parameter", cause) as caught:
        kvorum.connect(urls, **options)
    assert "secret" not in str(caught.value)


def test_a_closed_client(kv, name):
    documents = kv.documents(name)
    documents.put("k", 1)
    kv.close()
    for call in (lambda: documents.put("k", 2), lambda: list(documents.entries()), lambda: next(documents.watch())):
        with fails("closed"):
            call()


def test_tokens_and_permissions(secure_node, name):
    ca = secure_node.folder / "certs/ca.crt"
    admin = (secure_node.folder / "data/admin-token").read_text()
    created = httpx.post(
        f"{secure_node.url}/v1/tokens",
        json={"name": name, "rights": ["read", "write"]},
        headers={"Authorization": f"Bearer {admin.strip()}"},
        verify=ssl.create_default_context(cafile=ca),
        trust_env=False,
    )
    token = created.raise_for_status().json()["token"]

    def connect(token):
        return kvorum.connect([secure_node.url], token=token, tls=ca, timeout=60)

    for wrong in (None, "kvorum_wrong"):
        with connect(wrong) as kv, fails("unauthorized", "token"):
            kv.documents(name).put("k", 1)
    with connect(token) as kv, connect(admin) as operator:
        with fails("forbidden", "list"):
            list(kv.documents(name).entries())
        counters = kv.documents(name, merge={"/n": "sum"})
        assert counters.get("k") is None
        with fails("forbidden", "/n.*configure permission"):
            counters.put("k", {"n": 1})
        with fails("forbidden", "consistent.*configure permission"):
            kv.consistent_bucket(f"{name}-c").get("k")
        operator.configure(name, merge={"/n": "sum"})
        assert counters.patch("k", increment={"/n": 1}).value == {"n": 1}
