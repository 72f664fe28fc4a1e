// tier: more
/** Tests the tests: each test that a patch in a folder `bugs/` names fails with that patch. The simulator's bugs.test.ts does the same for scenarios and seeds. */
import { afterAll, expect, it } from "vitest";
import { readBugs, ROOT, type Finder } from "../packages/simulator/cli/src/bugs/bug.js";
import { BugSearch } from "../packages/simulator/cli/src/bugs/search.js";

const isTest = ({ kind }: Finder): boolean => kind === "test";
const search = new BugSearch(ROOT);
afterAll(() => search.close());

it.each(readBugs(ROOT).filter(({ finders }) => finders.some(isTest)))("$name is found", async (bug) => {
  expect(await search.find(bug, isTest)).not.toEqual([]);
});
