/** The cache of records: what it keeps while a few keys are written often, and that it never returns an earlier record of a key. */
import { HASH_MAX, Rng, type RecordKey } from "@kvorum/core";
import { SimulatedDisk } from "@kvorum/store";
import { expect, it } from "vitest";
import { opened } from "./log-on.js";

const keyOf = (i: number): RecordKey => ({ partition: 0, hash: BigInt(i) << 40n, key: Uint8Array.of(i) });

it("keeps all keys while a few are written again and again with other sizes, and merges move the rest", async () => {
  const rng = new Rng(1);
  const storage = await opened(new SimulatedDisk({ rng, answer: (answer) => void setImmediate(answer) }));
  const values: Uint8Array[] = [];
  for (let step = 0; step < 1_000; step++) {
    const i = step < 200 && step % 10 === 0 ? step / 10 : rng.below(3);
    const value = (values[i] = new Uint8Array(1 + rng.below(200)).fill(step));
    await new Promise((done) => storage.apply({ records: [{ ...keyOf(i), value }] }, done));
    values.forEach((expected, each) => expect(String(storage.peek(keyOf(each)))).toBe(String(expected)));
  }
  expect(storage.stats().mergedBytes).toBeGreaterThan(0);
  await new Promise<void>((done) => storage.close(done));
});

it("keeps the other keys while one grows with every write", async () => {
  const disk = new SimulatedDisk({ rng: new Rng(1), answer: (answer) => void setImmediate(answer) });
  const storage = await opened(disk, { segmentBytes: 1024 * 1024, cacheBytes: 128 * 1024 });
  const put = (i: number, bytes: number) =>
    new Promise((done) => storage.apply({ records: [{ ...keyOf(i), value: new Uint8Array(bytes) }] }, done));
  await put(1, 100);
  for (let bytes = 1_000; bytes < 7_000; bytes += 25) await put(2, bytes);
  expect(storage.peek(keyOf(1))).toHaveLength(100);
  await new Promise<void>((done) => storage.close(done));
});

it("returns no record that the index has given up, however that happened", async () => {
  const storage = await opened(new SimulatedDisk({ rng: new Rng(1), answer: (answer) => void setImmediate(answer) }));
  const key = keyOf(1);
  const changes = [
    { records: [{ ...key, value: undefined }] },
    { records: [{ ...key, value: Uint8Array.of(2), isCold: true as const }] },
    { records: [{ ...key, value: new Uint8Array(3_000) }] },
    { drops: [0] },
  ];
  for (const change of changes) {
    await new Promise((done) => storage.apply({ records: [{ ...key, value: Uint8Array.of(1) }] }, done));
    expect([storage.peek(key), storage.peek({ ...key, partition: 1 })]).toEqual([Uint8Array.of(1), "absent"]);
    await new Promise((done) => storage.apply(change, done));
    expect(storage.peek(key)).not.toEqual(Uint8Array.of(1));
  }
  await new Promise<void>((done) => storage.close(done));
});

it("is not filled by the scrub of a store that is larger than it", async () => {
  const disk = new SimulatedDisk({ rng: new Rng(1), answer: (answer) => void setImmediate(answer) });
  const before = await opened(disk);
  const records = Array.from({ length: 200 }, (_, i) => ({ ...keyOf(i), value: new Uint8Array(100) }));
  await new Promise((done) => before.apply({ records }, done));
  await new Promise<void>((done) => before.close(done));
  const storage = await opened(disk);
  await new Promise((done) => storage.scan(0, 0n, HASH_MAX, () => true, done));
  expect(records.filter((key) => storage.peek(key) !== undefined)).toEqual([]);
  await new Promise<void>((done) => storage.close(done));
});

it("keeps what it holds when it outgrows its first buffer", async () => {
  const disk = new SimulatedDisk({ rng: new Rng(1), answer: (answer) => void setImmediate(answer) });
  const storage = await opened(disk, { segmentBytes: 8 * 1024 * 1024, cacheBytes: 8 * 1024 * 1024 });
  const values = Array.from({ length: 30 }, (_, i) => new Uint8Array(100_000).fill(i + 1));
  for (const [i, value] of values.entries())
    await new Promise((done) => storage.apply({ records: [{ ...keyOf(i), value }] }, done));
  for (const [i, value] of values.entries())
    expect(Buffer.compare(storage.peek(keyOf(i)) as Uint8Array, value)).toBe(0);
  await new Promise<void>((done) => storage.close(done));
});
