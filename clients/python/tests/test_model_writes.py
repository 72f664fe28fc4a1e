"""Every kind of write stores what a read through the model shows, or is refused without effect (I2801 to I2803)."""

import dataclasses
import enum
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from typing import Annotated, Any, Literal
from zoneinfo import ZoneInfo

import pytest
from faulty import fails
from pydantic import (
    AfterValidator,
    Base64Str,
    BaseModel,
    ConfigDict,
    Discriminator,
    Field,
    PlainSerializer,
    Secret,
    SecretBytes,
    SecretStr,
    StringConstraints,
    Tag,
    create_model,
    field_serializer,
    model_serializer,
)

import kvorum

Lower = Annotated[str, StringConstraints(strip_whitespace=True, to_lower=True)]
NOON = datetime(2027, 1, 5, 12, tzinfo=UTC)


class Level(enum.IntEnum):
    LOW = 1
    HIGH = 2


class Color(enum.Enum):
    RED = "red"


class Address(BaseModel):
    city: Lower
    floor: int = 1


class Flat(Address):
    door: str = "a"


class Twin(BaseModel):
    city: Lower
    floor: int = 1


class Entity(BaseModel):
    id: int
    note: str = Field("", exclude=True)

    def __eq__(self, other):
        return self.id == other.id


class User(BaseModel):
    email: Lower = "ada@x"
    tags: list[Lower] = []
    credits: Annotated[int, Field(ge=0)] = 100
    keep_days: int | None = 30
    address: Address | None = None


@pytest.fixture(params=["documents", "consistent_bucket"])
def bucket(request, kv, name):
    """Opens the test's bucket, with a model or without."""
    rules = {"merge": {"/credits": "sum", "/tags": "set"}} if request.param == "documents" else {}
    return lambda model=None, **options: getattr(kv, request.param)(name, model=model, **rules, **options)


@pytest.fixture(params=[False, True], ids=["update", "node"])
def once(request):
    """The options of a patch that runs as an update, and of one that a node applies."""
    return lambda: {"idempotency_key": uuid.uuid4().hex} if request.param else {}


def writes_of(values, field):
    """Each way to give the field of the key "k" a new value."""

    def assigned(old, new):
        setattr(old, field, new)
        return old

    def saved(new):
        read = values.get("k")
        return values.put("k", assigned(read.value, new), **edit_of(read))

    return [
        lambda new: values.put("k", {field: new}),
        lambda new: values.put_many({"k": {field: new}}),
        lambda new: values.update("k", lambda old: assigned(old, new)),
        saved,
        lambda new: values.patch("k", {field: new}),
        lambda new: values.patch("k", set={f"/{field}": new}),
    ]


def edit_of(read):
    return {"base": read} if isinstance(read, kvorum.Document) else {"if_version": read.version}


def test_a_conditional_put_keeps_unknown_fields(kv, name):
    raw, users = kv.consistent_bucket(name), kv.consistent_bucket(name, model=User)
    raw.put("k", {"tier": 2, "address": {"city": "rome", "zip": 1}})
    read = users.get("k")
    read.value.address.floor = 3
    first, again = (users.put("k", read.value, if_version=read.version, idempotency_key=name) for _ in range(2))
    stored = raw.get("k").value
    assert (first, stored["tier"], stored["address"]) == (again, 2, {"city": "rome", "zip": 1, "floor": 3})
    with fails("condition-failed"):
        users.put("k", read.value, if_version=read.version)

    invalid = raw.put("k", {"tier": 2, "credits": "many"})
    assert users.put("k", {"email": "B@x"}, if_version=invalid.version).value == User(email="b@x")
    assert raw.get("k").value["tier"] == 2


def test_a_transaction_shows_the_output_and_forgets_what_it_has_deleted(kv, name):
    raw = kv.consistent_bucket(name, ordered=True).collection("c")
    users = kv.consistent_bucket(name, model=User, ordered=True).collection("c")
    raw.put("k", {"tier": 2}, ttl=1000)

    def replace(tx):
        assert tx.get(users, "k").value == User()
        tx.delete(users, "k")
        tx.put(users, "k", {"email": " B@x"})
        return tx.get(users, "k").value

    assert kv.transaction(replace) == User(email="b@x")
    assert ("tier" in raw.get("k").value, raw.get("k").expires) == (False, None)
    with fails("bad-parameter", "not a Documents: .*update"):
        kv.transaction(lambda tx: tx.get(kv.documents("other"), "k"))


@pytest.mark.parametrize(
    ("kind", "value", "stored"),
    [
        (SecretStr, SecretStr("new"), "new"),
        (SecretBytes, SecretBytes(b"new"), "new"),
        (Secret[date], Secret(date(2027, 1, 5)), "2027-01-05"),
        (dict[str, list[SecretStr]], {"a": [SecretStr("x")]}, {"a": ["x"]}),
        (datetime, NOON, "2027-01-05T12:00:00Z"),
        (datetime, datetime(2027, 10, 31, 2, 30, fold=1, tzinfo=ZoneInfo("Europe/Rome")), "2027-10-31T02:30:00+01:00"),
        (Annotated[datetime, PlainSerializer(lambda at: int(at.timestamp()), int)], NOON, 1799150400),
        (timedelta, timedelta(seconds=90), "PT1M30S"),
        (Decimal, Decimal("12.50"), "12.50"),
        (uuid.UUID, uuid.UUID(int=1), "00000000-0000-0000-0000-000000000001"),
        (Color, Color.RED, "red"),
        (dict[Level, str], {Level.HIGH: "a"}, {"2": "a"}),
        (set[str], set("dcbae"), list("abcde")),
        (tuple[int, str], (1, "a"), [1, "a"]),
        (Address, Address(city="Rome"), {"city": "rome", "floor": 1}),
    ],
    ids=lambda each: type(each).__name__,
)
def test_each_write_stores_common_types_as_the_model_does(bucket, kind, value, stored):
    values = bucket(create_model("Value", field=(kind | None, None), other=(Base64Str, "x")))
    for write in writes_of(values, "field"):
        bucket().put("k", {})
        write(value)
        assert bucket().get("k").value["field"] == stored
        read = values.get("k").value.field
        assert read == value or not read - value


def test_a_leaked_secret_is_replaced(bucket):
    accounts = bucket(create_model("Account", token=SecretStr))
    bucket().put("k", {"token": "leaked"})
    accounts.update("k", lambda old: old.model_copy(update={"token": "new"}))
    assert accounts.get("k").value.token.get_secret_value() == "new"


@dataclasses.dataclass
class Total:
    sum: int = dataclasses.field(default=0, init=False)


def total_of(amount):
    total = Total()
    total.sum = amount
    return total


@pytest.mark.parametrize(
    ("kind", "value", "cause"),
    [
        (Any, NOON, "/field: is of the type datetime, but would be read as str"),
        (dict[str, Any], {"a": (1, 2)}, "/field/a: is of the type tuple"),
        (dict[str, Any], {"a": object()}, "/field/a: has no JSON form"),
        (list[Any], [{1: "a"}], "/field/0: would be read with other keys"),
        (list[dict[SecretStr, int]], [{SecretStr("a"): 1}], "/field/0: would be read with other keys"),
        (float | None, float("nan"), "/field: is nan"),
        (Address | None, Flat(city="rome"), "/field: is of the type Flat, but would be read as Address"),
        (Address | Twin | None, Twin(city="rome"), "/field: .*discriminator"),
        (Annotated[str | None, Field(exclude=True)], "x", "/field: is left out"),
        (Annotated[str | None, Field(serialization_alias="other")], "x", "one alias|stored names there .other"),
        (Annotated[str, PlainSerializer(lambda _: "***")] | None, "x", "/field: would be read as another value"),
        (Annotated[int, AfterValidator(lambda n: n * 100)] | None, 2, "/field: .*a serializer that undoes"),
        (Entity | None, Entity(id=1, note="x"), "/field/note: is left out"),
        (Total | None, total_of(3), "/field"),
    ],
    ids=lambda each: type(each).__name__,
)
def test_what_would_not_read_back_is_refused(bucket, kind, value, cause):
    values = bucket(create_model("Value", field=(kind, None)))
    bucket().put("k", {})
    for write in writes_of(values, "field"):
        with fails("bad-value", cause):
            write(value)
    assert bucket().get("k").value == {}


def test_an_assigned_field_is_stored_tidied_and_the_others_stay(bucket):
    users = bucket(User, indexes={"byEmail": {"paths": ["/email"]}})
    for write in writes_of(users, "email"):
        bucket().put("k", {})
        write(" Bob@X ")
        assert [each.key for each in users.find("byEmail", equal=["bob@x"])] == ["k"]

    class Priced(User):
        cents: Annotated[int, AfterValidator(lambda n: n * 100)]

    bucket().put("k", {"email": " Old@X", "cents": 2})
    assert bucket(Priced).patch("k", {"credits": 1}).value.cents == 200
    assert bucket().get("k").value["email"] == " Old@X"
    users.patch("k", {"email": "old@x"})
    assert bucket().get("k").value["email"] == "old@x"


def test_a_patch_tidies_elements_and_finds_those_that_were_stored_untidied(bucket, once):
    users = bucket(User)
    bucket().put("k", {"tags": ["Old", "b"]})
    users.patch("k", add={"/tags": ["VIP", "B", "OLD"]}, **once())
    assert [each.lower() for each in bucket().get("k").value["tags"]] == ["old", "b", "vip"]
    assert "vip" in bucket().get("k").value["tags"]
    bucket().put("k", {"tags": ["Old", "b", "vip"]})
    assert users.patch("k", remove={"/tags": {"VIP", "old"}}, **once()).value.tags == ["b"]


def test_a_patch_may_remove_an_unknown_field_but_never_sets_one(bucket, once):
    users = bucket(User)
    before = {"tier": 2, "address": {"city": "rome", "zip": 1}}
    bucket().put("k", before)
    for path, patch in [
        ("/isAdmin", {"fields": {"isAdmin": True}}),
        ("/tier", {"set": {"/tier": 3}}),
        ("/tier", {"increment": {"/tier": 1}}),
        ("/roles", {"add": {"/roles": ["admin"]}}),
        ("/rights", {"fields": {"rights": {}}}),
        ("/address/zip", {"fields": {"address": {"zip": 2}}}),
    ]:
        options = once()
        with fails("bad-value", "not a field of the model", "unknown" if options else "none") as caught:
            users.patch("k", **patch, **options)
        assert [issue.path for issue in caught.value.issues] == [path]
    assert bucket().get("k").value == before
    users.patch("k", set={"/address": {"city": "Pisa", "zip": 2, "isAdmin": True}}, **once())
    users.patch("k", {"tier": None}, **once())
    stored = bucket().get("k").value
    assert ("tier" in stored, stored["address"]) == (False, {"city": "pisa", "zip": 1, "floor": 1})


def test_none_in_a_patch_brings_no_default_back_into_a_nullable_field(bucket):
    users = bucket(User)
    users.put("k", User(keep_days=7, credits=1, address=Address(city="rome")))
    with fails("bad-value", "/keep_days: would get its default back.*set"):
        users.patch("k", {"keep_days": None})
    users.patch("k", {"credits": None, "address": None})
    assert users.patch("k", set={"/keep_days": None}).value == User(keep_days=None)


def test_concurrent_patches_pass_no_limit(node, name, bucket):
    users = bucket(User)
    users.put("k", User(credits=3))

    def spend(_):
        with kvorum.connect([node.url], timeout=60) as kv:
            opened = kv.documents if isinstance(users, kvorum.Documents) else kv.consistent_bucket
            try:
                return opened(name, model=User).patch("k", increment={"/credits": -1}).value.credits
            except kvorum.ValidationError as error:
                return error.effect

    with ThreadPoolExecutor(8) as threads:
        assert sorted(map(str, threads.map(spend, range(8)))) == ["0", "1", "2", *["none"] * 5]
    assert users.get("k").value.credits == 0


def test_a_repeated_patch_applies_once_and_stores_defaults_that_vary(bucket, name):
    class Visitor(User):
        code: uuid.UUID = Field(default_factory=uuid.uuid4)

    visitors = bucket(Visitor)
    for key, patch in {"a": {"increment": {"/credits": -1}}, "b": {"fields": {"credits": 99}}}.items():
        results = [visitors.patch(key, **patch, idempotency_key=name + key).value for _ in range(2)]
        assert results == [visitors.get(key).value] * 2
        assert results[0].credits == 99


def test_an_increment_starts_from_the_default_of_an_object_that_it_creates(kv, name):
    stats = kv.consistent_bucket(name, model=dict[str, User])
    assert stats.patch("k", increment={"/ada/credits": -1}).value == {"ada": User(credits=99)}


def test_an_increment_of_a_document_still_needs_its_rule(kv, name):
    with fails("bad-parameter", '"sum"'):
        kv.documents(name, model=User).patch("k", increment={"/credits": 1})


def test_unknown_fields_follow_the_elements_that_a_validator_sorts(bucket):
    by_city = AfterValidator(lambda homes: sorted(homes, key=lambda each: each.city))
    trips = bucket(create_model("Trip", stops=Annotated[list[Address], by_city]))
    bucket().put("k", {"stops": [{"city": "rome", "zip": 1}, {"city": "pisa", "zip": 2}]})

    def climb(trip):
        trip.stops[0].floor = 5
        return trip

    trips.update("k", climb)
    assert bucket().get("k").value["stops"] == [
        {"city": "pisa", "zip": 2, "floor": 5},
        {"city": "rome", "zip": 1, "floor": 1},
    ]


def test_a_decision_and_a_patch_resolve_a_conflict_through_the_model(kv, name):
    users = kv.documents(name, model=User)

    def dispute():
        users.put("k", User())
        for read, email in [(users.get("k"), "a@x"), (users.get("k"), "b@x")]:
            users.put("k", User(email=email), base=read)
        return users.get("k")

    read = dispute()
    with fails("bad-value", "/email"):
        users.decide("k", {"/email": 7}, context=read.context)
    assert users.decide("k", {"/email": " C@X"}, context=read.context).conflicts == []
    assert kv.documents(name).get("k").value["email"] == "c@x"
    dispute()
    assert len(users.patch("k", {"credits": 1}).conflicts) == 1
    assert users.patch("k", {"email": " B@X"}).conflicts == []
    assert kv.documents(name).get("k").value["email"] == "b@x"


def test_an_index_is_queried_with_the_types_of_the_model(kv, name):
    indexes = {"all": {"paths": ["/owner", "/color", "/at"]}}
    fields = {"owner": uuid.uuid4(), "color": Color.RED, "at": NOON}
    model = create_model("Visit", **{field: type(value) for field, value in fields.items()})
    visits = kv.documents(name, model=model, indexes=indexes)
    visits.put("k", fields)
    assert visits.count("all", equal=list(fields.values())) == 1
    with fails("bad-parameter", "as it is stored"):
        kv.documents(name, model=Stamped).count("all", equal=[NOON])


class Stamped(BaseModel):
    at: datetime

    @field_serializer("at")
    def as_seconds(self, at) -> int:
        return int(at.timestamp())


class Short(BaseModel):
    text: str

    @model_serializer
    def as_text(self) -> dict[Literal["text"], str]:
        return {"text": self.text}


class Timed(BaseModel):
    model_config = ConfigDict(ser_json_temporal="seconds", ser_json_inf_nan="strings", validate_by_name=True)
    at: datetime
    limit: float
    name: str = Field(validation_alias="userName")


@pytest.mark.parametrize(
    ("kind", "value", "bad"),
    [
        (dict[Level, str], {Level.LOW: "a"}, {"3": "a"}),
        (Stamped, Stamped(at=NOON), {"at": True}),
        (list[Short], [Short(text="a")], [{"text": 1}]),
        (Timed, Timed(at=NOON, limit=float("inf"), name="a"), {"at": 1, "limit": "none", "name": "a"}),
        (
            Annotated[Annotated[Address, Tag("a")] | Annotated[Twin, Tag("b")], Discriminator(lambda _: "a")],
            Address(city="rome"),
            {"city": 1},
        ),
        (tuple[SecretStr, SecretBytes], ("a", b"b"), ["a"]),
    ],
    ids=["keys", "serializer", "model_serializer", "config", "discriminator", "secrets"],
)
def test_the_schema_of_a_model_takes_its_writes(kv, name, kind, value, bad):
    model = create_model("Value", field=kind)
    kv.configure(name, schema=model)
    assert kv.documents(name, model=model).put("k", {"field": value}).value == model(field=value)
    with fails("bad-value", "/field"):
        kv.documents(name).put("k", {"field": bad})


def test_a_model_without_a_certain_schema_is_refused(kv, name):
    with fails("bad-parameter", "serializer .*lambda.* return type"):
        kv.configure(name, schema=Annotated[datetime, PlainSerializer(lambda at: at.timestamp())])


def test_what_an_earlier_client_has_stored_through_a_model_still_reads(bucket):
    class Account(User):
        token: SecretStr
        at: datetime
        roles: set[str]

    stored = {"token": "**********", "at": "2027-01-05T12:00:00+00:00", "roles": ["b", "a"], "email": " Ada@X"}
    bucket().put("k", stored)
    assert bucket(Account).patch("k", increment={"/credits": 1}).value.at == NOON
    assert bucket().get("k").value.items() >= stored.items()
