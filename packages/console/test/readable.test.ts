/** What the console makes of stored JSON before a person reads it, and of their edit before it is stored. */
import { expect, test } from "vitest";
import { asStored, readable } from "../src/parts/readable.js";

test("JSON on one line is shown indented, and is stored on one line again, with its digits (I302)", () => {
  const stored = '{"id":12345678901234567890,"price":2.50,"note":"a, {b}","lines":[]}\n';
  const shown = readable(stored);
  expect(shown).toBe('{\n  "id": 12345678901234567890,\n  "price": 2.50,\n  "note": "a, {b}",\n  "lines": []\n}');
  expect(asStored(shown.replace("2.50", "3.10"), stored)).toBe(stored.replace("2.50", "3.10"));
});

test.each(['{"a": 1, "b": 2}', '{\n\t"a": 1\n}\n', "[not JSON]", '{"a":1}\n{"a":2}\n', "12", ""])(
  "a value that was not edited keeps its bytes: %j (I302)",
  (stored) => expect(asStored(readable(stored), stored)).toBe(stored),
);

test("other layouts, and an edit that is no JSON, are stored as they were typed", () => {
  expect(asStored('{ "a":\n2 }', '{\n\t"a": 1\n}')).toBe('{ "a":\n2 }');
  expect(asStored("no more\nJSON", '{"a":1}')).toBe("no more\nJSON");
});
