"""Seeded models, values and kinds of write. Pydantic itself says what a read must show, and which values are valid."""

import asyncio
import copy
import inspect
import json
import random
from collections import Counter

import pydantic
import pytest
from drawn import Kind, Lower, all_leaves, exact_leaves, model_of, seeds, word

import kvorum

EDITS = ["update", "update with a dict", "save", "fields", "set", "increment", "add", "remove"]


async def done(result):
    """The same steps run on the blocking client and on that for asyncio."""
    return await result if inspect.isawaitable(result) else result


def draw_user(rng):
    fixed = {
        "email": Kind(Lower, lambda: word(rng)),
        "count": Kind(int, lambda: rng.randint(0, 9)),
        "tags": Kind(list[Lower], lambda: rng.sample([" A", "b", "C"], 2)),
    }
    return model_of(rng, all_leaves(rng), 2, **fixed)


def models_in(instance, steps=()):
    """The paths of the instance itself, and of the models that it has in its fields."""
    yield steps
    for name, part in instance:
        if isinstance(part, pydantic.BaseModel):
            yield from models_in(part, (*steps, name))


def at(value, steps):
    return at(value[steps[0]], steps[1:]) if steps else value


async def write(rng, kv, values, way, old, name, new):
    """Gives the field `name` the input `new`, or changes it by that."""
    key = old.sort or old.key
    changed = old.value.model_copy(update={name: new})
    once = {"idempotency_key": f"{rng.random()}"} if rng.random() < 0.3 else {}
    match way:
        case "put":
            return await done(values.put(key, changed))
        case "batch":
            return await done(values.put_many({key: changed}))
        case "update":
            return await done(values.update(key, lambda _: changed))
        case "update with a dict":
            return await done(values.update(key, lambda value: dict(value) | {name: new}))
        case "save" if isinstance(old, kvorum.Document):
            read = rng.choice([{"base": old}, {"context": old.context}])
            return await done(values.put(key, changed, **read))
        case "save" if rng.random() < 0.5:
            return await done(values.put(key, changed, if_version=old.version, **once))
        case "save":

            def edit(tx):
                tx.get(values, key)
                tx.put(values, key, changed)

            async def edit_later(tx):
                await tx.get(values, key)
                tx.put(values, key, changed)

            return await done(kv.transaction(edit if isinstance(kv, kvorum.Client) else edit_later))
        case "fields":
            return await done(values.patch(key, {name: new}, **once))
    return await done(values.patch(key, **{way: {f"/{name}": new}}, **once))


def draw_change(rng, way, kinds, old):
    """Returns a field, the argument of the write, and the input that the field has afterwards."""
    if way == "increment":
        return "count", (by := rng.randint(-3, 3)), old.count + by
    if way in ("add", "remove"):
        tag = rng.choice("aAbBcCdD")
        added = old.tags if tag.lower() in old.tags else [*old.tags, tag]
        return "tags", [tag], added if way == "add" else [each for each in old.tags if each != tag.lower()]
    while True:
        name = rng.choice(list(kinds))
        new = kinds[name].draw()
        # A merge patch gives None and dicts a meaning of their own.
        if way != "fields" or not isinstance(new, dict | None):
            return name, new, new


async def play(seed, kv, prefix, outcomes):
    rng = random.Random(seed)
    (model, draw, is_lossy), kinds = draw_user(rng)
    kind, is_ordered, key = rng.choice(["documents", "consistent_bucket"]), rng.random() < 0.5, f"k{seed}"
    options = {"merge": {"/count": "sum", "/tags": "set"}} if kind == "documents" else {}
    options |= {"ordered": is_ordered, "indexes": {"byEmail": {"paths": ["/email"], "local": is_ordered}}}
    values, raw = (getattr(kv, kind)(f"{prefix}-{kind}-{is_ordered}", model=each, **options) for each in (model, None))
    if is_ordered:
        values, raw = values.collection("c"), raw.collection("c")

    async def attempt(way, writing, expected, may_refuse):
        before = await done(raw.get(key))
        try:
            result = await writing()
        except kvorum.ValidationError as error:
            assert may_refuse and error.code == "bad-value" and error.issues, (way, error)
            after = await done(raw.get(key))
            assert (after and after.value) == (before and before.value), way
            outcomes["refused"] += 1
            return False
        assert (await done(values.get(key))).value == expected, way
        assert getattr(result, "value", expected) == expected, way
        assert await done(values.count("byEmail", equal=[expected.email])) > 0
        assert (await done(raw.get(key))).value["email"] == expected.email, way
        outcomes[way] += 1
        return True

    first = draw()
    if not await attempt("put", lambda: done(values.put(key, first)), model.model_validate(first), is_lossy):
        return
    for _ in range(6):
        way = rng.choice([*EDITS, "put", "batch"])
        stored = (await done(raw.get(key))).value
        unknown = list(models_in((await done(values.get(key))).value))
        for steps in unknown:
            at(stored, steps)["unknown"] = len(steps)
        await done(raw.put(key, stored))
        old = await done(values.get(key))
        name, argument, new = draw_change(rng, way, kinds, old.value)
        output = pydantic.TypeAdapter(kinds[name].annotation).validate_python(new)
        expected = old.value.model_copy(update={name: output})
        writing = lambda: write(rng, kv, values, way, old, name, argument)  # noqa: B023, E731
        if await attempt(way, writing, expected, is_lossy) and way in EDITS:
            after = (await done(raw.get(key))).value
            assert {**after, name: None} == {**stored, name: None}, way
            if isinstance(output, pydantic.BaseModel) and (name,) in unknown:
                assert after[name]["unknown"] == 1, way


@pytest.mark.parametrize("client", [kvorum, kvorum.aio], ids=["blocking", "asyncio"])
def test_a_write_is_refused_without_effect_or_reads_as_the_models_output(node, name, client):
    outcomes = Counter()

    async def main():
        kv = client.connect([node.url], timeout=60)
        try:
            for seed in seeds(20):
                try:
                    await play(2 * seed + (client is kvorum), kv, name[:20], outcomes)
                except Exception as error:
                    error.add_note(f"seed {seed}")
                    raise
        finally:
            await done(kv.close())

    asyncio.run(main())
    assert set(outcomes) == {*EDITS, "put", "batch", "refused"}


STRAYS = [None, True, 0, -1, 2, 3, 0.5, 2**63, "", "a", "red", "Zoe-", "ééé", "2027-02-30", [], [1], [1, 2, 3], {}]


def mutated(rng, value):
    """Replaces, removes or adds one part of a JSON value."""
    if not isinstance(value, dict | list) or not value or rng.random() < 0.15:
        return copy.copy(rng.choice(STRAYS))
    value = copy.copy(value)
    step = rng.choice(list(value) if isinstance(value, dict) else range(len(value)))
    match rng.randrange(8):
        case 0:
            del value[step]
        case 1:
            return value | {"other": 1} if isinstance(value, dict) else [*value, value[step]]
        case _:
            value[step] = mutated(rng, value[step])
    return value


def is_valid(model, value):
    try:
        model.model_validate_json(json.dumps(value), strict=True)
    except pydantic.ValidationError:
        return False
    return True


def test_the_nodes_judge_a_value_as_pydantic_does(kv, name):
    verdicts = Counter()
    for seed in seeds(25):
        rng = random.Random(seed)
        (model, draw, _), _ = model_of(rng, exact_leaves(rng), 3)
        kv.configure(name, schema=model)
        valid = [model.model_validate(draw()).model_dump(mode="json") for _ in range(5)]
        values = {f"{seed}-{at}": each for at, each in enumerate(valid + [mutated(rng, it) for it in valid * 8])}
        refused = {}
        try:
            kv.documents(name).put_many(values)
        except kvorum.ValidationError as error:
            refused = {key: cause for key, _, cause in error.failed}
        for key, value in values.items():
            assert (key not in refused) == is_valid(model, value), (key, value, refused.get(key), model.model_fields)
            verdicts[key in refused] += 1
    assert min(verdicts[True], verdicts[False]) > 100


def test_the_schema_of_a_model_takes_all_that_the_model_writes(kv, name):
    for seed in seeds(25):
        rng = random.Random(seed)
        (model, draw, _), _ = model_of(rng, [each for each in all_leaves(rng) if not each.is_lossy], 2)
        kv.configure(name, schema=model)
        assert kv.documents(name, model=model).put_many({f"{seed}-{at}": draw() for at in range(5)}) == 5
