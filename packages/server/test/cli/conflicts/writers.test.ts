/** I1630: the inbox names the writers who set the conflicting values, and no others. On a real node in memory. */
import { afterAll, expect, test } from "vitest";
import { conflict } from "../../../src/api/rest/conflicts/schemas.js";
import { documentApi } from "../../api/rest/document-api.js";
import { runCli } from "../run-cli.js";

const { ask, url, close } = await documentApi();
afterAll(close);

const json = async (path: string) => JSON.parse((await ask("GET", path)).body.toString());
const kvorum = (writer: string, ...args: string[]) =>
  runCli([...args, "--url", url], { env: { KVORUM_WRITER: writer } });
const START = { price: 1, colour: "red", note: "" };

/** An empty name is left out, and a change of null deletes the key. Returns the context of the write. */
async function write(bucket: string, writer: string, change: object | null, context = ""): Promise<string> {
  const headers = {
    "content-type": "application/json",
    ...(writer && { "kvorum-writer": writer }),
    ...(context && { "kvorum-context": context }),
  };
  const reply = await (change === null
    ? ask("DELETE", `kv/${bucket}/k`, undefined, headers)
    : ask("PUT", `kv/${bucket}/k`, JSON.stringify({ ...START, ...change }), headers));
  expect(reply.status).toBe(204);
  return String(reply.headers["kvorum-context"]);
}

/** All writers change the same version. Returns its context. */
async function race(bucket: string, changes: Record<string, object | null>): Promise<string> {
  const context = await write(bucket, "first", {});
  for (const [writer, change] of Object.entries(changes)) await write(bucket, writer, change, context);
  return context;
}

async function changeNote(bucket: string, ...writers: string[]): Promise<void> {
  for (const writer of writers)
    expect((await kvorum(writer, "patch", "--document", bucket, "k", JSON.stringify({ note: writer }))).exit).toBe(0);
}

async function named(bucket: string) {
  const [listed] = (await json(`conflicts?bucket=${bucket}&deletes=true`)).conflicts;
  const { siblings, reason } = conflict.parse(await json(`conflicts/${bucket}/k`));
  return {
    listed: listed.writers,
    setBy: siblings.map(({ setBy }) => setBy),
    why: `${reason.summary} ${reason.detail}`.trim(),
  };
}

test.each([
  ["one", ["cleo"]],
  ["many", Array.from({ length: 12 }, (_, at) => `cleo${at}`)],
])("after %s later write(s) of another field", async (bucket, later) => {
  await race(bucket, { ada: { price: 2 }, bob: { price: 3 } });
  await changeNote(bucket, ...later);
  expect(await named(bucket)).toEqual({
    listed: ["ada", "bob"],
    setBy: [["ada"], ["bob"]],
    why: "The conflicting values were set by ada and bob. Later writes have kept them.",
  });
  const { out } = await runCli(["conflicts", bucket, "--url", url], { terminal: true });
  expect(out).toContain("ada, bob");
  expect(out).not.toContain("cleo");
});

test("a concurrent change of another field is no party", async () => {
  await race("beside", { ada: { price: 2 }, cleo: { note: "x" }, bob: { price: 3 } });
  expect(await named("beside")).toMatchObject({ listed: ["ada", "bob"], setBy: [["ada"], [], ["bob"]] });
});

test("a writer who has passed a value on is no party", async () => {
  const context = await race("passed", {});
  await write("passed", "cleo", { price: 2, note: "x" }, await write("passed", "ada", { price: 2 }, context));
  await write("passed", "bob", { price: 3 }, context);
  expect(await named("passed")).toMatchObject({ listed: ["ada", "bob"], why: expect.not.stringContaining("cleo") });
});

test("a later writer does not stand in for one without a name", async () => {
  await race("unnamed", { ada: { price: 2 }, "": { price: 3 } });
  await changeNote("unnamed", "cleo");
  expect(await named("unnamed")).toEqual({
    listed: ["ada"],
    setBy: [["ada"], []],
    why: "The conflicting values were set by ada and an unnamed writer. Later writes have kept them.",
  });
});

test("several conflicts have the parties of each", async () => {
  await race("several", { ada: { price: 2 }, bob: { price: 3 }, dan: { colour: "blue" }, eve: { colour: "green" } });
  await changeNote("several", "cleo");
  const { listed, setBy } = await named("several");
  expect([listed.toSorted(), setBy.map((names) => names?.toSorted())]).toEqual([
    ["ada", "bob", "dan", "eve"],
    [
      ["ada", "dan"],
      ["bob", "eve"],
    ],
  ]);
});

test("a delete is a party", async () => {
  const context = await race("deleted", { ada: { price: 2 }, bob: { price: 3 } });
  await changeNote("deleted", "cleo");
  await write("deleted", "dan", null, context);
  expect(await named("deleted")).toMatchObject({
    listed: ["ada", "bob", "dan"],
    why: "dan deleted this key while ada and bob changed it.",
  });
});

test("a list does not merge large values, and names no writer who has only carried them", async () => {
  const long = "x".repeat(40_000);
  await race("large", { ada: { price: 2, long }, bob: { price: 3, long } });
  expect((await named("large")).listed).toEqual(["ada", "bob"]);
  await changeNote("large", "cleo");
  expect(await named("large")).toMatchObject({ listed: [], setBy: [["ada"], ["bob"]] });
});

test("versions that merge have all their writers", async () => {
  await race("merging", { ada: { price: 2 }, bob: { note: "x" } });
  expect((await named("merging")).listed).toEqual(["ada", "bob"]);
});
