/** `import --numeric` (I993), on a real node in memory. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { memoryNode } from "../../../client/src/testing/memory-node.js";
import { numberOf } from "../../src/import-export/input/numbers.js";
import { serveRest, type Harness } from "../api/rest/harness.js";
import { runCli, type CliRun } from "../cli/run-cli.js";

let api: Harness;
let close: () => Promise<void>;
beforeAll(async () => {
  const { node, primitives, close: stop } = await memoryNode();
  api = await serveRest({}, 0, { node, primitives });
  close = stop;
});
afterAll(async () => {
  await api.api.close();
  await close();
});

const kvorum = (line: string, stdin = ""): Promise<CliRun> =>
  runCli([...line.split(" "), "--url", `http://127.0.0.1:${api.port}`], { stdin });

test.each([
  [
    undefined,
    {
      " 007 ": "7",
      "+5": "5",
      "\u22121.50": "-1.50",
      ".5": "0.5",
      "5.": "5",
      "1.2E+11": "1.2E+11",
      "1.234": "1.234",
      "1234567890123456789": "1234567890123456789",
    },
  ],
  [".", { "1,234,567.5": "1234567.5", "1'234": "1234", "1.234": "1.234" }],
  [",", { "1.234,5": "1234.5", "1\u202f234": "1234", "-0,125": "-0.125", "1.234": "1234" }],
] as const)("with the decimal mark %s, cells become JSON numbers", (decimal, cells) => {
  for (const [cell, json] of Object.entries(cells)) expect(numberOf(cell, decimal, ",")).toBe(json);
});

test("a cell that is no number, or may mean two, is refused", () => {
  for (const cell of ["n/a", "NaN", "Infinity", "0x10", "1e999", "-", ".", "1e", "5%", "$5", "1.2.3", "1,23,4", "1 2"])
    for (const decimal of [undefined, ".", ","] as const)
      expect(numberOf(cell, decimal, ",")).toHaveProperty("problem");
  for (const cell of ["1,5", "1,234", "1.234"])
    expect(numberOf(cell, undefined, ";")).toEqual({ problem: expect.stringContaining("--decimal") });
  expect(numberOf("1,5", ".", ";")).toHaveProperty("problem");
  expect(numberOf("0.125", ",", ";")).toHaveProperty("problem");
});

test.each(["--merge /stock=sum", "--consistent"])("an imported column can be incremented: %s", async (setting) => {
  const bucket = setting.slice(2, 7);
  await kvorum(`bucket ${bucket} ${setting}`);
  const csv = "id;Stock;price;zip\n007;12;1.234,50;01067\n008; ;2;\n";
  expect(await kvorum(`import ${bucket} - --key id --numeric stock,price --decimal ,`, csv)).toMatchObject({ exit: 0 });
  expect((await kvorum(`get ${bucket} 007`)).out).toContain('{"id":"007","Stock":12,"price":1234.50,"zip":"01067"}');
  await kvorum(`import ${bucket} - --key id --numeric stock --numeric price`, "id,stock,price\n1,12,1\n2,,1\n");
  for (const [key, stock] of [
    ["1", 13],
    ["2", 1],
  ]) {
    await kvorum(`patch ${bucket} ${key} {"increment":{"/stock":1},"set":{"/price":null}}`);
    expect(JSON.parse((await kvorum(`get ${bucket} ${key}`)).out)).toEqual({ id: key, stock, price: null });
  }
});

test("a bad cell names its line, and nothing is stored, even if it comes after the first MiB", async () => {
  const rows = Array.from({ length: 30 }, (_, at) => `${at},${at},${"x".repeat(60_000)}\n`);
  const csv = `id,n,text\n${rows.join("")}last,many,\n`;
  const folder = mkdtempSync(join(tmpdir(), "kvorum-numeric-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "a.csv"), csv);
  for (const file of ["-", join(folder, "a.csv")]) {
    const err = expect.stringContaining('has "many" in line 32, column "n", which is not a number. Nothing was stored');
    expect(await kvorum(`import late ${file} --key id --numeric n`, csv)).toMatchObject({ exit: 1, err });
    expect((await kvorum("keys late")).out).toBe("");
  }
  expect((await kvorum("import late - --key id --numeric n", csv.replace("many", "1"))).err).toContain(
    "stored 31 keys",
  );
});

test.each([
  ["--key id --numeric n,m", "id,n\n1,2\n", 'and not "m", which --numeric names'],
  ["--key id --numeric n", '{"id":"1","n":"2"}\n', "--numeric is for CSV"],
  ["--numeric value", "key,value\n1,2\n", "--numeric goes with --key"],
  ["--key id --decimal ,", "id,n\n1,2\n", "--decimal goes with --numeric"],
])("import %s is refused", async (flags, input, reason) => {
  expect((await kvorum(`import refused - ${flags}`, input)).err).toContain(reason);
  expect((await kvorum("keys refused")).out).toBe("");
});

test("I1246: --boolean makes booleans, and an empty cell gives no field", async () => {
  const csv = "id;done;Paid;n\na;TRUE;no;1\nb; 0 ;Yes;2\nc;;WAHR;3\n";
  expect((await kvorum("import flags - --key id --boolean done,paid --numeric n", csv)).exit).toBe(0);
  const stored = await Promise.all(["a", "b", "c"].map(async (key) => (await kvorum(`get flags ${key}`)).json));
  expect(stored).toEqual([
    { id: "a", done: true, Paid: false, n: 1 },
    { id: "b", done: false, Paid: true, n: 2 },
    { id: "c", Paid: true, n: 3 },
  ]);
});

test.each([
  ["--key id --boolean done", "id,done\na,true\nb,maybe\n", 1, /"maybe" in line 3, column "done"/],
  ["--key id --boolean dne", "id,done\na,true\n", 1, /"dne", which --boolean names/],
  ["--key id --boolean done --numeric Done", "id,done\na,1\n", 1, /"done".*both/],
  ["--key id --boolean done", '{"id":"a","done":"true"}', 1, /--boolean.* CSV/],
  ["--boolean done", "key,value\na,true\n", 2, /--boolean goes with --key/],
])("I1246: %s stores nothing of %j", async (flags, input, exit, message) => {
  expect(await kvorum(`import unflagged - ${flags}`, input)).toMatchObject({
    exit,
    err: expect.stringMatching(message),
  });
  expect((await kvorum("keys unflagged")).out).toBe("");
});

test.each([
  ["Total", true],
  ["GRAND TOTAL:", true],
  ["Summe", true],
  ["North Total", true],
  ["total-recall", false],
  ["Summer", false],
])("I1246: the key %j is stored, and taken for a row of totals: %s", async (key, warns) => {
  for (const flags of ["--key sku", "--key sku --numeric stock"]) {
    const { exit, err } = await kvorum(`import sums - ${flags}`, `sku,stock\na,1\n${key},1\n`);
    expect([exit, err.match(/in line 3, which looks like a row of totals/g)?.length]).toEqual([
      0,
      warns ? 1 : undefined,
    ]);
    expect(err).toContain("stored 2 keys");
  }
});
