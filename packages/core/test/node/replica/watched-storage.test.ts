/** The wrapper around a store, which passes on all calls and reports flushes that hang or fail (I30). */
import { describe, expect, it } from "vitest";
import { WatchedStorage } from "../../../src/node/replica/watched-storage.js";
import { Faults } from "../../../src/ports/faults.js";
import type { RecordKey, Storage, StorageError } from "../../../src/ports/storage.js";
import { Image } from "../../../src/ports/image.js";
import { MemoryStorage } from "../../../src/ports/memory-storage.js";

const KEY: RecordKey = { partition: 0, hash: 1n, key: Uint8Array.of(1) };

/** A memory store whose batches finish when the test says so. */
class SlowStorage extends MemoryStorage {
  readonly ends: (() => void)[] = [];

  override apply(batch: Parameters<Storage["apply"]>[0], done: (error: StorageError | undefined) => void): void {
    super.apply(batch, (error) => void this.ends.push(() => done(error)));
  }
}

class FailedStorage extends MemoryStorage {
  override apply(_batch: Parameters<Storage["apply"]>[0], done: (error: StorageError | undefined) => void): void {
    done("failed");
  }
}

function watched(inner: Storage) {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs, after: () => () => {} };
  return {
    storage: new WatchedStorage(inner, clock, new Faults(() => {}, clock, "n1")),
    pass: (ms: number) => void (nowMs += ms),
  };
}

describe("a watched store", () => {
  it("returns what is in memory if its engine can tell, and else nothing", () => {
    const memory = new MemoryStorage((run) => run(), new Image());
    expect(watched(memory).storage.peek(KEY)).toBe("absent");
    expect(watched(Object.assign(memory, { peek: undefined })).storage.peek(KEY)).toBe(undefined);
  });

  it("measures for how long batches have been waiting since the last one finished", () => {
    const slow = new SlowStorage((run) => run(), new Image());
    const { storage, pass } = watched(slow);
    pass(500);
    expect(storage.stalledMs).toBe(0);
    for (let i = 0; i < 2; i++) storage.apply({}, () => {});
    pass(700);
    expect(storage.stalledMs).toBe(700);
    slow.ends.shift()?.();
    expect(storage.stalledMs).toBe(0);
    pass(300);
    expect(storage.stalledMs).toBe(300);
    slow.ends.shift()?.();
    expect(storage.stalledMs).toBe(0);
  });

  it("I945: stores nothing else until the record of the node's start is on disk", () => {
    const slow = new SlowStorage((run) => run(), new Image());
    const { storage } = watched(slow);
    const heard: (StorageError | undefined)[] = [];
    const write = () => storage.apply({ records: [{ ...KEY, value: Uint8Array.of(1) }] }, (error) => heard.push(error));
    const flush = () => {
      while (slow.ends.length > 0) slow.ends.shift()?.();
    };
    storage.recordStartLater({ meta: [{ name: "boot", value: Uint8Array.of(2) }] });
    write();
    expect([heard, storage.peek(KEY)]).toEqual([["full"], "absent"]);
    flush();
    write();
    flush();
    expect(heard).toEqual(["full", undefined]);
  });

  it("reports a failed flush once, and none that fails after the store was closed", () => {
    const { storage } = watched(new FailedStorage((run) => run(), new Image()));
    const heard: string[] = [];
    storage.onFailed = () => heard.push("failed for good");
    for (let i = 0; i < 2; i++) storage.apply({}, (error) => heard.push(`${error}`));
    expect(heard).toEqual(["failed for good", "failed", "failed"]);
    const closed = watched(new FailedStorage((run) => run(), new Image())).storage;
    closed.onFailed = () => heard.push("too late");
    closed.close(() => {});
    closed.apply({}, () => {});
    expect(heard).toHaveLength(3);
  });
});
