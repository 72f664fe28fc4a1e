/** The reaper, the sweep of a deleted bucket and the scrub, by the records that they read. */
import { describe, expect, it } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { dueEntry, dueIn, lanes, traits } from "../../../src/ordering/due-entries.js";
import { openEntry, openKinds } from "../../../src/ordering/open-entries.js";
import { spaces } from "../../../src/ordering/spaces.js";
import { tag } from "../consensus/register-cluster.js";
import { Metered } from "./metered.js";

describe("I570: the reaper", () => {
  it("reads only the records that are due", () => {
    const one = new Metered();
    one.timeline.run(limits.scrubDelayMs);
    one.fill("b", "later", 300, { ttlSeconds: 86_400 });
    for (let i = 0; i < 20; i++) one.fill("b", `named${i}-`, 1, { ttlSeconds: 1, operation: tag(i) });
    one.fill("b", "soon", 10, { ttlSeconds: 1 });
    expect(one.readsOf(() => one.timeline.run(55_000)).records).toBe(0);
    // To find, ask for, mark and remove each.
    expect(one.readsOf(() => one.timeline.run(120_000)).records).toBe(4 * 10);
    expect(one.stored).toBe(320);
    one.timeline.run(limits.operationMemoryMs);
    expect([one.stored, one.entriesIn(spaces.due).length]).toEqual([300, 300]);
  });

  it("need not be waited for by 2,000 registers that expire, with one of four members down", () => {
    const four = new Metered(4);
    four.cluster.kill("n4");
    four.timeline.run(15_000);
    const dueMs = four.timeline.nowMs + 5_000;
    four.fill("c", "k", 2_000, { expiresAtMs: 1_700_000_000_000 + dueMs });
    four.timeline.run(dueMs - four.timeline.nowMs - 1);
    const before = four.count("rounds");
    four.timeline.run(1_000);
    expect(four.count("rounds") - before).toBe(2_000);
  });
});

describe("I571: the sweep of a deleted bucket", () => {
  it("reads each of its records once, and no other", () => {
    const one = new Metered();
    one.fill("other", "k", 500, { ttlSeconds: 86_400 });
    one.fillWithAllKinds(10);
    one.fill("c", "lasting", 5, { value: undefined, contentType: "" });
    one.timeline.run(2_000);
    expect(one.readsOf(() => ["b", "c"].map((bucket) => one.deleteBucket(bucket))).records).toBe(70);
    expect([one.stored, one.entriesIn(spaces.due).length]).toEqual([500, 500]);
  });

  it("is not repeated by a start, but for the next deletion", () => {
    // The deletion stays known while a member is away.
    const three = new Metered(3);
    three.cluster.kill("n3");
    three.timeline.run(15_000);
    three.fill("b", "old", 5);
    three.deleteBucket("b");
    three.fill("b", "new", 50);
    expect(three.readsOf(() => three.restart(5_000)).records).toBe(0);
    expect(three.node.stats().liveKeys).toBe(50);
    three.deleteBucket("b");
    expect(three.stored).toBe(0);
  });

  it("frees a disk that is too full to build the order", () => {
    const one = new Metered();
    one.fillWithAllKinds(10);
    one.withoutOrder();
    one.deleteBucket("b");
    expect(one.stored).toBe(20);
  });
});

describe("I573: the scrub", () => {
  it("waits after a start, and continues where it was", () => {
    const one = new Metered();
    one.fill("b", "k", 200);
    one.restart(limits.scrubDelayMs - 100);
    const scrubbed = (): number => one.node.stats().scrubbedRecords;
    expect(scrubbed()).toBe(0);
    one.storage.readDelayMs = 200;
    one.timeline.until(() => scrubbed() > 150, 120_000, "three quarters", 500);
    one.storage.readDelayMs = 0;
    one.restart(limits.scrubDelayMs + 5_000);
    expect(scrubbed()).toSatisfy((records: number) => records > 30 && records < 110);
    one.restart(limits.scrubDelayMs + 5_000);
    expect(scrubbed()).toBe(200);
  });

  it("removes a stale entry that counts already, although the reaper would wait for retries", () => {
    const one = new Metered();
    one.fill("b", "k", 1, { ttlSeconds: 5, operation: tag(1) });
    const due = dueIn(one.entriesIn(spaces.due)[0]);
    expect(due.lane).toBe(lanes.late);
    one.fill("b", "stays", 1);
    one.storage.apply({ entries: { removed: [], added: [dueEntry(one.node.keyOf("b", "stays0"), due)] } }, () => {});
    one.restart(limits.scrubDelayMs + 10_000);
    expect(one.node.stats().liveKeys).toBe(1);
  });

  it("adds missing entries, removes stale ones, and writes nothing else", () => {
    const one = new Metered();
    one.fill("b", "k", 100, { ttlSeconds: 86_400 });
    const removed = one.entriesIn(spaces.due);
    one.fill("c", "k", 1);
    const key = one.node.keyOf("b", "k0");
    const added = [
      openEntry(openKinds.conflict, key, traits.conflict, []),
      openEntry(openKinds.unfinished, one.node.keyOf("c", "k0"), 0, []),
      dueEntry(key, { lane: lanes.soon, atMs: 1, traits: traits.dead, sinceMs: 0 }),
    ];
    one.storage.apply({ entries: { removed, added } }, () => {});
    one.restart(limits.scrubDelayMs + 10_000);
    expect([one.entriesIn(spaces.due), one.entriesIn(spaces.open)]).toEqual([removed, []]);
    expect(one.node.stats()).toMatchObject({ liveKeys: 101, conflicts: 0 });
    expect(one.readsOf(() => one.timeline.run(20_000)).records).toBe(0);
    const apply = one.storage.apply.bind(one.storage);
    let writes = 0;
    one.storage.apply = (batch, done) => ((writes += Number(batch.entries !== undefined)), apply(batch, done));
    one.restart(limits.scrubDelayMs + 10_000);
    expect([one.node.stats().scrubbedRecords, writes]).toEqual([101, 0]);
  });
});
