"""Queries, bulk changes and unique values, as a help desk uses them."""

from datetime import UTC, datetime

import pytest
from pydantic import AliasChoices, BaseModel, Field

import kvorum

TICKETS = {
    "t1": {"subject": "Printer jams", "status": "open", "created": 1, "minutes": 0.1, "tags": ["vip"]},
    "t2": {"subject": "Café is cold", "status": "pending", "created": 2, "minutes": 0.2, "tags": []},
    "t3": {"subject": "Print a jam label", "status": "closed", "created": 3, "minutes": 5, "tags": ["vip"]},
    "t4": {"subject": "Lost badge", "status": "open", "created": 4, "tags": ["new"]},
}
INDEXES = {"byStatus": {"paths": ["/status", "/created"]}, "byWord": {"words": ["/subject"]}}


@pytest.fixture(params=["documents", "consistent", "collection"])
def opened(request, kv, name):
    def open_(indexes, **options):
        if request.param == "consistent":
            return kv.consistent_bucket(name, indexes=indexes, **options)
        options["merge"] = {"/minutes": "sum"}
        if request.param == "documents":
            return kv.documents(name, indexes=indexes, **options)
        local = {each: index | {"local": True} for each, index in indexes.items()}
        return kv.documents(name, indexes=local, ordered=True, **options).collection("acme")

    return open_


def keys(results):
    return [each.sort or each.key for each in results]


def test_finds_counts_and_changes_the_matches(opened):
    tickets = opened(INDEXES)
    tickets.put_many(TICKETS)
    assert [each["ready"] for each in tickets.indexes(wait=60)] == [True, True]
    where = {"status": {"$in": ["open", "pending"]}}
    page = list(tickets.find(where=where, order_by=["-created"], limit=2))
    assert [each.value for each in page] == [TICKETS["t4"], TICKETS["t2"]]
    assert keys(tickets.find(where=where, order_by=["-created"], cursor=page[-1].cursor)) == ["t1"]
    assert [each.value for each in tickets.find(search="cafe", fields=["created"])] == [{"created": 2}]
    assert keys(tickets.find("byStatus", equal=["open"], where={"tags": {"$all": ["vip"]}})) == ["t1"]
    assert (tickets.count(where=where), tickets.count(), tickets.count(search="print jam")) == (3, 4, 2)
    assert tickets.count(where=where, group_by=["status"], sum=["minutes"]) == [
        {"group": {"status": "open"}, "count": 2, "sum": {"minutes": 0.1}},
        {"group": {"status": "pending"}, "count": 1, "sum": {"minutes": 0.2}},
    ]
    assert tickets.explain(where=where)["index"] == "byStatus"
    progress = []
    for _ in range(2):
        tickets.patch_where(where=where, increment={"/minutes": 1}, idempotency_key="bill", on_progress=progress.append)
    assert [each["changed"] for each in progress] == [3, 0]
    assert tickets.patch_where({"status": "closed"}, search="badge")["changed"] == 1
    with pytest.raises(kvorum.ValidationError, match="all"):
        tickets.delete_where()
    assert tickets.delete_where(where={"status": "closed"}, purge=True) == {"examined": 2, "matched": 2, "changed": 2}
    assert tickets.count(sum=["minutes"]) == [{"group": {}, "count": 2, "sum": {"minutes": 2.3}}]


def test_a_whole_bucket_needs_an_index(kv, name):
    with pytest.raises(kvorum.ValidationError, match="/owner") as caught:
        kv.documents(name).count(where={"owner": "ada"})
    assert caught.value.code == "needs-index"
    assert kv.documents(name).count(where={"owner": "ada"}, scan=True) == 0


class Ticket(BaseModel):
    owner: str | None
    status: str = "open"
    minutes: int = Field(10, ge=0)
    due: datetime | None = None


def test_no_result_contradicts_the_model(opened):
    indexes = {"byStatus": {"paths": ["/status"]}, "byOwner": {"paths": ["/owner"]}}
    opened(indexes).put_many({"a": {"owner": None}, "b": {"owner": "bob", "status": "closed", "minutes": 0}})
    tickets = opened(indexes, model=Ticket)
    assert keys(tickets.find(where={"status": "open"})) == keys(tickets.find("byStatus", equal=["open"])) == ["a"]
    assert [each["group"]["status"] for each in tickets.count(group_by=["status"])] == ["closed", "open"]
    with pytest.raises(kvorum.ValidationError, match="backfill"):
        list(tickets.find(order_by=["status"]))
    with pytest.raises(kvorum.ValidationError, match="1 of 2 items failed") as caught:
        tickets.patch_where(all=True, increment={"/minutes": -1})
    assert ([sort or key for key, sort, _ in caught.value.failed], tickets.get("a").value.minutes) == (["b"], 9)
    due = datetime(2027, 1, 1, tzinfo=UTC)
    tickets.patch_where({"due": due}, where={"owner": "bob"})
    assert keys(tickets.find(where={"due": {"$gte": due}}, scan=True)) == ["b"]

    opened(indexes).put_many({"c": {"assignee": "ada"}, "d": {"assignee": "eve"}})
    assert tickets.patch("d", rename={"/assignee": "/owner"}).value.owner == "eve"
    migrating = opened(indexes, model=Ticket, migrate=lambda old: {"owner": old["assignee"]})
    for owner in (None, "ada"):
        with pytest.raises(kvorum.ValidationError, match="backfill"):
            migrating.count(where={"owner": owner})
    assert migrating.backfill() == {"examined": 4, "matched": 1, "changed": 1}
    assert [migrating.count(where={"owner": owner}) for owner in (None, "ada")] == [1, 1]


def test_a_rename_needs_no_loop(opened):
    class Renamed(BaseModel):
        owner: str = Field("nobody", validation_alias=AliasChoices("owner", "assignee"))

    opened({}).put_many({"a": {"assignee": "ada"}, "b": {}})
    tickets = opened({}, model=Renamed)
    with pytest.raises(kvorum.ValidationError, match="backfill"):
        tickets.count(where={"owner": "ada"}, scan=True)
    tickets.patch_where(all=True, rename={"/assignee": "/owner"})
    assert [each.value for each in opened({}).get_many(["a", "b"])] == [{"owner": "ada"}, {"owner": "nobody"}]


def test_a_unique_value_is_taken_once(kv, name):
    indexes = {"byEmail": {"paths": ["/email"], "unique": True}}
    users = kv.consistent_bucket(name, indexes=indexes)
    users.put("ada", {"email": "a@example.com"})
    with pytest.raises(kvorum.KvorumError, match="byEmail") as caught:
        users.put("bob", {"email": "a@example.com"})
    assert (caught.value.code, caught.value.effect) == ("not-unique", "none")
    users.delete_where(prefix="ad")
    users.put("bob", {"email": "a@example.com"})
    with pytest.raises(kvorum.ValidationError, match="consistent_bucket"):
        kv.documents(name, indexes=indexes)


def test_a_model_refuses_a_filter_that_takes_a_list_for_its_element(kv, name):
    class Tagged(BaseModel):
        tags: list[str] | None = None

    tagged = kv.documents(name, model=Tagged)
    tagged.put("a", Tagged(tags=["vip"]))
    for where in ({"tags": "vip"}, {"$or": [{"tags": {"$nin": ["vip"]}}]}):
        with pytest.raises(kvorum.ValidationError, match=r"\$all"):
            tagged.count(where=where, scan=True)
    assert [tagged.count(where={"tags": test}, scan=True) for test in (["vip"], None, {"$size": 1})] == [1, 0, 1]
