// tier: more
/** `kvorum conflicts` and `kvorum resolve` take and show the names of tables and items. */
import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { keyText } from "../../src/dynamodb/model/values/keys.js";
import { runCli } from "../cli/run-cli.js";
import { useServedNodes } from "../dynamodb/served.js";
import { inboxOf } from "./inbox-of.js";
import { N } from "../dynamodb/virtual-tables.js";

const served = useServedNodes();

test("kvorum conflicts takes a table's name, and tells of items that were changed and deleted", async () => {
  const { TableName, bucket, decide } = await inboxOf(served);
  const other = await inboxOf(served);
  const conflicts = () =>
    runCli(["conflicts", TableName], { env: { KVORUM_URL: `http://${served.nodes[0]?.httpAddress}` } });
  const { context } = (await (await decide({})).json()) as { context: string };
  await decide({ a: N(1) }, context);
  await served.rest("POST", `/v1/conflicts/${bucket}/ada/resolve?sort=1`, { context, delete: true });
  expect(await conflicts()).toMatchObject({
    exit: 0,
    out: expect.stringMatching(/ada +1 +1\+delete/),
    err: expect.stringContaining("1 key with siblings, or a change concurrent with a delete"),
  });
  for (const each of [decide, other.decide, other.decide]) await each({ b: N(2) });
  const { out, err } = await conflicts();
  expect(out).toMatch(new RegExp(`${TableName} +ada +1 +2`));
  expect(err).toMatch(/^1 key with siblings[^\n]*\n$/);
  const url = `http://${served.nodes[0]?.httpAddress}`;
  expect((await runCli(["conflicts", TableName, "--url", url])).err).toContain(
    `resolve --url ${url} ${TableName} goes`,
  );
  for (const each of [TableName, other.TableName]) await served.client().deleteTable({ TableName: each });
});

test("--pick takes either side of a change that raced a delete, whichever of them SDKs see", async () => {
  const { TableName, bucket, Key, decide } = await inboxOf(served);
  const env = { KVORUM_URL: `http://${served.nodes[0]?.httpAddress}` };
  const listed = async () =>
    (
      (await runCli(["conflicts", "--deletes", TableName, "--json"], { env })).json as {
        conflicts: { context: string }[];
      }
    ).conflicts;
  const run = (...way: readonly string[]) => runCli(["resolve", TableName, "ada", "--sort", "1", ...way], { env });
  const pick = async (side: string) => run("--pick", side, "--context", (await listed())[0]?.context ?? "");
  const item = async () => (await served.client().getItem({ TableName, Key })).Item;
  const { context } = (await (await decide({})).json()) as { context: string };
  await decide({ a: N(1) }, context);
  await served.rest("POST", `/v1/conflicts/${bucket}/ada/resolve?sort=1`, { context, delete: true });
  expect(await item()).toBeUndefined();
  for (const { err } of [await run("--merge"), await pick("2")]) expect(err).toContain("--pick delete");
  expect(await pick("1")).toMatchObject({ exit: 0, err: expect.stringContaining("2 became one") });
  expect([await item(), await listed()]).toEqual([{ ...Key, a: N(1) }, []]);

  const seen = ((await runCli(["get", bucket, "ada", "--sort", "1", "--json"], { env })).json as { context: string })
    .context;
  await served.rest("POST", `/v1/conflicts/${bucket}/ada/resolve?sort=1`, { context: seen, delete: true });
  await decide({ a: N(2) }, seen);
  expect(await item()).toEqual({ ...Key, a: N(2) });
  expect(await pick("delete")).toMatchObject({ exit: 0, err: expect.stringContaining("resolved: deleted") });
  expect([await item(), await listed()]).toEqual([undefined, []]);
  await decide({ a: N(3) });
  const { out } = await runCli(["get", bucket, "ada", "--sort", "1", "--only-context"], { env });
  expect(await run("--pick", "delete", "--context", out.trim())).toMatchObject({ exit: 2 });
  await served.client().deleteTable({ TableName });
});

test("the dialog refuses at once a value that no attribute can have, and asks again", async () => {
  const { TableName, Key, decide } = await inboxOf(served);
  for (const n of [1, 2]) await decide({ a: N(n), b: N(n) });
  const stdin = Object.assign(Readable.from(['m\n= 5\n= "five"\n= "5"\nB\n\n\n']), { isTTY: true });
  const env = { KVORUM_URL: `http://${served.nodes[0]?.httpAddress}` };
  const { err } = await runCli(["resolve", TableName], { env, stdin });
  expect(err.match(/An item can't have that: .*/g)).toEqual([
    expect.stringContaining('{"N":"36"}'),
    expect.stringContaining("five"),
  ]);
  expect((await served.client().getItem({ TableName, Key })).Item).toEqual({ ...Key, a: N(5), b: N(2) });
  await served.client().deleteTable({ TableName });
});

test("the dialog refuses an edited item that no table can have, and opens the editor again", async () => {
  const { TableName, Key, decide } = await inboxOf(served);
  for (const more of [{ a: N(1) }, { b: N(2) }]) await decide(more);
  const stdin = Object.assign(Readable.from(["e\n\n\n"]), { isTTY: true });
  // The first edit makes a word of the number 1, and the second a number of that word.
  const EDITOR = `sed -i -e 's/"five"/"5"/' -e '/"N"/s/"1"/"five"/'`;
  const env = { KVORUM_URL: `http://${served.nodes[0]?.httpAddress}`, EDITOR };
  const { err } = await runCli(["resolve", TableName, "--all"], { env, stdin });
  expect(err).toMatch(/An item can't have that: .*five.*\nEnter opens it again/);
  expect((await served.client().getItem({ TableName, Key })).Item).toEqual({ ...Key, a: N(5), b: N(2) });
  await served.client().deleteTable({ TableName });
});

test("the dialog names an item by its table also when it has saved a decision, or undone it", async () => {
  const { TableName, decide } = await inboxOf(served);
  for (const state of [N(1), N(2)]) await decide({ state });
  const stdin = Object.assign(Readable.from(["A\nu\nB\n\n"]), { isTTY: true });
  const env = { KVORUM_URL: `http://${served.nodes[0]?.httpAddress}` };
  const { err } = await runCli(["resolve", TableName], { env, stdin });
  expect(err).toContain(`Saved ${TableName}/ada`);
  expect(err).toContain(`The versions of ${TableName}/ada`);
  expect(err).not.toContain("_table.");
  expect(err).toContain("wrote a new value, ");
});

test.each([
  { types: ["N", "B"], Key: { pk: N(42), sk: { B: "AAE=" } }, typed: ["4.2e1", "--sort", "AAE="] },
  { types: ["N"], Key: { pk: N(-7) }, typed: ["--", "-7"] },
] as const)("kvorum resolve takes the key of an item as people write it: $types", async ({ types, Key, typed }) => {
  const names = Object.keys(Key);
  const TableName = await served.table({
    Tags: [{ Key: "kvorum:writes", Value: "available" }],
    AttributeDefinitions: names.map((AttributeName, place) => ({ AttributeName, AttributeType: types[place] })),
    KeySchema: names.map((AttributeName, place) => ({ AttributeName, KeyType: place === 0 ? "HASH" : "RANGE" })),
  });
  const { bucket } = (await (await served.rest("GET", `/v1/tables/${TableName}`)).json()) as { bucket: string };
  const path = `/v1/conflicts/${bucket}/${encodeURIComponent(keyText(Key.pk))}/resolve`;
  const sort = "sk" in Key ? `?sort=${keyText(Key.sk)}` : "";
  for (const more of [{ a: N(1) }, { b: N(2) }])
    await served.rest("POST", path + sort, { context: null, value: JSON.stringify({ ...Key, ...more }) });
  const run = (way: string, ...args: readonly string[]) =>
    runCli(["resolve", way, TableName, ...args], { env: { KVORUM_URL: `http://${served.nodes[0]?.httpAddress}` } });
  expect((await run("--pick=1", ...typed)).err).toContain(`conflicts ${TableName} --json prints`);
  expect(await run("--merge", ...typed)).toMatchObject({ exit: 0, err: expect.stringContaining("2 became one") });
  expect(await run("--undo", ...typed)).toMatchObject({ exit: 0, err: expect.stringContaining(`of ${TableName}/`) });
  const [missing, wrong] = "sk" in Key ? [["--sort", "AAE="], []] : [[], ["--sort", "1"]];
  expect(await run("--merge", "5", ...missing)).toMatchObject({
    exit: 3,
    err: expect.stringContaining(`${TableName}/5`),
  });
  expect(await run("--merge", "five", ...missing)).toMatchObject({ exit: 2, err: expect.stringContaining("five") });
  expect(await run("--merge", "5", ...wrong)).toMatchObject({ exit: 2, err: expect.stringContaining("sort key") });
  await served.client().deleteTable({ TableName });
});
