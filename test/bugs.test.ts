// tier: more
/** Tests the tests: each known bug, a patch in a folder `bugs/`, is found by all that its header names. */
import { afterAll, expect, it } from "vitest";
import { readBugs, ROOT } from "../packages/simulator/cli/src/bugs/bug.js";
import { BugSearch } from "../packages/simulator/cli/src/bugs/search.js";

const search = new BugSearch(ROOT);
afterAll(() => search.close());

it.each(readBugs(ROOT))("$name is found", async (bug) => {
  expect(await search.find(bug)).not.toEqual([]);
});
