// tier: more
/** Tests the tests: each test that a patch in a folder `bugs/` names fails with that patch. The simulator's bugs.test.ts does the same for scenarios and seeds. */
import { afterAll, expect, it } from "vitest";
import { isLong } from "../packages/core/test/counts.js";
import { readBugs, ROOT, type Finder } from "../packages/simulator/cli/src/bugs/bug.js";
import { BugSearch } from "../packages/simulator/cli/src/bugs/search.js";

const isTest = ({ kind }: Finder): boolean => kind === "test";
const bugs = readBugs(ROOT).filter(({ finders }) => finders.some(isTest));
const search = new BugSearch(ROOT, { expected: bugs, checksClean: isLong });
afterAll(() => search.close());

it.each(bugs)("$name is found", async (bug) => {
  expect(await search.find(bug, isTest)).not.toEqual([]);
});
