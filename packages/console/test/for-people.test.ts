/** A page shows errors without advice for programs that use HTTP. */
import { expect, test } from "vitest";
import { problemDocument, problemKinds, type ProblemName } from "../../server/src/api/rest/problem.js";
import { forPeople, withoutTryAgain } from "../src/data/for-people.js";

test("no error of a node speaks of HTTP in the console", () => {
  let changed = 0;
  for (const code of Object.keys(problemKinds) as ProblemName[]) {
    const { detail } = problemDocument({ code, detail: "a/b: what was wrong; try again", effect: "unknown" }, "PUT");
    expect(forPeople(String(detail))).toBe("a/b: what was wrong; try again");
    if (detail !== "a/b: what was wrong; try again") changed++;
  }
  expect(changed).toBeGreaterThan(3);
});

test("beside the button, an error does not say to try again, unless it says more", () => {
  const texts = ["no owner answered; try again", "no owner answered; try again, or ask for fewer with r"];
  expect(texts.map(withoutTryAgain)).toEqual(["no owner answered", texts[1]]);
});
