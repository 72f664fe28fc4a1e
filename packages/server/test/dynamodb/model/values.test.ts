import { Rng } from "@kvorum/core";
import Big from "big.js";
import { describe, expect, test } from "vitest";
import { count } from "../../../../core/test/counts.js";
import { compareValues, equalItems } from "../../../src/dynamodb/model/values/compare.js";
import { checkKeyValue, keyText, keyValueOf } from "../../../src/dynamodb/model/values/keys.js";
import { difference, numberSize, readNumber, sum } from "../../../src/dynamodb/model/values/number.js";
import { readItem, readValue } from "../../../src/dynamodb/model/values/read.js";
import { itemSize } from "../../../src/dynamodb/model/values/size.js";
import { attributeOf, type KeyValue, scalarOf } from "../../../src/dynamodb/model/values/value.js";
import { bytes, itemOf, refusal, set } from "./plain.js";

describe("I457: numbers are exact decimals", () => {
  test.each([
    ["0042.10", "42.1"],
    ["1.5E2", "150"],
    ["-0", "0"],
    ["-0.0", "0"],
    ["-0.05", "-0.05"],
    ["1.50", "1.5"],
    ["01.5", "1.5"],
    ["0e125", "0"],
    ["+5", "5"],
    [".5", "0.5"],
    ["5.", "5"],
    ["1.e5", "100000"],
    ["1e-130", `0.${"0".repeat(129)}1`],
    [`${"9".repeat(38)}e88`, "9".repeat(38) + "0".repeat(88)],
  ])("%s is stored as %s", (given, stored) => expect(readNumber(given)).toBe(stored));

  test.each(["", " 1", "1 ", "1\n", "0x10", "1e", "NaN", "Infinity", "+-1", ".", "١"])("%j is no number", (given) => {
    expect(refusal(() => readNumber(given))).toContain("cannot be converted to a numeric value");
  });

  test("one beyond the range or the digits is refused, also as a result", () => {
    expect(refusal(() => readNumber("1e126"))).toContain("overflow");
    expect(refusal(() => readNumber(`1e${"9".repeat(18)}`))).toContain("overflow");
    expect(refusal(() => readNumber("0.9e-130"))).toContain("underflow");
    expect(refusal(() => readNumber("1".repeat(39)))).toContain("38 significant digits");
    expect(refusal(() => readNumber(`1.${"1".repeat(38)}`))).toContain("38 significant digits");
    expect(refusal(() => sum(readNumber("1e38"), "1"))).toContain("Number overflow");
    expect(refusal(() => readNumber("0e-131"))).toContain("Number underflow");
    expect(refusal(() => readNumber(`1e${"9".repeat(19)}`))).toContain("cannot be converted");
    expect(refusal(() => sum(readNumber("9e125"), readNumber("1e125")))).toContain("overflow");
    expect(refusal(() => difference(readNumber("2.5e-130"), readNumber("2e-130")))).toContain("Number overflow");
    expect([sum("0.1", "0.2"), difference("-1", "-1")]).toEqual(["0.3", "0"]);
  });

  test("the size counts pairs of digits outward from the point", () => {
    const numbers = ["0", "1200", "2.5", "-42", "120", "100", "0.01", "0.012", "0.001", "10001", "9".repeat(38)];
    expect(numbers.map(numberSize)).toEqual([1, 2, 3, 3, 3, 2, 2, 3, 2, 4, 20]);
  });
});

describe("I458: a key's text sorts as its value does, and gives it back", () => {
  const some = <T>(rng: Rng, choices: readonly T[]): T[] =>
    Array.from({ length: rng.below(4) }, () => rng.pick(choices));
  const kinds = {
    S: {
      make: (rng: Rng) => ({ S: some(rng, ["a", "\0", "é", "\uFFFF", "\uE000", "😀", "😁"]).join("") }),
      order: (a: string, b: string) => Buffer.compare(Buffer.from(a), Buffer.from(b)),
    },
    B: {
      make: (rng: Rng) => ({ B: Buffer.from(some(rng, [0, 1, 0x7f, 0x80, 0xf8, 0xff])).toString("base64") }),
      order: (a: string, b: string) => Buffer.compare(Buffer.from(a, "base64"), Buffer.from(b, "base64")),
    },
    N: {
      make: (rng: Rng) => ({
        N: `${rng.pick(["", "-"])}${rng.pick([0, 1, 9])}.${some(rng, [0, 1, 9]).join("")}e${rng.pick([-127, -1, 0, 0, 1, 125])}`,
      }),
      order: (a: string, b: string) => new Big(a).cmp(b),
    },
  };

  test.each(["S", "N", "B"] as const)("of type %s", (type) => {
    const rng = new Rng(1);
    const { make, order } = kinds[type];
    for (let i = 0; i < count(1_000, 100_000); i++) {
      const a = readValue(make(rng)) as KeyValue;
      const b = readValue(make(rng)) as KeyValue;
      const expected = order(scalarOf(a), scalarOf(b));
      const found = [
        Math.sign(compareValues(a, b)),
        kinds.S.order(keyText(a), keyText(b)),
        keyValueOf(keyText(a), type),
      ];
      expect(found, JSON.stringify([a, b])).toEqual([expected, expected, a]);
    }
  });

  test("a key is not empty, not too long in bytes, and valid Unicode", () => {
    checkKeyValue("k", { S: "😀".repeat(512) }, "hash");
    expect(refusal(() => checkKeyValue("k", { S: `${"😀".repeat(512)}x` }, "hash"))).toContain("of2048 bytes");
    expect(refusal(() => checkKeyValue("k", { S: "é".repeat(513) }, "range"))).toContain("of 1024 bytes");
    expect(refusal(() => checkKeyValue("k", { B: "" }, "hash"))).toContain("empty binary value. Key: k");
    expect(refusal(() => checkKeyValue("k", { S: "\uD83D" }, "hash"))).toContain("not valid Unicode");
  });
});

describe("values", () => {
  test.each([
    [{}, "is empty"],
    [null, "is empty"],
    [{ X: "1", S: null }, "is empty"],
    [{ S: "a", N: "1" }, "more than one datatypes"],
    [{ NULL: false }, "must have the value of true"],
    [{ L: [{ M: { a: { SS: [] } } }] }, "An string set  may not be empty"],
    [{ BS: [] }, "Binary sets should not be empty"],
    [{ SS: ["", ""] }, "Input collection [, ] contains duplicates."],
    [{ NS: ["1", "1.0"] }, "contains duplicates"],
    [{ SS: ["a", null] }, "An string set may not have a null string as a member"],
    [{ NS: ["1", null] }, "may not have a null number"],
    [{ BS: [null] }, "may not have a null binary"],
    [{ M: { "": { S: "" } } }, "Empty attribute name"],
  ])("%j is refused", (json, message) => expect(refusal(() => readValue(json))).toContain(message));

  test.each([{ S: 1 }, { N: 1 }, { B: "abc" }, { B: "a*c=" }, { BOOL: "yes" }, { SS: "a" }, { M: [] }, "a"])(
    "%j cannot be read",
    (json) => void refusal(() => readValue(json), "SerializationException"),
  );

  test("a name is neither empty nor too long", () => {
    expect(["", "é".repeat(32_768)].map((name) => refusal(() => readItem({ [name]: { S: "" } })))).toEqual([
      "Empty attribute name",
      "Attribute name is too large, must be less than 65536 bytes",
    ]);
  });

  test("31 maps around a leaf pass, and a 32nd does not", () => {
    const nested = (maps: number): unknown => JSON.parse(`${'{"M":{"a":'.repeat(maps)}{"S":""}${"}}".repeat(maps)}`);
    readItem({ a: nested(31) });
    for (const maps of [32, 100_000]) expect(refusal(() => readItem({ a: nested(maps) }))).toContain("Nesting Levels");
  });

  test("I461: a list or set with more elements than an item has bytes is refused unread", () => {
    for (const type of ["L", "NS"]) expect(refusal(() => readValue({ [type]: Array(409_601) }))).toContain("Item size");
  });

  test("sets come back sorted, and only the order of lists counts", () => {
    expect(readValue({ NS: ["10", "9.0", "-1"] })).toEqual({ NS: ["-1", "9", "10"] });
    expect(readValue({ BS: ["/w==", "AAE=", "AA==", ""] })).toEqual({ BS: ["", "AA==", "AAE=", "/w=="] });
    expect(equalItems(itemOf({ a: set(1, 2), b: { x: 1, y: 2 } }), itemOf({ b: { y: 2, x: 1 }, a: set(2, 1) }))).toBe(
      true,
    );
    expect(equalItems(itemOf({ a: [1, 2] }), itemOf({ a: [2, 1] }))).toBe(false);
    expect(equalItems(itemOf({ a: set(1) }), itemOf({ a: set("1") }))).toBe(false);
  });

  test("names that every object has are ordinary names", () => {
    const json = '{"__proto__":{"M":{"__proto__":{"S":"x"}}}}';
    expect(JSON.stringify(readItem(JSON.parse(json)))).toBe(json);
    expect(attributeOf(readItem({}), "constructor")).toBeUndefined();
  });

  test("an item's size is that of its names and values in bytes", () => {
    const sizes = [
      { é: "😀" },
      { a: bytes(1, 2) },
      { a: null },
      { a: set("ab", "c") },
      { a: [true, "xy"] },
      { a: { bc: 1 } },
    ];
    expect(sizes.map((plain) => itemSize(itemOf(plain)))).toEqual([6, 3, 2, 4, 9, 9]);
  });
});
