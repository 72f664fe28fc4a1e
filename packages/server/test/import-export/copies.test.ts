/** I638, I639: an export with its import, and an undo, on a real node in memory. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { memoryNode } from "../../../client/src/testing/memory-node.js";
import { serveRest, type Harness } from "../api/rest/harness.js";
import { runCli } from "../cli/run-cli.js";

let api: Harness;
let memory: Awaited<ReturnType<typeof memoryNode>>;
let dump: string;
const url = (path = "") => `http://127.0.0.1:${api.port}${path}`;
const kvorum = (args: string, stdin = "") => runCli([...args.split(" "), "--url", url()], { stdin });
const item = (bucket: string, sort: string) => url(`/v1/kv/${bucket}/a%2Fb?sort=${sort}`);
const JSON_TYPE = { "content-type": "application/json" };

async function fork(sort: string, base: object, ...sides: object[]): Promise<void> {
  const put = (value: object, more = {}) =>
    fetch(item("shop", sort), { method: "PUT", body: JSON.stringify(value), headers: { ...JSON_TYPE, ...more } });
  const context = (await put(base)).headers.get("kvorum-context");
  for (const side of sides) await put(side, { "kvorum-context": context });
}

async function read(bucket: string, sort: string) {
  const reply = await fetch(`${item(bucket, sort)}&siblings=document`, {
    headers: { accept: "application/vnd.kvorum+json", prefer: "write-back=false" },
  });
  const { merged, paths, siblings } = await reply.json();
  return { merged, paths, values: siblings.map(({ value }: { value: string }) => value) };
}

beforeAll(async () => {
  memory = await memoryNode();
  api = await serveRest({}, 0, { node: memory.node, primitives: memory.primitives });
  await kvorum("bucket shop --ordered --merge /n=sum");
  await fork("sum", { n: 1000, old: 1 }, { n: 1001 }, { n: 1001, old: 1 }, { n: 1001, old: 1 });
  await fork("open", { n: 1, code: "c-0" }, { n: 2, code: "c-1" }, { n: 2, code: "c-2" });
  const patch = { method: "PATCH", body: '{"x":1}', headers: { "content-type": "application/merge-patch+json" } };
  await fetch(`${item("shop", "open")}&siblings=document`, patch);
  dump = (await kvorum("export shop --siblings all --settings")).out;
});
afterAll(async () => {
  await api.api.close();
  await memory.close();
});

test("a copy, and what an undo restores, read as the original", async () => {
  const both = (bucket: string) => Promise.all([read(bucket, "sum"), read(bucket, "open")]);
  const original = await both("shop");
  expect(original).toMatchObject([
    { merged: { n: 1003 }, paths: [] },
    { merged: { n: 3, code: "c-2", x: 1 }, paths: [{ path: "/code", ancestor: { value: "c-0" } }] },
  ]);
  for (const bucket of ["copy", "copy", "shop"]) {
    expect(await kvorum(`import ${bucket} -`, dump)).toMatchObject({ exit: 0 });
    expect(await both(bucket)).toEqual(original);
  }
  for (const way of ["sum --merge", "sum --undo", "open --merge --prefer newest", "open --undo"])
    expect(await kvorum(`resolve copy a/b --sort ${way}`)).toMatchObject({ exit: 0 });
  expect(await both("copy")).toEqual(original);
});

test("a plain export has the merge of one key, and all siblings of the one with a question", async () => {
  const { exit, out, err } = await kvorum("export shop");
  expect([exit, err]).toEqual([0, expect.stringContaining('a/b at "open": all written, because they conflict')]);
  expect(out.split("\n").sort()).toEqual([
    "",
    dump.split("\n").find((line) => line.includes('"sort":"open"')),
    '{"key":"a/b","sort":"sum","value":{"n":1003}}',
  ]);
});

test("a line of release 0.2 and an edited line give questions", async () => {
  await kvorum("import old -", dump.replaceAll(/,"history":"[^"]*"/g, ""));
  const edited = await kvorum("import edited -", dump.replace('{"n":1001}', '{"n":5001}'));
  expect(edited).toMatchObject({ exit: 0, err: expect.stringContaining('no history: a/b at "sum"') });
  for (const bucket of ["old", "edited"])
    expect(await read(bucket, "sum")).toMatchObject({ merged: { n: 1001 }, paths: [{ path: "/n" }, { path: "/old" }] });
});

test("an exact export names the keys whose conflict with a delete it can't carry", async () => {
  const send = (method: string, key: string, more = {}) =>
    fetch(url(`/v1/kv/notes/${key}`), {
      method,
      headers: { ...JSON_TYPE, ...more },
      ...(method === "PUT" && { body: "{}" }),
    });
  for (const key of ["raced", "other"]) {
    const context = { "kvorum-context": (await send("PUT", key)).headers.get("kvorum-context") };
    for (const method of ["DELETE", "PUT"]) await send(method, key, context);
  }
  await send("PUT", "rare");
  expect(await kvorum("export notes --siblings all --prefix ra")).toMatchObject({
    exit: 0,
    err: expect.stringContaining("a delete was in conflict with an edit at 1 key: raced. The export has the edit"),
  });
});
