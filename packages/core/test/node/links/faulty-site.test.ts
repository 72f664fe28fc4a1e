/** What arrives over a link is checked like any input (I664), and takes bounded work (I665). */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Writer } from "../../../src/base/bytes.js";
import { factStampMax, STAMP_MAX, stampMs } from "../../../src/base/hlc.js";
import { limits } from "../../../src/base/limits.js";
import { sizeProblem } from "../../../src/links/arrival.js";
import { mergeVersions } from "../../../src/merging/read/merge.js";
import { checksumOf } from "../../../src/merging/record/checksum.js";
import { receiptsIn } from "../../../src/merging/record/codec.js";
import { COUNTER_MAX } from "../../../src/versions/actor.js";
import { live } from "../../../src/versions/key-state.js";
import { OPERATION_ID_BYTES } from "../../../src/versions/operation.js";
import { encodePast } from "../../../src/versions/past-operation.js";
import { conflictStory } from "../../../src/versions/reading/conflict.js";
import { shownClock } from "../../../src/versions/version-vector.js";
import { count } from "../../counts.js";
import { testPrimitives } from "../../primitives.js";
import { clusterWithRules, ONE_MORE, patch } from "../patching.js";
import { births, bodyOf, CURSOR, MockSite, version } from "./mock-site.js";
import { Sites } from "./sites.js";

const RULES = { "/n": "sum", "/tags": "set" } as const;
const CHECKPOINT = { kind: "checkpoint", cursors: [CURSOR], gone: [2], completeMs: 1, keysLeft: 0 } as const;

function world(members = 1, conflicts = "siblings") {
  const sites = new Sites();
  sites.delayMs = 1;
  const hq = sites.found("hq", members, { gossipIntervalMs: 1_000 });
  hq.wait((done) => hq.node("n1").setBucketConfig("b", { conflicts, merge: RULES }, done));
  const expectWritable = (key: string): void => {
    hq.put("n1", key, "mine", { context: hq.contextOf("n1", key), w: "all" });
    expect(hq.values("n1", key, { r: "all" })).toEqual(["mine"]);
  };
  return { sites, hq, mock: new MockSite(sites).call(), expectWritable };
}

const one = (more) => bodyOf([version(1, more)]);
const many = (first: number, length: number, more = {}) =>
  bodyOf(
    Array.from({ length }, (_, at) => version(first + at, more)),
    births(first, length),
  );

test("a state that no site can hold is refused with its reason, and later keys flow", () => {
  const { hq, mock } = world();
  const refused: [string, Uint8Array][] = [
    ["format 4", Uint8Array.of(4, 0, 0)],
    ["is empty", bodyOf([])],
    ["does not cover", bodyOf([version(1, { dot: { ...version(1).dot, n: 2 } })], births(1, 1))],
    ["timestamp", one({ stamp: STAMP_MAX })],
    ["timestamp", one({ touch: { stamp: STAMP_MAX, repeats: births(1, 1) } })],
    ["expiry", one({ expiresAtMs: Number.MAX_SAFE_INTEGER })],
    ["version vector", one({ clock: births(1, 70_000) })],
    ["4096 siblings", many(1, 5_000)],
    ["seen each other", many(1, 9, { clock: births(1, 9) })],
    ["actors", many(1, 6, { clock: births(1, 6, [10_000, 1]) })],
    ["a value has", one({ value: new Uint8Array(limits.valueBytesCeiling + 1) })],
    ["content type", one({ contentType: "x".repeat(10_000) })],
    ["writer's name", one({ origin: { node: "m1", writer: "a\r\nb" } })],
    ["member's name", one({ origin: { node: "\u001b[2J" } })],
    ["change record", one({ changes: new Uint8Array(2_000_000) })],
    ["receipts", one({ replaced: new Uint8Array(2_000_000) })],
    ["can't be read", one({ replaced: Uint8Array.of(1) })],
  ];
  for (const [reason, body] of refused) expect(mock.send("k", body)).toContain(reason);
  expect(mock.send("k", new Uint8Array(), 2 ** 40)).toBe("");
  expect(hq.values("n1", "k")).toEqual([]);
  expect(mock.send("k", one({}))).toBe("");
  for (const id of ["c/k", "bb/k", "_kvorum/k", "b/", "b"]) {
    mock.call().offer(id, 10);
    expect([mock.await("wanted"), mock.halt]).toEqual([
      undefined,
      expect.stringContaining("not of the link's buckets"),
    ]);
  }
});

test.each(["siblings", "lww"])("odd states cross, and spoil neither later writes nor the clock (%s)", (mode) => {
  const { hq, mock, expectWritable } = world(2, mode);
  const nowMs = hq.node("n1").links.nowMs();
  const past = (at: number) => ({
    operation: { id: new Uint8Array(OPERATION_ID_BYTES), check: BigInt(at) },
    dot: version(at).dot,
    stamp: STAMP_MAX,
  });
  const wide = version(1, { clock: births(1, 400, [65_536, COUNTER_MAX]) });
  const odd = [
    () => one({ stamp: factStampMax(nowMs), expiresAtMs: limits.expiresAtMsMax }),
    () => one({ value: new Uint8Array(limits.valueBytesMax + 1), contentType: "a\nb", changes: Uint8Array.of(2, 255) }),
    () => one({ deleted: true, replaced: encodePast(Array.from({ length: count(300, 20_000) }, (_, at) => past(at))) }),
    () => bodyOf([wide]),
    ({ clock }) => bodyOf([], clock),
    ({ dot }) => one({ dot }),
    ({ dot }) => one({ dot: { ...dot, n: COUNTER_MAX } }),
    ({ dot }) => one({ dot: { actor: { ...dot.actor, birth: dot.actor.birth + 1 }, n: COUNTER_MAX } }),
  ];
  for (const [at, make] of odd.entries()) {
    hq.put("n1", `k${at}`, "first");
    const [own] = hq.stateOf(hq.get("n1", `k${at}`)).siblings;
    expect(stampMs(own.stamp)).toBeLessThan(nowMs + 60_000);
    expect(mock.send(`k${at}`, make(own))).toBe("");
    expectWritable(`k${at}`);
  }
  expect([...shownClock(wide.clock, wide.dot).entries()]).toHaveLength(1);
});

test("merges do not let a key grow without bound, and its resolution crosses", () => {
  const { hq, mock } = world();
  expect(mock.send("k", many(1, 4_096))).toBe("");
  expect(mock.send("k", many(5_000, 1))).toContain("would have more than 4096 siblings");
  expect(mock.send("k", bodyOf([version(4_097, { clock: births(1, 4_097) })]))).toBe("");
  expect(hq.values("n1", "k")).toHaveLength(1);
});

test("thousands of different clocks are not all compared with each other", () => {
  const reasonOf = (length: number) => {
    const siblings = Array.from({ length }, (_, at) => version(4 * at, { clock: births(4 * at, 4) }));
    return conflictStory("b", { siblings, vector: births(0, 4 * length) }, 0).reason;
  };
  expect([reasonOf(256), reasonOf(2_000)]).toEqual(["crossed", "unknown"]);
});

test("a refused key is named, and a large one is sent again only when it changes", () => {
  const { sites, hq, mock, expectWritable } = world();
  mock.verdict = sizeProblem(Infinity);
  hq.put("n1", "large", "x".repeat(200_000));
  mock.await("states");
  sites.bytes = 0;
  mock.verdict = "";
  hq.put("n1", "later", "v");
  sites.timeline.run(30_000);
  expect(sites.status("hq", "mock")).toMatchObject({
    keysSent: 1,
    failedKeys: [{ key: "large", reason: expect.stringContaining("resolve or delete") }],
  });
  expect(sites.bytes).toBeLessThan(10_000);
  expectWritable("large");
  sites.timeline.run(2_000);
  expect(sites.status("hq", "mock")).toMatchObject({ keysSent: 2, failedKeys: [] });
});

test("floods of offers, checkpoints, frames and calls end the connection", () => {
  const { sites, mock } = world();
  const floods: [number, () => unknown, string][] = [
    [17, () => mock.offer("b/k", 10), "unexpected offer"],
    [60, () => mock.say({ ...CHECKPOINT, cursors: [], gone: [] }), "far more often"],
    [10_100, () => mock.socket.send(new Uint8Array()), "far more often"],
    [40, () => mock.halt ?? mock.call(), "far more often"],
  ];
  for (const [times, act, reason] of floods) {
    mock.call();
    for (let left = times; left > 0; left--) act();
    sites.timeline.run(10);
    expect(mock.halt).toContain(reason);
  }
  sites.timeline.run(1_000);
  expect(mock.call().send("k", one({}))).toBe("");
});

test("pieces beyond the granted room, and spans that no feed has, end the connection", () => {
  const { sites, mock } = world();
  const piece = (...bytes: number[]) => mock.say({ kind: "piece", batch: 1, bytes: Uint8Array.from(bytes) });
  const granted = () => [mock.offer("b/k", 10), mock.await("wanted")];
  const span = (after: bigint, last: bigint) =>
    mock.say({ ...CHECKPOINT, cursors: [{ ...CURSOR, end: 9n, spans: [{ after, last }] }] });
  const breaches: [() => unknown, string][] = [
    [() => piece(), "unexpected piece"],
    [() => [granted(), piece(1, 0, 0, 0)], "a message of 16777216 bytes"],
    [() => [granted(), piece(0, 0, 0, 1, 2)], "unexpected piece"],
    [() => span(5n, 4n), "spans that no feed has"],
    [() => span(5n, 10n), "spans that no feed has"],
  ];
  for (const [act, reason] of breaches) {
    mock.call();
    act();
    sites.timeline.run(10);
    expect(mock.halt).toContain(reason);
  }
});

test("a site that drags out a huge state holds up no other link, and the reaping of one partition", () => {
  const { sites, hq, mock } = world();
  const remove = (key: string) =>
    ["v", undefined].forEach((value) => hq.put("n1", key, value, { id: hq.id("c", key) }));
  const isKept = (key: string) => hq.stateOf(hq.get("n1", key, { id: hq.id("c", key) })).siblings.length > 0;
  const keys = Array.from({ length: 1_000 }, (_, at) => `k${at}`);
  const isBeside = (key: string) =>
    hq.node("n1").request(hq.id("c", key), { via: "client", timeoutMs: 1 }).key.partition ===
    hq.place("huge").partition;
  const dead = [keys.find(isBeside)!, keys.find((key) => !isBeside(key))!];
  for (let left = 16; left > 0; left--) mock.offer("b/huge", 60_000_000);
  expect(new MockSite(sites, "other").call().send("k", one({}), 60_000_000)).toBe("");
  dead.forEach(remove);
  for (let left = 15; left > 0; left--) {
    mock.say({ kind: "sites", instances: [] });
    sites.timeline.run(10_000);
  }
  expect([mock.halt, ...dead.map(isKept)]).toEqual([undefined, true, false]);
  sites.timeline.run(150_000);
  expect([mock.halt, ...dead.map(isKept)]).toEqual(["receiving a batch took too long", false, false]);
});

test("after any altered message, state or change record, the key can be read, merged and written", async () => {
  const { sites, hq, mock, expectWritable } = world();
  const source = clusterWithRules(1);
  for (const name of ["a", "b"]) patch(source, "n1", ONE_MORE, { name });
  const [counter] = source.stateOf(source.get("n1", "k")).siblings;
  const edits = fc.array(fc.tuple(fc.nat(), fc.oneof(fc.nat(255), fc.constantFrom(0, 1, 127, 255))), {
    minLength: 1,
    maxLength: 3,
  });
  const messages = fc.constantFrom("hello", "resume", "offer", "states", "wanted", "stored", "checkpoint", "saved");
  let runs = 0;
  let stored = 0;
  mock.verdict = "";
  const holds = (target: string, changes: [number, number][]): void => {
    const altered = (bytes: Uint8Array, kind: string, from = 0): Uint8Array => {
      const copy = Uint8Array.from(bytes);
      if (kind === target) for (const [at, byte] of changes) copy[from + (at % (copy.length - from))] = byte;
      return copy;
    };
    // With a right checksum, so that the record is read.
    const record = new Writer(testPrimitives.text);
    record.raw(altered(counter.changes!.subarray(0, -4), "record"));
    const checked = record.view().subarray(5 + receiptsIn(counter.changes).length);
    record.u32(checksumOf(checked, checked.length, counter.value.length));
    const key = `k${++runs}`;
    const id = hq.id("b", `k${runs}`);
    patch(hq, "n1", ONE_MORE, { id });
    mock.alter = (frame, kind) => altered(frame, kind, 5);
    mock.call().say(CHECKPOINT);
    const siblings = [{ ...counter, changes: record.take() }, version(1, { deleted: true })];
    stored += Number(mock.send(key, altered(bodyOf(siblings), "state")) === "");
    const values = live(hq.stateOf(hq.get("n1", key)), 0);
    if (values.length > 0) mergeVersions(values, RULES, testPrimitives);
    patch(hq, "n1", ONE_MORE, { id, name: key });
    expectWritable(key);
    sites.timeline.run(500);
    expect([hq.member("n1").fatal, sites.status("hq", "mock").name]).toEqual([undefined, "mock"]);
  };
  await fc.assert(fc.property(fc.oneof(messages, fc.constantFrom("state", "record")), edits, holds), {
    numRuns: count(100, 1_000),
    endOnFailure: true,
  });
  expect(stored).toBeGreaterThan(runs / 4);
});
