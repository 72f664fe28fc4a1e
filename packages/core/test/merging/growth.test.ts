/** How often patches and the printer read a value: a measure of their time that does not depend on the machine (I513). */
import { expect, it } from "vitest";
import { printJson, printJsonWithin, type Json } from "../../src/merging/values/json.js";
import { applyPatch, KVORUM_PATCH_TYPE, parsePatch } from "../../src/merging/values/patch.js";

function patched(value: Json, patch: object): unknown {
  const parsed = parsePatch(KVORUM_PATCH_TYPE, JSON.stringify(patch));
  const result = parsed.ok ? applyPatch(value, parsed.patch) : parsed;
  return result.ok ? result.value : result.reason;
}

function watchedList(length: number) {
  const seen = { reads: 0 };
  const list = Array.from({ length }, (_, at) => ({
    get id() {
      seen.reads++;
      return at;
    },
  }));
  return { list, seen };
}

it("a patch that names every element of a list reads each identity twice", () => {
  const { list, seen } = watchedList(500);
  patched(list, { increment: Object.fromEntries(list.map((_, at) => [`/id=${499 - at}/n`, 1])) });
  expect(seen.reads).toBe(1_000);
});

it("a name means the first element that has it after the operations before", () => {
  const increment = { "/id=1/id": 1, "/id=1/a": 1, "/id=2/b": 1, "/b=1/c": 1 };
  expect(patched([{ id: 1 }, { id: 2 }, { id: 1 }], { increment })).toEqual([
    { id: 2, b: 1, c: 1 },
    { id: 2 },
    { id: 1, a: 1 },
  ]);
});

it("a patch cannot have one set read again under ever new names", () => {
  const names = Array.from({ length: 20 }, (_, at) => `a${at}`);
  const add = Object.fromEntries(names.map((name) => [`/${name}=1/tags`, [name]]));
  expect(patched([Object.fromEntries(names.map((name) => [name, 1]))], { add })).toContain("more than 16 times");
});

it("the printer stops at its limit, and a merge drops an indentation that would burst it", () => {
  const { list, seen } = watchedList(5_000);
  const like = `[\n${" ".repeat(100_000)}1]`;
  expect(printJson(list, like)).toBe(JSON.stringify(list));
  seen.reads = 0;
  expect([printJsonWithin(1_000_000, list, like), seen.reads]).toEqual([undefined, 2]);
});
