"""Concurrent saves of a document count once, end no conflict by accident, and become one version."""

import pytest
from faulty import fails
from pydantic import BaseModel, model_validator


def test_an_update_leaves_a_conflict_open(kv, name):
    forms = kv.documents(name)
    forms.put("k", {"x": 100})
    for x, base in [(70, forms.get("k")), (150, forms.get("k"))]:
        forms.put("k", {"x": x}, base=base)
    (conflict,) = forms.update("k", lambda form: {"x": form["x"] + 1}).conflicts
    assert [each.value for each in conflict.candidates] == [70, 151]
    assert forms.patch("k", {"x": 1}).conflicts == []


def test_a_creation_that_is_sent_twice_is_a_conflict(kv, name):
    tabs = kv.documents(name, initial={"credit": 100, "lines": []}, merge={"/credit": "sum"})
    beer = {"credit": 70, "lines": ["beer"]}
    for user in ("ada", "bob"):
        tabs.put("twice", beer, base=None)
        tabs.put("named", beer, base=None, idempotency_key=user)
    assert (tabs.get("twice").value, [each.path for each in tabs.get("twice").conflicts]) == (beer, [""])
    assert tabs.get("named").value == {"credit": 40, "lines": ["beer", "beer"]}


def test_a_rule_that_cannot_apply_is_refused(kv, name):
    with fails("bad-value", "only . names the elements"):
        kv.documents(name, merge={"/options/0": "sum"}).put("k", {"options": [0, 0]})


class Stay(BaseModel):
    first: int
    last: int

    @model_validator(mode="after")
    def _in_order(self):
        assert self.first < self.last
        return self


@pytest.mark.parametrize(("last", "versions"), [(7, 1), (4, 2)])
def test_only_a_merge_that_the_model_accepts_is_written_back(kv, name, last, versions):
    stays = kv.documents(name, model=Stay)
    stays.put("k", Stay(first=1, last=9))
    one, other = stays.get("k"), stays.get("k")
    stays.put("k", Stay(first=5, last=9), base=one)
    stays.put("k", Stay(first=1, last=last), base=other)
    assert kv.bucket(name, resolve="newest").get("k").siblings == versions
    assert stays.get("k").value.last == last
