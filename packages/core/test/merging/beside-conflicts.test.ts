/** Edits of a JSON value whose conflicts stay open (I603). */
import { expect, it } from "vitest";
import type { Stamp } from "../../src/base/hlc.js";
import { besideConflicts } from "../../src/merging/beside-conflicts.js";
import { jsonView } from "../../src/merging/json-view.js";
import { mergeVersions } from "../../src/merging/merge.js";
import type { Step } from "../../src/merging/paths.js";
import type { FunctionInput } from "../../src/merging/versions-function.js";
import { EMPTY_STATE } from "../../src/versions/key-state.js";
import type { Sibling } from "../../src/versions/sibling.js";
import { parseTouch, touchOf } from "../../src/versions/touch.js";
import { vectorBytes } from "../../src/versions/vector-codec.js";
import { write } from "../../src/versions/write.js";
import { count } from "../counts.js";
import { testPrimitives } from "../primitives.js";

type List = { n: number; tags: string[]; fields: Record<string, string>; todos: { id: number; text: string }[] };
type Change = (list: List) => unknown;

const rules = { "/n": "sum", "/tags": "set" } as const;
const view = jsonView({ rules } as unknown as FunctionInput<unknown>, testPrimitives);
const FIRST: List = { n: 0, tags: [], fields: {}, todos: [1, 2, 3].map((id) => ({ id, text: "" })) };
const setting =
  (fields: object): Change =>
  (list) =>
    Object.assign(list.fields, fields);

class Key {
  state = EMPTY_STATE;
  #writes = 0;

  get shown(): List {
    return view.show(this.state.siblings).value as List;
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

  edit(change: Change, read = this.state.siblings, instance = 1, decides: Step[][] = []): this {
    const before = view.show(read);
    const after = structuredClone((before.value ?? FIRST) as List);
    const isAlone = read === this.state.siblings;
    change(after);
    const made = besideConflicts(view, read, { before, after, decides }) ?? [view.version(read, after, false)];
    for (const { value, changes, replaces, isTouch } of made) {
      const replaced = replaces?.map((at) => read[at] as Sibling) ?? read;
      const stamp = ((1_800_000_000_000 + ++this.#writes) * 1024) as Stamp;
      this.state = write(this.state, {
        ...{ value: value as Uint8Array, contentType: "application/json", deleted: false, changes, stamp },
        ...{ mode: "siblings", instance, lifetime: { boot: 1, birth: 1 }, fresh: { boot: 2, birth: this.#writes } },
        touch: isTouch === true ? parseTouch(touchOf(replaced)) : undefined,
        context: { vector: replaced.reduce((all, { clock }) => all.union(clock), EMPTY_STATE.vector), stamp },
        origin: { node: "n", fallback: false, context: replaced.length > 0 },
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

it("decides a conflict whose value changes or that is named, and no other", () => {
  const key = created().race(setting({ a: "1", b: "1", c: "1" }), setting({ a: "2", b: "2", c: "2" }));
  expect(Object.keys(key.edit(setting({ a: "3" })).questions)).toEqual(["/fields/b", "/fields/c"]);
  expect(key.edit(() => {}, undefined, 1, [["fields", "b"]]).questions).toEqual({ "/fields/c": new Set("12") });
  expect(key.edit(setting({ c: "1" })).state.siblings).toHaveLength(1);
});

it("keeps a conflict of a list's order, and one with a removal", () => {
  const key = created().edit(setting({ a: "0" }));
  key.race(
    (list) => [list.todos.reverse(), (list.fields["a"] = "1")],
    (list) => [list.todos.push(...list.todos.splice(0, 1)), delete list.fields["a"]],
  );
  const { questions } = key;
  expect(Object.keys(questions)).toHaveLength(2);
  expect(key.edit((list) => list.todos.forEach((todo) => (todo.text = "done"))).questions).toEqual(questions);
});
