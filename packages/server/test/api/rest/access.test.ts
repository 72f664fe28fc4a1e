/**
 * Tokens over HTTP (I156): every route, taken from the list of routes, asks for the right that it names, and a refusal
 * tells nothing else.
 */
import { once } from "node:events";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { bucketRights, openAccess, type Caller, type Needs, type Right } from "@kvorum/core";
import { operations as routes } from "../../../src/api/rest/operations.js";
import { serveRest, type Answer, type Harness } from "./harness.js";

const isOfBuckets = (right: Right): boolean => bucketRights.includes(right);

/** May do everything with its one bucket, and nothing with the cluster. */
const ofBucket = (own: string): Caller => ({
  name: own,
  isValid: true,
  buckets: [own],
  may: (right, bucket) => isOfBuckets(right) && (bucket === undefined || bucket === own),
});
const admin: Caller = { name: "admin", isValid: true, buckets: undefined, may: () => true };

const revoked = new Set<string>();
const denied: Readonly<Record<string, unknown>>[] = [];
const access = {
  ...openAccess,
  isRequired: true,
  denied: (about: Readonly<Record<string, unknown>>) => void denied.push(about),
  identify({ token = "" }) {
    if (token === "observer" && !revoked.has(token)) return admin;
    if (token === "writer") return { ...ofBucket("mine"), may: (right: Right) => right === "write" };
    if (token === "reader") return { ...ofBucket("mine"), may: (right: Right) => right === "read" };
    if (token === "revoked") return { ...ofBucket("mine"), isValid: false };
    return token === "admin" ? admin : ["mine", "other", "carts"].includes(token) ? ofBucket(token) : undefined;
  },
};

const log: string[] = [];
let api: Harness;
beforeAll(async () => {
  api = await serveRest({}, 0, {
    access,
    log: (_level, event, about) => void log.push(`${event} ${String(about?.["by"])}`),
  });
});
afterAll(() => api.api.close());

const guarded = routes.filter(({ needs }) => needs !== "nothing");
const pathOf = (path: string): string => path.replace(":bucket", "mine").replaceAll(/:\w+/g, "x");
const ask = (method: string, path: string, token?: string, body?: string): Promise<Answer> =>
  api.ask(method, path, {
    headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
    ...(body !== undefined && { body }),
  });
const rightsIn = (needs: Needs): readonly Right[] => (typeof needs === "string" ? [needs] : needs) as readonly Right[];
const asked = (): number => api.node.gets.length + api.node.puts.length;

test("only health checks and the files of the console are open", async () => {
  const open = routes.filter(({ needs }) => needs === "nothing").map(({ path }) => path);
  expect(open).toEqual(["/v1/link", "/v1/client", "/health/live", "/health/ready", "/", "/assets/:file"]);
  // The first asks for a link's token itself, and the second for a client's in the greeting.
  expect((await ask("GET", "/v1/link")).status).toBe(401);
});

test("without a valid token, every path has the same answer, whether it exists or not", async () => {
  const told = async (method: string, path: string, token?: string): Promise<unknown> => {
    const answer = await ask(method, path, token);
    const { effect: _effect, ...document } = answer.json();
    return [answer.status, answer.headers["www-authenticate"], document];
  };
  const nowhere = await told("GET", "/no/such/path");
  expect(nowhere).toMatchObject([401, 'Bearer realm="kvorum"', { type: "urn:kvorum:unauthorized" }]);
  for (const { method, path } of [...guarded, { method: "PATCH", path: "/v1/cluster" }]) {
    for (const token of [undefined, "wrong", "revoked"])
      expect([path, await told(method, pathOf(path), token)]).toEqual([path, nowhere]);
  }
  expect(await told("GET", "/v1/kv/%FF/x")).toEqual(nowhere);
  expect(asked()).toBe(0);
  expect(denied.length).toBeGreaterThan(3 * guarded.length);
});

test("a token for one bucket opens no other one, and nothing of the cluster", async () => {
  // This API has no tables. test/access.test.ts tries their routes.
  for (const { method, path, needs } of guarded.filter(({ path }) => !path.startsWith("/v1/tables"))) {
    if (path.includes(":bucket"))
      expect([path, (await ask(method, pathOf(path), "other")).status]).toEqual([path, 403]);
    // A transaction and a batch name their buckets in their bodies.
    const foreign = '{"operations":[{"op":"get","bucket":"mine","key":"k"},{"op":"get","bucket":"other","key":"k"}]}';
    if (path === "/v1/transactions") expect((await ask(method, path, "mine", foreign)).status).toBe(403);
    else if (path === "/v1/batch") {
      const answer = await ask(method, path, "mine", '{"operations":[{"op":"get","bucket":"other","key":"k"}]}');
      expect(answer.json()).toMatchObject({ results: [{ status: 403 }] });
    } else if (needs !== "token" && needs !== "credential" && !rightsIn(needs).every(isOfBuckets))
      expect([path, (await ask(method, pathOf(path), "mine")).status]).toEqual([path, 403]);
  }
  expect(asked()).toBe(0);
});

test("a refusal names the rights that the request needs", async () => {
  const detailOf = async (method: string, path: string): Promise<unknown> =>
    (await ask(method, path, "other")).json()["detail"];
  expect(await detailOf("GET", "/v1/kv/mine")).toMatch(/it needs the permission list$/);
  expect(await detailOf("PATCH", "/v1/kv/mine/k")).toMatch(/it needs the permissions read and write$/);
  expect(await detailOf("GET", "/v1/cluster")).toMatch(/it needs the permission observe$/);
  const batch = await ask("POST", "/v1/batch", "other", '{"operations":[{"op":"delete","bucket":"mine","key":"k"}]}');
  expect(batch.json()).toMatchObject({
    results: [{ detail: expect.stringMatching(/it needs the permission write$/) }],
  });
});

test("a write of a document needs the right to read, because its answer may show the document", async () => {
  expect((await ask("PUT", "/v1/kv/mine/k?siblings=document", "writer", "{}")).status).toBe(403);
  const put = '{"operations":[{"op":"put","bucket":"mine","key":"k","value":"{}"}]}';
  expect((await ask("POST", "/v1/batch?siblings=document", "writer", put)).json()).toMatchObject({
    results: [{ status: 403 }],
  });
});

test("a refused transaction names the bucket and the right that is missing", async () => {
  const detailFor = async (operation: object): Promise<unknown> => {
    const body = JSON.stringify({ operations: [{ op: "get", bucket: "mine", key: "k" }, operation] });
    return (await ask("POST", "/v1/transactions", "mine", body)).json()["detail"];
  };
  expect(await detailFor({ op: "get", bucket: "other", key: "k" })).toMatch(/^operation 1: .* read .* "other"$/);
  expect(await detailFor({ op: "delete", bucket: "other", key: "k" })).toMatch(/ write .* "other"$/);
  expect(await detailFor({ op: "get", bucket: "x".repeat(5_000), key: "k" })).toMatch(/"x{80}…"$/);
});

test("the right token opens its bucket", async () => {
  expect((await ask("GET", "/v1/kv/mine/x", "mine")).status).toBe(404);
  expect((await ask("GET", "/no/such/path", "mine")).status).toBe(404);
});

test("lists over all buckets show only those of the token", async () => {
  expect((await ask("GET", "/v1/buckets", "carts")).json()).toMatchObject({ buckets: [{ name: "carts", keys: 2 }] });
  expect((await ask("GET", "/v1/buckets", "mine")).json()).toEqual({ buckets: [] });
  await ask("GET", "/v1/conflicts", "mine");
  expect(api.node.lists.at(-1)?.bucket).toBe("mine");
  expect((await ask("GET", "/v1/conflicts?bucket=other", "mine")).status).toBe(403);
  expect((await ask("POST", "/v1/resolutions", "mine", '{"rule":"newest","bucket":"other"}')).status).toBe(403);
  expect((await ask("POST", "/v1/resolutions/x/undo", "mine", "{}")).status).toBe(403);
});

test("I1004: a search of the whole bucket needs the right to list, and one of a key does not", async () => {
  api.node.find = (_query, _options, reply) => reply({ ok: true, value: { items: [], cursor: null } });
  const statusOf = async (query: string, token: string) =>
    (await ask("GET", `/v1/indexes/mine/byDue${query}`, token)).status;
  expect([await statusOf("", "reader"), await statusOf("?key=", "reader")]).toEqual([403, 403]);
  expect([await statusOf("?key=ada", "reader"), await statusOf("", "mine")]).toEqual([200, 200]);
});

test("a page with live data is closed when its token is revoked", { timeout: 10_000 }, async () => {
  const socket = api.open();
  socket.write("GET /v1/events HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer observer\r\n\r\n");
  const [first] = (await once(socket, "data")) as [Buffer];
  expect(first.toString()).toMatch(/^HTTP\/1.1 200/);
  socket.resume();
  revoked.add("observer");
  await once(socket, "close");
  expect((await ask("GET", "/v1/events", "observer")).status).toBe(401);
});

test("two clients may use the same idempotency key", async () => {
  const put = (token: string): Promise<Answer> =>
    api.ask("PUT", `/v1/kv/${token}/x`, {
      headers: { authorization: `Bearer ${token}`, "idempotency-key": "order-1" },
      body: "v",
    });
  await put("mine");
  await put("other");
  const [a, b] = api.node.operations.slice(-2).map(({ idempotencyKey }) => idempotencyKey);
  expect(a).not.toBe(b);
});

test("what administrators do is in the log, with their names", async () => {
  log.length = 0;
  await ask("DELETE", "/v1/cluster/members/n3", "admin");
  await ask("GET", "/v1/cluster", "admin");
  expect(log).toEqual(["audit admin"]);
});

test("I445: a token is checked when the node has caught up, but health, metrics and views of the cluster never wait", async () => {
  let valid = "old";
  const own = await serveRest({}, 0, {
    access: { ...access, identify: ({ token }) => (token === valid ? admin : undefined) },
  });
  onTestFinished(() => own.api.close());
  own.node.isCaughtUp = () => false;
  own.node.whenCaughtUp = (run) => {
    valid = "new";
    setImmediate(run);
  };
  const statusOf = async (method: string, path: string, token: string): Promise<number> => {
    valid = "old";
    return (await own.ask(method, path, { headers: { authorization: `Bearer ${token}` } })).status;
  };
  for (const { method, path } of guarded.filter(({ needs }) => needs !== "observe"))
    expect([path, await statusOf(method, pathOf(path), "old")]).toEqual([path, 401]);
  expect(await statusOf("GET", "/v1/buckets/b", "new")).toBe(200);
  for (const path of ["/health/live", "/metrics", "/v1/cluster"])
    expect([path, await statusOf("GET", path, "old"), valid]).toEqual([path, 200, "old"]);
});
