/** What a refusal advises is read by a shell and run, on a real node. Then the refused command must succeed. */
import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { useServedNodes } from "../dynamodb/served.js";
import { runCli } from "./run-cli.js";

const served = useServedNodes();
const kvorum = (...args: string[]) => runCli(args, { env: { KVORUM_URL: `http://${served.nodes[0]?.httpAddress}` } });
const transaction = (bucket: string, sort?: string) => [
  "transaction",
  JSON.stringify([{ op: "put", bucket, key: "k", sort, value: "v" }]),
];

async function follow(refused: readonly string[]): Promise<void> {
  const { err } = await kvorum(...refused);
  const [, advised] = /`kvorum ([^`]+)`/.exec(err) ?? [];
  expect(advised, err).toBeDefined();
  const words = execFileSync("sh", ["-c", `printf '%s\\n' ${advised}`], { encoding: "utf8" });
  expect(await kvorum(...words.trimEnd().split("\n")), err).toMatchObject({ exit: 0 });
  expect(await kvorum(...refused), err).toMatchObject({ exit: 0 });
}

test.each([
  transaction("seats"),
  transaction("-seats"),
  transaction("rows", "1"),
  ["put", "--sort", "1", "--", "-orders", "k", "v"],
])("one advised command gives the bucket the kind that is needed: %s %s", (...refused) => follow(refused));

test.each([
  ["newest", "--conflicts", "lww"],
  ["-quorums", "--r", "one", "--w", "all", "--changes", "off"],
  ["merged", "--merge", "/Zoë's stock=sum", "--merge", "=set", "--merge", "/a=b=by:id"],
])("one advised command resets all that keeps a bucket from being consistent: %s", async (bucket, ...settings) => {
  expect(await kvorum("bucket", ...settings, "--", bucket)).toMatchObject({ exit: 0 });
  await follow(["bucket", "--consistent", "--", bucket]);
});

test("the advised reset does all that was asked for, and leaves a bucket with keys as it is", async () => {
  const advised = async (bucket: string) => {
    await kvorum("bucket", bucket, "--conflicts", "lww");
    const { err } = await kvorum("bucket", bucket, "--consistent", "--ordered", "--ttl", "1h");
    await kvorum(...(/`kvorum ([^`]+)`/.exec(err)?.[1] ?? "").split(" "));
    return (await kvorum("bucket", bucket, "--json")).json;
  };
  expect(await advised("vacant")).toMatchObject({ consistency: "consistent", ordered: true, ttl: 3600 });
  await kvorum("put", "filled", "k", "v");
  expect(await advised("filled")).toMatchObject({ consistency: "available", conflicts: "lww" });
});

test("the advised merge rule is added to those that the bucket has", async () => {
  await kvorum("bucket", "shop", "--merge", "/tags=set");
  await follow(["patch", "shop", "pen", JSON.stringify({ increment: { "/Zoë's stock": 1 } })]);
  const { merge } = JSON.parse((await kvorum("bucket", "shop", "--json")).out) as { merge: unknown };
  expect(merge).toEqual({ "/tags": "set", "/Zoë's stock": "sum" });
});

test("a transaction that names a table is not advised to make a bucket beside it", async () => {
  const name = await served.table();
  const { exit, err } = await kvorum(...transaction(name));
  expect([exit, err]).toEqual([2, expect.stringContaining(`operation 0: ${name} is a table`)]);
  expect(err).not.toContain("--consistent");
  await kvorum("bucket", "tickets", "--consistent");
  const operations = ["tickets", name].map((bucket) => ({ op: "get", bucket, key: "k" }));
  expect(await (await served.rest("POST", "/v1/transactions", { operations })).json()).toMatchObject({
    type: "urn:kvorum:bad-parameter",
    detail: expect.stringContaining(`operation 1: ${name} is a table`),
  });
  // A bucket that has the name may be meant.
  await kvorum("put", name, "k", "v");
  expect((await kvorum(...transaction(name))).err).toContain("--consistent");
});

test("a lock makes no bucket beside a table, but uses one that is there", async () => {
  const name = await served.table();
  const lock = () => kvorum("lock", "--bucket", name, "job", "--", process.execPath, "-e", "");
  expect(await lock()).toMatchObject({ exit: 2, err: expect.stringContaining(`${name} is a table`) });
  expect(await (await served.rest("GET", `/v1/buckets/${name}`)).json()).toMatchObject({ consistency: "available" });
  await kvorum("bucket", name, "--consistent");
  expect(await lock()).toMatchObject({ exit: 0 });
});

test("a command or an SDK at another port of the node is told which one it needs", async () => {
  for (const command of ["get b k", "put b k v", "keys b", "status"]) {
    const { exit, err } = await kvorum(...command.split(" "), "--url", served.url());
    expect([exit, err], command).toEqual([1, expect.stringContaining("on the port of --http")]);
  }
  const sdkAt = (address: string | undefined) => served.client(0, { endpoint: `http://${address}` }).listTables({});
  await expect(sdkAt(served.nodes[0]?.httpAddress)).rejects.toThrow("DynamoDB's API is on the port of --dynamodb");
  await expect(sdkAt(served.nodes[0]?.peerAddress)).rejects.toThrow("this is the peer port");
});

test("get names the option that reaches the items of an ordered bucket", async () => {
  await kvorum("bucket", "lines", "--ordered");
  await kvorum("put", "lines", "k", "v", "--sort", "1");
  const [, option = ""] = /other items with (\S+)/.exec((await kvorum("get", "lines", "k")).err) ?? [];
  expect(await kvorum("get", "lines", "k", option, "1")).toMatchObject({ exit: 0, out: "v" });
});

test("get advises the merge of siblings, and keeps a pick for those that have none", async () => {
  const advised = async (key: string, base: string, ...values: string[]) => {
    await kvorum("put", "carts", key, base);
    const context = (await kvorum("get", "carts", key, "--only-context")).out.trim();
    for (const value of values) await kvorum("put", "carts", key, value, `--context=${context}`);
    const [, command = ""] = /^kvorum (resolve .*)$/m.exec((await kvorum("get", "carts", key)).err) ?? [];
    return command.split(" ");
  };
  for (const isRead of [false, true]) {
    const key = `clean-${isRead}`;
    const clean = await advised(key, '{"book":1}', '{"book":1,"pen":1}', '{"book":1,"lamp":1}');
    await kvorum("get", "carts", key, "--only-context");
    expect(await kvorum("get", "carts", key)).toMatchObject({ exit: 4 });
    if (isRead) {
      await kvorum("get", "carts", key, "--document");
      await expect.poll(async () => (await kvorum("get", "carts", key)).exit, { timeout: 30_000 }).toBe(0);
    }
    expect((await kvorum(...clean)).exit).toBe(0);
    expect(JSON.parse((await kvorum("get", "carts", key)).out)).toEqual({ book: 1, pen: 1, lamp: 1 });
  }
  const merge = await advised("lines", "a\nb\nc\n", "A\nb\nc\n", "a\nb\nC\n");
  expect(await kvorum(...merge)).toMatchObject({ exit: 0 });
  expect((await kvorum("get", "carts", "lines")).out).toBe("A\nb\nC\n");

  const dialog = await advised("disputed", '{"book":1}', '{"book":2,"pen":1}', '{"book":3}');
  expect(dialog).toEqual(["resolve", "carts", "disputed"]);
  expect(await kvorum(...dialog, "--merge", "--prefer", "newest")).toMatchObject({ exit: 0 });
  expect(JSON.parse((await kvorum("get", "carts", "disputed")).out)).toEqual({ book: 3, pen: 1 });

  expect(await advised("whole", '{"book":1}', "tea", "milk")).toContain("--pick");
});

test.each([
  ["/stock=sum,/tags=set", { "/stock": "sum", "/tags": "set" }],
  ["/lines=by:sku; /size=whole:newest /n=max", { "/lines": { by: "sku" }, "/size": { whole: "newest" }, "/n": "max" }],
  ["/a,/b=sum", { "/a,/b": "sum" }],
])("--merge %s", async (text, merge) => {
  const bucket = `rules${text.length}`;
  expect((await kvorum("bucket", bucket, "--merge", text, "--json")).json).toEqual(expect.objectContaining({ merge }));
});

test.each([["plain"], ["register", "--consistent"]])("patch replaces no object of %s", async (bucket, ...kind) => {
  await kvorum("bucket", bucket, ...kind);
  await kvorum("put", bucket, "k", '{"title":"a"}');
  const causes = { '\ufeff[{"op":"replace","path":"/title","value":"b"}]\r\n': "JSON Patch", "5": "a number" };
  for (const [patch, cause] of Object.entries(causes))
    expect(await kvorum("patch", bucket, "k", patch)).toMatchObject({ exit: 2, err: expect.stringContaining(cause) });
  expect((await kvorum("get", bucket, "k")).out).toBe('{"title":"a"}');
  expect((await kvorum("patch", bucket, "k", "[1]", "--type", "merge")).exit).toBe(2);
  await kvorum("put", bucket, "k", "[1]");
  expect((await kvorum("patch", bucket, "k", "[2]")).out).toBe("[2]\n");
});
