/** What is read from a stored item's text equals what the parsed item gives. */
import { Rng } from "@kvorum/core";
import { expect, test } from "vitest";
import { count } from "../../../../core/test/counts.js";
import { attributesIn, equalStored, storedSize, weightOf } from "../../../src/dynamodb/model/items/outline.js";
import { encodeItem } from "../../../src/dynamodb/model/items/stored.js";
import { readItem } from "../../../src/dynamodb/model/values/read.js";
import { itemSize } from "../../../src/dynamodb/model/values/size.js";

const TEXTS = ["a", "S", "__proto__", "7", '"', "\\", '\\"', '"a":{', "}", "],", "é\n", "😀", "\ud800", "\0"];
const SCALARS = {
  S: ["", ...TEXTS, ...TEXTS.map((text) => "x".repeat(46) + text.repeat(3))],
  N: ["0", "-0.001", "100", "12.345", "1e125"],
  B: ["", "AA==", "AAE=", "////"],
};

function mapOf(rng: Rng, depth: number): object {
  return Object.fromEntries(Array.from({ length: rng.below(5) }, () => [rng.pick(TEXTS), valueOf(rng, depth)]));
}

function valueOf(rng: Rng, depth: number): object {
  const type = rng.pick(["S", "N", "B"] as const);
  const [one, two] = rng.shuffle([...SCALARS[type]]);
  if (depth < 3 && rng.below(2) === 0) {
    const M = mapOf(rng, depth + 1);
    return rng.pick([{ M }, { L: Object.values(M) }]);
  }
  return rng.pick([{ [type]: one }, { [`${type}S`]: [one, two] }, { NULL: true }, { BOOL: rng.below(2) === 0 }]);
}

test("size, attributes and equality of random items", () => {
  const rng = new Rng(1);
  for (let run = 0; run < count(500, 50_000); run++) {
    const item = readItem({ ...mapOf(rng, 0), long: { S: "x".repeat(5_000) }, n: { N: "12" }, ...mapOf(rng, 0) });
    const stored = encodeItem(item);
    const names = [rng.pick(TEXTS), rng.pick(TEXTS)];
    expect(storedSize(stored)).toBe(itemSize(item));
    expect(Object.entries(attributesIn(stored, names))).toEqual(
      Object.entries(item).filter(([name]) => names.includes(name)),
    );
    expect(equalStored(stored, encodeItem(Object.fromEntries(Object.entries(item).reverse())))).toBe(true);
    for (const N of ["13", "21"]) expect(equalStored(stored, encodeItem({ ...item, n: { N } }))).toBe(false);
  }
});

test("a long string weighs far less than short values", () => {
  const values = encodeItem({ l: { L: Array.from({ length: 40_000 }, () => ({ N: "1" })) } });
  expect(20 * weightOf(encodeItem({ s: { S: "x".repeat(values.length) } }))).toBeLessThan(weightOf(values));
});
