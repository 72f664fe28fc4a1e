// tier: more
/** Merging and patching through plain HTTP and the command line, on three real nodes. */
import { randomUUID } from "node:crypto";
import { connect, type Kvorum } from "@kvorum/client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { count } from "../packages/core/test/counts.js";
import { useCluster } from "./support/cluster.js";
import { expectProblem } from "./support/expect-problem.js";
import { contextOf, ENVELOPE, jsonOf, kv, type Headers, type Http, type Reply } from "./support/http.js";
import { mergeCases, typedEntrance, type Entrance } from "./support/merge-cases.js";
import { kvorum } from "./support/program.js";
import { seedOf } from "./support/seeds.js";

const MERGE_PATCH = { "content-type": "application/merge-patch+json" };
const OWN_PATCH = { "content-type": "application/vnd.kvorum.patch+json" };
const JSON_TYPE = { "content-type": "application/json" };

const cluster = useCluster({ flags: ["--value-bytes-max", "4096"] });
const http = (index = 0): Http => cluster().node(index).http;
let client: Kvorum;
beforeAll(async () => void (client = await connect(seedOf(cluster().node(0)))));
afterAll(() => client.close());

const configure = (bucket: string, settings: object): Promise<Reply> =>
  http().put(`/v1/buckets/${bucket}`, JSON.stringify(settings));
const patch = (target: string, body: string, headers: Headers = MERGE_PATCH, index = 0): Promise<Reply> =>
  http(index).send("PATCH", target, headers, body);
const said = ({ status, body }: Reply): string => `${status} ${body.toString()}`;

/** Writes `base`, and then each of `sides` in its place. */
async function fork(target: string, base: string, ...sides: string[]): Promise<void> {
  const context = contextOf(await http().put(`${target}?w=all`, base, JSON_TYPE));
  for (const side of sides) await http().put(`${target}?w=all`, side, { ...JSON_TYPE, "kvorum-context": context });
}

/** Each request goes to the next node. */
function putting(bucket: string): Entrance {
  const target = `${kv(bucket, "k")}?w=all`;
  let turn = 0;
  const next = (): Http => http(turn++ % 3);
  return {
    configure: async (settings) => expect((await configure(bucket, settings)).status).toBe(200),
    read: async () => contextOf(await next().get(target)),
    put: async (value, context) =>
      contextOf(
        await next().put(target, JSON.stringify(value), {
          ...JSON_TYPE,
          ...(typeof context === "string" && { "kvorum-context": context }),
        }),
      ),
    delete: (context) => next().delete(target, { "kvorum-context": context }),
  };
}

/** A patch changes what stands now, so it takes the place of each write that has seen all of that. */
function patching(bucket: string): Entrance {
  const target = `${kv(bucket, "k")}?w=all`;
  const plain = putting(bucket);
  const put: Entrance["put"] = async (value, context) => {
    const now = await http().get(`${target}&siblings=merge`);
    const isCurrent = context === null ? now.status === 404 : now.headers["kvorum-context"] === context;
    // The empty context says that the writer has found nothing. Without one, it would mean to replace the patched value.
    if (now.status === 300 || !isCurrent) return plain.put(value, context ?? "");
    const removed = Object.keys(now.status === 200 ? jsonOf<object>(now) : {}).map((name) => [name, null]);
    return contextOf(await patch(target, JSON.stringify({ ...Object.fromEntries(removed), ...(value as object) })));
  };
  return { ...plain, put };
}

describe.each([
  ["PUT", putting],
  ["PATCH", patching],
])("siblings that were written with %s", (_, entrance) => {
  // The thousand writes of that history are all the typed client's, whose own test plays it in every run.
  const cases = mergeCases.filter(({ name }) => count(0, 1) === 1 || !name.startsWith("a typed writer"));

  it.each(cases)("$name", async ({ play, result }) => {
    const bucket = randomUUID();
    await play({ by: entrance(bucket), typed: typedEntrance(client, bucket, "k") });
    const read = await http(1).get(`${kv(bucket, "k")}?siblings=merge&r=all`);
    const patched = await patch(`${kv(bucket, "k")}?r=all`, '{"seen":true}', MERGE_PATCH, 2);
    if (result === "deleted") {
      expect([read.status, said(patched)]).toEqual([404, '200 {"seen":true}']);
    } else if ("value" in result) {
      expect([read.status, jsonOf(read)]).toEqual([200, result.value]);
      expect(jsonOf(patched)).toEqual({ ...(result.value as object), seen: true });
      expect((await http().get(`${kv(bucket, "k")}?r=all`)).status).toBe(200);
    } else {
      const { paths } = jsonOf<{ paths: { path: string; kind: string }[] }>(read);
      expect([read.status, Object.fromEntries(paths.map(({ path, kind }) => [path, kind]))]).toEqual([
        300,
        result.open,
      ]);
      expectProblem(patched, 409, "siblings", "none");
      expect(contextOf(await http().get(`${kv(bucket, "k")}?r=all`))).toBe(contextOf(read));
    }
  });
});

describe("?siblings=merge", () => {
  it("answers with the context of all siblings, also to HEAD, and writes nothing", async () => {
    const target = kv("read", "clean");
    await fork(target, '{"id":9007199254740993}', '{"id":9007199254740993,"a":1}', '{"id":9007199254740993,"b":1.50}');
    const merged = await http().get(`${target}?siblings=merge`);
    expect(said(merged)).toMatch(/^200 \{"id":9007199254740993,("a":1,"b":1.50|"b":1.50,"a":1)\}$/);
    expect(merged.headers).toMatchObject({ ...JSON_TYPE, "kvorum-siblings": "2" });
    expect((await http().send("HEAD", `${target}?siblings=merge`)).status).toBe(200);
    const plain = await http().get(target);
    expect([plain.status, contextOf(plain)]).toEqual([300, contextOf(merged)]);
    expect(jsonOf(await http().get(`${target}?siblings=merge`, { accept: ENVELOPE }))).toMatchObject({ paths: [] });
  });

  it("tells what is open, what was merged, and who changed what", async () => {
    const target = kv("read", "open");
    await fork(target, '{"status":"new"}', '{"status":"paid"}', '{"status":"lost","note":"gift"}');
    const read = await http().get(`${target}?siblings=merge`);
    expect(read.status).toBe(300);
    const candidates = [
      { value: "paid", siblings: [0] },
      { value: "lost", siblings: [1] },
    ];
    expect(jsonOf(read)).toMatchObject({
      merged: { note: "gift" },
      paths: [{ path: "/status", kind: "conflict", ancestor: { value: "new" }, candidates }],
      ancestor: { value: { status: "new" } },
      siblings: [{ changed: ["/status"] }, { changed: expect.arrayContaining(["/status", "/note"]) }],
    });
  });

  it("leaves the whole value open if it is bytes", async () => {
    const target = kv("read", "bytes");
    for (const byte of [254, 255]) await http().put(target, Uint8Array.of(byte));
    expect(jsonOf(await http().get(`${target}?siblings=merge`))).toMatchObject({ merged: null, paths: [{ path: "" }] });
  });
});

describe("PATCH", () => {
  beforeAll(() => configure("shop", { merge: { "/stock": "sum", "/tags": "set" } }));

  it("counts and changes sets, from nothing, and answers with a context for the new value", async () => {
    const target = kv("shop", "pen");
    const first = await patch(target, '{"increment":{"/stock":0.1},"add":{"/tags":["a","b"]}}', OWN_PATCH);
    expect(said(first)).toBe('200 {"stock":0.1,"tags":["a","b"]}');
    const second = await patch(target, '{"increment":{"/stock":0.2},"remove":{"/tags":["a"]}}', OWN_PATCH, 1);
    expect(said(second)).toBe('200 {"stock":0.3,"tags":["b"]}');
    await http().put(target, "{}", { ...JSON_TYPE, "kvorum-context": contextOf(second) });
    expect(said(await http().get(target))).toBe("200 {}");
  });

  it("takes effect once under its idempotency key, through any node, and refuses another patch under it", async () => {
    const target = kv("shop", "ink");
    const headers = { ...OWN_PATCH, "idempotency-key": randomUUID() };
    for (const index of [0, 0, 1, 2])
      expect(said(await patch(target, '{"increment":{"/stock":5}}', headers, index))).toBe('200 {"stock":5}');
    for (const index of [0, 1])
      expectProblem(
        await patch(target, '{"increment":{"/stock":6}}', headers, index),
        422,
        "idempotency-mismatch",
        "none",
      );
  });

  it.each<[string, Headers, number, string]>([
    ['{"a":1}', JSON_TYPE, 415, "unsupported-media-type"],
    ['{"a":', MERGE_PATCH, 400, "bad-parameter"],
    ["", MERGE_PATCH, 400, "bad-parameter"],
    ['{"a":1}', { ...MERGE_PATCH, "kvorum-context": "AAAA" }, 400, "bad-parameter"],
    ['{"a":1}', { ...MERGE_PATCH, "if-none-match": "*" }, 400, "bad-parameter"],
    ['{"increment":{"/other":1}}', OWN_PATCH, 400, "bad-parameter"],
    ['{"tags":"none"}', MERGE_PATCH, 422, "bad-value"],
    [`{"long":"${"x".repeat(4_080)}"}`, MERGE_PATCH, 413, "too-large"],
  ])("that is refused changes nothing: %#", async (body, headers, status, name) => {
    const target = kv("shop", randomUUID());
    const context = contextOf(await http().put(target, '{"stock":1,"tags":[]}', JSON_TYPE));
    const refused = await patch(target, body, headers);
    expectProblem(refused, status, name, "none");
    expect(contextOf(await http().get(target))).toBe(context);
  });

  it("is counted under its own name", async () => {
    expect((await http().get("/metrics")).body.toString()).toContain('kvorum_requests_total{op="patch",result="ok"}');
  });
});

it("a bucket takes rules, refuses wrong ones, and forgets them", async () => {
  const merge = { "/lines": { by: "sku" }, "/lines/*/qty": "max" };
  expect(jsonOf(await configure("rules", { merge, changes: "values" }))).toMatchObject({ merge, changes: "values" });
  for (const wrong of [{ stock: "sum" }, { "/stock": "add" }, ["/stock"]])
    expectProblem(await configure("rules", { merge: wrong }), 400, "bad-parameter", "none");
  expect(await http(2).json("/v1/buckets/rules")).toMatchObject({ merge });
  expect(jsonOf(await configure("rules", { merge: null }))).not.toHaveProperty("merge");
});

it("the command line sets rules, patches, and reads merged", async () => {
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout } = await kvorum([...args, "--url", http().url]);
    return `${code} ${stdout.toString().trim()}`;
  };
  await configure("cli", { merge: { "/old": "max", "/kept": "min" } });
  await run("bucket", "cli", "--merge", "/stock=sum", "--merge", "/lines=by:sku", "--merge", "/old=none");
  const { merge } = await http().json<{ merge: object }>("/v1/buckets/cli");
  expect(merge).toEqual({ "/kept": "min", "/stock": "sum", "/lines": { by: "sku" } });
  await fork(kv("cli", "k"), '{"stock":10}', '{"stock":9}', '{"stock":7}');
  expect(await run("get", "cli", "k", "--merge")).toBe('0 {"stock":6}');
  expect(await run("patch", "cli", "k", '{"increment":{"/stock":-1}}')).toBe('0 {"stock":5}');
  await fork(kv("cli", "open"), '{"a":1}', '{"a":2}', '{"a":3}');
  expect(await run("get", "cli", "open", "--merge", "--json")).toMatch(/^4 .*"path":"\/a"/);
  expect(await run("patch", "cli", "open", '{"b":1}')).toBe("4 ");
});
