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
        { name: "byTag", paths: ["/tags/*", "/due"], local: false, ready: true },
        { name: "byDue", paths: ["/done", "/due"], local: true, ready: true },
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
    expect(ruled.err).not.toContain("byName");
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
