/** A call for many keys limits the bytes that are sent at once, so that other calls do not wait behind megabytes. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { bytes, resolvers, UnreachableError } from "@kvorum/client";
import { Kvorum } from "@kvorum/client/internal";
import { limits } from "@kvorum/core";
import { startMemoryNode } from "../../src/testing/memory-node.js";
import { TransportAround } from "../../src/port/around.js";
import type { ReadResult } from "../../src/base/results/read-result.js";
import type { GetOptions, PutOptions, WriteResult } from "../../src/port/request-options.js";
import { PacedTransport } from "../../src/transports/paced.js";
import type { Transport } from "../../src/port/transport.js";
import { ByteWindow } from "../../src/base/waits/byte-window.js";

/** Counts the calls and bytes that are in flight at the same time. */
class Counting extends TransportAround {
  readonly #sizes = new Map<string, number>();
  #bytes = 0;
  #calls = 0;
  mostBytes = 0;
  mostCalls = 0;

  override put(bucket: string, key: string, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    this.#sizes.set(key, value.length);
    return this.#count(key, () => this.inner.put(bucket, key, value, options));
  }

  override get(bucket: string, key: string, options: GetOptions): Promise<ReadResult> {
    return this.#count(key, () => this.inner.get(bucket, key, options));
  }

  async #count<R>(key: string, run: () => Promise<R>): Promise<R> {
    const size = this.#sizes.get(key) ?? 0;
    this.mostBytes = Math.max(this.mostBytes, (this.#bytes += size));
    this.mostCalls = Math.max(this.mostCalls, ++this.#calls);
    try {
      await sleep(1);
      return await run();
    } finally {
      this.#bytes -= size;
      this.#calls--;
    }
  }
}

test.each([
  { name: "large", count: 200, size: 500_000 },
  { name: "small", count: 1_000, size: 10 },
])("putMany and getMany of $name values stay within the limit for bytes in flight", async ({ count, size }) => {
  const counting = new Counting(await startMemoryNode());
  const kv = Kvorum.over(counting, {});
  onTestFinished(() => kv.close());
  const blobs = kv.bucket("blobs", { codec: bytes(), resolve: resolvers.lww() });
  const value = new Uint8Array(size);
  const entries = Array.from({ length: count }, (_, i) => ({ key: `k${i}`, value }));
  expect((await blobs.putMany(entries)).filter(({ ok }) => !ok)).toEqual([]);
  const read = await blobs.getMany(entries.map(({ key }) => key));
  expect(read.every((each) => each.ok && each.found?.value.length === size)).toBe(true);
  expect(counting.mostBytes).toBeLessThanOrEqual(limits.clientBatchBytesMax);
  // Small values must still be sent many at a time.
  if (size < 100) expect(counting.mostCalls).toBeGreaterThan(100);
});

test("during an outage, 1,000 reads of one call use up a few timeouts, and not one for each pair", async () => {
  const waiting: (() => void)[] = [];
  const get = () => new Promise((_, reject) => waiting.push(() => reject(new UnreachableError("all are down"))));
  const paced = new PacedTransport({ get } as unknown as Transport);
  const reads = Promise.allSettled(Array.from({ length: 1_000 }, (_, at) => paced.get("b", `k${at}`, {})));
  const rounds: number[] = [];
  while (waiting.length > 0) {
    rounds.push(waiting.length);
    for (const timeOut of waiting.splice(0)) timeOut();
    await sleep(0);
  }
  expect(await reads).toHaveLength(1_000);
  expect(rounds).toEqual([2, 32, 256, 256, 256, 198]);
});

test("a value larger than the limit is sent alone, and later values wait for it", async () => {
  const window = new ByteWindow(100);
  const order: string[] = [];
  const enter = async (name: string, bytesOf: number): Promise<number> => {
    const given = await window.enter(() => bytesOf);
    order.push(name);
    return given;
  };
  const first = await enter("first", 60);
  const large = enter("large", 1_000);
  const small = enter("small", 10);
  await sleep(1);
  expect(order).toEqual(["first"]);
  window.leave(first);
  window.leave(await large);
  await small;
  expect(order).toEqual(["first", "large", "small"]);
});

test("a window is empty again after calls whose sizes were estimates", async () => {
  const window = new ByteWindow(100);
  await Promise.all(
    [0.1, 0.2].map((size) =>
      window.run(
        () => size,
        () => sleep(0),
      ),
    ),
  );
  expect(window.enter(() => 1_000)).toBe(1_000);
});
