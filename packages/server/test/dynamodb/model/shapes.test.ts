import { expect, test } from "vitest";
import { parseBody } from "../../../src/dynamodb/model/body.js";
import { returnValues, SCAN_MEMBERS, tableName } from "../../../src/dynamodb/model/members.js";
import { integer, list, map, readRequest, required, structure, text } from "../../../src/dynamodb/model/shapes.js";
import { refusal } from "./plain.js";

const SHAPE = structure({
  ReturnValues: returnValues,
  TableName: required(tableName),
  Limit: integer({ min: 1 }),
  Tags: list(structure({ Key: required(text({ max: 2 })) })),
  RequestItems: map(list(structure({})), { keys: tableName, lengths: { min: 1, max: 25 } }),
});
const refused = (members: object): string => refusal(() => readRequest(SHAPE, { TableName: "abc", ...members }));

test("unknown members are ignored, and null means absent", () => {
  expect(readRequest(SHAPE, { TableName: "abc", Limit: null, Other: 1 })).toEqual({ TableName: "abc" });
});

test("all broken constraints are reported together, with their paths", () => {
  expect(refused({ Limit: 0, Tags: [{ Key: "ab" }, { Key: "abc" }, {}] })).toBe(
    "3 validation errors detected: " +
      "Value '0' at 'limit' failed to satisfy constraint: Member must have value greater than or equal to 1; " +
      "Value 'abc' at 'tags.2.member.key' failed to satisfy constraint: Member must have length less than or equal to 2; " +
      "Value null at 'tags.3.member.key' failed to satisfy constraint: Member must not be null",
  );
  expect(refused({ RequestItems: { abc: [] } })).toContain("Value '{abc=[]}' at 'requestItems'");
  expect(refused({ RequestItems: { "a!c": [{}] } })).toContain("Map keys must satisfy constraint");
});

test("a wrong JSON type comes first, and then the table's name alone", () => {
  refusal(() => readRequest(SHAPE, { TableName: "", Limit: "1" }), "SerializationException");
  expect(refused({ TableName: "a b", ReturnValues: "SOME" })).toMatch(/^1 validation error detected: Value 'a b'/);
});

test("I461: the message stays short for a huge or deep request", () => {
  const deep: unknown = JSON.parse(`${'{"a":'.repeat(100_000)}1${"}".repeat(100_000)}`);
  expect(refused({ RequestItems: { "!": [deep] } }).length).toBeLessThan(500);
  expect(refused({ Tags: Array.from({ length: 100_000 }, () => ({})) })).toMatch(/^10 validation errors/);
  expect(refused({ ReturnValues: "x".repeat(1_000_000) }).length).toBeLessThan(10_000);
});

test("I461: a body that is deep is refused before it is parsed, and brackets in strings do not count", () => {
  const brackets = "[".repeat(100_000);
  expect(refusal(() => parseBody(Buffer.from(`{"a\\\\":${brackets}`)))).toContain("Nesting Levels");
  expect(parseBody(Buffer.from(JSON.stringify([`"${brackets}`])))).toEqual([`"${brackets}`]);
});

test("I461: so is a map or a list that no item has room for, while the widest item passes", () => {
  const members = (count: number) => Array.from({ length: count }, (_, at) => `"${at}":0`).join();
  // These bodies are no JSON, so only the look before parsing can give this message.
  expect(refusal(() => parseBody(Buffer.from(`{${members(150_001)}`)))).toContain("Item size");
  expect(refusal(() => parseBody(Buffer.from(`[${"0,".repeat(409_600)}`)))).toContain("Item size");
  const map = `{${members(143_000)}}`;
  const list = `[${"0,".repeat(409_000)}0]`;
  expect(parseBody(Buffer.from(`[${map},${list},${list},"${",".repeat(500_000)}"]`))).toHaveLength(4);
});

test("I461: the older parameters are bounded, since a scan applies them to every item", () => {
  const names = Array.from({ length: 2049 }, (_, at) => `a${at}`);
  const ScanFilter = Object.fromEntries(names.slice(0, 301).map((name) => [name, { ComparisonOperator: "NULL" }]));
  const message = refusal(() => readRequest(structure(SCAN_MEMBERS), { ScanFilter, AttributesToGet: names }));
  expect(message).toMatch(/equal to 300; .* equal to 2048$/);
});
