// tier: more
/** A candidate that a write discards without deciding goes into the key's history (I924). */
import { expect, test } from "vitest";
import { computedHere } from "../../../src/base/computation.js";
import { stampMs } from "../../../src/base/hlc.js";
import type { Offload } from "../../../src/base/primitives.js";
import type { BucketChange } from "../../../src/node/api/api.js";
import type { NodeSettings } from "../../../src/node/api/settings.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";
import { valueOf } from "../consensus/register-cluster.js";
import { disputed } from "./disputed.js";

const ROME = '/trip/title "Rome"';
const PARIS = '/trip/title "Paris"';
const trip = (title: string, more = {}) => ({ trip: { title }, ...more });
const UNTITLED = { trip: {} };

function clusterWith(bucket: BucketChange = {}, settings: Partial<NodeSettings> = {}): TestCluster {
  const cluster = TestCluster.of(4, 1, settings);
  cluster.wait((done) => cluster.node("n1").setBucketConfig("b", bucket, done));
  cluster.timeline.run(5_000);
  return cluster;
}

const trips = (cluster = clusterWith(), more = {}) =>
  disputed(cluster, trip("Trip"), { ada: trip("Rome"), bob: trip("Paris") }, more);
type Trips = ReturnType<typeof trips>;

test.each<[string, (key: Trips) => unknown, string[]]>([
  ["an edit of the path", ({ write, read }) => write("update", trip("Oslo"), read()), []],
  ["a removal of the path", ({ write, read }) => write("put", { trip: {} }, read()), [ROME]],
  ["a removal around it", ({ write, read }) => write("put", {}, read()), [ROME]],
  ["a delete", ({ cluster, read }) => cluster.put("n3", "k", undefined, read()), [ROME]],
  ["a put without a read", ({ write }) => write("put", trip("Oslo")), [PARIS, ROME]],
  ["a patch", ({ write }) => write("patch", trip("Rome")), [PARIS]],
  ["a delete without a read", ({ cluster }) => cluster.put("n3", "k", undefined), [PARIS, ROME]],
  ["writing the other candidate", ({ write, read }) => write("put", trip("Rome"), read()), []],
  ["a decision", ({ write, read }) => write("decide", { "/trip/title": "Oslo" }, read()), []],
  ["an edit of another path", ({ write }) => write("patch", { n: 1 }), []],
  ["a third candidate", ({ write, first }) => write("put", trip("Oslo"), first), []],
  ["a removal that races it", ({ write, first }) => write("put", {}, first), []],
  ["a put that resolves siblings", ({ cluster, read }) => cluster.put("n1", "k", "{}", read()), []],
])("%s", (_, act, expected) => {
  const key = trips();
  act(key);
  expect(key.lines()).toEqual(expected);
});

test("a candidate has its own writer and time, and names the write that discarded it", () => {
  const { cluster, write, read, history } = trips();
  const [set] = cluster.stateOf(cluster.get("n1", "k")).siblings.filter(({ origin }) => origin.writer === "ada");
  cluster.timeline.run(3_000);
  write("patch", { n: 1 }, { writer: "cy" });
  write("put", { trip: {}, n: 1 }, { ...read(), writer: "dee" });
  const [kept] = history();
  expect(kept).toMatchObject({ stamp: set?.stamp, discard: { by: "dee" } });
  expect(kept?.origin.writer ?? "").toBe("ada");
  expect(stampMs(kept!.discard!.byStamp) - stampMs(kept!.stamp)).toBeGreaterThanOrEqual(3_000);
});

test("a candidate is kept although the question stays, with a candidate that the writer has missed", () => {
  const { write, read, first, lines } = trips();
  const form = read();
  write("put", trip("Bern"), first);
  write("put", UNTITLED, form);
  expect(lines()).toEqual([ROME]);
});

test("I2650: the oldest candidate is kept when a conflict has had seven", () => {
  const { write, read, first, lines } = trips();
  for (const title of ["Bern", "Oslo", "Riga", "Kyiv", "Graz"]) write("put", trip(title), first);
  write("touch", {});
  expect(lines()).toEqual([]);
  write("put", trip("Linz"), read());
  expect(lines()).toEqual([ROME]);
});

test("a text is kept when a patch assigns it, and not while its disputed lines are edited", () => {
  const edits = { ada: { t: "x\nb\nX" }, bob: { t: "y\nb\nY" } };
  const { write, read, lines } = disputed(clusterWith({ merge: { "/t": "text" } }), { t: "a\nb\nc" }, edits);
  write("put", { t: "y\nB\nY" }, read());
  expect(lines()).toEqual([]);
  write("put", { t: "z\nB\nY" }, read());
  expect(lines()).toEqual([]);
  write("patch", { t: "z\nB\nY" });
  expect(lines()).toEqual([`/t ${JSON.stringify("x\nB\nX")}`]);
});

test("only the question that the write closes loses a candidate", () => {
  const edits = { ada: trip("Rome", { n: 1 }), bob: trip("Paris", { n: 2 }) };
  const { write, read, lines } = disputed(clusterWith(), trip("Trip", { n: 0 }), edits);
  write("put", { trip: {}, n: 2 }, read());
  expect(lines()).toEqual([ROME]);
});

test("a change that has raced a delete is kept by the next delete, and not by an edit", () => {
  for (const isDeleted of [true, false]) {
    const { cluster, write, first, lines } = disputed(clusterWith(), { n: 0 }, {});
    cluster.put("n1", "k", undefined, first);
    write("put", { n: 1 }, first);
    if (isDeleted) cluster.put("n1", "k", undefined);
    else write("patch", { n: 2 });
    expect(lines()).toEqual(isDeleted ? [' {"n":1}'] : []);
  }
});

test("a delete of versions that merge keeps nothing", () => {
  const { cluster, lines } = disputed(clusterWith(), {}, { ada: { a: 1 }, bob: { b: 1 } });
  cluster.put("n1", "k", undefined);
  expect(lines()).toEqual([]);
});

test.each([true, false])("a delete keeps candidates that its coordinator has missed; with a context: %s", (hasRead) => {
  const cluster = clusterWith({}, { hints: false });
  const [home, second] = cluster.owners("k") as [string, string];
  const others = ["n1", "n2", "n3", "n4"].filter((name) => name !== home);
  for (const name of others) cluster.cut(home, name);
  const put = (value: object) =>
    cluster.put(second, "k", JSON.stringify(value), { contentType: "application/json", sloppy: false });
  put(trip("Rome"));
  put(trip("Paris"));
  const context = cluster.contextOf(second, "k");
  expect(cluster.values(home, "k", { local: true })).toEqual([]);
  for (const name of others) cluster.heal(home, name);
  expect(cluster.put(home, "k", undefined, hasRead ? { context } : {}).ok).toBe(true);
  const found = cluster.wait((done) => cluster.node(second).valueHistory.read(cluster.id("b", "k"), 1_000, done));
  expect(found).toMatchObject({ value: { length: hasRead ? 1 : 2 } });
});

test.each<[BucketChange, Partial<NodeSettings>]>([
  [{ changes: "off" }, {}],
  [{}, { lwwHistoryMs: 0 }],
])("nothing is kept with %j %j", (bucket, settings) => {
  const { write, lines } = trips(clusterWith(bucket, settings));
  write("put", trip("Oslo"));
  expect(lines()).toEqual([]);
});

test("every member shows them, also after a power cut and while another is down, until their time is over", () => {
  const { cluster, write, read, lines } = trips(clusterWith({}, { lwwHistoryMs: 120_000 }));
  write("put", UNTITLED, read());
  const names = ["n1", "n2", "n3", "n4"];
  for (const name of names) cluster.cutPower(name);
  for (const name of names) cluster.restart(name);
  cluster.settle();
  cluster.timeline.until(() => names.every((name) => cluster.node(name).ready()), 100, "all starts are confirmed");
  const down = cluster.owners("k").findLast((name) => name !== "n1") as string;
  cluster.kill(down);
  const living = names.filter((name) => name !== down);
  for (const name of living) expect(lines(name)).toEqual([ROME]);
  cluster.timeline.run(120_000);
  expect(lines(living[0])).toEqual([]);
});

test("they go when their document would have expired, and with their bucket", () => {
  const expiring = trips(clusterWith(), { ttlSeconds: 5 });
  expiring.cluster.put("n1", "k", undefined);
  expect(expiring.lines()).toHaveLength(2);
  expiring.cluster.timeline.run(6_000);
  expect(expiring.lines()).toEqual([]);

  const { cluster, write, lines } = trips();
  write("put", trip("Oslo"));
  cluster.wait((done) => cluster.node("n1").deleteBucket("b", done));
  cluster.timeline.run(5_000);
  expect(lines()).toEqual([]);
});

test("those of a large document are found elsewhere, and a read waits for that", () => {
  const searches: string[] = [];
  const offload: Offload = (computation, input, done) => {
    const isSearch = computation.name.includes("discarded");
    if (isSearch) searches.push(computation.name);
    return cluster.timeline.after(isSearch ? 300 : 1, () => done(computedHere(testPrimitives, computation, input)));
  };
  const cluster = TestCluster.of(3, 1, {}, { primitives: { ...testPrimitives, offload } });
  const pad = { pad: "x".repeat(70_000) };
  const { write, read, lines } = disputed(cluster, trip("Trip", pad), {
    ada: trip("Rome", pad),
    bob: trip("Paris", pad),
  });
  write("put", { ...UNTITLED, ...pad }, read());
  expect(lines()).toEqual([ROME]);
  write("put", trip("Bern", pad), read());
  expect(searches).toHaveLength(1);
});

test("a form keeps the candidates that it has read, also at an owner that never had them", () => {
  const cluster = clusterWith({}, { hints: false });
  const [home, second] = cluster.owners("k") as [string, string];
  for (const name of ["n1", "n2", "n3", "n4"]) if (name !== home) cluster.cut(home, name);
  const contentType = "application/json";
  for (const title of ["Rome", "Paris"])
    cluster.put(second, "k", JSON.stringify(trip(title)), { contentType, sloppy: false });
  const { context, body } = valueOf(cluster.get(second, "k"));
  const document = { action: "put", read: body, r: "one" } as const;
  valueOf(cluster.put(home, "k", JSON.stringify(UNTITLED), { contentType, context, document, w: "one" }));
  const found = cluster.wait((done) => cluster.node(home).valueHistory.read(cluster.id("b", "k"), 1_000, done));
  expect(found).toMatchObject({ value: [{ value: cluster.bytes('"Rome"') }] });
});
