/** Sort keys at the command line, in imports and in exports, on a real node in memory. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { memoryNode } from "../../../client/src/testing/memory-node.js";
import { serveRest, type Harness } from "../api/rest/harness.js";
import { runCli, type CliRun } from "./run-cli.js";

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

test("commands name an item with --sort", async () => {
  expect((await kvorum("bucket log --ordered")).out).toMatch(/ordered +yes/);
  for (const sort of ["b+&", "a", "c"]) await kvorum(`put log k {"n":1} --sort ${sort}`);
  await kvorum('patch log k {"n":2} --sort b+&');
  await kvorum("delete log k --sort c");
  expect((await kvorum("delete log k")).err).toContain("the key's items were not deleted");
  expect((await kvorum("range log k")).out).toBe('a\t{"n":1}\nb+&\t{"n":2}\n');
  expect((await kvorum("entries log")).out).toBe('k\ta\t{"n":1}\nk\tb+&\t{"n":2}\n');
  const { cursor } = (await kvorum("range log k --reverse --limit 1 --json")).json as { cursor: string };
  expect((await kvorum(`range log k --reverse --cursor ${cursor}`)).out).toBe('a\t{"n":1}\n');
  expect((await kvorum("explain log k --sort a")).out).toContain("all agree");
  expect(await kvorum("get log k --sort c")).toMatchObject({ exit: 3, err: expect.stringContaining('log/k at "c"') });
});

test("a conflict of an item is listed, resolved and undone", async () => {
  await kvorum("bucket notes --ordered");
  await kvorum("put notes k other --sort t");
  for (const value of ['{"a":1}', '{"b":2}']) await kvorum(`put notes k ${value} --sort s --blind`);
  expect((await kvorum("conflicts notes")).out).toMatch(/resolve .*--sort s .*notes k/);
  expect((await kvorum("resolve notes k --sort s --merge")).exit).toBe(0);
  expect(JSON.parse((await kvorum("get notes k --sort s")).out)).toEqual({ a: 1, b: 2 });
  expect((await kvorum("resolve notes k --sort t --undo")).exit).toBe(3);
  await kvorum("resolve notes k --sort s --undo");
  expect((await kvorum("range notes k")).out).toBe("s\t(2 siblings)\nt\tother\n");
});

test.each(["get", "delete", "explain", "history", "resolve", "ring", "put"])(
  "%s refuses a sort key in another bucket (I436)",
  async (command) => {
    const { exit, err } = await kvorum(`${command} plain k --sort s`);
    expect([exit, err]).toEqual([2, expect.stringContaining("kvorum bucket plain --ordered")]);
  },
);

test.each(["", " --consistent"])("an export of an ordered bucket%s creates it again (I438)", async (kind) => {
  const source = `source${kind.length}`;
  const copy = `copy${kind.length}`;
  await kvorum(`bucket ${source} --ordered${kind}`);
  const imported = await kvorum(`import ${source} - --json`, "key,sort,value\nk,,empty\nk, b,old\nk,a,1\nk, b,new\n");
  expect(imported.json).toMatchObject({ stored: 3, repeated: 1 });
  expect((await kvorum(`range ${source} k`)).out).toBe("\tempty\n b\tnew\na\t1\n");
  const { out } = await kvorum(`export ${source} --settings`);
  const refused = await kvorum(`import ${copy} - --no-settings`, out);
  expect([refused.exit, refused.err.match(/is not ordered/g)?.length]).toEqual([1, 1]);
  expect((await kvorum(`import ${copy} -`, out)).exit).toBe(0);
  expect((await kvorum(`export ${copy} --settings`)).out).toBe(out);
});

test("an import into another bucket names the lines with sort keys, and stores the others (I436)", async () => {
  const lines = [{ key: "a", sort: "s" }, { key: "b" }, { key: "c", sort: "" }, { key: "d" }];
  const input = lines.map((names) => `${JSON.stringify({ ...names, value: "v" })}\n`).join("");
  const { exit, json } = await kvorum("import mixed - --json", input);
  const failed = ["line 1", "line 3"].map((where) => ({ where, reason: expect.stringContaining("is not ordered") }));
  expect([exit, json]).toMatchObject([1, { stored: 2, failed }]);
  expect(json).not.toHaveProperty("stopped");
  expect((await kvorum("keys mixed")).out.trim().split("\n").toSorted()).toEqual(["b", "d"]);
});

test.each(["who,day,id\nada,1/2,x\n", '{"who":"ada","day":"1/2","id":"x"}\n'])(
  "--sort names fields of %j",
  async (input) => {
    await kvorum("bucket records --ordered");
    expect((await kvorum("import records - --key who --sort day,id", input)).exit).toBe(0);
    expect((await kvorum("range records ada")).out).toBe('1%2F2/x\t{"who":"ada","day":"1/2","id":"x"}\n');
    expect((await kvorum("import records - --key who --sort date", input)).err).toMatch(/"date".*Nothing was stored/);
  },
);

test("an import says that numbers are ordered as text", async () => {
  await kvorum("bucket numbered --ordered");
  const { err } = await kvorum("import numbered - --key k --sort n", '{"k":"a","n":9}\n{"k":"a","n":10}\n');
  expect(err).toContain('has the sort keys "9" and "10", which are ordered as text');
});

test("an imported folder's paths may be as long as the keys of its bucket", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-paths-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const long = Array.from({ length: 5 }, () => "d".repeat(250)).join("/");
  mkdirSync(join(folder, long), { recursive: true });
  for (const path of [`${long}/f`, "short"]) writeFileSync(join(folder, path), "x");
  await kvorum("bucket paths --ordered");
  expect((await kvorum(`import paths --dir ${folder}`)).exit).toBe(0);
  expect((await kvorum(`get paths ${long}/f`)).out).toBe("x");
  expect(await kvorum(`import plain-paths --dir ${folder} --json`)).toMatchObject({
    exit: 1,
    json: {
      stored: 1,
      failed: [{ where: `${long}/f`, reason: expect.stringContaining("1256 bytes of UTF-8, and the limit is 1024") }],
    },
  });
});

test("resolve does not ask for a context in a consistent bucket, which has none", async () => {
  await kvorum("bucket seats --consistent");
  await kvorum("put seats k a");
  expect(await kvorum("resolve seats k --value b")).toMatchObject({
    exit: 2,
    err: expect.stringContaining("is consistent"),
  });
  expect(await kvorum("resolve seats k --pick 1")).toMatchObject({
    exit: 0,
    err: expect.stringContaining("nothing to resolve"),
  });
});
