/** Patches and change records whose work is done elsewhere, while other things happen to their key (I511, I512). */
import { describe, expect, it } from "vitest";
import { computedHere, NOT_COMPUTED } from "../../src/base/computation.js";
import type { Outcome } from "../../src/base/failure.js";
import type { Offload } from "../../src/base/primitives.js";
import { mergeVersions } from "../../src/merging/read/merge.js";
import type { PutCommand, PutDone } from "../../src/wire/messages.js";
import { testPrimitives } from "../primitives.js";
import { TestCluster } from "./cluster.js";
import { AS_PATCH, codeOf, INCREMENT, tag, valueOf } from "./consensus/register-cluster.js";

/** It is indented, so a patch must parse all of it. */
const LARGE = JSON.stringify({ pad: "x".repeat(70_000), n: 0 }, undefined, 2);
const JSON_TYPE = { contentType: "application/json" };

function setUp(consistency: "consistent" | "available", members = 4, limits = {}) {
  const worker = { takesMs: 20, runs: 0, throws: false };
  const offload: Offload = (computation, input, done) => {
    worker.runs++;
    const run: typeof computation.run = worker.throws ? () => JSON.parse("") : computation.run.bind(computation);
    let cancel = cluster.timeline.after(worker.takesMs, () =>
      done(computedHere(testPrimitives, { ...computation, run }, input)),
    );
    return () => {
      cancel();
      cancel = cluster.timeline.after(0, () => done({ ok: false, failure: NOT_COMPUTED }));
    };
  };
  const cluster = TestCluster.of(members, 1, limits, { primitives: { ...testPrimitives, offload } });
  const settings = consistency === "consistent" ? { consistency } : { merge: { "/n": "sum" } as const };
  cluster.wait((done) => cluster.node("n1").setBucketConfig("b", settings, done));
  cluster.timeline.run(1_000);
  const { id } = cluster.node("n1").keyOf("b", "k");
  const together = (...writes: (readonly [string, string, Partial<PutCommand>])[]): Outcome<PutDone>[] => {
    const outcomes: Outcome<PutDone>[] = [];
    for (const [node, text, more] of writes)
      cluster.begin(node, "k", text, (outcome) => outcomes.push(outcome), { id, ...more });
    cluster.timeline.until(() => outcomes.length === writes.length, 10_000, "all answers");
    return outcomes;
  };
  const put = (text: string, more: Partial<PutCommand> = JSON_TYPE) => cluster.put("n1", "k", text, { id, ...more });
  const increment = () => JSON.parse(cluster.text(valueOf(put(INCREMENT, AS_PATCH)).value as Uint8Array));
  return { cluster, worker, together, put, increment };
}

describe.each(["consistent", "available"] as const)("a large %s value", (consistency) => {
  it("counts each increment once, through all members and with retries", () => {
    const { worker, together, put, increment } = setUp(consistency);
    put(LARGE);
    const all = (age?: number) =>
      Array.from(
        { length: 8 },
        (_, n) => [`n${1 + (n % 4)}`, INCREMENT, { ...AS_PATCH, operation: tag(n, age) }] as const,
      );
    expect(together(...all()).map(codeOf)).toEqual(Array(8).fill("ok"));
    expect(worker.runs).toBeGreaterThanOrEqual(8);
    together(...all(1_000));
    expect(increment().n).toBe(9);
  });

  it("does not come back if it expires during the work", () => {
    const { worker, put, increment } = setUp(consistency, 1);
    put(LARGE, { ...JSON_TYPE, ttlSeconds: 1 });
    worker.takesMs = 1_500;
    expect(increment()).toEqual({ n: 1 });
  });

  it.each([{ throws: true }, { takesMs: 2_500 }])("is unchanged and free after work that %j", (fault) => {
    const { worker, put, increment } = setUp(consistency, 1);
    put(LARGE);
    Object.assign(worker, fault);
    expect(put(INCREMENT, AS_PATCH)).toMatchObject({ failure: { effect: "none" } });
    Object.assign(worker, { throws: false, takesMs: 1 });
    expect(increment().n).toBe(1);
  });
});

it("a small change of a large compact value needs no worker", () => {
  const { worker, put, increment } = setUp("available");
  put(JSON.stringify(JSON.parse(LARGE)));
  expect([increment().n, worker.runs]).toEqual([1, 0]);
});

it("a put that replaces large siblings gets its record from elsewhere, or goes on without one", () => {
  const { cluster, worker, put } = setUp("available", 1);
  const recordAfter = (takesMs: number) => {
    worker.takesMs = takesMs;
    for (const text of [LARGE, '{"a":1}']) put(text);
    valueOf(put('{"a":2}', { ...JSON_TYPE, context: valueOf(cluster.get("n1", "k")).context }));
    return cluster.stateOf(cluster.get("n1", "k")).siblings.map(({ changes }) => changes !== undefined);
  };
  expect([recordAfter(20), recordAfter(60_000), worker.runs]).toEqual([[true], [false], 2]);
});

it.each<[string, Partial<PutCommand>]>([
  ["a put", {}],
  ["a put of a document", { document: { action: "put" } }],
])("%s finds the large value that it had read, after more writes than the memory has room for (I627)", (_, more) => {
  const { cluster, worker, put } = setUp("available", 1, { recentStatesBytesMax: 100_000 });
  const write = (value: object, context: Uint8Array, how = {}) =>
    valueOf(put(JSON.stringify(value), { ...JSON_TYPE, context, ...how })).context;
  const pad = "x".repeat(140_000);
  const stale = write({ a: 0, b: 0, pad }, new Uint8Array());
  for (let a = 1, context = stale; a <= 200; a++) context = write({ a, b: 0, pad }, context);
  write({ a: 0, b: 1 }, stale, more);
  const { siblings } = cluster.stateOf(cluster.get("n1", "k"));
  expect([mergeVersions(siblings, {}, testPrimitives).value, worker.runs]).toEqual([{ a: 200, b: 1 }, 201]);
});

it("a put keeps the change record that its client has sent, also on a node that has a worker", () => {
  const { cluster, put } = setUp("available", 3);
  const { context } = valueOf(put('{"n":0}', { ...JSON_TYPE, w: "all" }));
  // The second put becomes a sibling of the first, and so does not take the fast path.
  const records = [Uint8Array.of(1), Uint8Array.of(2)];
  for (const changes of records) valueOf(put('{"n":1}', { ...JSON_TYPE, context, changes }));
  expect(cluster.stateOf(cluster.get("n1", "k")).siblings.map(({ changes }) => changes)).toEqual(records);
});
