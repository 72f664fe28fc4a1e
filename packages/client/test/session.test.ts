/**
 * A session never shows older data than it has shown or written before; if that is impossible, the read fails (I75).
 * The tests use a store that sometimes returns old data.
 */
import { afterEach, describe, expect, test } from "vitest";
import { Kvorum } from "@kvorum/client/internal";
import { json, resolvers, type Bucket } from "@kvorum/client";
import type { DeleteOptions, GetOptions, PutOptions, WriteResult } from "../src/port/request-options.js";
import type { ReadResult } from "../src/base/results/read-result.js";
import { startMemoryNode } from "../src/testing/memory-node.js";
import { SessionTransport } from "../src/transports/session.js";
import { TransportAround } from "../src/port/around.js";

/** A store that can return an old result for a number of reads, separately for reads of all replicas. */
class Forgetful extends TransportAround {
  remembered: ReadResult | undefined;
  staleReads = 0;
  staleReadsOfAll = 0;
  byFallbacks = 0;
  readonly asked: (number | string | undefined)[] = [];

  override async get(bucket: string, key: string, options: GetOptions): Promise<ReadResult> {
    this.asked.push(options.r);
    const isAll = options.r === "all";
    const isStale = isAll ? this.staleReadsOfAll-- > 0 : this.staleReads-- > 0;
    return isStale && this.remembered !== undefined ? this.remembered : this.inner.get(bucket, key, options);
  }

  override async put(bucket: string, key: string, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    return this.#marked(await this.inner.put(bucket, key, value, options));
  }

  override async delete(bucket: string, key: string, options: DeleteOptions): Promise<WriteResult> {
    return this.#marked(await this.inner.delete(bucket, key, options));
  }

  #marked(result: WriteResult): WriteResult {
    return { ...result, quorum: { ...result.quorum, fallbacks: this.byFallbacks } };
  }
}

const cleanups: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
});

interface World {
  readonly store: Forgetful;
  /** The same bucket without a session, and in one. */
  readonly plain: Bucket<number>;
  readonly session: Bucket<number>;
}

async function world(): Promise<World> {
  const store = new Forgetful(await startMemoryNode());
  cleanups.push(() => store.close());
  const kv = new Kvorum(store);
  const options = { codec: json<number>(), resolve: resolvers.max<number>() };
  return { store, plain: kv.bucket("b", options), session: kv.session().bucket("b", options) };
}

const rejection = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => undefined,
    (error: unknown) => error,
  );

describe("a session", () => {
  test("sees its own write, and reads from all replicas only if the first answer lacks it", async () => {
    const { store, plain, session } = await world();
    store.remembered = await store.inner.get("b", "k", {});
    await session.put("k", 1);
    store.staleReads = 1;
    expect(await plain.get("k")).toBeUndefined();
    store.staleReads = 1;
    store.asked.length = 0;
    expect((await session.get("k"))?.value).toBe(1);
    expect(store.asked).toEqual([undefined, "all"]);
    expect((await session.get("k"))?.value).toBe(1);
    expect(store.asked).toEqual([undefined, "all", undefined]);
  });

  test("does not return older data than before, also after others' writes and its own deletes", async () => {
    const { store, plain, session } = await world();
    await plain.put("k", 1);
    store.remembered = await store.inner.get("b", "k", {});
    await plain.update("k", () => 2);
    expect((await session.get("k"))?.value).toBe(2);
    store.staleReads = 1;
    expect((await session.get("k"))?.value).toBe(2);
    await session.delete("k");
    store.staleReads = 1;
    expect(await session.get("k")).toBeUndefined();
    // A client without the session may still get the old value.
    store.staleReads = 1;
    expect((await plain.get("k"))?.value).toBe(1);
  });

  test("accepts that a key is missing if all primaries agree, because they have removed its tombstone", async () => {
    const { store, session } = await world();
    store.remembered = await store.inner.get("b", "k", {});
    await session.put("k", 1);
    store.staleReads = 1;
    store.staleReadsOfAll = 1;
    expect(await session.get("k")).toBeUndefined();
    store.asked.length = 0;
    store.staleReads = 1;
    expect(await session.get("k")).toBeUndefined();
    expect(store.asked).toEqual([undefined]);
  });

  test("waits for a write that only fallbacks have, and fails at its timeout if no primary gets it", async () => {
    const { store, session } = await world();
    store.remembered = await store.inner.get("b", "k", {});
    store.byFallbacks = 1;
    await session.put("k", 1);
    store.staleReads = 1;
    store.staleReadsOfAll = 3;
    expect((await session.get("k"))?.value).toBe(1);
    await session.put("k", 2);
    store.staleReads = 1;
    store.staleReadsOfAll = 1_000;
    expect(await rejection(session.get("k", { timeout: 60 }))).toMatchObject({ code: "session-not-met" });
    const stop = new AbortController();
    setTimeout(() => stop.abort("enough"), 20);
    store.staleReads = 1;
    expect(await rejection(session.get("k", { timeout: 60_000, signal: stop.signal }))).toBe("enough");
  });

  test("accepts that such a write is missing later, once a primary has shown it", async () => {
    const { store, session } = await world();
    store.remembered = await store.inner.get("b", "k", {});
    store.byFallbacks = 1;
    await session.put("k", 1);
    expect((await session.get("k"))?.value).toBe(1);
    store.staleReads = 1;
    store.staleReadsOfAll = 1;
    expect(await session.get("k")).toBeUndefined();
  });

  test("can be closed without closing the client, and is closed with the client", async () => {
    const node = await startMemoryNode();
    const kv = new Kvorum(node);
    const session = kv.session();
    const options = { codec: json<number>(), resolve: resolvers.max<number>() };
    await session.close();
    await kv.bucket("b", options).put("k", 1);
    expect((await session.bucket("b", options).get("k"))?.value).toBe(1);
    await kv.close();
    expect(await rejection(session.bucket("b", options).get("k"))).toMatchObject({ code: "closed" });
  });

  test("remembers a limited number of keys, and forgets the one that was not used for longest", async () => {
    const store = await startMemoryNode();
    cleanups.push(() => store.close());
    const session = new SessionTransport(store, 3);
    const bytes = new Uint8Array([1]);
    for (const key of ["a", "b", "c"]) await session.put("b", key, bytes, {});
    await session.get("b", "a", {});
    await session.put("b", "d", bytes, {});
    expect(session.size).toBe(3);
    const forgetful = new Forgetful(store);
    forgetful.remembered = await store.get("b", "none", {});
    const again = new SessionTransport(forgetful, 1);
    await again.put("b", "x", bytes, {});
    await again.put("b", "y", bytes, {});
    forgetful.staleReads = 1;
    expect((await again.get("b", "x", {})).siblings).toEqual([]);
  });
});
