/** The budget's decisions at the moments that a whole store reaches only by a race (I940 to I942). */
import { Rng, type Batch, type WriteRank } from "@kvorum/core";
import { SimulatedDisk } from "@kvorum/store";
import { expect, it } from "vitest";
import { ReserveFile } from "../src/reserve-file.js";
import { SpaceBudget } from "../src/space-budget.js";

const KIB = 1024;
const MERGE_BYTES = 256 * KIB;
/** A sixteenth of the margin, in which the floors are given. */
const STEP_BYTES = 16 * KIB;
/** What no batch may use: the room for a merge, and two steps for its small files. */
const KEPT_BYTES = MERGE_BYTES + 2 * STEP_BYTES;
const MARK_BYTES = 4 * KIB;

const mark: Batch = {
  records: [{ partition: 0, hash: 0n, key: Uint8Array.of(1), value: new Uint8Array(MARK_BYTES), reserve: "removal" }],
};

/** An idle store's budget on a disk that answers at once. The reserve file has grown as far as it may. */
function budgetWith(freeBytes: number) {
  const disk = new SimulatedDisk({ rng: new Rng(1), answer: (run) => run() });
  disk.capacity = freeBytes;
  const reserve = new ReserveFile(disk);
  const use = {
    unflushedBytes: 0,
    owedBytes: 0,
    mergeBytes: MERGE_BYTES,
    storeBytes: 1024 * KIB,
    largestRecordBytes: MARK_BYTES,
    isMerging: false,
  };
  const budget = new SpaceBudget({ disk, reserve, reserveBytes: 16 * STEP_BYTES, use: () => ({ ...use }) });
  const rest = (): void => {
    budget.measure();
    budget.noteIdle();
  };
  rest();
  /** Adds marks to the waiting group until it has this size, or one is refused. */
  const admitMarks = (bytes: number): void => {
    while (use.unflushedBytes < bytes && budget.admits(mark)) use.unflushedBytes += MARK_BYTES;
  };
  /** The disk has refused the group. Returns whether it is written again. */
  const makeRoom = (rank: WriteRank): boolean | undefined => {
    let isRepeated: boolean | undefined;
    budget.makeRoom(rank, use.unflushedBytes, (said) => (isRepeated = said));
    return isRepeated;
  };
  return { disk, use, rest, admitMarks, makeRoom };
}

it("I940: the largest group leaves the room for merging, also when a start after a crash has written it again", () => {
  const freeBytes = KEPT_BYTES + 14 * STEP_BYTES;
  const { use, admitMarks } = budgetWith(freeBytes);
  admitMarks(Infinity);
  expect(use.unflushedBytes).toBeGreaterThan(6 * STEP_BYTES);
  expect(freeBytes - 2 * use.unflushedBytes).toBeGreaterThanOrEqual(KEPT_BYTES);
});

it("I941: an admitted group of removals gets space from the reserve file, although a merge has begun since", () => {
  const { disk, use, admitMarks, makeRoom } = budgetWith(KEPT_BYTES + 6 * STEP_BYTES);
  admitMarks(2 * STEP_BYTES);
  expect(disk.freeBytesNow()).toBeLessThan(use.unflushedBytes);
  // From now on, new removals must leave four steps, and only two are left.
  use.isMerging = true;
  expect(makeRoom("removal")).toBe(true);
  expect(disk.freeBytesNow()).toBeGreaterThanOrEqual(use.unflushedBytes);
});

it("I942: the reserve file does not grow back into the space of a group that is being written again", () => {
  const { disk, use, rest, admitMarks, makeRoom } = budgetWith(KEPT_BYTES + 10 * STEP_BYTES);
  admitMarks(2 * STEP_BYTES);
  expect(disk.freeBytesNow()).toBeLessThan(use.unflushedBytes);
  expect(makeRoom("removal")).toBe(true);
  rest();
  expect(disk.freeBytesNow()).toBeGreaterThanOrEqual(use.unflushedBytes);
});
