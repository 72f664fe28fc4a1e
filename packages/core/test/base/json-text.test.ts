import * as fc from "fast-check";
import { expect, it } from "vitest";
import { isExact, mayRound, numbersOf } from "../../src/base/json-text.js";

it("computed fractions need no look at each number", () => {
  expect(mayRound(JSON.stringify({ sum: 0.1 + 0.2, tiny: 1e-300, status: `step ${1 / 3}` }))).toBe(false);
});

it("no number that is rounded, or is an unsafe integer, hides among such fractions", async () => {
  const fraction = fc.double({ min: -1e6, max: 1e6, noNaN: true }).map(String);
  const written = fc.stringMatching(/^-?[1-9]\d{0,22}(\.\d{1,22})?(e-?[1-9]\d{0,2})?$/);
  const lists = fc.array(fc.oneof({ arbitrary: fraction, weight: 4 }, { arbitrary: written, weight: 1 }));
  const isSpecial = (token: string) => !isExact(token) || (/^-?\d+$/.test(token) && !Number.isSafeInteger(+token));
  await fc.assert(
    fc.property(lists, (numbers) => {
      const json = `{"text":" 1.2.3.4.5e","list":[${numbers.join()}]}`;
      return mayRound(json) || !numbersOf(json).some(isSpecial);
    }),
    { numRuns: 1_000 },
  );
  for (const token of ["9007199254740992", "0.10000000000000001", "1e400"]) expect(mayRound(`[${token}]`)).toBe(true);
});
