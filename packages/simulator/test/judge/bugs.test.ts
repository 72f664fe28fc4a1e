// tier: more
/** Tests the simulator: each bug is found by the scenarios and the seeds that its patch names (I667, known disasters 31 to 33). */
import { expect, it } from "vitest";
import { isLong } from "../../../core/test/counts.js";
import { readBugs, ROOT, type Finder } from "../../cli/src/bugs/bug.js";
import { replayBugs } from "../replay-bugs.js";

replayBugs((finder) => finder.kind !== "test" && (isLong || !finder.isLong));

it("no bug is left to the long run", () => {
  const isLeft = (finder: Finder): boolean => finder.kind !== "test" && finder.isLong;
  expect(readBugs(ROOT).filter(({ finders }) => finders.every(isLeft))).toEqual([]);
});
