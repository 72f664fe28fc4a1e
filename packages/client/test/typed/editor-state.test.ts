/** The editor's state machine alone. editor.test.ts runs it with its driver. */
import { expect, test } from "vitest";
import { KvorumError } from "../../src/base/errors.js";
import {
  FIRST_STATE,
  isUnsaved,
  pendingOf,
  transition,
  type EditorEvent,
  type Pending,
} from "../../src/editing/editor-state.js";

type Event = EditorEvent<string>;

const base = {} as never;
const started: Event = { kind: "started", base };
const stored: Event = { kind: "stored", base };
const asked: Event = { kind: "asked", question: new KvorumError("outcome-unknown", "?") };
const set = (value: string): Event => ({ kind: "changed", value, isRemoved: false });
const save = (changes: number): Event => ({ kind: "save-begun", pending: { changes } as Pending });
const after = (...events: Event[]) => events.reduce(transition<string>, FIRST_STATE);

test("a change during a save stays unsaved when that save is stored", () => {
  const state = after(started, set("a"), save(1), set("ab"), stored);
  expect([state.value, state.write.name, isUnsaved(state)]).toEqual(["ab", "none", true]);
  expect(isUnsaved([save(2), stored].reduce(transition<string>, state))).toBe(false);
});

test("a save that was sent early becomes the pending one", () => {
  const ahead: Event = { kind: "sent-ahead", pending: { changes: 2 } as Pending };
  expect(pendingOf(after(started, set("a"), save(1), set("ab"), ahead, stored))).toEqual({ changes: 2 });
});

test("a question remembers the save in doubt until it is answered", () => {
  const state = after(started, set("a"), save(1), asked);
  expect(pendingOf(state)).toEqual({ changes: 1 });
  const again = transition(state, { kind: "save-again" });
  expect([pendingOf(again), isUnsaved(again), again.mayRevive]).toEqual([undefined, true, true]);
  expect(isUnsaved(transition(state, { kind: "discarded", base, value: "" }))).toBe(false);
});

test.each<[string, Event[]]>([
  ["only an open editor that has loaded", [set("a")]],
  ["only an open editor that has loaded", [started, { kind: "closed" }, set("a")]],
  ["a write has unsaved changes", [started, save(0)]],
  ["one write is open at a time", [started, set("a"), save(1), save(1)]],
  ["one write is open at a time", [started, set("a"), asked, save(1)]],
  ["the base stays while a write is open", [started, set("a"), save(1), { kind: "moved", base, value: "b" }]],
  ["a write is stored while it is open", [started, set("a"), stored]],
  ["a hold is released once", [{ kind: "released" }]],
])("a step is refused by the rule: %s", (rule, events) => {
  expect(() => after(...events.slice(0, -1))).not.toThrow();
  expect(() => after(...events)).toThrow(rule);
});
