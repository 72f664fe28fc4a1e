/** Edits of a JSON value whose conflicts stay open (I603). */
import { expect, it } from "vitest";
import type { Stamp } from "../../src/base/hlc.js";
import { besideConflicts } from "../../src/merging/write/beside-conflicts.js";
import { showDocument } from "../../src/merging/read/document.js";
import { mergeVersions } from "../../src/merging/read/merge.js";
import { changesOfWrite } from "../../src/merging/record/earlier-values.js";
import { EMPTY_STATE } from "../../src/versions/key-state.js";
import type { Sibling } from "../../src/versions/sibling.js";
import { vectorBytes } from "../../src/versions/vector-codec.js";
import { write } from "../../src/versions/write.js";
import { count } from "../counts.js";
import { testPrimitives } from "../primitives.js";
import { bytesOf } from "./support.js";

type List = { n: number; tags: string[]; fields: Record<string, string>; todos: { id: number; text: string }[] };
type Change = (list: List) => unknown;

const rules = { "/n": "sum", "/tags": "set" } as const;
const FIRST: List = { n: 0, tags: [], fields: {}, todos: [1, 2, 3].map((id) => ({ id, text: "" })) };
const setting =
  (fields: object): Change =>
  (list) =>
    Object.assign(list.fields, fields);

class Key {
  state = EMPTY_STATE;
  #writes = 0;

  get shown(): List {
    return showDocument(this.state.siblings, rules, testPrimitives)?.value as List;
  }

  /** The candidates of each open path, without their order. */
  get questions(): Record<string, Set<unknown>> {
    const { open } = mergeVersions(this.state.siblings, rules, testPrimitives);
    return Object.fromEntries(
      open.map(({ path, candidates }) => [path, new Set(candidates.map(({ value }) => value))]),
    );
  }

  get bytes(): number {
    const { siblings } = this.state;
    return siblings.reduce(
      (sum, { value, changes, clock }) => sum + value.length + (changes?.length ?? 0) + vectorBytes(clock),
      0,
    );
  }

  edit(change: Change, read = this.state.siblings, instance = 1, decides: string[] = []): this {
    const before = showDocument(read, rules, testPrimitives);
    const after = structuredClone((before?.value ?? FIRST) as List);
    const isAlone = read === this.state.siblings;
    change(after);
    const written = { value: bytesOf(JSON.stringify(after)), contentType: "application/json" };
    const made = besideConflicts(read, written, rules, {
      ...testPrimitives,
      changes: changesOfWrite(undefined, !isAlone),
      decides: ({ path }) => decides.includes(path),
    });
    for (const { value, changes } of made) {
      const stamp = ((1_800_000_000_000 + ++this.#writes) * 1024) as Stamp;
      this.state = write(this.state, {
        value,
        contentType: "application/json",
        deleted: false,
        changes,
        stamp,
        mode: "siblings",
        instance,
        lifetime: { boot: 1, birth: 1 },
        fresh: { boot: 2, birth: this.#writes },
        context: { vector: read.reduce((all, { clock }) => all.union(clock), EMPTY_STATE.vector), stamp },
        origin: { node: "n", fallback: false, context: read.length > 0 },
      }).state;
    }
    if (isAlone) expect(this.shown).toEqual(after);
    return this;
  }

  race(...changes: readonly Change[]): this {
    const read = this.state.siblings;
    changes.forEach((change, at) => this.edit(change, read, at + 1));
    return this;
  }
}

const created = (): Key => new Key().edit(() => {});

it("keeps all candidates in bounded space through many writes, although the change records overflow", () => {
  const side =
    (name: string): Change =>
    (list) => {
      list.n++;
      list.tags.push(name);
      list.fields["title"] = name;
      if (name !== "c") list.todos[1] = { id: 2, text: name };
    };
  const key = created().race(side("a"), side("b"), side("c"));
  const questions = { "/fields/title": new Set("abc"), "/todos/id=2/text": new Set("ab") };
  const turns = count(40, 2_000);
  for (let turn = 0; turn < turns; turn++) {
    key.edit(
      setting(
        Object.fromEntries(
          Array.from({ length: 1 + (turn % 4) * 20 }, (_, at) => [`f${(turn * 7 + at) % 90}`, `${turn}`]),
        ),
      ),
    );
    key.edit((list) => (list.tags = [`t${turn}`, ...list.tags.slice(0, 2)]));
    key.edit((list) => list.todos.splice(0, 1, { id: 10 + turn, text: "new" }));
    expect(key.state.siblings.length).toBeLessThanOrEqual(3);
    key.race(
      (list) => list.n++,
      (list) => list.n++,
    );
    expect([key.questions, key.shown.n]).toEqual([questions, 5 + 2 * turn]);
    expect(key.bytes).toBeLessThan(20_000);
  }
});

it("decides a conflict that is left with one value or that is named, and no other", () => {
  const key = created().race(setting({ a: "1", b: "1", c: "1" }), setting({ a: "2", b: "2", c: "2" }));
  expect(Object.keys(key.edit(setting({ a: "1" })).questions)).toEqual(["/fields/b", "/fields/c"]);
  expect(key.edit(() => {}, undefined, 1, ["/fields/b"]).questions).toEqual({ "/fields/c": new Set("12") });
  expect(key.edit(setting({ c: "1" })).state.siblings).toHaveLength(1);
});

it("keeps a conflict of a list's order, and one with a removal", () => {
  const key = created()
    .edit(setting({ a: "0" }))
    .edit((list) => list.todos.push({ id: 4, text: "" }));
  key.race(
    (list) => [list.todos.splice(2, 0, ...list.todos.splice(0, 1)), (list.fields["a"] = "1")],
    (list) => [list.todos.push(...list.todos.splice(0, 1)), delete list.fields["a"]],
  );
  const { questions } = key;
  expect(Object.keys(questions)).toHaveLength(2);
  expect(key.edit((list) => list.todos.forEach((todo) => (todo.text = "done"))).questions).toEqual(questions);
});

it("keeps the ancestor and the times of the candidates", () => {
  const key = created().edit(setting({ a: "a text that is too long to stay readable" }));
  key.race(setting({ a: "1" }), setting({ a: "2" }));
  const asked = (): unknown =>
    showDocument(key.state.siblings, rules, testPrimitives)?.questions.map(({ ancestor, kind, candidates }) => [
      kind,
      ancestor?.value,
      candidates.map(({ stamp }) => stamp),
    ]);
  const before = asked();
  for (let turn = 0; turn < 5; turn++) key.edit(setting({ b: `${turn}` }));
  expect(asked()).toEqual(before);
  expect(before).toMatchObject([["conflict", "a text that is too long to stay readable", { length: 2 }]]);
  expect(mergeVersions(key.state.siblings, { "/fields/a": "newest" }, testPrimitives).value).toMatchObject({
    fields: { a: "2", b: "4" },
  });
});

it("closes a question that one writer decides or removes while another carries it", () => {
  const side =
    (text: string): Change =>
    (list) => [(list.fields["a"] = text), (list.todos[0] = { id: 1, text })];
  const key = created()
    .race(side("1"), side("2"))
    .edit(setting({ b: "0" }));
  key.race((list) => [(list.fields["a"] = "1"), list.todos.shift()], setting({ b: "1" }));
  expect([key.questions, key.shown.fields, key.shown.todos.length]).toEqual([{}, { a: "1", b: "1" }, 2]);
});

it("replaces only the candidate that a writer had seen", () => {
  const key = created().race(setting({ a: "1" }), setting({ a: "2" }));
  const [one, two] = key.state.siblings as [Sibling, Sibling];
  key
    .edit(setting({ b: "0" }), undefined, 3)
    .edit(setting({ a: "3" }), [one])
    .edit(setting({ c: "0" }), [two], 2);
  expect(key.questions).toEqual({ "/fields/a": new Set("23") });
});

it("a candidate keeps the site at which it was set, while other sites write (I657)", () => {
  const key = new Key().edit(() => {}).edit((list) => list.todos.push({ id: 4, text: "" }));
  // The second candidate of the element has parts from two sites.
  key.race(
    (list) => (list.todos.pop(), (list.fields.title = "a")),
    (list) => ((list.todos[3]!.text = "b"), (list.fields.title = "b")),
  );
  const sites = { 1: "hq", 2: "shop", 3: "till" };
  for (const instance of [3, 1, 2, 3]) {
    const { open } = mergeVersions(
      key.state.siblings.map((each) => ({ ...each, sites })),
      rules,
      testPrimitives,
    );
    expect(open.map(({ candidates }) => candidates.map(({ site }) => site).join())).toEqual(["hq,shop", "hq,shop"]);
    key.edit((list) => list.n++, undefined, instance);
  }
});
