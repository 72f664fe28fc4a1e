/** CI leaves out a known bug only if that was found, and its files have not changed since. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { readBugs } from "../../cli/src/bugs/bug.js";
import { Ledger } from "../../cli/src/bugs/ledger.js";
import { diffOf } from "../../cli/src/bugs/patch.js";

const SOURCE = "packages/a/src/quorum.ts";
const TEST = "packages/a/test/quorum.test.ts";
const PATCH = "packages/a/test/bugs/few.patch";
const SIMULATOR = "packages/simulator/src";
const FINDERS = `Test: ${TEST}\nCase: two\nScenario: a lost reply\nSeeds: 10\n`;
const patchOf = (finders: string, after = "one\n"): string =>
  `Bug: too few\n${finders}\n${diffOf([{ path: SOURCE, before: "two\n", after }])}`;

function checkout(patch = patchOf(FINDERS)) {
  const root = mkdtempSync(join(tmpdir(), "kvorum-ledger-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const put = (path: string, text: string): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  put(SOURCE, "two\n");
  put(PATCH, patch);
  put(`${SIMULATOR}/scenarios/replies.ts`, "a lost reply");
  const read = () => {
    const bugs = readBugs(root);
    return { ledger: new Ledger(root, bugs), finders: bugs.flatMap(({ finders }) => finders) };
  };
  return {
    put,
    read,
    findAll: () => {
      const { ledger, finders } = read();
      ledger.note(finders);
    },
    /** The kinds of the finders that the ledger lacks. */
    lacking: () => {
      const { ledger, finders } = read();
      return finders.filter((finder) => !ledger.has(finder) && ledger.isDue(finder)).map(({ kind }) => kind);
    },
  };
}

it.each([
  [SOURCE, "two\nmore\n", ["test", "scenario", "seeds"]],
  [PATCH, patchOf(FINDERS, "none\n"), ["test", "scenario", "seeds"]],
  [PATCH, patchOf(FINDERS.replace("Case: two", "Case: three")), ["test"]],
  [TEST, "other", ["test"]],
  [`${SIMULATOR}/scenarios/replies.ts`, "a lost reply, later", ["scenario"]],
  [`${SIMULATOR}/check/consistent/reads.ts`, "other", ["scenario", "seeds"]],
  [`${SIMULATOR}/faults/crash.ts`, "other", ["seeds"]],
  [`${SIMULATOR}/scenarios/other.ts`, "other", []],
])("a change of %s makes due what it concerns (%#)", (path, text, kinds) => {
  const { put, read, findAll, lacking } = checkout();
  findAll();
  read().ledger.keep();
  put(path, text);
  expect(lacking()).toEqual(kinds);
});

it("keeps only what was found, and only if no file has changed since the search", () => {
  const { put, read, findAll, lacking } = checkout();
  expect(read().ledger.keep()).toBe(0);
  findAll();
  put(TEST, "other");
  expect(read().ledger.keep()).toBe(2);
  expect(lacking()).toEqual(["test"]);
});

it("replays a sample of the unchanged bugs: the same in each run, and another after a change", () => {
  const many = Array.from({ length: 200 }, (_, at) => `Test: ${TEST}\nCase: ${at}\n`).join("");
  const { put, read, findAll } = checkout(patchOf(`${many}Scenario: a lost reply\n`));
  findAll();
  read().ledger.keep();
  const sample = () => {
    const { ledger, finders } = read();
    return finders.filter((finder) => ledger.has(finder) && ledger.isDue(finder) && finder.kind === "test");
  };
  const first = sample();
  expect(first.length).toBeGreaterThan(5);
  expect(first.length).toBeLessThan(25);
  expect(sample()).toEqual(first);
  put(`${SIMULATOR}/scenarios/replies.ts`, "a lost reply, later");
  expect(sample()).not.toEqual(first);
});
