/** What SDKs see of concurrent writes in an available table. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { count } from "../../../../core/test/counts.js";
import { testPrimitives as hashing } from "../../../../core/test/primitives.js";
import type { Stamp } from "../../../../core/src/base/hlc.js";
import { mergeVersions } from "../../../../core/src/merging/read/merge.js";
import type { FunctionInput } from "../../../../core/src/merging/write/versions-function.js";
import { EMPTY_STATE, type KeyState } from "../../../../core/src/versions/key-state.js";
import { conflictStory } from "../../../../core/src/versions/reading/conflict.js";
import type { Sibling } from "../../../../core/src/versions/sibling.js";
import { parseTouch, touchOf } from "../../../../core/src/versions/touch.js";
import { write } from "../../../../core/src/versions/write.js";
import { readExpressions } from "../../../src/dynamodb/model/expressions/read.js";
import type { Update } from "../../../src/dynamodb/model/expressions/tree.js";
import { applyUpdate } from "../../../src/dynamodb/model/expressions/update.js";
import { MERGE_ITEM, mergingOf, type Merging } from "../../../src/dynamodb/model/items/merge-function.js";
import { ITEM_RULES, versionsAfter, merged } from "../../../src/dynamodb/model/items/merging.js";
import { decodeItem, encodeItem, ITEM_TYPE } from "../../../src/dynamodb/model/items/stored.js";
import type { Item } from "../../../src/dynamodb/model/values/value.js";

const VALUES: Item = {
  ":0": { N: "0" },
  ":1": { N: "1" },
  ":9": { N: "9" },
  ":half": { N: "0.5" },
  ":huge": { N: "1e50" },
  ":x": { S: "x" },
  ":y": { S: "y" },
  ":as": { SS: ["a"] },
  ":bs": { SS: ["b"] },
  ":both": { SS: ["a", "b"] },
  ":many": { SS: Array.from({ length: 300 }, (_, n) => `member ${n}`) },
  ...Object.fromEntries(Array.from({ length: 12 }, (_, n) => [`:e${n}_`, { L: [{ N: String(n) }] }])),
  ":none": { L: [] },
  ":pen": { L: [{ S: "pen" }] },
  ":ink": { L: [{ S: "ink" }] },
  ":lamp": { L: [{ S: "lamp" }] },
  ":two": { L: [{ S: "pen" }, { S: "ink" }] },
  ":p34": { L: [{ N: "3" }, { N: "4" }] },
  ":p45": { L: [{ N: "4" }, { N: "5" }] },
  ":p23": { L: [{ N: "2" }, { N: "3" }] },
  ":map": { M: { n: { N: "5" } } },
};

function updateOf(UpdateExpression: string): Update {
  const used = Object.entries(VALUES).filter(([name]) => UpdateExpression.includes(name));
  const values = used.length === 0 ? {} : { ExpressionAttributeValues: Object.fromEntries(used) };
  return readExpressions({ UpdateExpression, ...values }, "update").update as Update;
}

/** One item with real dots and clocks, written by its function. */
class Record {
  state: KeyState = EMPTY_STATE;
  #writes = 0;
  isPrepared = true;

  get shown(): Item | undefined {
    const { bytes } = merged(hashing, this.state.siblings);
    return bytes && decodeItem(bytes);
  }

  /** What the inbox offers, the oldest first. */
  get candidates(): unknown[] {
    const { open } = mergeVersions(this.state.siblings, ITEM_RULES, hashing);
    return open.flatMap(({ candidates }) => candidates.map(({ value }) => value));
  }

  get open(): readonly string[] {
    return merged(hashing, this.state.siblings).open;
  }

  /** `read`: the versions that the writer has seen. Writes with the same `name` are attempts of one call. */
  update(expression: string, read = this.state.siblings, node = 1, name = 1000 + this.#writes): this {
    const argument = mergingOf({ rules: { action: "update", update: updateOf(expression) }, given: encodeItem({}) });
    const receipt = new Uint8Array(Float64Array.of(name).buffer);
    const input = { argument, versions: read, receipt, isPrepared: this.isPrepared } as Partial<FunctionInput<Merging>>;
    const made = MERGE_ITEM.run(input as FunctionInput<Merging>, hashing);
    if (!made.ok) throw new Error(made.failure.detail);
    for (const { value, changes, isTouch, replaces } of made.value.versions) {
      const replaced = read.filter(({ dot }) => replaces?.vector.covers(dot) !== false);
      this.store(value, replaced, node, changes, isTouch);
    }
    return this;
  }

  store(
    value: Uint8Array | undefined,
    replaced: readonly Sibling[],
    node: number,
    changes?: Uint8Array,
    isTouch = false,
  ): this {
    const vector = replaced.reduce((all, { clock }) => all.union(clock), EMPTY_STATE.vector);
    const stamp = ((1_800_000_000_000 + ++this.#writes) * 1024) as Stamp;
    this.state = write(this.state, {
      value: value ?? new Uint8Array(),
      contentType: ITEM_TYPE,
      deleted: value === undefined,
      changes,
      stamp,
      mode: "siblings",
      instance: node,
      lifetime: { boot: 1, birth: 1 },
      fresh: { boot: 2, birth: this.#writes },
      touch: isTouch ? parseTouch(touchOf(replaced)) : undefined,
      context: { vector, stamp: 0 as Stamp },
      origin: { node: `n${node}`, fallback: false, context: replaced.length > 0 },
    }).state;
    return this;
  }

  race(...expressions: readonly string[]): this {
    const read = this.state.siblings;
    expressions.forEach((expression, at) => this.update(expression, read, at + 1));
    return this;
  }
}

describe("I471: concurrent updates", () => {
  it.each<[string, string, string, Item, string[]]>([
    ["SET k = :x", "SET a = :x", "SET b = :y REMOVE k", { a: { S: "x" }, b: { S: "y" } }, []],
    ["SET a = :1", "SET a = :x", "SET a = :y", { a: { S: "y" } }, ["a"]],
    ["SET a = :x", "SET a = :y", "SET a = :1", { a: { N: "1" } }, ["a"]],
    ["SET k = :x", "SET a = :y REMOVE k", "SET a = :1", { a: { N: "1" } }, ["a"]],
    ["SET a = :x", "SET a = :y", "REMOVE a", {}, ["a"]],
    ["SET n = :0", "SET n = :1", "SET n = :9", { n: { N: "9" } }, ["n"]],
    ["SET n = :0", "SET n = :9", "SET n = :9", { n: { N: "9" } }, []],
    ["SET n = :9", "ADD n :1", "ADD n :1", { n: { N: "11" } }, []],
    ["SET n = :9", "SET n = n - :half", "SET n = if_not_exists(n, :0) + :1", { n: { N: "9.5" } }, []],
    ["SET n = :0", "SET n = :9", "ADD n :1", { n: { N: "10" } }, []],
    ["ADD n :9", "ADD n :1", "SET n = :0", { n: { N: "0" } }, ["n"]],
    ["SET k = :x", "ADD n :1 REMOVE k", "ADD n :1", { n: { N: "2" } }, []],
    ["SET m = :map", "ADD m.n :1", "SET m.a = :x ADD m.n :1", { m: { M: { n: { N: "7" }, a: { S: "x" } } } }, []],
    ["SET k = :x", "ADD s :bs REMOVE k", "ADD s :as", { s: { SS: ["a", "b"] } }, []],
    ["ADD s :both", "DELETE s :as", "DELETE s :bs", {}, []],
    ["ADD s :as", "ADD s :bs", "DELETE s :as", { s: { SS: ["b"] } }, ["s"]],
    ["ADD s :as", "DELETE s :as", "ADD s :bs", { s: { SS: ["b"] } }, ["s"]],
    ["SET n = :9", "SET n = :1 + n", "SET n = :1 + n", { n: { N: "11" } }, []],
    ["SET n = :9, d = :1", "SET n = n - d", "SET n = n - d", { n: { N: "7" }, d: { N: "1" } }, []],
    ["SET n = :1", "SET n = if_not_exists(n, :9) + :1", "SET n = if_not_exists(n, :9) + :1", { n: { N: "3" } }, []],
    ["REMOVE n", "SET n = if_not_exists(n, :9) + :1", "SET n = if_not_exists(n, :9) - :1", { n: { N: "8" } }, ["n"]],
    ["SET n = :9", "SET n = :1 - n", "SET n = n + n", { n: { N: "18" } }, ["n"]],
    ["SET n = :0", "ADD n :huge SET a = :x", "ADD n :half", { n: { N: "0.5" }, a: { S: "x" } }, ["n"]],
  ])("after %s: %s and %s", (first, one, other, shown, open) => {
    const record = new Record().update(first).race(one, other);
    expect([record.shown, record.open]).toEqual([shown, open]);
  });

  it("leaves a conflict for the inbox until a write assigns its attribute", () => {
    const record = new Record().update("SET n = :0").race("SET c = :x, a = :x", "SET c = :y, b = :y");
    record.update("SET a = :1").update("REMOVE b").race("ADD n :1", "ADD n :1").update("ADD n :1");
    expect([record.shown, record.open]).toEqual([{ a: { N: "1" }, c: { S: "y" }, n: { N: "3" } }, ["c"]]);
    record.update("SET c = :9");
    expect([record.shown?.["c"], record.state.siblings.length]).toEqual([{ N: "9" }, 1]);
  });

  it.each(["SET n = :9", "REMOVE a, b", "SET a = :1, b = :1"])(
    "I603: keeps a conflict through %s, which concerns both sides",
    (expression) => {
      const record = new Record()
        .update("SET n = :0")
        .race("SET c = :x, a = :x ADD n :1", "SET c = :y, b = :y ADD n :1");
      const after = applyUpdate(updateOf(expression), record.shown as Item);
      expect([record.update(expression).shown, record.open]).toEqual([after, ["c"]]);
      expect(record.race("ADD n :1", "ADD n :1").shown?.["n"]).toEqual({ N: String(Number(after["n"]?.N) + 2) });
    },
  );

  it("shows no item if a delete is the newest version", () => {
    const record = new Record().update("SET a = :x");
    const read = record.state.siblings;
    expect(record.update("SET a = :y", read, 1).store(undefined, read, 2).shown).toBeUndefined();
    expect(record.update("SET b = :y", read, 3).shown).toEqual({ a: { S: "y" }, b: { S: "y" } });
  });

  it("starts a number again behind a delete that is the newest version", () => {
    const record = new Record().update("SET n = :9");
    const read = record.state.siblings;
    record.update("ADD n :1", read, 1).store(undefined, read, 2);
    expect(record.race("ADD n :1", "ADD n :1").shown).toEqual({ n: { N: "2" } });
  });

  it("does not bring back the increments of a deleted item when its number is started again", () => {
    const record = new Record().update("ADD n :9");
    const read = record.state.siblings;
    record.update("ADD n :1", read, 1).store(undefined, read, 2);
    const tombstone = record.state.siblings.filter(({ deleted }) => deleted);
    record.update("ADD n :half", tombstone, 2);
    expect([record.shown, record.open]).toEqual([{ n: { N: "0.5" } }, ["n"]]);
  });

  it("keeps a conflict when a number is incremented that each of its versions has incremented", () => {
    const record = new Record().update("SET n = :0").race("SET c = :x ADD n :1", "SET c = :y ADD n :1");
    record.update("ADD n :1").race("ADD n :1", "SET n = n - :half");
    expect([record.shown, record.open]).toEqual([{ c: { S: "y" }, n: { N: "3.5" } }, ["c"]]);
  });

  it.each([
    ["SET a = :1", { a: { N: "1" } }],
    ["SET a = :y", { a: { S: "y" } }],
    ["REMOVE a", {}],
    ["SET a = :1 ADD n :1", { a: { N: "1" }, n: { N: "1" } }],
  ])("decides only one of two conflicts by %s", (expression, changed) => {
    const record = new Record().update("SET a = :0, b = :0").race("SET a = :x, b = :x", "SET a = :y, b = :y");
    record.update(expression);
    expect([record.shown, record.open]).toEqual([{ ...changed, b: { S: "y" } }, ["b"]]);
    expect([record.update("SET a = :9").shown?.["a"], record.open]).toEqual([{ N: "9" }, ["b"]]);
    expect(record.update("SET b = :9").state.siblings).toHaveLength(1);
  });

  it("keeps a conflict until its own attribute is set, whatever else is", async () => {
    const names = fc.subarray(["a", "b", "c"], { minLength: 1 });
    const values = [":x", ":y", ":0", ":1", ":9"];
    const later = fc.array(fc.tuple(fc.subarray(["a", "b"], { minLength: 1 }), fc.constantFrom(...values)), {
      maxLength: 5,
    });
    const setting = (each: readonly string[], value: string) =>
      `SET ${each.map((name) => `${name} = ${value}`).join(", ")}`;
    const property = fc.property(fc.array(names, { minLength: 2, maxLength: 3 }), later, (races, updates) => {
      const record = new Record()
        .update("SET k = :x")
        .race(...races.map((each, at) => setting(each, values[at] as string)));
      let shown = record.shown;
      let open = record.open;
      for (const [each, value] of updates) {
        shown = { ...shown, ...Object.fromEntries(each.map((name) => [name, VALUES[value]])) } as Item;
        open = open.filter((name) => !each.includes(name));
        record.update(setting(each, value));
        expect([record.shown, record.open.toSorted()]).toEqual([shown, open.toSorted()]);
      }
    });
    await fc.assert(property, { numRuns: count(100, 5_000), seed: 1 });
  });

  it("changes only what an update names, also beside a conflict", () => {
    const record = new Record().update("SET n = :0").race("SET n = :9", "ADD n :1", "SET n = :9");
    const before = record.shown;
    expect(record.update("SET a = :x").shown).toEqual({ ...before, a: { S: "x" } });
  });

  it.each([
    [1, 1],
    [3, 3],
    [2, 0],
    [1, 40],
  ])("counts %i and %i increments after both sides of a split have decided a conflict alike", (...counts) => {
    const record = new Record().update("SET n = :0").race("SET n = :1", "SET n = :9");
    const conflict = record.state.siblings;
    const { bytes } = merged(hashing, conflict);
    counts.forEach((count, at) => {
      const own = (): Sibling[] => record.state.siblings.filter(({ dot }) => dot.actor.instance === at + 3);
      const [decision] = versionsAfter(hashing, conflict, bytes as Uint8Array, [], {}, () => true);
      record.store(bytes, conflict, at + 3, decision?.changes);
      for (let i = 0; i < count; i++) record.update("ADD n :1", own(), at + 3);
    });
    const sum = 9 + counts[0] + counts[1];
    expect([record.shown, record.open]).toEqual([{ n: { N: String(sum) } }, []]);
    expect(record.race("ADD n :1", "ADD n :1").shown).toEqual({ n: { N: String(sum + 2) } });
  });

  it("counts an increment once that two nodes have applied", () => {
    const record = new Record().update("SET n = :0");
    const read = record.state.siblings;
    record.update("ADD n :1", read, 1, 7).update("ADD n :9").update("ADD n :1", read, 2, 7);
    expect(record.shown).toEqual({ n: { N: "10" } });
  });

  it("keeps the receipts of increments beside the record of a large set", () => {
    const record = new Record().update("ADD n :1, s :as").update("ADD s :many");
    const read = record.state.siblings;
    record.update("ADD n :1", read, 1, 7);
    for (let times = 0; times < 4; times++) record.update("ADD n :1");
    expect(record.update("ADD n :1", read, 2, 7).shown?.["n"]).toEqual({ N: "6" });
  });

  it("loses no increment, however old the reads are", async () => {
    const step = fc.record({ age: fc.nat(4), node: fc.integer({ min: 1, max: 3 }), other: fc.nat(5) });
    const others = ["", "", "", "SET c = :x", "SET c = :y", "SET d = :1"];
    const property = fc.property(fc.array(step, { minLength: 1, maxLength: 25 }), (steps) => {
      const record = new Record();
      const past = [record.state.siblings];
      for (const { age, node, other } of steps) {
        record.update(`ADD n :1 ${others[other]}`, past.at(-1 - age) ?? [], node);
        past.push(record.state.siblings);
      }
      expect(record.shown?.["n"]).toEqual({ N: String(steps.length) });
    });
    await fc.assert(property, { numRuns: count(60, 5_000) });
  });
});

describe("I928: what closes a conflict", () => {
  const list = (...names: string[]) => names.map((S) => ({ S }));
  const append = (value: string): string => `SET l = list_append(if_not_exists(l, :none), ${value})`;

  it.each([
    ["ADD n :1", ["2", "10"]],
    ["SET n = n - :half", ["0.5", "8.5"]],
    ["SET n = if_not_exists(n, :9) + :1", ["2", "10"]],
    ["SET n = if_not_exists(n, :0)", ["1", "9"]],
    ["SET n = :9", []],
    ["SET n = :half", []],
    ["REMOVE n", []],
  ])("a number, after %s", (expression, candidates) => {
    const record = new Record().update("SET n = :0").race("SET n = :1", "SET n = :9");
    const after = applyUpdate(updateOf(expression), record.shown as Item);
    expect([record.update(expression).shown, record.candidates]).toEqual([after, candidates]);
  });

  it("counts concurrent increments for each candidate, and a repeated one once", () => {
    const reset = new Record().update("SET k = :x").race("SET n = :0", "SET n = :9").race("ADD n :1", "ADD n :9");
    const again = reset.state.siblings;
    reset.update("ADD n :1", again, 1, 7).update("ADD n :1", again, 2, 7);
    expect(reset.candidates).toEqual(["11", "20"]);
  });

  it("edits inside a map leave the conflicts of its other entries open, and an assignment of it decides them", () => {
    const record = new Record().update("SET m = :map").race("SET m.a = :x", "SET m.a = :y");
    expect(record.update("SET m.b = :x ADD m.n :1").update("REMOVE m.b").candidates).toEqual(["x", "y"]);
    expect(record.update("SET m = :map").state.siblings).toHaveLength(1);
  });

  it.each<[string, string, string, unknown[]]>([
    ["REMOVE a", "SET a = :map", "SET a.b = :x", [undefined, { M: { n: { N: "5" }, b: { S: "x" } } }]],
    ["SET a = :x", "SET a = :as", "ADD a :bs", [{ S: "x" }, { SS: ["a", "b"] }]],
    ["SET a = :x", "SET a = :both", "DELETE a :bs", [{ S: "x" }, { SS: ["a"] }]],
    ["SET a = :x", "SET a = :1", "ADD a :1", [{ S: "x" }, { N: "2" }]],
    ["SET a = :9", "REMOVE a", "ADD a :1", [{ N: "10" }, { N: "1" }]],
    ["SET a = :x", "SET a = :pen", "SET a = list_append(a, :ink)", [{ S: "x" }, { L: list("pen", "ink") }]],
    ["SET a = :pen", "SET a = :ink", "SET a = list_append(a, :lamp)", [list("pen", "lamp"), list("ink", "lamp")]],
    ["SET a = :pen", "SET a = :ink", "SET a[1] = :x", [list("pen", "x"), list("ink", "x")]],
    ["SET a = :pen", "SET a = :ink", "SET a = :lamp", []],
  ])("%s and %s, and then %s", (one, other, later, candidates) => {
    const record = new Record().update("SET a = :0").race(one, other);
    const after = applyUpdate(updateOf(later), record.shown as Item);
    expect([record.update(later).shown, record.candidates]).toEqual([after, candidates]);
    expect([record.update("SET b = :x").shown?.["a"], record.candidates]).toEqual([after["a"], candidates]);
  });

  it.each(["SET l = :none", "SET k = :x", "SET l = :pen; REMOVE l", ""])("appends merge after '%s'", (first) => {
    const record = new Record();
    for (const expression of first.split("; ").filter(Boolean)) record.update(expression);
    record.race(append(":pen"), append(":ink"));
    expect([record.shown?.["l"], record.open]).toEqual([{ L: list("pen", "ink") }, []]);
    record.race(append(":lamp"), "REMOVE l[0]");
    expect([record.shown?.["l"], record.open]).toEqual([{ L: list("ink", "lamp") }, []]);
  });

  it("loses no append, however old the reads are", async () => {
    const step = fc.record({ age: fc.nat(4), node: fc.integer({ min: 1, max: 3 }), other: fc.nat(5) });
    const others = ["", "", " ADD n :1", ", c = :x", ", c = :y", ", d = :1"];
    const property = fc.property(fc.array(step, { minLength: 1, maxLength: 12 }), (steps) => {
      const record = new Record();
      const past = [record.state.siblings];
      for (const [at, { age, node, other }] of steps.entries()) {
        record.update(append(`:e${at}_`) + others[other], past.at(-1 - age) ?? [], node);
        past.push(record.state.siblings);
      }
      expect(record.shown?.["l"]?.L?.map(({ N }) => Number(N)).sort((a, b) => a - b)).toEqual([...steps.keys()]);
    });
    await fc.assert(property, { numRuns: count(40, 5_000) });
  });

  it.each([
    [":none", ":pen", ":ink"],
    [":two", ":pen", ":ink"],
    [":p34", ":p45", ":p23"],
  ])("never mixes assigned lists: %s, then %s and %s", (first, one, other) => {
    const record = new Record().update(`SET l = ${first}`).race(`SET l = ${one}`, `SET l = ${other}`);
    expect([record.shown, record.candidates]).toEqual([{ l: VALUES[other] }, [VALUES[one]?.L, VALUES[other]?.L]]);
  });

  it("an update leaves a delete that the item has raced", () => {
    const record = new Record().update("SET a = :x");
    const read = record.state.siblings;
    record.store(undefined, read, 1).update("SET a = :y", read, 2).update("SET a = :1").update("ADD n :1");
    expect(record.shown).toEqual({ a: { N: "1" }, n: { N: "1" } });
    expect(conflictStory("b", record.state, 0).reason).toBe("delete");
  });

  it("I486: stores a set that lost its last member beside an addition, before it is edited", () => {
    const record = new Record().update("ADD s :as").race("ADD s :bs SET a = :x", "DELETE s :as SET a = :y");
    record.isPrepared = false;
    expect([record.update("DELETE s :bs").shown, record.open]).toEqual([{ a: { S: "y" }, s: { SS: ["b"] } }, ["a"]]);
    record.isPrepared = true;
    expect(record.race("DELETE s :bs", "ADD s :as").shown?.["s"]).toEqual({ SS: ["a"] });
  });
});
