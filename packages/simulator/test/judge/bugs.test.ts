// tier: more
/** Tests the simulator: each bug is found by the scenarios and the seeds that its patch names (I667, known disasters 31 to 33). */
import { afterAll, expect, it } from "vitest";
import { isLong } from "../../../core/test/counts.js";
import { readBugs, ROOT, type Finder } from "../../cli/src/bugs/bug.js";
import { BugSearch } from "../../cli/src/bugs/search.js";

const isSimulated = (finder: Finder): boolean => finder.kind !== "test" && (isLong || !finder.isLong);
const bugs = readBugs(ROOT);
const search = new BugSearch(ROOT);
afterAll(() => search.close());

it.each(bugs.filter(({ finders }) => finders.some(isSimulated)))("$name is found", async (bug) => {
  expect(await search.find(bug, isSimulated)).not.toEqual([]);
});

it("no bug is left to the long run", () => {
  expect(bugs.filter(({ finders }) => finders.every((finder) => finder.kind !== "test" && finder.isLong))).toEqual([]);
});
