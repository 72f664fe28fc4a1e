/** I245, I246: every form of input gives the same entries as a clean one, wherever it is cut into pieces, or one message and no entry. */
import { PassThrough, Readable } from "node:stream";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { describe, expect, test } from "vitest";
import { readInput, type InputOptions } from "../../src/import-export/input/read-input.js";
import { KeyCount } from "../../src/import-export/key-count.js";
import { readItems } from "../../src/import-export/tables/read-items.js";

/** `key=value` for each entry, `line n: reason` for each refusal, and the notes. */
async function read(input: string | Buffer, options: InputOptions = {}, chunk = 5): Promise<string[]> {
  const bytes = Buffer.from(input as string);
  const chunks = Array.from({ length: Math.ceil(bytes.length / chunk) }, (_, i) =>
    bytes.subarray(i * chunk, (i + 1) * chunk),
  );
  const all: string[] = [];
  for await (const items of readInput(Readable.from(chunks), { onNote: (note) => all.push(note), ...options })) {
    for (const { entry, rejected } of items) {
      all.push(entry ? `${entry.key}=${String(entry.value)}` : `${rejected?.where}: ${rejected?.reason}`);
    }
  }
  return all;
}

const people = Array.from({ length: 12 }, (_, i) => ({ id: `0${i}`, name: `Zoë "${i}", €;\n]}\\` }));
const quoted = (cell: string) => `"${cell.replaceAll('"', '""')}"`;
const table = (delimiter: string, end = "\n") =>
  [`id${delimiter}name`, ...people.map(({ id, name }) => id + delimiter + quoted(name))].join(end) + end;
const lines = (records: readonly unknown[], end = "\n", indent = 0) =>
  records.map((each) => JSON.stringify(each, null, indent) + end).join("");
const items = people.map(({ id, name }) => ({ name: { S: name }, id: { S: id } }));
const page = (Items: unknown[]) => ({ Items, Count: Items.length, ConsumedCapacity: [{ TableName: "t" }] });

const formats = {
  "JSON lines": lines(people),
  "JSON lines with CRLF and empty lines": lines(people, "\r\n\r\n"),
  "indented objects": lines(people, "\n", 2),
  "objects with commas between them": lines(people, ",\n"),
  "an array": JSON.stringify(people),
  "an indented array with escapes": JSON.stringify(people, null, 2).replaceAll("ë", "\\u00eb"),
  CSV: table(","),
  "CSV with CRLF": table(",", "\r\n"),
  "CSV with CR": table(",", "\r"),
  "CSV with semicolons and sep=": `sep=;\r\n${table(";", "\r\n")}`,
  "CSV with spaces": table(", "),
  "CSV with titles, empty rows and an empty column": `People, 2026\n\n${table(",", ",\n,,\n")}`,
  "CSV with some spaces": table(", ").replace("03, ", "03,"),
  TSV: table("\t"),
  "DynamoDB's export": lines(items.map((Item) => ({ Item }))),
  "DynamoDB's scan, two pages": lines([page(items.slice(0, 5)), page(items.slice(5))], "\n", 4),
};
const encodings = {
  "UTF-8": (text: string) => Buffer.from(text),
  "a byte order mark": (text: string) => Buffer.from(`\ufeff${text}`),
  "UTF-16 without one": (text: string) => Buffer.from(text, "utf16le"),
  zstd: (text: string) => zstdCompressSync(text),
  "UTF-16 BE in gzip": (text: string) => gzipSync(Buffer.from(`\ufeff${text}`, "utf16le").swap16()),
};
const wanted = people.map((person) => `${person.id}=${JSON.stringify(person)}`);
const windows = (text: string) => Buffer.from(text.replaceAll("€", "\x80"), "latin1");

describe("the same records", () => {
  test.each(Object.entries(formats))("as %s", async (_, text) => {
    for (const [name, encode] of Object.entries(encodings)) {
      for (const chunk of [1, 7, 4096])
        expect(await read(encode(text), { key: ["id"], headBytes: 200 }, chunk), name).toEqual(wanted);
    }
  });

  test("in another encoding only if it is named", async () => {
    await expect(read(windows(table(";")), { key: ["id"] })).rejects.toThrow(/not encoded in UTF-8.*--encoding/);
    expect(await read(windows(table(";")), { key: ["id"], encoding: "windows-1252" })).toEqual(wanted);
    const cyrillic = windows("key,value\na,\xcc\xee\xf1\xea\xe2\xe0\n");
    await expect(read(cyrillic)).rejects.toThrow("--encoding");
    expect(await read(cyrillic, { encoding: "windows-1251" })).toEqual(["a=Москва"]);
  });

  test("with Kvorum's own fields need no --key", async () => {
    const entries = [
      { key: "a", value: "1" },
      { key: "b", value: "" },
    ];
    const forms = [
      JSON.stringify(entries),
      JSON.stringify({ bucket: "b", entries, conflicts: ["c"] }),
      "Key;Value;encoding\na;MQ==;base64\nb;;",
    ];
    for (const form of forms) expect(await read(form)).toEqual(["a=1", "b="]);
  });
});

test("numbers keep their digits, in values and in keys", async () => {
  const value = `{"id": 1234567890123456789, "n": [12345678901234.567891, 1e400, 10.0]}`;
  expect(await read(`{"value":${value},"key":"a"}\n{"key":"b","value":{"x": 1}}`)).toEqual([`a=${value}`, `b={"x":1}`]);
  expect(await read(value, { key: ["id"] })).toEqual([`1234567890123456789=${value.replaceAll(" ", "")}`]);
});

test("--key reaches into objects, and records without the field are named", async () => {
  const text = `{"u":{"id":7}}\n{"u":{}}\n{"u":{"id":null}}`;
  expect(await read(text, { key: ["u.id"] })).toEqual([
    `7={"u":{"id":7}}`,
    `line 2: has no field "u.id"`,
    expect.stringContaining("line 3: has a field"),
  ]);
});

describe("DynamoDB", () => {
  test("has every type turned into plain JSON", async () => {
    const Item = {
      pk: { N: "12345678901234567890123456789012345678" },
      b: { B: "AP8=" },
      l: { L: [{ NULL: true }, { BOOL: false }, { M: { n: { N: "-.50" } } }] },
      sets: { L: [{ SS: ["a"] }, { NS: ["1", "1E+125"] }, { BS: ["AA=="] }] },
    };
    expect(await read(lines([{ Item }]), { key: ["pk"] })).toEqual([
      `${Item.pk.N}={"b":"AP8=","l":[null,false,{"n":-0.50}],"pk":${Item.pk.N},"sets":[["a"],[1,1E+125],["AA=="]]}`,
    ]);
  });

  test("needs the sort key of a table that has one, and keeps all pairs apart", async () => {
    const text = lines(
      [
        ["a/b", "c"],
        ["a", "b/c"],
        ["a", "d"],
      ].map(([pk, sk]) => ({ Item: { pk: { S: pk }, sk: { S: sk } } })),
    );
    await expect(read(text, { key: ["pk"] })).rejects.toThrow(
      '"a" in line 3: if the table has a sort key, give --key pk,SORTKEY',
    );
    expect((await read(text, { key: ["pk,sk"] })).map((each) => each.split("=")[0])).toEqual([
      "a%2Fb/c",
      "a/b/c",
      "a/d",
    ]);
  });

  test("says if a scan has further pages", async () => {
    const scan = JSON.stringify({ Items: [], Count: 0, LastEvaluatedKey: items[0] });
    expect(await read(scan, { key: ["id"] })).toEqual([expect.stringContaining("not the last page")]);
  });
});

test.each<[string | Buffer, string, string[]?]>([
  [lines(people), `"key" and "value" are needed: give --key FIELD`],
  [lines(people), `no record with "ID", which --key names: the first has "id", "name"`, ["ID"]],
  [formats["DynamoDB's export"], "items of DynamoDB"],
  [table(";"), `is a table (CSV) whose first row has "id", "name": give --key COLUMN`],
  ["key,value,note\na,1,x\n", "give --key COLUMN"],
  ["id,a,a\n1,2,3\n", `two columns named "a"`, ["id"]],
  ['key,value\na,1\nb,"2\nc,3\n', "quotation mark in line 3"],
  [`[{"key":"a","value":"1"},\n{"key":"b"`, "is cut off"],
  [`[{"key":"a","value":"1"},\n{"key":b}]`, 'is not JSON: an unexpected "b" at line 2, column 8'],
  [`[{"key":"a","value":1}, {"key":"b","value":NaN}]`, "NaN at line 1, column 44 (JSON has only finite numbers"],
  [`[\r\n  {\r\n    "key": "a",\r\n    "value": -Infinity\r\n  }\r\n]`, "-Infinity at line 4, column 14"],
  [`{"key":"a","value":None}`, "None at line 1, column 20 (JSON has null, true and false"],
  [`[{"key":"a","value":1},\n {"key":"b}\n]`, "a string does not end at line 2, column 12"],
  [`[{"key":"a","value":1}]\n  x`, 'an unexpected "x" after the end of a document, at line 2, column 3'],
  [zstdCompressSync(`{"key":"a","value":"1"}\n`).subarray(0, -3), "zstd file that is damaged or cut off"],
  [gzipSync(`{"key":"a","value":"1"}\n`).subarray(0, -6), "gzip file that is damaged or cut off"],
  [`// people\n${JSON.stringify(people)}`, "other text before its JSON"],
  ["PK\x03\x04", "zip file or a spreadsheet"],
  ["hello\nworld\n", "neither JSON nor a table"],
  [`{"key":"a","value":"1","ttl":5}\n`.repeat(30), `none can be stored; line 1: has the unknown field "ttl"`],
])("an input that cannot be read gives one message and no entry (%#)", async (input, message, key) => {
  await expect(readInput(Readable.from([Buffer.from(input as string)]), { key }).next()).rejects.toThrow(message);
});

test.each([5, 65_536])("I1633: a syntax error has its place in the file, in pieces of %i bytes", async (chunk) => {
  const good = `{"key":"a","value":"1"}`;
  expect(await read(`${good}\n\n  {"key":"b","value":Infinity}\n${good}\n`, {}, chunk)).toEqual([
    "a=1",
    expect.stringMatching(/^line 3: is not JSON: an unexpected Infinity at line 3, column 22 /),
    "a=1",
  ]);
  const array = `[${`${good},`.repeat(20)}{"key":"b","value":NaN}]`;
  await expect(read(array, { headBytes: 64 }, chunk)).rejects.toThrow(`line 1, column ${array.indexOf("NaN") + 1} `);
});

test("I1633: the items of a table have the place of a syntax error too", async () => {
  const input = Buffer.from(`{"Item":{"id":{"S":"a"}}}\n{"Item":{"id":{"N":NaN}}}\n`);
  const { value } = await readItems(Readable.from([input]), () => {}).next();
  expect(value[1].problem).toContain("NaN at line 2, column 20");
});

test("bad records are named by their line, and the others go on", async () => {
  const nested = (depth: number) => `{"key":"deep","value":${"[".repeat(depth)}${"]".repeat(depth)}}\n`;
  const tooDeep = 'has a "value" that is nested more than 256 levels deep, which is the limit for JSON';
  expect(await read(nested(100_000) + nested(257) + nested(256), {}, 65_536)).toEqual([
    `line 1: ${tooDeep}`,
    `line 2: ${tooDeep}`,
    expect.stringMatching(/^deep=/),
  ]);
  expect(await read('key,value\na,"1\n2"\nb,1,5\nc\nd,4')).toEqual([
    "a=1\n2",
    "line 4: has 3 cells, and the header has 2",
    "line 5: has 1 cell, and the header has 2",
    "d=4",
  ]);
});

test("a line of a slow writer is read before the next one comes", async () => {
  const stdin = new PassThrough();
  stdin.write(`{"key":"a","value":"1"}\n`);
  const pieces = readInput(stdin);
  expect((await pieces.next()).value).toMatchObject([{ entry: { key: "a" } }]);
  stdin.end(`{"key":"b","value":"2"}\n`);
  expect((await pieces.next()).value).toMatchObject([{ entry: { key: "b" } }]);
});

test("different keys are counted exactly, also those that went to the file", () => {
  const keys = new KeyCount(16);
  for (let i = 0; i < 150_000; i++) keys.add(`user${i % 100_000}`);
  expect(keys.end()).toBe(100_000);
});
