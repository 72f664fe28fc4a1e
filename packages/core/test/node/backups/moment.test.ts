// tier: more
/** Snapshots that members take at different moments restore whole transactions and whole streams, by a cut (I501). */
import { describe, expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import type { CutView } from "../../../src/node/api/cuts.js";
import type { StreamRead } from "../../../src/node/api/streams.js";
import { beginNewCluster } from "../../../src/node/start/restoring.js";
import { count } from "../../counts.js";
import { testPrimitives } from "../../primitives.js";
import type { TestCluster } from "../cluster.js";
import { valueOf } from "../consensus/register-cluster.js";
import { TestStorage } from "../test-storage.js";
import { Bank, get, put, valuesOf } from "../transactions/bank.js";

type How = "cut" | "no cut";
const SEEDS = Array.from({ length: count(1, 40) }, (_, at) => at + 1);
const namesOf = (cluster: TestCluster): string[] => [...cluster.members.keys()];

function copiesOf(cluster: TestCluster, names: readonly string[]): [string, TestStorage][] {
  return names.map((name) => [
    name,
    new TestStorage(cluster.emptyStorage().after, cluster.member(name).storage.disk.clone()),
  ]);
}

function restore(cluster: TestCluster, copies: readonly [string, TestStorage][]): void {
  for (const [name] of copies) cluster.kill(name);
  for (const [, storage] of copies) cluster.wait((done) => beginNewCluster(testPrimitives, storage, "new", 0, done));
  for (const [name, storage] of copies) cluster.start(name, storage);
  cluster.settle();
}

/** Each member gets the request for its snapshot later than the one before. Markers are not delayed. */
function cutLate(cluster: TestCluster, meanwhile = (): unknown => undefined) {
  const copies: [string, TestStorage][] = [];
  for (const [at, name] of namesOf(cluster).entries()) {
    const { cuts, dispatcher } = cluster.node(name);
    const receive = dispatcher.receive.bind(dispatcher);
    dispatcher.receive = (envelope, link) => {
      const { message, requestId } = envelope;
      const isRequest = message.kind === "cut" && message.step === "take" && requestId !== 0;
      if (isRequest) cluster.emptyStorage().after(50 * at, () => receive(envelope, link));
      else receive(envelope, link);
    };
    cuts.onSnapshot = () => void copies.push(...copiesOf(cluster, [name]));
  }
  let outcome: Outcome<unknown> | undefined;
  cluster.node("n1").cuts.take((result) => (outcome = result));
  meanwhile();
  cluster.timeline.until(() => outcome !== undefined, 30_000, "the cut");
  return { copies, view: valueOf(outcome as Outcome<CutView>) };
}

/** Copies the members' disks one after the other, and replaces the cluster with one that is restored from the copies. */
function backUpAndRestore(cluster: TestCluster, how: How): void {
  if (how === "cut") {
    const { copies, view } = cutLate(cluster);
    expect(view).toMatchObject({ consistent: true, missing: [] });
    return restore(cluster, copies);
  }
  const copies = namesOf(cluster).flatMap((name) => {
    cluster.timeline.run(100);
    return copiesOf(cluster, [name]);
  });
  restore(cluster, copies);
}

describe("transactions", () => {
  const GROUPS = ["p", "q", "r", "s"].map((group) => [1, 2, 3, 4].map((n) => `${group}${n}`));

  /** Each group of keys is set to 1, 2, 3… by one transaction after the other. Returns what each has after a restore. */
  function restoredGroups(seed: number, how: How) {
    const bank = new Bank(6, seed);
    const { cluster } = bank;
    const answered = GROUPS.map(() => 0);
    const next = (group: number): void => {
      const number = (answered[group] as number) + 1;
      const puts = (GROUPS[group] as string[]).map((key) => put(key, number));
      bank.begin(`n${group + 1}`, puts, (outcome) => {
        if (outcome.ok) answered[group] = number;
        next(group);
      });
    };
    for (const group of GROUPS.keys()) next(group);
    cluster.timeline.run(200);
    const before = [...answered];
    backUpAndRestore(cluster, how);
    return GROUPS.map((keys, at) => ({ before: before[at], values: valuesOf(bank.run("n1", keys.map(get))) }));
  }

  test.each(SEEDS)("are restored whole, with all that were answered before (seed %i)", (seed) => {
    for (const { before, values } of restoredGroups(seed, "cut")) {
      expect(before).toBeGreaterThan(0);
      expect(new Set(values).size).toBe(1);
      expect(Number(values[0])).toBeGreaterThanOrEqual(before as number);
    }
  });

  test("are restored in part without a cut", () => {
    expect(restoredGroups(1, "no cut").some(({ values }) => new Set(values).size > 1)).toBe(true);
  });
});

describe("a cut", () => {
  test("names a member that has just died, and is consistent without it", () => {
    const { cluster } = new Bank(4);
    cluster.kill("n4");
    cluster.timeline.run(50);
    expect(cutLate(cluster).view).toMatchObject({ consistent: true, missing: ["n4"] });
  });

  test("is not consistent if a member that takes no part is heard", () => {
    const { cluster } = new Bank(4);
    const { dispatcher } = cluster.node("n4");
    const receive = dispatcher.receive.bind(dispatcher);
    dispatcher.receive = (envelope, link) => void (envelope.message.kind === "cut" || receive(envelope, link));
    expect(cutLate(cluster).view).toMatchObject({ consistent: false, missing: ["n4"] });
  });

  test("leaves out a member that restarts after its snapshot, and so sends no more markers", () => {
    const { cluster } = new Bank(4);
    const { view, copies } = cutLate(cluster, () => {
      cluster.timeline.run(100);
      cluster.kill("n2");
      cluster.restart("n2");
    });
    expect([copies.length, view.missing]).toEqual([4, ["n2"]]);
  });

  test("is marked again on a new connection, and ends by itself if its leader dies", () => {
    const { cluster } = new Bank();
    const first = cluster.node("n1").cuts;
    const second = cluster.node("n2").cuts;
    for (const cuts of [first, second]) cuts.handle({ kind: "cut", cutId: 1, step: "prepare" });
    cluster.cut("n1", "n2");
    first.handle({ kind: "cut", cutId: 1, step: "take" });
    cluster.timeline.run(500);
    expect(second.markers).toBeUndefined();
    cluster.heal("n1", "n2");
    cluster.put("n1", "k", "v", { w: "all" });
    expect(second.markers).toHaveLength(1);
    cluster.timeline.run(3 * limits.backupCutRoundMs);
    expect([first.markers, second.markers]).toEqual([undefined, undefined]);
  });
});

test("two of three restored members answer, and a later copy of the third undoes none of their writes (I503)", () => {
  const bank = new Bank();
  const { cluster } = bank;
  const write = (name: string, value: string) =>
    valueOf(cluster.wait<Outcome<unknown>>((done) => bank.write(name, "x", value, done)));
  valueOf(cluster.put("n1", "k", "v"));
  write("n1", "before");
  const copies = copiesOf(cluster, ["n1", "n2"]);
  // Each restart of the proposer begins a term that the first two copies do not know.
  for (const name of [...namesOf(cluster), ...namesOf(cluster), ...namesOf(cluster)]) {
    cluster.kill(name);
    cluster.restart(name);
    cluster.settle();
    write("n3", "between");
  }
  cluster.timeline.run(100);
  copies.push(...copiesOf(cluster, ["n3"]));
  for (const [name] of copies) cluster.kill(name);
  const wallMs = 1_700_000_000_000 + cluster.timeline.nowMs;
  for (const [, storage] of copies)
    cluster.wait((done) => beginNewCluster(testPrimitives, storage, "new", wallMs, done));
  for (const [name, storage] of copies.slice(0, 2)) cluster.start(name, storage);
  cluster.timeline.run(5_000);
  expect([cluster.values("n1", "k"), cluster.values("n2", "absent")]).toEqual([["v"], []]);
  expect(valuesOf(bank.run("n1", [get("x")]))).toEqual(["before"]);
  write("n1", "after");
  cluster.start("n3", copies[2]?.[1]);
  cluster.settle();
  cluster.kill("n1");
  expect(valuesOf(bank.run("n3", [get("x")]))).toEqual(["after"]);
});

describe("a restored stream", () => {
  /** Three writers count on a key each. Returns each key's value and records after a restore. */
  function restoredStream(seed: number, how: How) {
    const bank = new Bank(
      6,
      seed,
      {},
      {
        recorderOf: (bucket) => (bucket === "a" ? { shard: "s", recordOf: (_, after) => after } : undefined),
      },
    );
    const { cluster } = bank;
    const keys = ["n1", "n2", "n3"];
    const next = (key: string, number: number): void =>
      bank.write(key, key, `${key} ${number}`, (outcome) => next(key, outcome.ok ? number + 1 : number));
    for (const key of keys) next(key, 1);
    cluster.timeline.run(200);
    backUpAndRestore(cluster, how);
    cluster.timeline.run(60_000);
    const query = { shard: "s", from: { page: 0, offset: 0 }, limit: 10_000, bytesMax: Infinity };
    const read = valueOf(cluster.wait<Outcome<StreamRead>>((done) => cluster.node("n1").streams.read(query, done)));
    const texts = read.records.map(({ bytes }) => cluster.text(bytes));
    return keys.map((key) => {
      const last = Number(valuesOf(bank.run("n1", [get(key)]))[0]?.split(" ")[1]);
      const changes = Array.from({ length: last }, (_, at) => `${key} ${at + 1}`);
      return { changes, records: texts.filter((text) => text.startsWith(key)) };
    });
  }

  test.each(SEEDS)("has exactly the changes of the restored items (seed %i)", (seed) => {
    for (const { changes, records } of restoredStream(seed, "cut")) {
      expect(changes.length).toBeGreaterThan(1);
      expect(records).toEqual(changes);
    }
  });

  test("differs from the items without a cut", () => {
    expect(restoredStream(1, "no cut").some(({ changes, records }) => changes.join() !== records.join())).toBe(true);
  });
});
