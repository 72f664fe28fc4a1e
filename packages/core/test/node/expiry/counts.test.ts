/** Counts, lists of conflicts and watches follow the order, and read no record that they do not show. */
import { describe, expect, it } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { Rng } from "../../../src/base/rng.js";
import { spaces } from "../../../src/ordering/spaces.js";
import { count } from "../../counts.js";
import { tag } from "../consensus/register-cluster.js";
import { Follower } from "../watch/follower.js";
import { Metered } from "./metered.js";

it("I567: a lasting value has no entry in due or open, and other usual records have one", () => {
  const one = new Metered();
  one.fillWithAllKinds(1);
  one.fill("b", "named", 1, { ttlSeconds: 5, operation: tag(1) });
  expect([one.entriesIn(spaces.due).length, one.entriesIn(spaces.open).length]).toEqual([5, 1]);
});

describe("I568: the counts", () => {
  it.each([false, true])("need no record after a start while a member is down (hints: %s)", (hints) => {
    const three = new Metered(3, hints);
    three.cluster.kill("n3");
    three.timeline.run(15_000);
    three.fillWithAllKinds(20);
    // The handoff tries its first hints, until it knows that the member is down.
    expect(three.readsOf(() => three.restart(5_000)).records).toBeLessThanOrEqual(
      hints ? 2 * limits.handoffsAtOnce : 0,
    );
    expect(three.node.stats()).toMatchObject({ liveKeys: 100, conflicts: 20, tombstones: 40 });
  });

  it("say that they are partial while the order is lost", () => {
    const one = new Metered();
    one.fillWithAllKinds(5);
    const lists = () => [one.cluster.wait((done) => one.node.listBuckets(1_000, done)), one.conflicts({ limit: 2 })];
    const before = lists();
    const build = one.withoutOrder();
    expect(lists()).toMatchObject([{ value: [{ partial: true }, { partial: true }] }, { partial: true }]);
    build();
    one.timeline.run(4_000);
    expect(lists()).toEqual(before);
  });

  it("forget what damaged records have added, when these are replaced", () => {
    const three = new Metered(3);
    three.fillWithAllKinds(2);
    for (const key of ["twice0", "twice1", "expired0", "lasting0"]) three.storage.damage(three.cluster.place(key));
    for (const key of ["twice0", "expired0"])
      three.cluster.put("n2", key, "new", { context: three.cluster.contextOf("n2", key) });
    for (const key of ["twice1", "lasting0"]) three.cluster.get("n1", key);
    three.timeline.run(6_000);
    expect(three.node.stats()).toMatchObject({ liveKeys: 11, conflicts: 1, healedRecords: 4 });
  });

  const seeds = Array.from({ length: count(4, 100) }, (_, seed) => seed);
  it.each(seeds)("are right after writes that race slow reads of the order (seed %i)", (seed) => {
    const one = new Metered();
    const rng = new Rng(seed);
    const { cluster, storage, timeline } = one;
    const range = storage.range.bind(storage);
    storage.range = (span, limit, done) =>
      void timeline.after(rng.below(60), () => range(span, limit, (all) => timeline.after(60, () => done(all))));
    const keys = Array.from({ length: 30 }, (_, i) => `k${i}`);
    for (let step = 0; step < 600; step++) {
      const key = keys[rng.below(keys.length)] as string;
      const context = rng.below(2) === 0 ? cluster.contextOf("n1", key) : new Uint8Array();
      if (step === 100 && seed % 2 === 0) storage.loseOrder();
      storage.full = step === 100 && seed % 2 === 1;
      if (rng.below(8) === 0) cluster.put("n1", key, undefined, { context });
      else cluster.put("n1", key, `v${step}`, { context, ttlSeconds: [0, 1, 1, 3_600][rng.below(4)] });
      timeline.run(rng.below(50));
    }
    timeline.run(5_000);
    const shown = keys.map((key) => cluster.values("n1", key).length);
    const [liveKeys, conflicts] = [0, 1].map((least) => shown.filter((values) => values > least).length);
    expect(one.node.stats()).toMatchObject({ liveKeys, conflicts });
    const totalBy = (order: "key" | "oldest") => one.conflicts({ limit: 1, deletes: true, order }).total;
    expect(totalBy("key")).toBe(totalBy("oldest"));
  });
});

it("I569: values that expire much later cause no reads, also in a watched bucket", () => {
  const one = new Metered();
  one.timeline.run(30_000);
  for (const bucket of ["b", "c"]) one.fill(bucket, "later", 300, { ttlSeconds: 86_400 });
  one.fill("b", "soon", 1, { ttlSeconds: 40 });
  let watcher: Follower | undefined;
  expect(one.readsOf(() => (watcher = new Follower(one.cluster, "n1")).drain()).records).toBe(0);
  expect(one.readsOf(() => one.timeline.run(35_000))).toEqual({ records: 0, entries: 0 });
  const reads = one.readsOf(() => expect(watcher?.drain(6_000)).toEqual(["soon0="]));
  expect(reads.records).toBeLessThan(4);
  expect(reads.entries).toBeLessThan(100);
});

it("I572: a page of conflicts reads its own records, and in the order of keys few entries", () => {
  const one = new Metered();
  for (let i = 0; i < 2; i++) one.fill("b", "k", 300);
  const first = one.conflicts({ limit: 100 });
  const reads = one.readsOf(() => {
    const { conflicts, total } = one.conflicts({ limit: 10, cursor: first.cursor as string });
    const keys = Array.from({ length: 300 }, (_, i) => `k${i}`).sort();
    expect([conflicts.map(({ key }) => key), total]).toEqual([keys.slice(100, 110), 300]);
  });
  expect(reads).toEqual({ records: 10, entries: 40 });
  expect(one.readsOf(() => one.conflicts({ limit: 10, order: "newest" })).records).toBe(10);
});
