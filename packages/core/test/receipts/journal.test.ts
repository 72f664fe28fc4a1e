// tier: more
/** The journal on a disk that fills up, loses its power and rots. */
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { limits } from "../../src/base/limits.js";
import { HASH_MAX, type StoredRecord } from "../../src/ports/storage.js";
import { addExcerpt, readExcerpt } from "../../src/receipts/excerpts.js";
import { Scope } from "../../src/base/scope.js";
import { Journal } from "../../src/receipts/journal.js";
import type { ReceiptKind } from "../../src/wire/receipt-messages.js";
import { count } from "../counts.js";
import { TestStorage } from "../node/test-storage.js";
import { Timeline } from "../node/timeline.js";
import { testPrimitives as primitives } from "../primitives.js";

const MIB = 1024 * 1024;
const keyOf = (n: number) => ({ partition: n % 2, hash: BigInt(n % 6) });
const upTo = (length: number) => Array.from({ length }, (_, n) => n);

function receiptOf(n: number, bytes = 44) {
  const receipt = new Uint8Array(bytes);
  new DataView(receipt.buffer).setUint32(4, n);
  return receipt;
}

class Member {
  readonly timeline = new Timeline();
  readonly #after = (ms: number, run: () => void) => void this.timeline.after(ms, run);
  storage = new TestStorage(this.#after);
  journal!: Journal;
  leapMs = 0;
  readonly logged: string[] = [];
  /** When each durable receipt was added. */
  readonly durable = new Map<number, number>();

  constructor(
    readonly settings = { journalBytesMax: 64 * MIB, journalMemoryBytes: MIB },
    readonly kind: ReceiptKind = "dot",
    readonly partitions = 4,
  ) {
    this.#open(true);
  }

  get volume() {
    return this.journal[this.kind];
  }

  get records() {
    const found: StoredRecord[] = [];
    this.storage.scan(
      this.partitions + 1,
      0n,
      HASH_MAX,
      (record) => found.push(record) > 0,
      () => {},
    );
    return found;
  }

  add(n: number, bytes?: number) {
    const atMs = this.journal.clock.wallMs();
    const added = this.volume.add(keyOf(n).partition, [{ keyHash: keyOf(n).hash, receipt: receiptOf(n, bytes) }]);
    this.journal.records.storage.apply({ records: [added.write] }, (error) => {
      added.settle(error);
      if (error === undefined) this.durable.set(n, atMs);
    });
  }

  fill(length: number) {
    for (const n of upTo(length)) {
      this.add(n);
      if (n % 10 === 9) this.timeline.run(10);
    }
    return this;
  }

  copies(n: number, key = keyOf(n)) {
    let copies = 0;
    this.volume.find(key, receiptOf(n), ({ length }) => (copies = length));
    return copies;
  }

  /** Those that are neither found nor behind the horizon. */
  get denied() {
    return [...this.durable].filter(([n, atMs]) => this.copies(n) === 0 && atMs > (this.volume.horizon?.atMs ?? -1));
  }

  #stop = () => {};

  cutPower(hasLosses = false) {
    this.#stop();
    this.storage.cutPower();
    this.storage = new TestStorage(this.#after, this.storage.disk);
    this.#open(false, hasLosses);
  }

  #open(isFirstStart: boolean, hasLosses = false) {
    const { storage, settings, timeline, partitions } = this;
    const clock = {
      wallMs: () => Math.floor(timeline.nowMs) + this.leapMs,
      monotonicMs: () => timeline.nowMs,
      after: timeline.after.bind(timeline),
    };
    this.journal = new Journal({ primitives, storage, clock, settings, partitions });
    this.journal.load(
      { isFirstStart, hasLosses },
      () => (this.#stop = new Scope(clock).start(this.journal.run((level) => void this.logged.push(level)))),
    );
    timeline.run(10);
  }
}

test("I591: a receipt that was durable is found, or lies behind the horizon", async () => {
  const step = fc.tuple(
    fc.constantFrom("add", "add", "add", "wait", "wait", "long", "full", "power", "rot"),
    fc.nat(20),
  );
  await fc.assert(
    fc.property(
      fc.array(step, { minLength: 40, maxLength: 80 }),
      fc.boolean(),
      fc.constantFrom(2_000, 65_536),
      (steps, isHarsh, journalMemoryBytes) => {
        const member = new Member({ journalBytesMax: isHarsh ? 9_000 : 64 * MIB, journalMemoryBytes });
        let n = 0;
        for (const [what, size] of steps) {
          if (what === "add") for (const _ of upTo(size)) member.add(n++);
          else if (what === "long") member.add(n++, 2_000);
          else if (what === "wait") member.timeline.run(size === 20 ? 60_000 : size / 4);
          else if (what === "full") member.storage.full = size < 7;
          else if (what === "power") member.cutPower();
          else if (isHarsh && size < 4 && member.records[size]) member.storage.damage(member.records[size], 8);
        }
        expect(member.denied).toEqual([]);
        member.cutPower();
        expect(member.denied).toEqual([]);
        if (!isHarsh) expect(member.volume.horizon).toBeUndefined();
      },
    ),
    { numRuns: count(60, 5_000) },
  );
});

test("it finds far more than its memory holds, under their own keys only, in few records", () => {
  const member = new Member({ journalBytesMax: 64 * MIB, journalMemoryBytes: 0.4 * MIB }).fill(10_000);
  member.cutPower();
  expect([member.denied, member.volume.horizon]).toEqual([[], undefined]);
  expect([member.copies(10_000), member.copies(0, keyOf(2))]).toEqual([0, 0]);
  expect(member.journal.diskBytes).toBeGreaterThan(0.45 * MIB);
  expect(member.journal.memoryBytes).toBeLessThan(0.4 * MIB);
  expect(member.records.length).toBeLessThan(400);
});

test.each([MIB, 10_000])(
  "I953: the oldest receipts go at the budget on disk, and the log says for how long (memory: %i)",
  (journalMemoryBytes) => {
    const member = new Member({ journalBytesMax: 60_000, journalMemoryBytes }).fill(3_000);
    expect([member.copies(0), member.copies(2_900), member.denied]).toEqual([0, 1, []]);
    expect(member.records.reduce((sum, { value }) => sum + value.length, 0)).toBeLessThan(66_000);
    member.timeline.run(limits.receiptLifeMs + 61_000);
    expect(member.logged).toEqual(["warn", "info"]);
    member.cutPower();
    expect(member.volume.horizon).toBeUndefined();
  },
);

test.each(["ballot", "answer"] as const)(
  "I592: receipts of the kind %s leave the disk when no retry can come",
  (kind) => {
    const member = new Member(undefined, kind).fill(200);
    member.leapMs = 86_400_000;
    member.timeline.run(limits.operationMemoryMs);
    expect(upTo(200).filter((n) => member.copies(n) === 0)).toEqual([]);
    member.timeline.run(3 * 60_000);
    expect([member.records, member.volume.horizon]).toEqual([[], undefined]);
  },
);

test("of old receipts of dots, the newest stay", () => {
  const member = new Member({ journalBytesMax: 600_000, journalMemoryBytes: MIB }).fill(3_000);
  member.timeline.run(60 * 60_000);
  expect([member.copies(0), member.copies(2_500), member.volume.horizon]).toEqual([0, 1, undefined]);
});

test("records that the store has lost raise the horizon, also for the next start", () => {
  const member = new Member();
  member.cutPower(true);
  member.cutPower();
  expect(member.volume.horizon).toBeDefined();
});

test("the largest ring keeps its journal in memory, and knows that a start has lost it", () => {
  const member = new Member(undefined, "dot", limits.partitionsMax).fill(100);
  expect([member.copies(0), member.volume.horizon]).toEqual([1, undefined]);
  member.cutPower();
  expect([member.copies(0), member.durable.size, member.denied]).toEqual([0, 100, []]);
});

test("I951: it keeps far more than its index holds, reads few pages for a search, and gives all up in the end", () => {
  const member = new Member({ journalBytesMax: 64 * MIB, journalMemoryBytes: 100_000 }, "answer");
  member.add(40_000, 100_000);
  member.fill(40_000);
  const reads = vi.spyOn(member.journal.records, "read");
  expect(member.copies(0)).toBe(1);
  expect(reads.mock.calls.length).toBeLessThan(16);
  expect(member.journal.memoryBytes).toBeLessThan(100_000);
  member.cutPower();
  expect(upTo(401).filter((n) => member.copies(100 * n) === 0)).toEqual([]);
  expect([member.volume.horizon, member.logged]).toEqual([undefined, []]);
  member.timeline.run(13 * 60_000);
  expect(member.records).toEqual([]);
});

test("I951: a search and an excerpt find the receipts whose pages a merge moves while they are read", () => {
  const member = new Member({ journalBytesMax: 64 * MIB, journalMemoryBytes: 5_000 }).fill(100);
  const { records } = member.journal;
  const read = records.read.bind(records);
  const held = [] as (() => void)[];
  const slow = vi.spyOn(records, "read").mockImplementation((number, done) => void held.push(() => read(number, done)));
  const to = new Member();
  let copies = 0;
  member.volume.find(keyOf(1), receiptOf(1), ({ length }) => (copies = length));
  readExcerpt(member.journal, 1, 0, (excerpt) => addExcerpt(to.journal, 1, excerpt, () => {}));
  slow.mockRestore();
  for (const n of upTo(1_000)) member.add(100 + n);
  member.timeline.run(1_000);
  for (const release of held) release();
  to.timeline.run(100);
  expect([copies, member.volume.horizon]).toEqual([1, undefined]);
  expect(upTo(100).filter((n) => to.copies(n) !== n % 2)).toEqual([]);
});

test("I952: it gives way on a full disk, and keeps its newest receipts", () => {
  const member = new Member({ journalBytesMax: MIB, journalMemoryBytes: MIB }).fill(10_000);
  member.journal.giveWay();
  member.timeline.run(2_000);
  expect(member.records.reduce((sum, { value }) => sum + value.length, 0)).toBeLessThan(MIB / 10);
  expect([member.copies(9_900), member.denied, member.journal.isOutOfSpace]).toEqual([1, [], true]);
});

test("it copies no pages when the disk has no room for values, although no write has been refused yet", () => {
  const copiedBytes = (hasRoom: boolean) => {
    const member = new Member({ journalBytesMax: 64 * MIB, journalMemoryBytes: 0.02 * MIB });
    Object.assign(member.storage, { hasRoom: () => hasRoom });
    const apply = vi.spyOn(member.storage, "apply");
    expect(member.fill(1_500).denied).toEqual([]);
    // Only copies have no right to the reserve.
    const writes = apply.mock.calls.flatMap(([{ records = [] }]) => records);
    return writes.reduce((sum, { value, reserve }) => sum + (reserve === undefined ? (value?.length ?? 0) : 0), 0);
  };
  expect(copiedBytes(true)).toBeGreaterThan(0);
  expect(copiedBytes(false)).toBe(0);
});

test("I590: excerpts copy a partition's receipts once, with the horizon, and tell of a full disk", () => {
  const from = new Member().fill(12_000);
  const to = new Member();
  from.volume.lose();
  const copy = (after = 0, kept: boolean[] = []) => {
    readExcerpt(from.journal, 1, after, (excerpt) => {
      addExcerpt(to.journal, 1, excerpt, (dots) => kept.push(dots !== undefined));
      to.timeline.run(20);
      if (excerpt.more) copy(excerpt.last, kept);
    });
    return kept;
  };
  to.storage.full = true;
  expect(copy()).toEqual([false, false]);
  to.storage.full = false;
  expect([...copy(), ...copy()]).toEqual([true, true, true, true]);
  expect(upTo(12_000).filter((n) => to.copies(n) !== n % 2)).toEqual([]);
  to.cutPower();
  expect(to.volume.horizon?.atMs).toBe(from.volume.horizon?.atMs);
});

test("I591: a damaged horizon is written anew", () => {
  const member = new Member();
  member.cutPower(true);
  for (const record of member.records) member.storage.damage(record, 8);
  member.cutPower();
  member.cutPower();
  expect(member.volume.horizon).toBeDefined();
});

test("the slots that a start finds leave the disk with their receipts", () => {
  const member = new Member(undefined, "ballot").fill(10);
  member.cutPower();
  expect(member.records).not.toEqual([]);
  member.timeline.run(limits.operationMemoryMs + 3 * 60_000);
  expect(member.records).toEqual([]);
});

test("a damaged record is removed, so that later starts do not raise the horizon again", () => {
  const member = new Member().fill(10);
  member.storage.damage(member.records[0]!, 8);
  member.cutPower();
  const raisedMs = member.volume.horizon?.atMs;
  member.timeline.run(1_000);
  member.cutPower();
  expect([typeof raisedMs, member.volume.horizon?.atMs]).toEqual(["number", raisedMs]);
});
