/** Connects the load generator to a cluster through `@kvorum/client`, as programs do. */
import { bytes, KvorumError, resolvers, type Kvorum } from "@kvorum/client";
import type { Target } from "./load.js";

/**
 * Adapts a bucket of the client to the benchmark's load generator. A read's measured time includes the client's
 * decoding of the value. A read fails unless it finds a value of `valueBytes` bytes, the size that the benchmark
 * writes.
 */
export function clientTarget(kv: Kvorum, bucket: string, valueBytes: number, isConsistent = false): Target {
  const codec = bytes();
  const records = isConsistent
    ? kv.consistentBucket(bucket, { codec })
    : kv.bucket(bucket, { codec, resolve: resolvers.lww() });
  return {
    async read(key) {
      const found = await records.get(key);
      if (found?.value.length !== valueBytes) throw new KvorumError("not-found", `${key} is not what was loaded`);
    },
    async update(key, value) {
      await records.put(key, value);
    },
    async modify(key, value) {
      await records.update(key, () => value);
    },
  };
}
