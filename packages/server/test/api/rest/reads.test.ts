/** GET and HEAD on a key: every status, header and byte of the answers. */
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { fail, ok } from "@kvorum/core";
import { envelope } from "../../../src/api/rest/keys/schemas.js";
import { nothing } from "./fake-node.js";
import { gotOf, gotTombstone, serveRest } from "./harness.js";
import type { Harness } from "./harness.js";

const ENVELOPE = "application/vnd.kvorum+json";
const CONTEXT = Buffer.from([251, 239, 190, 0]).toString("base64url");
const lines: { readonly event: string; readonly about: Readonly<Record<string, unknown>> }[] = [];
let api: Harness;

beforeAll(async () => {
  api = await serveRest({}, 0, { log: (_, event, about = {}) => void lines.push({ event, about }) });
});
afterAll(() => api.api.close());
beforeEach(() => {
  api.node.got = ok(nothing);
  api.node.gets.length = 0;
});

test("a key with one value: 200 with its bytes, content type, context and the number of siblings", async () => {
  const value = Uint8Array.from({ length: 256 }, (_, at) => at);
  api.node.got = ok(gotOf({ value, contentType: "image/x-odd; Charset=Odd" }));
  const answer = await api.ask("GET", "/v1/kv/carts/alice");
  expect(answer.status).toBe(200);
  expect(answer.body).toEqual(Buffer.from(value));
  expect(answer.headers).toMatchObject({
    "content-type": "image/x-odd; Charset=Odd",
    "content-length": "256",
    "kvorum-context": CONTEXT,
    "kvorum-siblings": "1",
    "cache-control": "no-store",
  });
  expect(api.node.lastId).toBe("carts/alice");
});

test.each(["application/json", "text/html", "foo", "text/plain", "application/problem+json"])(
  "the content type is returned unchanged: %s",
  async (contentType) => {
    api.node.got = ok(gotOf({ value: "{}", contentType }));
    expect((await api.ask("GET", "/v1/kv/b/k")).headers["content-type"]).toBe(contentType);
  },
);

test.each(["", "with\r\nSet-Cookie: a line", "snow☃"])(
  "a content type that is not valid in a header is replaced by application/octet-stream: %j",
  async (contentType) => {
    api.node.got = ok(gotOf({ value: "x", contentType }));
    const answer = await api.ask("GET", "/v1/kv/b/k");
    expect(answer.status).toBe(200);
    expect(answer.headers["content-type"]).toBe("application/octet-stream");
    expect(answer.headers["set-cookie"]).toBeUndefined();
  },
);

test("a value of type text/html cannot run scripts as a page of the node", async () => {
  api.node.got = ok(gotOf({ value: "<script>", contentType: "text/html" }));
  expect((await api.ask("GET", "/v1/kv/b/k")).headers).toMatchObject({
    "x-content-type-options": "nosniff",
    "content-security-policy": "sandbox",
  });
});

test("a key with siblings: 300 with the envelope, which lists them by their dots", async () => {
  api.node.got = ok(gotOf({ value: "red" }, { value: "blue", contentType: "text/x" }));
  const answer = await api.ask("GET", "/v1/kv/carts/alice");
  expect(answer.status).toBe(300);
  expect(answer.headers).toMatchObject({
    "content-type": ENVELOPE,
    "kvorum-siblings": "2",
    "kvorum-context": CONTEXT,
    "content-length": String(answer.body.length),
  });
  expect(answer.json()).toEqual({
    bucket: "carts",
    key: "alice",
    context: CONTEXT,
    siblings: [
      {
        value: "red",
        encoding: "utf8",
        contentType: "text/plain",
        dot: "000000000001.1.1:1",
        timestamp: 1_700_000_000_000,
        clock: { "000000000001.1.1": 1 },
        origin: { node: "n1", fallback: false, context: false },
      },
      {
        value: "blue",
        encoding: "utf8",
        contentType: "text/x",
        dot: "000000000002.1.1:1",
        timestamp: 1_700_000_000_001,
        clock: { "000000000002.1.1": 1 },
        origin: { node: "n2", fallback: false, context: false },
      },
    ],
    quorum: { needed: 2, received: 2, fallbacks: 0 },
  });
  expect(envelope.strict().safeParse(answer.json()).success).toBe(true);
});

test.each([
  [Buffer.from("plain"), "utf8"],
  [Buffer.from("\uFEFFa byte order mark stays"), "utf8"],
  [Buffer.from("snow ☃ \u0000 \u2028 \u{1F600}"), "utf8"],
  [Buffer.alloc(0), "utf8"],
  [Buffer.from([0xff, 0xfe]), "base64"],
  [Buffer.from([0xed, 0xa0, 0x80]), "base64"],
  [Buffer.from([0xc0, 0x80]), "base64"],
] as const)("the envelope contains the exact bytes of a value: %j as %s", async (value, encoding) => {
  api.node.got = ok(gotOf({ value }));
  const answer = await api.ask("GET", "/v1/kv/b/k", { headers: { accept: ENVELOPE } });
  const [sibling] = answer.json()["siblings"] as { value: string; encoding: BufferEncoding }[];
  expect(sibling?.encoding).toBe(encoding);
  expect(Buffer.from(sibling?.value as string, sibling?.encoding)).toEqual(value);
});

test.each([ENVELOPE, `text/html, ${ENVELOPE}; q=0.5`, "Application/VND.kvorum+json"])(
  "with Accept: %s the answer is the envelope with status 200, also for one value",
  async (accept) => {
    api.node.got = ok(gotOf({ value: "one" }));
    const answer = await api.ask("GET", "/v1/kv/b/k", { headers: { accept } });
    expect(answer.status).toBe(200);
    expect(answer.headers["content-type"]).toBe(ENVELOPE);
    expect(answer.headers["kvorum-siblings"]).toBe("1");
    api.node.got = ok(gotOf({ value: "one" }, { value: "two" }));
    expect((await api.ask("GET", "/v1/kv/b/k", { headers: { accept } })).status).toBe(200);
  },
);

test.each(["*/*", "application/json", `${ENVELOPE};q=0`, "application/vnd.kvorum+jsonx"])(
  "with Accept: %s a single value is returned as it is",
  async (accept) => {
    api.node.got = ok(gotOf({ value: "one" }));
    expect((await api.ask("GET", "/v1/kv/b/k", { headers: { accept } })).body.toString()).toBe("one");
  },
);

test("a key that never existed: 404 with the context of nothing", async () => {
  const answer = await api.ask("GET", "/v1/kv/b/k");
  expect(answer.status).toBe(404);
  expect(answer.headers["content-type"]).toBe("application/problem+json");
  expect(answer.headers["kvorum-context"]).toBe("CQ");
  expect(answer.headers["kvorum-siblings"]).toBeUndefined();
  expect(answer.json()).toMatchObject({ type: "urn:kvorum:not-found", status: 404 });
  expect(answer.json()).not.toHaveProperty("effect");
});

test("a deleted key: 404 with a context", async () => {
  api.node.got = ok(gotTombstone());
  const answer = await api.ask("GET", "/v1/kv/b/k");
  expect(answer.status).toBe(404);
  expect(answer.headers["kvorum-context"]).toBe(CONTEXT);
});

test("a missing key with Accept: envelope: 404 with an empty list", async () => {
  const answer = await api.ask("GET", "/v1/kv/b/k", { headers: { accept: ENVELOPE } });
  expect(answer.status).toBe(404);
  expect(answer.headers["content-type"]).toBe(ENVELOPE);
  expect(answer.json()).toMatchObject({ bucket: "b", key: "k", context: "CQ", siblings: [] });
  api.node.got = ok(gotTombstone());
  expect((await api.ask("GET", "/v1/kv/b/k", { headers: { accept: ENVELOPE } })).json()["context"]).toBe(CONTEXT);
});

test.each([
  ["a value", gotOf({ value: "four" })],
  ["siblings", gotOf({ value: "a" }, { value: "b" })],
  ["nothing", nothing],
])("HEAD returns the headers of GET without a body: %s", async (_what, got) => {
  api.node.got = ok(got);
  const get = await api.ask("GET", "/v1/kv/b/k");
  const head = await api.ask("HEAD", "/v1/kv/b/k");
  expect(head.status).toBe(get.status);
  expect(head.body.length).toBe(0);
  expect({ ...head.headers, date: "" }).toEqual({ ...get.headers, date: "" });
  expect(head.headers["content-length"]).toBe(String(get.body.length));
});

test("the answer has the number of fallbacks that counted, if there were any", async () => {
  api.node.got = ok({ ...gotOf({ value: "x" }), fallbacks: 1 });
  expect((await api.ask("GET", "/v1/kv/b/k")).headers["kvorum-fallbacks"]).toBe("1");
  const answer = await api.ask("GET", "/v1/kv/b/k", { headers: { accept: ENVELOPE } });
  expect(answer.json()["quorum"]).toEqual({ needed: 2, received: 2, fallbacks: 1 });
});

test("r, sloppy, local and timeout are passed to the node", async () => {
  await api.ask("GET", "/v1/kv/b/k");
  expect(api.node.gets.at(-1)).toMatchObject({ timeoutMs: 5000, command: { sloppy: true, local: false, hops: 0 } });
  expect(api.node.gets.at(-1)?.command.r).toBeUndefined();
  await api.ask("GET", "/v1/kv/b/k?r=3&sloppy=false&local=true&timeout=250&w=all");
  expect(api.node.gets.at(-1)).toMatchObject({ timeoutMs: 250, command: { r: 3, sloppy: false, local: true } });
  await api.ask("GET", "/v1/kv/b/k?r=one");
  expect(api.node.gets.at(-1)?.command.r).toBe("one");
});

test("if the quorum is not met: 503 with the numbers of needed and received replies", async () => {
  api.node.got = fail("quorum-not-met", "1 of 2 replicas answered", "unknown", { needed: 2, received: 1 });
  const answer = await api.ask("GET", "/v1/kv/b/k");
  expect(answer.status).toBe(503);
  expect(answer.json()).toMatchObject({ type: "urn:kvorum:quorum-not-met", needed: 2, received: 1 });
  expect(answer.json()).not.toHaveProperty("effect");
});

test("a state that cannot be decoded: 500 with the id of a log entry, and the server continues", async () => {
  api.node.got = ok({ ...nothing, body: Uint8Array.of(99, 1, 2) });
  const problem = (await api.ask("GET", "/v1/kv/b/k")).json();
  expect(problem["type"]).toBe("urn:kvorum:internal");
  const line = lines.find(({ event }) => event === "request failed");
  expect(line?.about).toMatchObject({
    method: "GET",
    url: "/v1/kv/b/k",
    why: expect.stringContaining("at ") as string,
  });
  expect(problem["detail"]).toContain(line?.about["fault"]);
  expect((await api.ask("GET", "/metrics")).body.toString()).toContain('kvorum_faults_total{kind="disk-full"} 3');
  api.node.got = ok(gotOf({ value: "x" }));
  expect((await api.ask("GET", "/v1/kv/b/k")).status).toBe(200);
});

test("siblings=newest answers one value, siblings=refuse a problem, for clients that take 300 for success", async () => {
  api.node.got = ok(gotOf({ value: "a" }, { value: "b" }));
  const newest = await api.ask("GET", "/v1/kv/b/k?siblings=newest");
  expect([newest.status, newest.headers["kvorum-siblings"]]).toEqual([200, "2"]);
  expect(["a", "b"]).toContain(newest.body.toString());
  const refused = await api.ask("GET", "/v1/kv/b/k?siblings=refuse");
  expect([refused.status, refused.json()["type"]]).toEqual([409, "urn:kvorum:siblings"]);
  expect((await api.ask("GET", "/v1/kv/b/k?siblings=all")).status).toBe(300);
  api.node.got = ok(gotOf({ value: "a" }));
  expect((await api.ask("GET", "/v1/kv/b/k?siblings=refuse")).status).toBe(200);
});
