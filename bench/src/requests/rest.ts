/** The largest requests of the REST API and of the client. */
import { json } from "@kvorum/client";
import { send, type Answer, type RequestCase, type Target } from "./case.js";
import {
  controls,
  deep,
  dense,
  disjoint,
  filled,
  keyed,
  longNumbers,
  nested,
  numbers,
  set,
  text,
  wide,
  type Shape,
} from "./shapes.js";

const MB = 1_000_000;
const AVAILABLE = { merge: { "/tags": "set", "/l/*/n": "sum" } };
const CONSISTENT = { consistency: "consistent" };

type Step = () => Promise<Answer>;

/** The bucket of one run. */
class Bucket {
  constructor(readonly target: Target) {}

  /** `path` has `@` for the bucket's name. */
  step(method: string, path: string, sent?: string | object, headers: Record<string, string> = {}): Step {
    const body = sent === undefined ? null : Buffer.from(typeof sent === "string" ? sent : JSON.stringify(sent));
    // What curl sends by default. The node then looks whether a value is JSON.
    const type = "application/x-www-form-urlencoded";
    return () =>
      send(this.#url(path), { method, body, headers: { "Content-Type": type, "User-Agent": "curl/8", ...headers } });
  }

  async must(...request: Parameters<Bucket["step"]>): Promise<void> {
    const { status } = await this.step(...request)();
    if (status >= 300) throw new Error(`${request[0]} ${request[1]} was answered with ${status}`);
  }

  async context(key = "k"): Promise<string> {
    return (
      (await fetch(this.#url(`kv/@/${key}?siblings=newest`), { method: "HEAD" })).headers.get("kvorum-context") ?? ""
    );
  }

  async siblings(count: number, shape: Shape, bytes: number, key = "k"): Promise<void> {
    for (let n = 1; n <= count; n++) await this.must("PUT", `kv/@/${key}`, shape(bytes, n));
  }

  patch(body: string): Step {
    const type = /^\{"(add|increment)"/.test(body) ? "vnd.kvorum.patch" : "merge-patch";
    return this.step("PATCH", "kv/@/k", body, { "Content-Type": `application/${type}+json` });
  }

  puts(count: number, value: string): object[] {
    return Array.from({ length: count }, (_, at) => ({ op: "put", bucket: this.target.name, key: `k${at}`, value }));
  }

  #url(path: string): string {
    return `${this.target.url}/v1/${path.replace("@", this.target.name)}`;
  }
}

/** `bytes`: what stands for the largest value in this run. */
function request(
  title: string,
  status: number,
  prepare: (bucket: Bucket, bytes: number) => Step | Promise<Step>,
  settings: object = AVAILABLE,
): RequestCase {
  return {
    title,
    status,
    async prepare(target, share) {
      const bucket = new Bucket(target);
      await bucket.must("PUT", "buckets/@", settings);
      return prepare(bucket, share * MB);
    },
  };
}

function patches(title: string, status: number, of: (bytes: number) => [value: string, patch: string]): RequestCase[] {
  const prepare = async (bucket: Bucket, bytes: number): Promise<Step> => {
    const [value, patch] = of(bytes);
    await bucket.must("PUT", "kv/@/k", value);
    return bucket.patch(patch);
  };
  return [
    request(`patch, consistent: ${title}`, status, prepare, CONSISTENT),
    request(`patch, available: ${title}`, status, prepare),
  ];
}

const onConflict = {
  read: (bucket) => bucket.step("GET", "kv/@/k"),
  list: (bucket) => bucket.step("GET", "kv/@?values=true"),
  view: (bucket) => bucket.step("GET", "conflicts/@/k"),
  merge: (bucket) => bucket.step("GET", "kv/@/k?siblings=merge"),
  patch: (bucket) => bucket.patch('{"z":1}'),
  put: async (bucket) => bucket.step("PUT", "kv/@/k", "{}", { "Kvorum-Context": await bucket.context() }),
  resolve: async (bucket) =>
    bucket.step("POST", "conflicts/@/k/resolve", { context: await bucket.context(), merge: "prefer-newest" }),
} satisfies Record<string, (bucket: Bucket) => Step | Promise<Step>>;

/** `part`: of the largest value, for each sibling. */
function conflicts(
  title: string,
  [count, shape, part = 1]: [number, Shape, number?],
  statuses: Partial<Record<keyof typeof onConflict, number>>,
): RequestCase[] {
  return Object.entries(statuses).map(([name, status]) =>
    request(`${name}: ${count} siblings, ${title}`, status, async (bucket, bytes) => {
      await bucket.siblings(count, shape, part * bytes);
      return onConflict[name as keyof typeof onConflict](bucket);
    }),
  );
}

export const restCases: readonly RequestCase[] = [
  request("put: lists in lists, without a type", 204, (b, bytes) =>
    b.step("PUT", "kv/@/k", "[".repeat(bytes / 2) + "]".repeat(bytes / 2)),
  ),
  request("batch: a huge map", 400, (b, bytes) => b.step("POST", "batch", dense(16 * bytes, 1))),
  request("batch: lists in lists", 400, (b, bytes) =>
    b.step("POST", "batch", "[".repeat(8 * bytes) + "]".repeat(8 * bytes)),
  ),
  request("batch: 13 wide values", 200, (b, bytes) =>
    b.step("POST", "batch", { operations: b.puts(13, dense(bytes, 1)) }),
  ),
  request("batch: 50 puts with change records", 200, async (b, bytes) => {
    await b.must("POST", "batch", { operations: b.puts(50, wide(bytes / 16, 1)) });
    const puts = b
      .puts(50, wide(bytes / 16, 2))
      .map(async (put, at) => ({ ...put, context: await b.context(`k${at}`) }));
    return b.step("POST", "batch", { operations: await Promise.all(puts) });
  }),
  request("batch: 16 reads of control characters", 200, async (b, bytes) => {
    await b.siblings(1, controls, bytes);
    return b.step("POST", "batch", {
      operations: Array.from({ length: 16 }, () => ({ op: "get", bucket: b.target.name, key: "k" })),
    });
  }),
  request(
    "transaction: 4 wide values",
    200,
    (b, bytes) => b.step("POST", "transactions", { operations: b.puts(4, dense(bytes, 1)) }),
    CONSISTENT,
  ),
  ...patches("indented beyond the limit", 413, (bytes) => ['{\n        "a": 1\n}', nested(250, numbers(bytes, 1))]),
  ...patches("wide", 200, (bytes) => [wide(bytes, 1), wide(bytes, 2)]),
  ...patches("deep", 200, (bytes) => [deep(bytes, 1), deep(bytes, 2)]),
  ...patches("long numbers", 200, (bytes) => [longNumbers(bytes, 1), longNumbers(bytes, 2)]),
  ...patches("counters in a list", 200, (bytes) => [
    keyed(bytes, 1),
    `{"increment":{${filled(0.8 * bytes, (at) => `"/l/id=${at}/n":1`)}}}`,
  ]),
  ...patches("a set", 200, (bytes) => [set(bytes / 2, 1), `{"add":${set(bytes / 2, 2).replace("tags", "/tags")}}`]),
  request("patch by the client: one field of a wide value", 200, async (b, bytes) => {
    await b.siblings(1, dense, bytes);
    const bucket = b.target.kv.bucket(b.target.name, { codec: json<{ z: number }>() });
    return () => bucket.patch("k", { z: 1 }, { timeout: 60_000 }).then(() => ({ status: 200, bytes }));
  }),
  ...conflicts("wide", [2, wide], { view: 200, merge: 300, resolve: 200, patch: 409 }),
  ...conflicts("deep", [2, deep], { view: 200 }),
  ...conflicts("lists with ids", [2, keyed], { merge: 200 }),
  ...conflicts("sets", [2, set], { merge: 200 }),
  ...conflicts("long numbers", [2, longNumbers], { view: 200 }),
  ...conflicts("texts", [3, text], { view: 200 }),
  ...conflicts("long lists", [9, numbers], { view: 200 }),
  ...conflicts("control characters", [9, controls], { read: 300, list: 200 }),
  ...conflicts("wide", [256, wide, 1 / 32], { view: 200 }),
  ...conflicts("1 kB of other fields each", [256, disjoint, 1 / 1000], { put: 204 }),
  request("previews: 100 values", 200, async (b, bytes) => {
    await b.siblings(1, wide, bytes);
    return b.step("POST", "buckets/@/previews", { keys: Array.from({ length: 100 }, () => "k") });
  }),
  request(
    "history: overwritten values",
    200,
    async (b, bytes) => {
      await b.siblings(8, controls, bytes);
      return b.step("GET", "kv/@/k/history");
    },
    { conflicts: "lww" },
  ),
  request("rule: 20 conflicts", 200, async (b, bytes) => {
    for (let at = 0; at < 20; at++) await b.siblings(2, controls, bytes, `k${at}`);
    return b.step("POST", "resolutions", { rule: "newest", bucket: b.target.name, dryRun: true });
  }),
];
