/** A page shows errors without advice for programs that use HTTP. */
import { expect, test } from "vitest";
import { problemDocument, problemKinds, type ProblemName } from "../../server/src/doors/rest/problem.js";
import { forPeople } from "../src/data/for-people.js";

test("no error of a node speaks of HTTP in the console", () => {
  let changed = 0;
  for (const code of Object.keys(problemKinds) as ProblemName[]) {
    const { detail } = problemDocument({ code, detail: "a/b: what was wrong; try again", effect: "unknown" }, "PUT");
    expect(forPeople(String(detail))).toBe("a/b: what was wrong; try again");
    if (detail !== "a/b: what was wrong; try again") changed++;
  }
  expect(changed).toBeGreaterThan(3);
});
