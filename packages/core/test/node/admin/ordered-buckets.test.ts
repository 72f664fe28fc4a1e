/** The items of ordered buckets: their ids, and the lists, counts and repairs that treat them like any key (I400, I404). */
import { describe, expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { hashesBeside, idOf, keyIdOf, namesOf } from "../../../src/base/key-id.js";
import { WRONG_TREE } from "../../../src/node/anti-entropy/tree-keeper.js";
import type { BucketChange, BucketCount, ConflictViews, KeyPage, RiskView } from "../../../src/node/api/api.js";
import type { KeyQuery } from "../../../src/node/lists/key-lister.js";
import { idProblem } from "../../../src/node/rpc/message-check.js";
import { count } from "../../counts.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";
import { ConsistentBucket } from "../consensus/consistent-bucket.js";
import { codeOf, valueOf } from "../consensus/register-cluster.js";

function setup(members: number, change: BucketChange = { ordered: true }) {
  const cluster = TestCluster.of(members);
  const bucket = new ConsistentBucket(cluster);
  valueOf(bucket.configure("n1", change));
  const at = (key: string, sort?: string) => ({ id: cluster.node("n1").keyOf("b", key, undefined, sort).id });
  const put = (key: string, sort: string | undefined, value: string | undefined) =>
    cluster.put("n1", key, value, at(key, sort));
  const listAll = (more: Partial<KeyQuery>): string[] => {
    const names: string[] = [];
    for (let cursor: string | null | undefined; cursor !== null;) {
      const query = { bucket: "b", prefix: "", limit: 3, ...more, ...(cursor && { cursor }) };
      const page = valueOf(cluster.wait<Outcome<KeyPage>>((done) => cluster.node("n1").listKeys(query, 5_000, done)));
      names.push(...page.keys.map((key, place) => (page.sorts ? `${key}:${page.sorts[place]}` : key)));
      cursor = page.cursor;
    }
    return names.sort();
  };
  return { cluster, bucket, at, put, listAll };
}

describe.each(["ordered", "ordered-consistent"] as const)("an id of the kind %s", (kind) => {
  test("keeps key and sort key apart, up to their greatest lengths", () => {
    for (const [key, sort] of [
      ["ab", ""],
      ["a", "b"],
      ["ÿ/\0", "ÿ/\0"],
      ["€".repeat(1_365) + "x", "s".repeat(2_048)],
    ] as const) {
      const id = idOf(testPrimitives, "b", key, kind, sort);
      expect(idProblem(testPrimitives, id)).toBeUndefined();
      expect(namesOf(testPrimitives, id)).toEqual({ bucket: "b", key, sort });
    }
    const wrong = [
      ["", "s"],
      ["k".repeat(4_097), ""],
      ["k", "s".repeat(2_049)],
    ] as const;
    const ids = wrong.map(([key, sort]) => idOf(testPrimitives, "b", key, kind, sort));
    for (const id of [...ids, Uint8Array.of(...idOf(testPrimitives, "b", "k", kind), 0xff)])
      expect(idProblem(testPrimitives, id)).toBeDefined();
  });

  test("is in its key's partition, with a hash of its own", () => {
    const items = ["", "a", "b", "zz"].map((sort) => keyIdOf(testPrimitives, 65_536, "b", "k", kind, sort));
    expect(new Set(items.map(({ partition }) => partition)).size).toBe(1);
    expect(new Set(items.map(({ hash }) => hash)).size).toBe(4);
  });

  test("is there also if its id is very long", () => {
    const itemOf = (sort: string) => keyIdOf(testPrimitives, 65_536, "b", "k".repeat(4_000), kind, sort);
    expect(itemOf("s".repeat(1_000)).partition).toBe(itemOf("s").partition);
  });
});

test("only an empty bucket becomes ordered, and no other takes a sort key", () => {
  const { cluster, bucket, put, at } = setup(1, {});
  expect(codeOf(put("k", "s", "v"))).toBe("kind-fixed");
  valueOf(put("k", undefined, "plain"));
  expect(codeOf(bucket.configure("n1", { ordered: true }))).toBe("kind-fixed");
  valueOf(put("k", undefined, undefined));
  expect(valueOf(bucket.configure("n1", { ordered: true })).ordered).toBe(true);
  expect(codeOf(bucket.configure("n1", { ordered: false }))).toBe("kind-fixed");
  valueOf(put("k", undefined, "item"));
  expect(cluster.values("n1", "k", at("k", ""))).toEqual(["item"]);
  expect(codeOf(bucket.create("n1"))).toBe("kind-fixed");
});

test.each<BucketChange>([{ ordered: true }, { ordered: true, consistency: "consistent" }])(
  "with %j, lists name each key or each item once, items are counted, and a deletion removes them",
  (change) => {
    const { cluster, bucket, put, listAll } = setup(3, change);
    // The items of these two keys are mixed in the order of hashes.
    const blockOf = (key: string): bigint => hashesBeside(cluster.node("n1").keyOf("b", key).hash).from;
    const byBlock = new Map<bigint, string>();
    let second = 0;
    for (; !byBlock.has(blockOf(`k${second}`)); second++) byBlock.set(blockOf(`k${second}`), `k${second}`);
    const keys = [byBlock.get(blockOf(`k${second}`)) as string, `k${second}`, "other"];
    const items = keys.flatMap((key) => ["", "1", "2", "3", "4", "5"].map((sort) => [key, sort] as const));
    for (const [key, sort] of [...items, ["gone", "1"]]) valueOf(put(key, sort, "v"));
    valueOf(put("gone", "1", undefined));
    cluster.timeline.run(100);

    for (const limit of [1, 100]) expect(listAll({ limit })).toEqual(keys.toSorted());
    expect(listAll({ prefix: "ot" })).toEqual(["other"]);
    expect(listAll({ items: true })).toEqual(items.map((item) => item.join(":")).sort());
    const counts = () =>
      valueOf(cluster.wait<Outcome<readonly BucketCount[]>>((done) => cluster.node("n2").listBuckets(1_000, done)));
    expect(counts()).toMatchObject([{ name: "b", total: 18 }]);

    bucket.drop("n1");
    valueOf(bucket.configure("n1", change));
    expect(listAll({ items: true })).toEqual([]);
    const { id, hash, partition } = cluster.node("n3").keyOf("b", "other", undefined, "1");
    const { storage } = cluster.member("n3");
    const read = () => cluster.wait<{ kind: string }>((done) => storage.get({ partition, hash, key: id }, done));
    cluster.timeline.until(() => read().kind === "absent", 10_000, "the records are removed");
  },
);

test("items whose names are the same when joined are different conflicts", () => {
  const { cluster, put } = setup(1);
  const items = [
    { key: "a", sort: "\uFFFDb" },
    { key: "a\uFFFD", sort: "b" },
  ];
  for (const { key, sort } of [...items, ...items]) valueOf(put(key, sort, `${cluster.timeline.nowMs}`));
  const page = cluster.wait<Outcome<ConflictViews>>((done) =>
    cluster.node("n1").listConflicts({ limit: 10 }, 1_000, done),
  );
  expect(valueOf(page).conflicts.toSorted((a, b) => a.key.length - b.key.length)).toMatchObject(items);
});

test("the risk report names the largest collections, also after a start (I405)", () => {
  const { cluster, put } = setup(2);
  for (const [key, items] of [
    ["large", 400],
    ["small", 3],
    ["emptied", 5],
  ] as const)
    for (let at = 0; at < items; at++) valueOf(put(key, `${at}`, "v"));
  for (let at = 0; at < 5; at++) valueOf(put("emptied", `${at}`, undefined));
  for (const isRestarted of [false, true]) {
    for (const name of isRestarted ? ["n1", "n2"] : []) {
      cluster.kill(name);
      cluster.restart(name);
      cluster.settle();
    }
    cluster.timeline.run(2_000);
    const risk = valueOf(cluster.wait<Outcome<RiskView>>((done) => cluster.node("n2").risk(1_000, done)));
    expect(risk.collections).toEqual([
      { bucket: "b", key: "large", items: 400 },
      { bucket: "b", key: "small", items: 3 },
    ]);
    expect(risk.lines.at(-1)).toMatch(/largest collections.*: b\/large \(about 400 items\)$/);
  }
});

test("anti-entropy brings a member the many items that it has missed, without hints (I402)", () => {
  const cluster = TestCluster.of(3, 1, { hints: false, readRepair: false });
  valueOf(new ConsistentBucket(cluster).configure("n1", { ordered: true }));
  cluster.kill("n3");
  const items = count(600, 6_000);
  for (let at = 0; at < items; at++)
    valueOf(cluster.put("n1", "k", "v", { id: cluster.node("n1").keyOf("b", "k", undefined, `${at}`).id }));
  cluster.restart("n3");
  cluster.settle();
  cluster.timeline.until(() => cluster.node("n3").stats().liveKeys === items, 120_000, "all items", 100);
  expect(cluster.node("n3").digests()).toEqual(cluster.node("n1").digests());
  expect(cluster.log.filter((line) => line.includes(WRONG_TREE))).toEqual([]);
});

test("a member that has missed the creation finds no quorum for plain keys", () => {
  const { cluster, bucket } = setup(3, {});
  const heal = bucket.isolate("n3");
  valueOf(bucket.configure("n1", { ordered: true }));
  cluster.node("n3").membership.receive = () => {};
  heal();
  cluster.timeline.run(3_000);
  expect([cluster.get("n3", "k"), cluster.put("n3", "k", "plain")].map(codeOf)).toEqual([
    "quorum-not-met",
    "quorum-not-met",
  ]);
});
