/**
 * Buckets, lists, conflicts, cluster, ring and explain over HTTP: all their documents, and the requests that are
 * refused.
 */
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { fail, ok } from "@kvorum/core";
import { conflictDocuments } from "../../../src/api/rest/conflicts/schemas.js";
import { documents } from "../../../src/api/rest/openapi/schemas.js";
import { trafficDocuments } from "../../../src/api/rest/traffic/schemas.js";
import { clusterView } from "./fake-node.js";
import { serveRest } from "./harness.js";
import type { Answer, Harness } from "./harness.js";

let api: Harness;
const DEFAULT = { n: 3, r: "quorum", w: "quorum", conflicts: "siblings", consistency: "available" };

beforeAll(async () => {
  api = await serveRest();
});
afterAll(() => api.api.close());
beforeEach(() => {
  api.node.config = { n: 3, r: "quorum", w: "quorum", conflicts: "siblings" };
  api.node.lists.length = 0;
  api.node.explained.length = 0;
});

const putBucket = (document: unknown): Promise<Answer> =>
  api.ask("PUT", "/v1/buckets/carts", { body: typeof document === "string" ? document : JSON.stringify(document) });

test.each([
  ["/v1/kv/carts", "KeyPage"],
  ["/v1/conflicts", "ConflictPage"],
  ["/v1/buckets", "BucketList"],
  ["/v1/buckets/carts", "BucketConfig"],
  ["/v1/cluster", "Cluster"],
  ["/v1/ring", "Ring"],
  ["/v1/digests", "Digests"],
  ["/v1/repair", "Repair"],
  ["/v1/risk", "Risk"],
  ["/v1/jobs", "Jobs"],
  ["/v1/traffic", "Traffic"],
  ["/v1/hot-keys?limit=3", "HotKeys"],
  ["/v1/slow-requests", "SlowRequests"],
  ["/v1/cluster/plan?change=join&name=n9&zone=z&weight=2", "Change"],
  ["/v1/cluster/plan?change=leave&name=n1", "Change"],
  ["/v1/ring?bucket=b&key=k", "Place"],
  ["/v1/kv/b/k/explain", "Explanation"],
  ["/health/live", "Health"],
] as const)(
  "%s returns the document %s as described in OpenAPI, and HEAD returns the same headers",
  async (path, name) => {
    const answer = await api.ask("GET", path);
    expect(answer.status).toBe(200);
    expect(answer.headers["content-type"]).toBe("application/json");
    expect(
      { ...documents, ...conflictDocuments, ...trafficDocuments }[name].strict().safeParse(answer.json()).error,
    ).toBeUndefined();
    const head = await api.ask("HEAD", path);
    expect([head.status, head.body.length]).toEqual([200, 0]);
    expect(head.headers["content-length"]).toBe(String(answer.body.length));
  },
);

test("a bucket without settings has the defaults, and a change keeps the settings that it does not name", async () => {
  expect((await api.ask("GET", "/v1/buckets/carts")).json()).toEqual(DEFAULT);
  const answer = await putBucket({ conflicts: "lww", w: 1 });
  expect([answer.status, answer.json()]).toEqual([200, { ...DEFAULT, conflicts: "lww", w: 1 }]);
  expect((await putBucket({ n: 3, r: "all" })).json()).toEqual({ ...DEFAULT, r: "all", w: 1, conflicts: "lww" });
  expect((await putBucket({})).status).toBe(200);
});

test("a bucket's ttl is in seconds or a duration, and null removes it, as 0 and none do", async () => {
  expect((await putBucket({ ttl: 60 })).json()).toEqual({ ...DEFAULT, ttl: 60 });
  expect((await putBucket({ w: 1 })).json()).toEqual({ ...DEFAULT, w: 1, ttl: 60 });
  expect((await putBucket({ w: "quorum", ttl: null })).json()).toEqual(DEFAULT);
  expect((await putBucket({ ttl: "1h" })).json()).toEqual({ ...DEFAULT, ttl: 3_600 });
  for (const never of ["none", 0]) {
    await putBucket({ ttl: 60 });
    expect((await putBucket({ ttl: never })).json()).toEqual(DEFAULT);
  }
});

test("a bucket cannot change n, which belongs to the cluster: 409", async () => {
  const answer = await putBucket({ n: 5, w: 1 });
  expect(answer.status).toBe(409);
  expect(answer.json()).toMatchObject({ type: "urn:kvorum:n-fixed", effect: "none" });
  expect((await api.ask("GET", "/v1/buckets/carts")).json()).toEqual(DEFAULT);
});

test.each([
  ['{"conflicts":"newest"}', "conflicts"],
  ['{"w":0}', "w"],
  ['{"w":"some"}', "w"],
  ['{"r":4}', "n=3"],
  ['{"w":1.5}', "w"],
  ['{"w":"1"}', "w"],
  ['{"ttl":-1}', "ttl"],
  ['{"ttl":1.5}', "ttl"],
  ['{"ttl":"60"}', "ttl"],
  ['{"ttl":99999999999}', "ttl"],
  ['{"ttl":"10ms"}', "ttl is at least a second"],
  ['{"conflicts":1}', 'conflicts: expected one of "siblings"|"lww"'],
  ['{"replicas":3}', "replicas"],
  ['{"conflict":"lww"}', 'did you mean "conflicts"?'],
  ['{"__proto__":{"w":1}}', "__proto__"],
  ["[]", "object"],
  ["null", "object"],
  ["{", "JSON"],
  ["", "JSON"],
  ['{"w":1}\xff', "JSON"],
])("invalid bucket settings are refused with a message that names the mistake: %s", async (document, says) => {
  const answer = await api.ask("PUT", "/v1/buckets/carts", { body: Buffer.from(document, "latin1") });
  expect(answer.status).toBe(400);
  expect(answer.json()).toMatchObject({ type: "urn:kvorum:bad-parameter", effect: "none" });
  expect(answer.json()["detail"]).toContain(says);
  expect((await api.ask("GET", "/v1/buckets/carts")).json()).toEqual(DEFAULT);
});

test("bucket settings above 64 KiB are refused", async () => {
  const answer = await putBucket(" ".repeat(64 * 1024 + 1));
  expect([answer.status, answer.json()["effect"]]).toEqual([413, "none"]);
});

test("a list of keys passes bucket, prefix, limit and cursor to the node, and returns its page", async () => {
  api.node.keyPage = ok({ keys: ["a/b", "☃"], cursor: "next" });
  const answer = await api.ask("GET", "/v1/kv/carts?prefix=a%2F&limit=2&cursor=abc");
  expect(answer.json()).toEqual({ keys: ["a/b", "☃"], cursor: "next" });
  expect(api.node.lists.at(-1)).toMatchObject({ bucket: "carts", prefix: "a/", limit: 2, cursor: "abc" });
});

test("empty parameters of a list count as missing", async () => {
  await api.ask("GET", "/v1/kv/carts?prefix=&limit=&cursor=");
  expect(api.node.lists.at(-1)).toMatchObject({ bucket: "carts", prefix: "", limit: 1000 });
  expect(api.node.lists.at(-1)).not.toHaveProperty("cursor");
  await api.ask("GET", "/v1/conflicts?bucket=&limit=&cursor=");
  expect(api.node.lists.at(-1)).toMatchObject({ limit: 1000 });
  expect(api.node.lists.at(-1)).not.toHaveProperty("bucket");
  await api.ask("GET", "/v1/conflicts?bucket=carts&limit=10000");
  expect(api.node.lists.at(-1)).toMatchObject({ bucket: "carts", limit: 10_000 });
});

test.each([
  "/v1/kv/carts?limit=0",
  "/v1/kv/carts?limit=10001",
  "/v1/kv/carts?limit=all",
  "/v1/kv/carts?after=a",
  `/v1/kv/carts?prefix=${"x".repeat(1025)}`,
  "/v1/kv/carts?prefix=%FF",
  "/v1/kv/no%20name",
  "/v1/kv/",
  "/v1/conflicts?bucket=no%20name",
  "/v1/conflicts?prefix=a",
  "/v1/buckets/no%20name",
  "/v1/buckets?x=1",
  "/v1/ring?bucket=b",
  "/v1/ring?key=k",
  "/v1/ring?bucket=no%20name&key=k",
  "/v1/ring?bucket=b&key=%FF",
  "/v1/cluster?x=1",
  "/v1/kv/b/k/explain?r=1",
])("%s is refused with 400", async (path) => {
  const answer = await api.ask("GET", path);
  expect(answer.status).toBe(400);
  expect(answer.json()).toMatchObject({ type: "urn:kvorum:bad-parameter", status: 400 });
});

test("a list fails with 503 if a partition cannot be read, instead of leaving keys out", async () => {
  api.node.keyPage = fail("quorum-not-met", "partition 7", "none", { needed: 2, received: 1 });
  const answer = await api.ask("GET", "/v1/kv/carts");
  expect(answer.status).toBe(503);
  expect(answer.json()).toMatchObject({ type: "urn:kvorum:quorum-not-met", needed: 2, received: 1 });
});

test("the cluster and the ring are returned as the node sees them", async () => {
  expect((await api.ask("GET", "/v1/cluster")).json()).toEqual(clusterView);
  expect((await api.ask("GET", "/v1/ring")).json()).toEqual(api.node.ringView());
});

test("hot keys are those that clients asked for, of every member that answers; an invalid report counts as none", async () => {
  for (let i = 0; i < 3; i++) await api.ask("GET", "/v1/kv/b/hot%2Fkey");
  const { members, unreached } = (await api.ask("GET", "/v1/hot-keys")).json() as {
    members: { node: string; keys: { bucket: string; key: string }[] }[];
    unreached: string[];
  };
  expect(members.map(({ node }) => node)).toEqual(["n1", "n2"]);
  expect(members[0]?.keys[0]).toMatchObject({ bucket: "b", key: "hot/key" });
  expect(unreached).toEqual([]);
  const { source } = api.node.apiReports;
  api.node.apiReports.source = () => '{"requests":"many"}';
  expect((await api.ask("GET", "/v1/hot-keys")).json()).toEqual({ members: [], unreached: ["n1"] });
  api.node.apiReports.source = source;
});

test("ring and explain decode the key exactly", async () => {
  await api.ask("GET", "/v1/ring?bucket=b&key=a%2Fb+c%2B");
  await api.ask("GET", "/v1/kv/b/a%2Fb%2Fexplain/explain");
  expect(api.node.explained).toEqual(["b/a/b c+", "b/a/b/explain"]);
});

test("POST asks a member to leave; DELETE removes one that is down, or any with force=true", async () => {
  const left = await api.ask("POST", "/v1/cluster/members/n1/leave");
  expect(left.status).toBe(202);
  expect(documents.Change.strict().safeParse(left.json()).error).toBeUndefined();
  const stays = await api.ask("DELETE", "/v1/cluster/members/n1/leave");
  expect([stays.status, documents.Stay.strict().safeParse(stays.json()).error]).toEqual([202, undefined]);
  const refused = await api.ask("DELETE", "/v1/cluster/members/n1");
  expect([refused.status, refused.json()]).toMatchObject([409, { type: "urn:kvorum:member-alive", effect: "none" }]);
  const removed = await api.ask("DELETE", "/v1/cluster/members/n1?force=true");
  expect([removed.status, removed.json()]).toMatchObject([202, { change: "remove", keysBelowN: 7 }]);
  expect(documents.Removal.strict().safeParse(removed.json()).error).toBeUndefined();
  expect((await api.ask("POST", "/v1/cluster/members/nobody/leave")).status).toBe(404);
  expect((await api.ask("DELETE", "/v1/cluster/members/n1?force=perhaps")).status).toBe(400);
});

test.each(["", "?change=join", "?name=n1", "?change=split&name=n1", "?change=join&name=n9&weight=0"])(
  "a plan with invalid parameters is refused: %s",
  async (query) => {
    expect((await api.ask("GET", `/v1/cluster/plan${query}`)).status).toBe(400);
  },
);

test("POST starts a repair and returns 202 with the state that GET then returns", async () => {
  const before = api.node.repairs;
  const answer = await api.ask("POST", "/v1/repair");
  expect(answer.status).toBe(202);
  expect(api.node.repairs).toBe(before + 1);
  expect(answer.json()).toMatchObject({ running: true, finishedAt: null });
  expect((await api.ask("GET", "/v1/repair")).json()).toEqual(answer.json());
  expect((await api.ask("POST", "/v1/repair?now=1")).status).toBe(400);
});
