"""Pydantic models: defaults and migrations count as no change, and fields that a model lacks stay (I1783)."""

import enum
import uuid
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import Annotated, Literal

import pytest
from faulty import fails
from pydantic import BaseModel, Field, HttpUrl, model_validator

import kvorum


class Product(BaseModel):
    stock: int
    title: str = ""


class User(BaseModel):
    name: str
    credits: int = 100


class Line(BaseModel):
    qty: int


class Order(BaseModel):
    lines: list[Line]


def rename(old):
    return {"stock": old["count"], "title": old["title"]}


def spend(user):
    user.credits -= 1
    return user


@pytest.mark.parametrize("source", ["base", "context"])
def test_a_renamed_counter_keeps_its_number_while_a_form_is_open(kv, name, source):
    kv.documents(name).put("lamp", {"count": 5, "title": "Lamp"})
    products = kv.documents(name, model=Product, migrate=rename, merge={"/stock": "sum"})
    form = products.get("lamp")
    products.update("lamp", lambda old: old)
    products.put("lamp", Product(stock=5, title="Desk lamp"), **{source: form if source == "base" else form.context})
    found = products.get("lamp")
    assert (found.value, found.conflicts) == (Product(stock=5, title="Desk lamp"), [])


@pytest.mark.parametrize("source", ["base", "context"])
def test_a_new_default_counts_once(kv, name, source):
    kv.documents(name).put("ada", {"name": "Ada"})
    users = kv.documents(name, model=User, merge={"/credits": "sum"})
    for read in [users.get("ada"), users.get("ada")]:
        users.put("ada", spend(read.value), **{source: read if source == "base" else read.context})
    assert users.get("ada").value.credits == 98


@pytest.mark.parametrize("kind", ["documents", "consistent_bucket"])
def test_a_patch_starts_from_the_default(kv, name, kind):
    rules = {"merge": {"/credits": "sum"}} if kind == "documents" else {}
    getattr(kv, kind)(name).put("ada", {"name": "Ada"}, ttl=1000)
    users = getattr(kv, kind)(name, model=User, **rules)
    assert [users.patch("ada", increment={"/credits": -1}).value.credits for _ in range(2)] == [99, 98]
    assert users.get("ada").expires is not None


@pytest.mark.parametrize("kind", ["documents", "consistent_bucket"])
def test_an_older_model_keeps_the_newer_fields(kv, name, kind):
    raw = getattr(kv, kind)(name)
    raw.put("ada", {"name": "Ada", "tier": 2})
    raw.put("order", {"lines": [{"qty": 1, "note": "a"}, {"qty": 2, "note": "b"}, {"qty": 3, "note": "c"}]})
    getattr(kv, kind)(name, model=User).update("ada", spend)
    assert raw.get("ada").value == {"name": "Ada", "tier": 2, "credits": 99}

    orders = getattr(kv, kind)(name, model=Order)
    with fails("bad-value", "could be lost"):
        orders.update("order", lambda _: Order(lines=[Line(qty=7), Line(qty=3)]))
    orders.update("order", lambda old: Order(lines=old.lines[1:]))
    orders.update("order", lambda old: Order(lines=[Line(qty=9), old.lines[1]]))
    assert raw.get("order").value == {"lines": [{"qty": 9, "note": "b"}, {"qty": 3, "note": "c"}]}


def test_a_transaction_and_a_late_save_keep_the_newer_fields_or_refuse(kv, name):
    accounts = kv.consistent_bucket(name, model=User)
    kv.consistent_bucket(name).put("ada", {"name": "Ada", "tier": 2})
    kv.transaction(lambda tx: tx.put(accounts, "ada", spend(tx.get(accounts, "ada").value)))
    assert kv.consistent_bucket(name).get("ada").value == {"name": "Ada", "tier": 2, "credits": 99}

    raw, users = kv.documents(f"{name}-2"), kv.documents(f"{name}-2", model=User)
    raw.put("ada", {"name": "Ada", "tier": 2})
    read = users.get("ada")
    raw.patch("ada", {"tier": 3})
    with fails("bad-parameter", "as base"):
        users.put("ada", User(name="Ada L."), context=read.context)
    users.put("ada", User(name="Ada L."), base=read)
    assert raw.get("ada").value == {"name": "Ada L.", "tier": 3, "credits": 100}


def test_an_invalid_value_is_not_written_and_stops_no_list_or_watch(kv, name):
    users = kv.documents(name, model=User)
    events = users.watch()
    next(events)
    kv.documents(name).put("bad", {"name": 5})
    assert next(events).type == "unreadable"
    users.put("ada", {"name": "Ada"})
    assert next(events).value == User(name="Ada")
    events.close()
    seen = []
    with fails("bad-value", "/name"):
        seen.extend(item.key for item in users.entries())
    assert seen == ["ada"]

    broken = User(name="Ada")
    broken.credits = "many"
    with fails("bad-value") as caught:
        users.put("ada", broken)
    assert [issue.path for issue in caught.value.issues] == ["/credits"]


class Color(enum.Enum):
    RED = "red"


class Card(BaseModel):
    kind: Literal["card"]


class Cash(BaseModel):
    kind: Literal["cash"]


class Everything(BaseModel):
    id: uuid.UUID = Field(default_factory=uuid.uuid4)
    price: Annotated[Decimal, Field(max_digits=6, decimal_places=2)]
    sku: Annotated[str, Field(pattern=r"^[A-Z]{2}\-\d+$")]
    at: datetime
    day: date
    hour: time
    wait: timedelta
    site: HttpUrl
    tags: set[str]
    pair: tuple[int, str]
    color: Color
    payment: Annotated[Card | Cash, Field(discriminator="kind")]
    parent: Everything | None = None


def test_the_nodes_enforce_an_ordinary_model_on_every_client(kv, name):
    kv.configure(name, schema=Everything)
    now = datetime(2027, 1, 5, 10, 0, 0, 5)
    fields = {"price": "12.50", "sku": "AB-1", "at": now, "day": now.date(), "hour": now.time(), "wait": 90.5}
    fields |= {
        "site": "https://example.com",
        "tags": {"a"},
        "pair": (1, "a"),
        "color": "red",
        "payment": {"kind": "cash"},
    }
    saved = kv.documents(name, model=Everything).put("k", Everything(**fields, parent=fields))
    assert kv.documents(name, model=Everything).get("k").value == saved.value
    for field, bad in {"price": True, "sku": "ab", "day": "2027-02-30", "tags": ["a", "a"], "color": "blue"}.items():
        with pytest.raises(kvorum.ValidationError) as caught:
            kv.documents(name).patch("k", {field: bad})
        assert (caught.value.code, caught.value.effect) == ("bad-value", "none")
        assert [issue.path for issue in caught.value.issues] == [f"/{field}"]
    assert "schema" not in kv.configure(name, schema=None)


class Span(BaseModel):
    start: int
    end: int
    note: str = ""

    @model_validator(mode="after")
    def is_ordered(self):
        if self.start > self.end:
            raise ValueError("it ends before it starts")
        return self


LATE, SHORT = Span(start=7, end=9), Span(start=1, end=3)


@pytest.fixture
def spans(kv, name):
    """The key "a" has two valid changes, which merge into a span from 7 to 3."""
    spans = kv.documents(name, model=Span)
    spans.put("a", Span(start=1, end=9), ttl=1000)
    for read, edit in [(spans.get("a"), LATE), (spans.get("a"), SHORT)]:
        spans.put("a", edit, base=read)
    return spans


def versions_in(found):
    (conflict,) = found.conflicts
    assert conflict.path == ""
    return [Span(**each.value) for each in conflict.candidates]


def with_note(span, note):
    return span.model_copy(update={"note": note})


def test_a_refused_merge_reads_as_the_newest_valid_version(kv, name, spans):
    for found in [spans.get("a"), *spans.get_many(["a"]), *spans.entries()]:
        assert (found.value, versions_in(found)) == (SHORT, [LATE, SHORT])

    class LongSpan(Span):
        end: int = Field(ge=5)

    found = kv.documents(name, model=LongSpan).get("a")
    assert (found.value.end, versions_in(found)) == (9, [SHORT, LATE])
    with fails("bad-value", "/name"):
        kv.documents(name, model=User).get("a")


@pytest.mark.parametrize("way", ["update", "patch", "base", "context"])
def test_an_edit_of_a_refused_merge_keeps_the_other_version(spans, way):
    def edit(**fields):
        read = spans.get("a")
        if way == "update":
            spans.update("a", lambda span: span.model_copy(update=fields))
        elif way == "patch":
            spans.patch("a", fields)
        else:
            spans.put("a", read.value.model_copy(update=fields), **{way: read if way == "base" else read.context})
        return spans.get("a")

    assert versions_in(edit(note="x")) == [LATE, with_note(SHORT, "x")]
    assert spans.touch("a", 600)
    assert versions_in(spans.get("a")) == [LATE, with_note(SHORT, "x")]
    found = edit(end=8)
    assert (found.value, found.conflicts) == (Span(start=7, end=8, note="x"), [])


def test_late_and_repeated_saves_of_a_refused_merge_keep_the_other_version(spans):
    one, other, third = spans.get("a"), spans.get("a"), spans.get("a")
    saved = spans.put("a", with_note(SHORT, "x"), base=one)
    spans.put("a", with_note(SHORT, "x"), base=one)
    spans.put("a", with_note(SHORT, "y"), base=saved)
    assert versions_in(spans.get("a")) == [LATE, with_note(SHORT, "y")]
    with fails("bad-parameter", "as base"):
        spans.put("a", Span(start=1, end=8), context=third.context)
    spans.put("a", Span(start=1, end=8), base=other)
    assert spans.get("a").value == Span(start=7, end=8, note="y")


def test_a_refused_merge_is_resolved_by_a_valid_value_or_deleted(spans):
    read = spans.get("a")
    with fails("bad-value"):
        spans.decide("a", {"": {"start": 7, "end": 0}}, context=read.context)
    with fails("bad-parameter", 'at ""'):
        spans.decide("a", {"/end": 9}, context=read.context)
    found = spans.decide("a", {"": read.conflicts[0].candidates[0].value}, context=read.context)
    assert (found.value, found.conflicts, found.expires) == (LATE, [], read.expires)

    for base, edit in [(spans.get("a"), Span(start=9, end=9)), (spans.get("a"), Span(start=7, end=7))]:
        spans.put("a", edit, base=base)
    spans.delete("a", context=spans.get("a").context)
    assert spans.get("a") is None


def test_a_refused_merge_also_shows_a_concurrent_delete(spans):
    spans.put("b", Span(start=1, end=9))
    one, other, third = spans.get("b"), spans.get("b"), spans.get("b")
    spans.put("b", LATE, base=one)
    spans.put("b", SHORT, base=other)
    spans.delete("b", context=third.context)
    read = spans.get("b")
    assert [each.deleted for each in read.conflicts[0].candidates] == [True, False, False]
    found = spans.decide("b", {"": LATE}, context=read.context)
    assert (found.value, found.conflicts) == (LATE, [])


class Basket(BaseModel):
    items: dict[str, Annotated[int, Field(ge=0, le=6)]] = {}
    tags: Annotated[list[str], Field(max_length=1)] = []
    share: Annotated[float, Field(le=0.3)] = 0.1
    lines: list[Line] = [Line(qty=1)]


@pytest.mark.parametrize("kind", ["documents", "consistent_bucket"])
def test_a_patch_that_the_model_refuses_writes_nothing(kv, name, kind):
    rules = {"merge": {"/items/*": "sum", "/share": "sum", "/tags": "set"}} if kind == "documents" else {}
    baskets = getattr(kv, kind)(name, model=Basket, **rules)
    baskets.put("old", Basket(items={"a/b": 1}))
    for key in ["old", "new"]:
        before = baskets.get(key)
        for path, patch in {
            "/items/a~1b": {"increment": {"/items/a~1b": 7}},
            "/items/pen": {"fields": {"items": {"pen": -1}}},
            "/tags": {"add": {"/tags": ["a", "b"]}},
            "/lines/0/qty": {"set": {"/lines/0/qty": "many"}},
        }.items():
            with fails("bad-value") as caught:
                baskets.patch(key, **patch)
            assert (caught.value.effect, [issue.path for issue in caught.value.issues]) == ("none", [path])
        after = baskets.get(key)
        assert (after and after.value) == (before and before.value)

    baskets.patch("old", increment={"/items/a~1b": 5, "/share": 0.2}, add={"/tags": ["a", "a"]})
    found = baskets.patch("old", add={"/tags": ["b"]}, remove={"/tags": ["a"]})
    assert found.value == Basket(items={"a/b": 6}, tags=["b"], share=0.3)
