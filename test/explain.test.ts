// tier: more
/**
 * Explained reads, writes and deletes on real processes, over HTTP and through the client: the trace is right when an owner is slow or dead, or a
 * fallback replaces it (I121).
 */
import { connect, text, type Kvorum, type Trace } from "@kvorum/client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { jsonOf, kv, type Reply } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";
import { ownersOf } from "./support/owners.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

useProcesses();

const KEY = "k";
const PAUSE_MS = 300;
const TRIES = 20;
/** A write first, so that the others find a value. */
const operations = ["put", "get", "delete"] as const;
type Operation = (typeof operations)[number];
type Explain = (operation: Operation, all?: boolean) => Promise<Trace>;

const SLOW_MS = 200;
const cluster = useCluster({ count: 4, flags: ["--slow-request", `${SLOW_MS}ms`] });
let client: Kvorum;
let owners: readonly [KvorumNode, KvorumNode, KvorumNode];

beforeAll(async () => {
  owners = (await ownersOf(cluster().nodes, "traces", KEY)) as [KvorumNode, KvorumNode, KvorumNode];
  client = await connect(cluster().nodes.map(({ peer }) => peer));
});
afterAll(() => client?.close());

const traceOf = (reply: Reply): Trace => jsonOf<{ readonly trace: Trace }>(reply).trace;

/** `all`: three owners or fallbacks must answer. */
const apis: Readonly<Record<"HTTP" | "the client", Explain>> = {
  HTTP: async (operation, all = false) => {
    const target = `${kv("traces", KEY)}?explain=true${all ? "&r=all&w=all" : ""}`;
    const [{ http }] = owners;
    if (operation === "put") return traceOf(await http.put(target, "v"));
    return traceOf(await (operation === "get" ? http.get(target) : http.delete(target)));
  },
  "the client": async (operation, all = false) => {
    const traces: Trace[] = [];
    const explain = (trace: Trace): void => void traces.push(trace);
    const bucket = client.bucket("traces", { codec: text() });
    if (operation === "get")
      await bucket.get(KEY, { explain, resolve: (siblings) => siblings[0]?.value ?? "", ...(all && { r: "all" }) });
    else if (operation === "put") await bucket.put(KEY, "v", { explain, ...(all && { w: "all" }) });
    else await bucket.delete(KEY, { explain, ...(all && { w: "all" }) });
    return traces[0] as Trace;
  },
};

const callOf = ({ replicas }: Trace, { name }: KvorumNode): Trace["replicas"][number] | undefined =>
  replicas.findLast(({ node }) => node === name);

it("a trace is in the envelope or a document of its own; an ordinary request has none", async () => {
  const [first] = (await ownersOf(cluster().nodes, "traces", "plain")) as [KvorumNode];
  const target = kv("traces", "plain");
  expect((await first.http.put(target, "v")).status).toBe(204);
  const put = await first.http.put(`${target}?explain=true`, "v");
  expect([put.status, traceOf(put).coordinator]).toEqual([200, first.name]);
  const get = await first.http.get(`${target}?explain=true`);
  expect(jsonOf<object>(get)).toHaveProperty("siblings");
  expect(traceOf(get).replicas.filter(({ counted }) => counted)).toHaveLength(2);
  expect(traceOf(await first.http.delete(`${target}?explain=true`)).replicas).not.toEqual([]);
  const absent = await first.http.get(`${target}?explain=true`);
  expect([absent.status, traceOf(absent).coordinator]).toEqual([404, first.name]);
});

it("every member reports slow requests of all others, with their traces, and the keys that clients request most", async () => {
  const [first, , slow] = owners;
  const other = cluster().nodes.find((node) => node !== first && node !== slow) as KvorumNode;
  process.kill(slow.pid, "SIGSTOP");
  const wake = setTimeout(() => process.kill(slow.pid, "SIGCONT"), 2 * SLOW_MS);
  const reply = await first.http.put(`${kv("traces", KEY)}?w=all&sloppy=false`, "v").finally(() => {
    clearTimeout(wake);
    process.kill(slow.pid, "SIGCONT");
  });
  expect(reply.status).toBe(204);
  await until("the slow request is told of", async () => {
    const { requests } = await other.http.json<{ requests: Record<string, unknown>[] }>("/v1/slow-requests");
    const found = requests.find(({ bucket, operation }) => bucket === "traces" && operation === "put");
    if (found === undefined) return false;
    expect(found).toMatchObject({ node: first.name, key: KEY, door: "http", result: "ok" });
    expect((found["trace"] as Trace).answeredMs).toBeGreaterThanOrEqual(SLOW_MS);
    return true;
  });
  const { stdout } = await kvorum(["hot", "--url", other.http.url]);
  expect(stdout.toString()).toMatch(new RegExp(`^${first.name} +traces/${KEY} `, "m"));
});

describe.each(["HTTP", "the client"] as const)("over %s", (api) => {
  /** Pauses an owner for a moment. If the client has chosen that owner as coordinator, another request is made. */
  async function whileSlow(operation: Operation): Promise<{ readonly trace: Trace; readonly slow: KvorumNode }> {
    const [, , slow] = owners;
    for (let tries = 0; tries < TRIES; tries++) {
      process.kill(slow.pid, "SIGSTOP");
      const wake = setTimeout(() => process.kill(slow.pid, "SIGCONT"), PAUSE_MS);
      const trace = await apis[api](operation).finally(() => {
        clearTimeout(wake);
        process.kill(slow.pid, "SIGCONT");
      });
      if (trace.coordinator !== slow.name) return { trace, slow };
    }
    throw new Error(`the client asks ${slow.name} each time`);
  }

  it.each(operations)("%s: an owner that is slow answers too late to count", async (operation) => {
    const { trace, slow } = await whileSlow(operation);
    const call = callOf(trace, slow);
    expect(call).toMatchObject({ role: "primary", counted: false });
    expect(call?.answeredMs, JSON.stringify(trace)).toBeGreaterThan(trace.answeredMs);
    expect(trace.replicas.filter(({ counted }) => counted).length).toBeGreaterThanOrEqual(2);
  });
});

describe("while an owner is dead", () => {
  beforeAll(async () => {
    const [, , dead] = owners;
    await dead.kill();
    await cluster().sees(dead.name, "down");
  });

  describe.each(["HTTP", "the client"] as const)("over %s", (api) => {
    it.each(operations)("%s: it gives no answer, and a fallback counts in its place", async (operation) => {
      const [, , dead] = owners;
      const trace = await apis[api](operation, true);
      expect(callOf(trace, dead), JSON.stringify(trace)).toMatchObject({ answeredMs: null, counted: false });
      const fallback = trace.replicas.findLast(({ role }) => role === "fallback");
      expect(fallback, JSON.stringify(trace)).toMatchObject({ counted: true });
      if (operation === "get") return;
      expect(fallback).toMatchObject({ asked: "hint", answer: "durable", for: dead.name });
      expect(trace.hints).toEqual([{ for: dead.name, on: fallback?.node }]);
    });
  });
});
