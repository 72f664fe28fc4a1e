// tier: more
/** Queries and bulk changes over HTTP and at the command line, and what a grant learns from them (I2913). */
import { afterAll, beforeAll, expect, test } from "vitest";
import { connect, signGrant, type Kvorum } from "kvorum";
import { runCli } from "../../cli/run-cli.js";
import { useServedNodes } from "../../dynamodb/served.js";

const served = useServedNodes({ count: 3, auth: true });
const urlOf = (path = ""): string => `http://${served.nodes[0]!.httpAddress}${path}`;
const indexes = { byStatus: { paths: ["/status", "/n"] }, byWord: { words: ["/subject"] } };
let kv: Kvorum;

async function post(
  path: string,
  body: unknown,
  token = served.token,
  headers = {},
): Promise<{ status: number; json }> {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  const url = urlOf(`${path}${path.startsWith("/v1/queries") ? `${path.includes("?") ? "&" : "?"}timeout=60s` : ""}`);
  const response = await fetch(url, {
    method: "POST",
    body: text,
    headers: { authorization: `Bearer ${token}`, ...headers },
  });
  return { status: response.status, json: await response.json() };
}

const kvorum = (...args: string[]) => runCli([...args, "--url", urlOf(), "--token", served.token!]);

async function filled(name: string) {
  const tickets = kv.documents(name, { indexes, merge: { "/n": "sum" } });
  const entries = ["acme/1", "acme/2", "acme/3", "zeta/1", "zeta/2"].map((key, n) => ({
    key,
    value: { subject: `Printer ${key}`, status: n % 2 ? "closed" : "open", n },
  }));
  expect((await tickets.putMany(entries)).filter(({ ok }) => !ok)).toEqual([]);
  await tickets.indexes({ wait: "1m" });
  return tickets;
}

beforeAll(
  async () => void (kv = await connect(served.nodes[0]!.peerAddress, { token: served.token!, timeout: 60_000 })),
);
afterAll(() => kv.close());

test("HTTP finds, counts, explains, patches and deletes", async () => {
  const tickets = await filled("web");
  const query = { where: { status: "open" }, orderBy: ["-n"], limit: 2 };
  const first = (await post("/v1/queries/web?siblings=document", query)).json;
  expect(first.entries.map(({ key, merged }) => [key, merged.n])).toEqual([
    ["zeta/2", 4],
    ["acme/3", 2],
  ]);
  expect((await tickets.find({ ...query, cursor: first.cursor }).toArray()).map(({ key }) => key)).toEqual(["acme/1"]);
  expect((await post("/v1/queries/web?prefix=zeta%2F", { where: { n: 3 }, fields: ["n"] })).json).toMatchObject({
    entries: [{ key: "zeta/1", value: { n: 3 } }],
    cursor: null,
  });
  expect((await post("/v1/queries/web/count", '\ufeff{"search":"acme","sum":["n"]}')).json).toEqual({
    count: 3,
    groups: [{ group: {}, count: 3, sum: { n: 3 } }],
    cursor: null,
  });
  expect((await post("/v1/queries/web/explain", query)).json).toMatchObject({
    index: "byStatus",
    sortsInMemory: false,
  });
  expect(await post("/v1/queries/web", { where: { n: 3 } })).toMatchObject({
    status: 400,
    json: { type: "urn:kvorum:needs-index" },
  });
  for (const [path, body] of [
    ["?key=", {}],
    ["", "{where"],
    ["", { prefix: "a" }],
    ["/delete", {}],
    ["/patch", { all: true }],
  ] as const)
    expect([path, (await post(`/v1/queries/web${path}`, body)).status]).toEqual([path, 400]);
  const bill = () =>
    post("/v1/queries/web/patch?prefix=acme%2F", { patch: { increment: { "/n": 10 } } }, served.token, {
      "idempotency-key": "bill",
    });
  expect([(await bill()).json.changed, (await bill()).json.changed]).toEqual([3, 0]);
  expect((await post("/v1/queries/web/delete", { where: { status: "open", n: { $gte: 10 } } })).json).toMatchObject({
    matched: 2,
    changed: 2,
    failed: 0,
    cursor: null,
  });
  expect(await tickets.count({ sum: ["n"] })).toMatchObject([{ count: 3, sum: { n: 18 } }]);
});

test("a large document is examined and changed like a small one", async () => {
  const big = kv.documents("big");
  await big.put("a", { kind: "x", lines: Array.from({ length: 30_000 }, (_, n) => ({ n })) });
  const query = { where: { lines: { $elemMatch: { n: 29_999 } } }, scan: true };
  expect(await big.patchWhere(query, { kind: "y" })).toMatchObject({ changed: 1 });
  expect(await big.find({ ...query, fields: ["kind"] }).toArray()).toMatchObject([{ value: { kind: "y" } }]);
});

test("the command line finds, counts, patches and deletes", async () => {
  await filled("cli");
  const open = ["cli", "--where", '{"status":"open"}'];
  expect((await kvorum("find", ...open, "--order-by=-n", "--fields", "n")).out).toBe(
    'zeta/2\t{"n":4}\nacme/3\t{"n":2}\nacme/1\t{"n":0}\n',
  );
  expect((await kvorum("find", ...open, "--search", "zeta")).out).toBe(
    'zeta/2\t{"subject":"Printer zeta/2","status":"open","n":4}\n',
  );
  expect((await kvorum("find", ...open, "--explain")).out).toContain("reads the index byStatus");
  expect(await kvorum("find", "cli", "--where", '{"n":1}')).toMatchObject({
    exit: 2,
    err: expect.stringContaining("--scan"),
  });
  expect(await kvorum("find", "cli", "--where", "{status:open}")).toMatchObject({
    exit: 2,
    err: expect.stringContaining("single quotes"),
  });
  expect((await kvorum("count", ...open, "--where", '{"n":{"$gt":0}}')).out).toBe("2\n");
  expect((await kvorum("count", "cli", "--group-by", "status", "--sum", "n")).out).toMatch(
    /STATUS +COUNT +SUM OF N\n"closed" +2 +4\n"open" +3 +6\n/,
  );
  expect(await kvorum("patch", ...open, '{"status":"done"}')).toMatchObject({
    exit: 2,
    err: expect.stringContaining("--yes"),
  });
  expect(await kvorum("patch", ...open, '{"status":"done"}', "--dry-run")).toMatchObject({
    exit: 0,
    err: "would patch 3 keys\n",
  });
  expect(await kvorum("patch", ...open, '{"rename":{"/subject":"/title"}}', "--yes")).toMatchObject({
    exit: 0,
    err: "patched 3 keys\n",
  });
  expect(await kvorum("delete", "cli", "--where", "{}", "--yes")).toMatchObject({
    exit: 2,
    err: expect.stringContaining("--all"),
  });
  expect(
    (await kvorum("delete", "cli", "--where", '{"title":{"$exists":true}}', "--scan", "--yes", "--json")).json,
  ).toMatchObject({ matched: 3, changed: 3 });
});

test("a unique index is added at the command line, and refuses a put over HTTP with 409", async () => {
  await kvorum("bucket", "users", "--consistent");
  for (const key of ["a", "b"]) await kvorum("put", "users", key, '{"email":"x"}');
  const added = await kvorum("bucket", "users", "--index", 'byEmail={"paths":["/email"],"unique":true}', "--wait");
  expect(added).toMatchObject({ exit: 1, err: expect.stringContaining("a and b have the same values") });
  await kvorum("delete", "users", "b");
  expect((await kvorum("bucket", "users", "--wait")).out).toMatch(/unique index +byEmail=\/email \(ready\)/);
  const headers = {
    authorization: `Bearer ${served.token}`,
    "content-type": "application/json",
    "idempotency-key": "once",
  };
  const response = await fetch(urlOf("/v1/kv/users/c?timeout=60s"), { method: "PUT", body: '{"email":"x"}', headers });
  expect([response.status, await response.json()]).toMatchObject([
    409,
    { type: "urn:kvorum:not-unique", effect: "none" },
  ]);
});

test("I2913: what a grant learns is the same whatever lies beyond its keys", async () => {
  const tickets = await filled("shared");
  const { grantKey } = (
    await kvorum("token", "create", "web", "--grants", "--right", "read,write,list", "--bucket", "shared", "--json")
  ).json;
  const grant = await signGrant(grantKey, {
    user: "ada",
    ttl: "1h",
    allow: [{ bucket: "shared", prefix: "acme/", rights: ["read", "write", "list"] }],
  });
  const page = await connect(urlOf(), { token: grant, timeout: 60_000 });
  const own = page.documents("shared");
  const where = { status: "open" };
  const learnt = async () => [
    ...(await Promise.all(
      ["", "/count", "/explain"].map((below) =>
        post(`/v1/queries/shared${below}?prefix=acme%2F`, { where, orderBy: ["n"], limit: 1 }, grant),
      ),
    )),
    await own.count({ prefix: "acme/", search: "printer" }),
    await own.deleteWhere({ prefix: "acme/", where }, { dryRun: true }),
    await own.indexes(),
  ];
  const before = await learnt();
  expect(before.slice(3, 5)).toEqual([3, { examined: 3, matched: 2, changed: 0 }]);
  await tickets.putMany(
    Array.from({ length: 30 }, (_, n) => ({ key: `other/${n}`, value: { subject: "Printer", status: "open", n: -n } })),
  );
  expect(await learnt()).toEqual(before);
  for (const call of [
    () => own.count({ where }),
    () => own.count("byStatus", { prefix: "acme/", where }),
    () => own.deleteWhere({ prefix: "acme" }),
    () => own.patchWhere({ all: true }, { n: 1 }),
  ])
    await expect(call()).rejects.toMatchObject({ code: "forbidden" });
  expect((await post("/v1/queries/shared/delete?prefix=acme%2F", { items: [{ key: "zeta/1" }] }, grant)).status).toBe(
    400,
  );
  expect(await own.deleteWhere({ prefix: "acme/" })).toMatchObject({ changed: 3 });
  expect(await tickets.count()).toBe(32);
  await page.close();
});
