/** A segment is deleted only when a start would find all that was acknowledged without it. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { Rng, type ReadOutcome, type StorageError } from "@kvorum/core";
import { SimulatedDisk, type DiskFile, type LogStorage } from "@kvorum/store";
import { expect, it } from "vitest";
import { testPrimitives } from "../../../core/test/primitives.js";
import { opened, SMALL } from "../log-on.js";

const options = { rng: new Rng(1), answer: (answer: () => void) => void setImmediate(answer) };
const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);
const keyOf = (i: number) => ({ partition: 0, hash: testPrimitives.hash64(Uint8Array.of(i)), key: Uint8Array.of(i) });
const put = (storage: LogStorage, i: number, size: number): Promise<StorageError | undefined> =>
  new Promise((done) => storage.apply({ records: [{ ...keyOf(i), value: new Uint8Array(size) }] }, done));

/** A disk that passes each new segment to `change`. */
function diskWith(change: (file: DiskFile) => void): SimulatedDisk {
  const disk = new SimulatedDisk(options);
  const create = disk.create.bind(disk);
  disk.create = (name, done) =>
    create(name, (file) => {
      if (typeof file !== "string" && name.endsWith(".log")) change(file);
      done(file);
    });
  return disk;
}

async function turns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await nextTurn();
}

async function missingAfterKill(disk: SimulatedDisk, keys: readonly number[]): Promise<number[]> {
  const storage = await opened(disk.copy(options));
  const reads = await Promise.all(keys.map((i) => new Promise<ReadOutcome>((done) => storage.get(keyOf(i), done))));
  return keys.filter((_, at) => reads[at]?.kind !== "found");
}

it("a segment stays while the batch that has emptied it waits for a slow disk", async () => {
  const disk = diskWith((file) => {
    const commit = file.commit.bind(file);
    file.commit = (bytes, done) => void turns(60).then(() => commit(bytes, done));
  });
  const storage = await opened(disk);
  const keys = upTo(4);
  for (const i of keys) await put(storage, i, SMALL.segmentBytes!);
  const checks: Promise<number[]>[] = [];
  const remove = disk.remove.bind(disk);
  disk.remove = (name, done) => {
    remove(name, done);
    if (name.endsWith(".log")) checks.push(missingAfterKill(disk, keys));
  };

  // Each value fills a segment, and some are replaced while the batch before them is being written.
  const writes: Promise<unknown>[] = [];
  for (const step of upTo(40)) {
    writes.push(put(storage, step % keys.length, SMALL.segmentBytes!));
    await turns(20 + ((step * 37) % 120));
  }
  await Promise.all(writes);
  expect(checks.length).toBeGreaterThan(10);
  expect((await Promise.all(checks)).flat()).toEqual([]);
});

it("the inputs of a merge that has found no room stay until its copies are sealed", async () => {
  for (const refused of upTo(8)) {
    let appends = 0;
    const disk = diskWith((file) => {
      const append = file.append.bind(file);
      // The groups of the log are committed, and are not counted.
      file.commit = (bytes, done) => append(bytes, () => file.flush(done));
      file.append = (bytes, done) => (appends++ === refused + 1 ? setImmediate(done, "full") : append(bytes, done));
    });
    const storage = await opened(disk);
    const stored: number[] = [];
    for (const i of upTo(14)) {
      if ((await put(storage, i, 100)) === undefined) stored.push(i);
      for (let again = 0; again < 3; again++) await put(storage, 255, 700);
      await turns(20);
      expect(await missingAfterKill(disk, stored), `append ${refused} is refused`).toEqual([]);
    }
    expect(storage.stats().merges).toBeGreaterThan(2);
  }
});
