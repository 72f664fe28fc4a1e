/** `explain=true` on a request returns the path that this request took (I121). */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { Trace, TracedCall } from "../../../src/base/trace.js";
import { CURRENT_CONTEXT } from "../../../src/versions/context-token.js";
import { TestCluster } from "../cluster.js";

/** Five members, three of which own the key. `n` is the owner that coordinates, `others` are the two other owners. */
function five(): { cluster: TestCluster; n: string; others: readonly [string, string]; outside: readonly string[] } {
  const cluster = TestCluster.of(5);
  const place = cluster.node("n1").place(cluster.id("b", "k"));
  const [n, ...others] = place.preferenceList as [string, string, string];
  return { cluster, n, others: others as [string, string], outside: place.fallbacks };
}

function traceOf(outcome: Outcome<{ readonly trace?: Trace }>): Trace {
  const trace = outcome.ok ? outcome.value.trace : outcome.failure.trace;
  if (trace === undefined) throw new Error("an explained request has a trace");
  return trace;
}

function answerOf(trace: Trace, node: string): TracedCall | undefined {
  return trace.replicas.findLast((call) => call.node === node);
}

describe("the trace of a request", () => {
  it("names the members that were asked, their answers with times, and which replies counted", () => {
    const { cluster, n, others } = five();
    const put = traceOf(cluster.put(n, "k", "v", { explain: true }));
    expect(put).toMatchObject({ coordinator: n, preferenceList: [n, ...others], repaired: [], hints: [] });
    expect(put.replicas.map(({ node, asked, answer, role }) => [node, asked, answer, role])).toEqual([
      [n, "store", "durable", "primary"],
      ...others.map((name) => [name, "store", "durable", "primary"]),
    ]);
    // W is 2. If the third reply came too late to count, the trace still has it.
    expect(put.replicas.filter(({ counted }) => counted).length).toBeGreaterThanOrEqual(2);
    for (const { askedMs, answeredMs } of put.replicas) expect(answeredMs).toBeGreaterThanOrEqual(askedMs);

    const get = traceOf(cluster.get(n, "k", { explain: true }));
    expect(get.replicas.map(({ node, asked, answer }) => [node, asked, answer])).toEqual([
      [n, "state", "state"],
      ...others.map((name) => [name, "digest", "digest"]),
    ]);
  });

  it("shows for a write that reads first which replies counted for the read, and which for the write", () => {
    const { cluster, n } = five();
    cluster.put(n, "k", "v");
    const { replicas } = traceOf(cluster.put(n, "k", undefined, { context: CURRENT_CONTEXT, explain: true }));
    const countedOf = (...asked: readonly string[]): number =>
      replicas.filter((call) => asked.includes(call.asked) && call.counted).length;
    expect(countedOf("state", "digest")).toBeGreaterThanOrEqual(2);
    expect(countedOf("store")).toBeGreaterThanOrEqual(2);
  });

  it("is missing if the request did not ask for it", () => {
    const { cluster, n } = five();
    const put = cluster.put(n, "k", "v");
    expect(put.ok && "trace" in put.value).toBe(false);
  });

  it("names the node that forwarded the request", () => {
    const { cluster, outside } = five();
    const asked = outside[0] as string;
    const trace = traceOf(cluster.put(asked, "k", "v", { explain: true }));
    expect(trace.passedOnBy).toBe(asked);
    expect(trace.replicas[0]).toMatchObject({ node: trace.coordinator, asked: "coordinate", answer: "done" });
    expect(trace.replicas.filter(({ asked: question }) => question === "store")).toHaveLength(3);
  });

  it("shows that a dead owner did not answer, and which fallback keeps the write for it", () => {
    const { cluster, n, others } = five();
    const [dead, alive] = others;
    cluster.kill(dead);
    cluster.timeline.until(() => !cluster.node(n).membership.seemsAlive(dead), 60_000, "seen as down", 100);
    const trace = traceOf(cluster.put(n, "k", "v", { explain: true }));
    expect(answerOf(trace, dead)).toMatchObject({ answeredMs: null, answer: "unreachable", counted: false });
    expect(answerOf(trace, alive)).toMatchObject({ answer: "durable" });
    const fallback = trace.replicas.find(({ role }) => role === "fallback");
    expect(fallback).toMatchObject({ asked: "hint", answer: "durable", for: dead });
    expect(trace.hints).toEqual([{ for: dead, on: fallback?.node }]);
  });

  it("shows that a slow owner answered after the quorum was complete", () => {
    const { cluster, n, others } = five();
    const [slow] = others;
    cluster.member(slow).storage.flushMs = 300;
    const trace = traceOf(cluster.put(n, "k", "v", { explain: true }));
    const call = answerOf(trace, slow) as TracedCall;
    expect(call).toMatchObject({ answer: "durable", counted: false });
    expect(call.answeredMs).toBeGreaterThan(trace.answeredMs);
    expect(trace.answeredMs).toBeLessThan(300);
  });

  it("names the members that read repair updated", () => {
    const { cluster, n, others } = five();
    const [behind] = others;
    cluster.cut(n, behind);
    cluster.put(n, "k", "v", { sloppy: false });
    cluster.heal(n, behind);
    const trace = traceOf(cluster.get(n, "k", { explain: true }));
    expect(answerOf(trace, behind)).toMatchObject({ answer: "absent" });
    expect(trace.repaired).toEqual([behind]);
  });

  it("is also in the error of a failed request", () => {
    const { cluster, n, others } = five();
    for (const name of others) cluster.kill(name);
    const outcome = cluster.put(n, "k", "v", { explain: true, sloppy: false });
    expect(outcome.ok).toBe(false);
    expect(answerOf(traceOf(outcome), n)).toMatchObject({ answer: "durable", counted: true });
  });

  it("is written to the log if the request was slow, even if the client did not ask for it", () => {
    const { cluster, n, others } = five();
    for (const name of others) cluster.member(name).storage.flushMs = 700;
    cluster.put(n, "k", "v");
    cluster.timeline.run(3_000);
    const line = cluster.log.find((each) => each.includes("slow request"));
    expect(line).toContain(`"bucket":"b","key":"k","door":"client","result":"ok","coordinator":"${n}"`);
    expect(cluster.log.filter((each) => each.includes("slow request"))).toHaveLength(1);
  });
});
