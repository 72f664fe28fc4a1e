/** Indexes over HTTP and on the command line, on a real node in memory. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { documents } from "../../../src/api/rest/openapi/schemas.js";
import { runCli } from "../../cli/run-cli.js";
import { documentApi } from "./document-api.js";

const { ask, fork, url, close } = await documentApi();
afterAll(close);

const kvorum = (line: string, stdin = "") => runCli([...line.split(" "), "--url", url], { stdin });
const get = async (path: string) => {
  const { status, body } = await ask("GET", path);
  return { status, ...JSON.parse(body.toString()) };
};
const find = (path: string, parameters: Record<string, string> = {}) =>
  get(`indexes/${path}?${new URLSearchParams(parameters).toString()}`);
const namesIn = ({ entries }) => entries.map(({ key, sort }) => `${key}/${sort}`);
const linesOf = async (line: string) => (await kvorum(line)).out.match(/^\w+\t\w+/gm);
const INDEXES = { byTag: { paths: ["/tags/*", "/due"] }, byDue: { paths: ["/done", "/due"], local: true } };

beforeAll(async () => {
  for (const [name, todo] of Object.entries({
    "ada?sort=milk": { tags: ["home", "shop"], due: "2027-01-20", done: false },
    "ada?sort=tax": { tags: ["home"], due: "2027-03-01", done: false },
    "ada?sort=bins": { tags: ["home", 7], due: "2027-01-05", done: true },
    "bob?sort=roof": { tags: ["home", "7"], done: false },
  })) {
    await ask("PUT", "buckets/todos", '{"ordered":true}');
    await ask("PUT", `kv/todos/${name}`, JSON.stringify(todo));
  }
  expect((await ask("PUT", "buckets/todos", JSON.stringify({ indexes: INDEXES }))).status).toBe(200);
  // The command waits for the builds.
  expect((await kvorum("find todos byTag --equal home")).exit).toBe(0);
  expect((await kvorum("find todos byDue --key ada")).exit).toBe(0);
});

describe("over HTTP", () => {
  test("the indexes are a setting, and are listed with their state", async () => {
    expect((await get("buckets/todos")).indexes).toEqual(INDEXES);
    const { status: _, ...listed } = await get("indexes/todos");
    expect(listed).toEqual({
      indexes: [
        { name: "byTag", paths: ["/tags/*", "/due"], local: false, ready: true, progress: 1 },
        { name: "byDue", paths: ["/done", "/due"], local: true, ready: true, progress: 1 },
      ],
    });
    const { indexes } = documents.IndexList.parse(await get("indexes/todos?progress=true"));
    expect(indexes[0]).toMatchObject({ progress: 1, members: [{ progress: 1 }] });
    expect(await get("indexes/other")).toEqual({ status: 200, indexes: [] });
  });

  test("a search takes JSON, and goes on behind its cursor", async () => {
    const search = { equal: '["home"]', reverse: "true", limit: "3" };
    const first = documents.EntryPage.parse(await find("todos/byTag", search));
    expect(namesIn(first)).toEqual(["ada/tax", "ada/milk", "ada/bins"]);
    const second = await find("todos/byTag", { ...search, cursor: first.cursor as string });
    expect([namesIn(second), second.cursor]).toEqual([["bob/roof"], null]);
    const local = { key: "ada", equal: "[false]", end: '"2027-02"', prefix: "", start: "", cursor: "", reverse: "" };
    expect(namesIn(await find("todos/byDue", local))).toEqual(["ada/milk"]);
    expect(await find("todos/byTag", { equal: '["shop"]', cursor: first.cursor as string })).toMatchObject({
      status: 400,
      detail: expect.stringContaining("cursor"),
    });
  });

  test.each([
    ["byTag", { equal: "home" }, 400, "equal is JSON"],
    ["byTag", { equal: '"home"' }, 400, "equal is a list"],
    ["byTag", { equal: "[{}]" }, 400, "not an object"],
    ["byTag", { equal: "[1e999]" }, 400, "finite"],
    ["byTag", { equal: '["home"]', end: "2027-02" }, 400, "double quotes"],
    ["byTag", { equal: '["home"]', key: "ada" }, 400, "not local"],
    ["byTag", {}, 400, "/tags/*"],
    ["byDue", { key: "" }, 400, "needs the key"],
    ["byOwner", {}, 404, "it has byTag, byDue"],
  ])("%s refuses %j", async (index, parameters, status, detail) => {
    expect(await find(`todos/${index}`, parameters)).toMatchObject({ status, detail: expect.stringContaining(detail) });
  });

  test.each([
    [{ x: { paths: ["due"] } }, "JSON Pointer"],
    [{ x: { paths: ["/due"], local: true } }, "ordered"],
    [{ x: { paths: ["/due"], unique: true } }, "unique"],
    [{ x: ["/due"] }, "indexes"],
  ])("the setting %j is refused", async (indexes, detail) => {
    const { status, body } = await ask("PUT", "buckets/wrong", JSON.stringify({ indexes }));
    expect([status, body.toString()]).toEqual([400, expect.stringContaining(detail)]);
    expect((await get("buckets/wrong")).indexes).toBeUndefined();
  });
});

describe("on the command line", () => {
  test("a value is JSON, or else a string", async () => {
    expect(await linesOf("find todos byDue --key ada --equal false --end 2027-02")).toEqual(["ada\tmilk"]);
    expect(await linesOf("find todos byTag --equal 7")).toEqual(["ada\tbins"]);
    expect(await linesOf('find todos byTag --equal "7"')).toEqual(["bob\troof"]);
    expect(await linesOf("find todos byTag --equal home --equal null")).toEqual(["bob\troof"]);
    expect(await linesOf("find todos byTag --equal home --start null")).toEqual(["bob\troof"]);
    expect(await kvorum("find todos byTag --equal 1e999")).toMatchObject({ exit: 2, out: "" });
    expect(await kvorum("find todos byDue --key=")).toMatchObject({ exit: 2, out: "" });
  });

  test("its cursor is that of HTTP", async () => {
    const { cursor } = (await kvorum("find todos byTag --equal home --limit 3 --json")).json as { cursor: string };
    expect(await linesOf(`find todos byTag --equal home --cursor ${cursor}`)).toEqual(["ada\ttax"]);
    expect(namesIn(await find("todos/byTag", { equal: '["home"]', cursor }))).toEqual(["ada/tax"]);
  });

  test("a changed rule rebuilds an index, and the results show the merged value", async () => {
    await fork("shop/lamp", '{"stock":10}', '{"stock":8}', '{"stock":7}');
    const added = await kvorum("bucket shop --index byStock=/stock --index byName=/name");
    expect(added.err).toContain("building the index byStock;");
    const ruled = await kvorum("bucket shop --merge /stock=sum");
    expect(ruled.err).toContain("byStock again, because the merge rules");
    expect(ruled.err).not.toContain("building the index byName");
    expect((await kvorum("find shop byStock --end 6")).out).toBe('lamp\t{"stock":5}\n');
    expect((await kvorum("find shop byStock --start 6")).out).toBe("");
    const { out } = await kvorum("bucket shop --index byName=none");
    expect(out).toMatch(/index +byStock=\/stock \(ready\)/);
    expect(out).not.toContain("byName");
  });

  test("consistent buckets are searched too, and an export carries the indexes", async () => {
    await kvorum("bucket users --consistent --index byAge=/age");
    await kvorum('put users ada {"age":36}');
    expect((await kvorum("import copy -", (await kvorum("export users --settings")).out)).exit).toBe(0);
    for (const bucket of ["users", "copy"])
      expect((await kvorum(`find ${bucket} byAge --start 18`)).out).toBe('ada\t{"age":36}\n');
  });

  test.each(["byOwner", "byOwner=owner", "a=/x,b=/y", "a=", "a/b=/x"])("--index %s is refused", async (text) => {
    expect((await kvorum(`bucket typed --index ${text}`)).exit).toBe(2);
    expect((await get("buckets/typed")).indexes).toBeUndefined();
  });
});

describe("I1240: numbers that a double cannot tell apart", () => {
  const ID = "12345678901234567";
  const keysOf = async (index: string, parameters: Record<string, string>) =>
    (await find(`ids/${index}`, parameters)).entries.map(({ key }) => key).join(" ");

  beforeAll(async () => {
    await kvorum("bucket ids --index byId=/id --index byRef=/refs/*,/id");
    const ids = { a: `${ID}01`, b: `${ID}89`, c: `${ID}90`, d: "1234567890123456800", minus: `-${ID}89` };
    for (const [key, id] of Object.entries({ ...ids, tenth: "0.10000000000000001", more: "0.100000000000000000001" }))
      await ask("PUT", `kv/ids/${key}`, `{"id":${id},"refs":[${ID}02,${id}]}`);
    for (const line of ["find ids byId", "find ids byRef --equal 1"]) expect((await kvorum(line)).exit).toBe(0);
  });

  test.each([
    ["byId", { equal: `[${ID}89]` }, "b"],
    ["byId", { equal: `[${ID}89]`, limit: "1" }, "b"],
    ["byId", { equal: `[${ID}88]` }, ""],
    ["byId", { equal: "[1234567890123456800]" }, "d"],
    ["byId", { equal: "[1.234567890123456789e18]" }, "b"],
    ["byId", { equal: "[0.100000000000000000001]" }, "more"],
    ["byId", { start: `${ID}89` }, "b c d"],
    ["byId", { start: "1", end: `${ID}90` }, "a b"],
    ["byId", { start: `${ID}02`, end: "1234567890123456800", reverse: "true" }, "c b"],
    ["byId", { end: `-${ID}88` }, "minus"],
    ["byId", { end: `-${ID}89` }, ""],
    ["byRef", { equal: `[${ID}90]` }, "c"],
    ["byRef", { equal: `[${ID}02,${ID}01]` }, "a"],
    ["byRef", { equal: `[${ID}02]`, start: `${ID}90` }, "c d"],
  ])("%s %j", async (index, parameters, keys) => expect(await keysOf(index, parameters)).toBe(keys));

  test("the command line keeps their digits", async () => {
    const found = async (filter: string) => (await kvorum(`find ids byId ${filter}`)).out.match(/^\w+/gm);
    expect(await found(`--equal ${ID}89`)).toEqual(["b"]);
    expect(await found(`--start ${ID}89 --end ${ID}91`)).toEqual(["b", "c"]);
  });
});

test("I1242: the status counts the documents that have each path, and the commands warn of none", async () => {
  expect((await kvorum("bucket people --index good=/address/city,/tags/*")).err).not.toContain("warning");
  await ask("PUT", "kv/people/ada", '{"address":{"city":"Bonn"},"tags":["a"],"created":1}');
  await ask("PUT", "kv/people/bob", '{"address":{},"tags":["b"],"created":2}');
  const { out, err } = await kvorum("bucket people --index bad=/address.city,/tags[],/tags,/created");
  expect(out).toContain("(ready) of 2 documents, 1 with /address/city, 2 with /tags/*");
  expect(err.match(/(?<=no document has a value at )\S+/g)).toEqual(["/address.city", "/tags[]", "/tags"]);
  expect((await kvorum("bucket people --json")).err).toContain("no document has a value at /tags[]");
  const { indexes } = documents.IndexList.parse(await get("indexes/people?progress=true"));
  expect(indexes.find(({ name }) => name === "bad")?.sample).toEqual({
    documents: 2,
    isWhole: true,
    withPath: [0, 0, 0, 2],
  });
  expect(await kvorum("find people bad --equal Bonn")).toMatchObject({
    exit: 0,
    err: expect.stringContaining("no document has a value at /address.city"),
  });
  expect((await kvorum("find people good --equal Rome --equal a")).err).not.toContain("warning");
});
