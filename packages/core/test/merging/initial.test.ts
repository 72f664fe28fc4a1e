/** An initial value is the common ancestor of concurrent creations (I904). */
import { expect, it } from "vitest";
import { recordChanges, type Json, type MergeRules } from "../../src/checks.js";
import { changesOfWrite } from "../../src/merging/record/earlier-values.js";
import { bytesOf, hashing, Key, type Read } from "./support.js";

function create(key: Key, read: Read, initial: Json, value: Json): Read {
  const written = { value: bytesOf(JSON.stringify(value)), contentType: "application/json" };
  const changes = recordChanges(read.versions, written, key.rules, {
    ...hashing,
    initial,
    changes: changesOfWrite(undefined, key.state.siblings.length > read.versions.length),
  });
  return key.store({ ...written, changes }, read.context, 1);
}

function created(initial: Json, values: readonly Json[], rules?: MergeRules, key = new Key(rules)): Key {
  const read = key.read();
  for (const value of values) create(key, read, initial, value);
  return key;
}

it("counts each change of a sum once", () => {
  expect(created({ seats: 100 }, [{ seats: 99 }, { seats: 99 }], { "/seats": "sum" }).result()).toEqual({ seats: 98 });
  expect(created(100, [99, 97], { "": "sum" }).result()).toBe(96);
});

it("takes a field that one writer has left alone from the other", () => {
  const key = created({ a: 0, b: 0, c: 0 }, [
    { a: 1, b: 0, c: 0 },
    { a: 0, b: 1 },
  ]);
  expect(key.result()).toEqual({ a: 1, b: 1 });
});

it("shows the initial value as the ancestor of a conflict", () => {
  const title = "a title that is too long to stay readable";
  expect(created({ title }, [{ title: "a" }, { title: "b" }]).merge().open).toMatchObject([
    { path: "/title", kind: "conflict", ancestor: { value: title } },
  ]);
});

it("starts again after a delete", () => {
  const key = new Key({ "/seats": "sum" });
  key.put({ seats: 5 });
  key.put(undefined);
  expect(created({ seats: 100 }, [{ seats: 99 }, { seats: 99 }], undefined, key).result()).toEqual({ seats: 98 });
});

it("keeps a field that only a newer program has in its initial value", () => {
  const key = new Key();
  const nothing = key.read();
  create(key, nothing, { a: 0, tags: [] }, { a: 1, tags: [] });
  create(key, nothing, { a: 0 }, { a: 0, b: 1 });
  expect(key.result()).toEqual({ a: 1, b: 1, tags: [] });
});
