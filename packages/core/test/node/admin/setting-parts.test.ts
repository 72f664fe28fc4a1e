/** Changes of single merge rules and indexes (I1201, I1203). */
import { expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import { Rng } from "../../../src/base/rng.js";
import type { BucketConfig, BucketEdit } from "../../../src/node/api/api.js";
import { TestCluster } from "../cluster.js";

const ALL = ["n1", "n2", "n3"];
const indexes = (...names: string[]) => Object.fromEntries(names.map((name) => [name, { paths: [`/${name}`] }]));
const rules = (...names: string[]) => Object.fromEntries(names.map((name) => [`/${name}`, "sum" as const]));
const model = (...names: string[]) => ({ merge: rules(...names), indexes: indexes(...names) });
const adding = (...names: string[]): BucketEdit => ({ parts: { mode: "add", ...model(...names) } });
const restoring = (...names: string[]): BucketEdit => ({ parts: { mode: "restore", ...model(...names) } });
const removing = (name: string): BucketEdit => ({
  parts: { mode: "patch", merge: { [`/${name}`]: null }, indexes: { [name]: null } },
});

/** Begins all changes at the same moment. */
function change(cluster: TestCluster, ...changes: [member: string, BucketEdit][]): Outcome<BucketConfig>[] {
  const outcomes: Outcome<BucketConfig>[] = [];
  for (const [name, edit] of changes) cluster.node(name).setBucketConfig("b", edit, (each) => outcomes.push(each));
  cluster.timeline.until(() => outcomes.length === changes.length, 20_000, "all answers");
  return outcomes;
}

function expectModel(cluster: TestCluster, ...names: string[]): void {
  for (const name of ALL) {
    const { merge = {}, indexes: its = {} } = cluster.node(name).bucketConfig("b");
    expect({ merge, indexes: its }, name).toEqual(model(...names));
  }
}

test("I1201: concurrent additions all apply, through the same member or others, and after a power cut", () => {
  const cluster = TestCluster.of(3);
  change(cluster, ["n1", model("old")]);
  const outcomes = change(cluster, ["n1", adding("a")], ["n1", adding("b")], ["n2", adding("c")], ["n3", adding("d")]);
  expect(outcomes.filter(({ ok }) => !ok)).toEqual([]);
  expectModel(cluster, "old", "a", "b", "c", "d");
  for (const name of ALL) cluster.cutPower(name);
  for (const name of ALL) cluster.restart(name);
  cluster.timeline.run(2_000);
  expectModel(cluster, "old", "a", "b", "c", "d");
});

test("I1201: concurrent additions and removals all apply", () => {
  const cluster = TestCluster.of(3);
  change(cluster, ["n1", model("old", "kept")]);
  change(cluster, ["n1", adding("a")], ["n2", adding("b")], ["n3", removing("old")]);
  expectModel(cluster, "kept", "a", "b");
});

test("I1201: what a change of the whole setting has removed stays removed, though a member that added it was away", () => {
  const cluster = TestCluster.of(3);
  change(cluster, ["n3", adding("a")], ["n2", adding("b")]);
  cluster.kill("n3");
  change(cluster, ["n1", model("b")]);
  cluster.restart("n3");
  cluster.timeline.run(5_000);
  change(cluster, ["n3", adding("c")]);
  expectModel(cluster, "b", "c");
  change(cluster, ["n2", adding("a")]);
  expectModel(cluster, "a", "b", "c");
});

test("an addition leaves another definition under its name as it is", () => {
  const cluster = TestCluster.of(3);
  const others = { merge: { "/a": "max" }, indexes: { a: { paths: ["/other"] } } } as const;
  change(cluster, ["n1", others]);
  expect(change(cluster, ["n2", adding("a")])).toMatchObject([{ value: others }]);
});

test("additions keep the limit of indexes, also if they are concurrent", () => {
  const cluster = TestCluster.of(3);
  const names = Array.from({ length: limits.indexesMax - 1 }, (_, at) => `i${at}`);
  change(cluster, ["n1", { indexes: indexes(...names) }]);
  change(cluster, ["n1", adding("a")], ["n2", adding("b")]);
  cluster.timeline.run(5_000);
  const lists = ALL.map((name) => Object.keys(cluster.node(name).bucketConfig("b").indexes ?? {}));
  expect(lists[0]).toEqual([...names, expect.stringMatching(/^[ab]$/)]);
  expect(lists).toEqual([lists[0], lists[0], lists[0]]);
  expect(change(cluster, ["n3", adding("c")])).toMatchObject([{ failure: { code: "bad-parameter", effect: "none" } }]);
});

test("additions can fill the room for rules, and other settings can still be changed", () => {
  const cluster = TestCluster.of(3);
  const names = Array.from({ length: 180 }, (_, at) => `rule${at}`);
  for (let at = 0; at < names.length; at += 20) {
    const parts = { mode: "add", merge: rules(...names.slice(at, at + 20)) } as const;
    expect(change(cluster, [ALL[at % 3] as string, { parts }], ["n1", { ttl: at + 1 }])).toMatchObject([
      { ok: true },
      { ok: true },
    ]);
  }
  for (const name of ALL) expect(cluster.node(name).bucketConfig("b").merge).toEqual(rules(...names));
});

test("I1203: a restoration adds what a deletion has taken, and nothing that was removed", () => {
  const cluster = TestCluster.of(3);
  change(cluster, ["n1", adding("a", "b")]);
  cluster.wait((done) => cluster.node("n2").deleteBucket("b", done));
  change(cluster, ["n3", { ttl: 60 }], ["n1", restoring("a")]);
  change(cluster, ["n2", restoring("b")]);
  expectModel(cluster, "a", "b");
  change(cluster, ["n1", removing("a")]);
  change(cluster, ["n2", restoring("a")]);
  expectModel(cluster, "b");
  change(cluster, ["n1", { merge: null, indexes: null }]);
  change(cluster, ["n2", restoring("a", "b")]);
  expectModel(cluster);
});

test.each([1, 2, 3, 4, 5])(
  "I1201: changes one after the other have their plain meaning, with wrong clocks (%i)",
  (seed) => {
    const cluster = TestCluster.of(3);
    const rng = new Rng(seed);
    cluster.member("n2").skewMs = 1_500;
    cluster.member("n3").skewMs = -1_500;
    let expected = new Set<string>();
    for (let step = 0; step < 25; step++) {
      const member = rng.pick(ALL);
      const name = rng.pick(["a", "b", "c", "d"]);
      const how = rng.float();
      if (how < 0.5) expected.add(name);
      else if (how < 0.75) expected.delete(name);
      else expected = new Set(how < 0.9 ? [name] : []);
      if (how >= 0.9) cluster.wait((done) => cluster.node(member).deleteBucket("b", done));
      else change(cluster, [member, how < 0.5 ? adding(name) : how < 0.75 ? removing(name) : model(name)]);
      expectModel(cluster, ...expected);
    }
  },
);
