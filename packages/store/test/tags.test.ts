/** What scans cost: they read the records that they visit, and no others. */
import { HASH_MAX, Rng, type RecordWrite } from "@kvorum/core";
import { SimulatedDisk } from "@kvorum/store";
import { expect, it } from "vitest";
import { opened } from "./log-on.js";

it("a scan for one tag reads no record of another, and finds its own among many", async () => {
  const disk = new SimulatedDisk({ rng: new Rng(1), answer: (answer) => void setImmediate(answer) });
  const storage = await opened(disk, { segmentBytes: 1024 * 1024, cacheBytes: 4096 });
  const records = Array.from({ length: 2_000 }, (_, i): RecordWrite => {
    const hash = BigInt(i) << 40n;
    const key = Uint8Array.of(i >> 8, i & 255);
    return { partition: 0, hash, key, value: new Uint8Array(100), tag: i % 500 === 7 ? 2 : 1 };
  });
  await new Promise((done) => storage.apply({ records }, done));
  const { fileReads } = storage.stats();
  const found: bigint[] = [];
  const visit = ({ hash }: { readonly hash: bigint }): boolean => found.push(hash >> 40n) > 0;
  await new Promise<unknown>((done) => storage.scan(0, 0n, HASH_MAX, visit, done, { tag: (tag) => tag === 2 }));
  expect(found).toEqual([7n, 507n, 1_007n, 1_507n]);
  expect(storage.stats().fileReads - fileReads).toBeLessThanOrEqual(4);
});

it("a scan of more data than the cache holds reads each record once", async () => {
  const disk = new SimulatedDisk({ rng: new Rng(1), answer: (answer) => void setImmediate(answer) });
  const sizes = { segmentBytes: 1024 * 1024, cacheBytes: 1024 * 1024 };
  const before = await opened(disk, sizes);
  const records = Array.from({ length: 4_000 }, (_, i): RecordWrite => {
    const hash = BigInt((i * 1_237) % 4_000) << 40n;
    return { partition: 0, hash, key: new TextEncoder().encode(`k${i}`), value: new Uint8Array(1_000) };
  });
  await new Promise((done) => before.apply({ records }, done));
  await new Promise<void>((done) => before.close(done));
  const storage = await opened(disk, sizes);
  const { bytesRead } = disk;
  let found = 0;
  await new Promise((done) => storage.scan(0, 0n, HASH_MAX, () => ++found > 0, done, { tag: () => true }));
  expect(found).toBe(4_000);
  expect(disk.bytesRead - bytesRead).toBeLessThan(storage.stats().diskBytes);
});
