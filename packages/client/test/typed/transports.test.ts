/** The layers between a bucket and a node: retries, sessions and traces. The tests use the real core in memory and inject errors. */
import { channel } from "node:diagnostics_channel";
import { describe, expect, onTestFinished, test } from "vitest";
import {
  json,
  QuorumNotMetError,
  REQUEST_CHANNEL,
  resolvers,
  text,
  TimeoutError,
  UnreachableError,
  type RequestTrace,
} from "@kvorum/client";
import { memoryNode } from "../../src/testing/memory-node.js";
import { nodeTransport } from "../../src/connection/node-channel.js";
import { fake, rejection } from "./support.js";

const numbers = { codec: json<number>(), resolve: resolvers.max<number>() };

test("the embedded transport takes a bucket's configuration from readBucketConfig, not from the node's memory", async () => {
  const { node, ...memory } = await memoryNode();
  const transport = nodeTransport({ ...memory, timeoutMs: 60_000 });
  onTestFinished(() => transport.close());
  node.readBucketConfig = (bucket, _, reply) => node.setBucketConfig(bucket, { ttl: 60 }, reply);
  expect(await transport.bucketConfig("b", {})).toMatchObject({ ttl: 60 });
});

test('closing an embedded node gives the effect "unknown" to the writes that the node has, and to no other call', async () => {
  const { node, ...memory } = await memoryNode();
  const transport = nodeTransport({ ...memory, timeoutMs: 60_000 });
  node.dispatcher.receive = (): void => {};
  const value = new Uint8Array(1);
  const writes = [
    transport.put("b", "k", value, {}),
    transport.delete("b", "k", {}),
    transport.transact([{ op: "put", bucket: "b", key: "k", value }], {}),
    transport.setBucketConfig("b", { ttl: 60 }, {}),
    transport.deleteBucket("b", {}),
    transport.subscription({ kind: "delete-subscription", bucket: "b", name: "s" } as never, {}),
  ].map(rejection);
  const others = [transport.get("b", "k", {}), transport.transact([{ op: "get", bucket: "b", key: "k" }], {})].map(
    rejection,
  );
  await transport.close();
  others.push(rejection(transport.put("b", "k", value, {})));
  for (const error of await Promise.all(writes)) expect(error).toMatchObject({ code: "closed", effect: "unknown" });
  for (const error of await Promise.all(others)) expect(error).toMatchObject({ code: "closed", effect: "none" });
});

test("a change of a bucket through an embedded node ends with the call's timeout", async () => {
  const { node, ...memory } = await memoryNode();
  const transport = nodeTransport({ ...memory, timeoutMs: 60_000 });
  onTestFinished(() => transport.close());
  node.setBucketConfig = node.deleteBucket = (): void => {};
  const time = { timeoutMs: 20 };
  const changes = [transport.setBucketConfig("b", { ttl: 60 }, time), transport.deleteBucket("b", time)];
  for (const error of await Promise.all(changes.map(rejection)))
    expect(error).toMatchObject({ code: "timeout", effect: "unknown" });
});

describe("a call that fails", () => {
  test("for a reason that passes is repeated until it succeeds, without an error for the caller", async () => {
    const kv = await fake();
    const bucket = kv.bucket("numbers", numbers);
    await bucket.put("k", 1);
    for (const how of ["lost-request", "lost-answer", "quorum-not-met", "timeout"] as const) {
      kv.injectFailure({ how, times: 2, operation: "get" });
      expect((await bucket.get("k"))?.value).toBe(1);
    }
  });

  test("because its time is over reports the time of the whole call, not of the last attempt", async () => {
    const kv = await fake();
    const bucket = kv.bucket("numbers", numbers);
    kv.injectFailure({ how: "timeout", times: 1_000, after: 50 });
    const over = { name: "TimeoutError", timeoutMs: 300 };
    expect(await rejection(bucket.get("k", { timeout: 300 }))).toMatchObject({ ...over, waitedFor: "read" });
    const write = rejection(bucket.put("k", 1, { timeout: 300 }));
    expect(await write).toMatchObject({ ...over, waitedFor: "write", effect: "unknown" });
  });

  test("because its answer was lost does not write twice when it is repeated", async () => {
    const kv = await fake();
    const bucket = kv.bucket("numbers", { codec: json<number>() });
    kv.injectFailure({ how: "lost-answer", operation: "put", times: 3 });
    await bucket.put("k", 1);
    expect((await bucket.get("k"))?.siblings.map(({ value }) => value)).toEqual([1]);
    kv.injectFailure({ how: "lost-answer", operation: "put" });
    await bucket.put("k", 1, { context: null });
    // The second put is another write, although it has the same value.
    expect((await bucket.get("k"))?.siblings).toHaveLength(2);
  });

  test("because the answer to its write was lost runs an update's function once", async () => {
    const kv = await fake();
    const bucket = kv.bucket("numbers", { codec: json<number>(), resolve: resolvers.manual() });
    kv.injectFailure({ how: "lost-answer", operation: "put", times: 2 });
    await bucket.update("k", (n) => (n ?? 0) + 1);
    expect(await bucket.get("k")).toMatchObject({ value: 1, siblings: 1 });
  });

  test("until its time is over reports whether one of the attempts may have written", async () => {
    const kv = await fake();
    const bucket = kv.bucket("numbers", numbers);
    kv.injectFailure({ how: "lost-answer", operation: "put" });
    kv.injectFailure({ how: "lost-request", operation: "put", times: 1000 });
    const error = await rejection(bucket.put("k", 1, { timeout: 60 }));
    expect(error).toBeInstanceOf(UnreachableError);
    // The last attempt did nothing, but the first one did.
    expect(error).toMatchObject({ effect: "unknown" });
    kv.clearFailures();
    kv.injectFailure({ how: "lost-request", operation: "get", times: 1000 });
    expect(await rejection(bucket.get("k", { timeout: 40 }))).toMatchObject({ code: "unreachable", effect: "none" });
  });

  test("for a reason that does not pass is not repeated", async () => {
    const kv = await fake();
    const bucket = kv.bucket("numbers", numbers);
    const startedMs = performance.now();
    const foreign = await bucket.put("other", 1);
    expect(await rejection(bucket.put("k", 1, foreign))).toMatchObject({ code: "bad-context", effect: "none" });
    expect(await rejection(bucket.put("k", 1, { context: "no context!" }))).toMatchObject({ code: "bad-context" });
    expect(await rejection(bucket.get("k", { r: 9 }))).toMatchObject({ code: "bad-parameter" });
    expect(performance.now() - startedMs).toBeLessThan(1_000);
  });

  test("because the quorum is larger than the cluster is not repeated, and reports the number of members", async () => {
    const bucket = (await fake()).bucket("numbers", numbers);
    const startedMs = performance.now();
    for (const call of [bucket.get("k", { r: 2 }), bucket.put("k", 1, { w: 3 }), bucket.delete("k", { w: 2 })]) {
      const error = await rejection(call);
      expect(error).toBeInstanceOf(QuorumNotMetError);
      expect(error).toMatchObject({ members: 1, received: 0, effect: "none" });
      expect((error as Error).message).toContain("the cluster has 1 member;");
    }
    expect(performance.now() - startedMs).toBeLessThan(1_000);
  });

  test("and waits for its next attempt ends at once when it is aborted", async () => {
    const kv = await fake();
    kv.injectFailure({ how: "lost-request", times: 1000 });
    const stop = new AbortController();
    const reading = kv.bucket("numbers", numbers).get("k", { signal: stop.signal, timeout: 60_000 });
    setTimeout(() => stop.abort("enough"), 30);
    expect(await rejection(reading)).toBe("enough");
  });

  test("because an earlier update of the key takes too long reports a timeout, and can be aborted", async () => {
    const kv = await fake();
    const bucket = kv.bucket("numbers", numbers);
    let finish = (): void => {};
    const first = bucket.update("k", () => new Promise((resolve) => (finish = () => resolve(1))));
    const stop = new AbortController();
    const aborted = bucket.update("k", () => 2, { signal: stop.signal });
    const late = rejection(bucket.update("k", () => 3, { timeout: 20 }));
    stop.abort("enough");
    expect(await rejection(aborted)).toBe("enough");
    setTimeout(() => finish(), 50);
    await first;
    expect(await late).toBeInstanceOf(TimeoutError);
    expect((await bucket.get("k"))?.value).toBe(1);
  });

  test("can be repeated by the program with its own idempotency key, which writes once", async () => {
    const bucket = (await fake()).bucket("numbers", { codec: json<number>() });
    await bucket.put("k", 1, { idempotencyKey: "mine" });
    await bucket.put("k", 1, { idempotencyKey: "mine" });
    expect((await bucket.get("k"))?.siblings).toHaveLength(1);
    expect(await rejection(bucket.put("k", 2, { idempotencyKey: "mine" }))).toMatchObject({
      code: "idempotency-mismatch",
    });
  });
});

describe("a subscriber of the client's diagnostics channel", () => {
  const watch = (event: string): RequestTrace[] => {
    const seen: RequestTrace[] = [];
    const watched = channel(`tracing:${REQUEST_CHANNEL}:${event}`);
    const listen = (message: unknown): void => void seen.push(message as RequestTrace);
    watched.subscribe(listen);
    onTestFinished(() => {
      watched.unsubscribe(listen);
    });
    return seen;
  };

  test("gets each request once, with its key, duration, retries and result", async () => {
    const kv = await fake();
    const started = watch("start");
    const ended = watch("asyncEnd");
    const notes = kv.bucket("notes", { codec: text() });
    await kv.injectConflict(notes, "k", ["a", "b"]);
    kv.injectFailure({ how: "lost-request", operation: "get", times: 2 });
    await notes.get("k");
    await notes.delete("k");
    for await (const key of notes.keys()) expect(key).toBeDefined();
    expect(started).toEqual(ended);
    expect(ended.map(({ operation, key }) => [operation, key])).toEqual([
      ["put", "k"],
      ["put", "k"],
      ["get", "k"],
      ["delete", "k"],
      ["list-keys", undefined],
    ]);
    expect(ended[2]).toMatchObject({
      bucket: "notes",
      siblings: 2,
      retries: 2,
      hedged: false,
      target: expect.stringMatching(/^embedded$|^http:/),
      quorum: { needed: 1, received: 1, fallbacks: 0 },
    });
    expect(ended[2]?.durationMs).toBeGreaterThan(1);
  });

  test("gets each failure with its error", async () => {
    const kv = await fake();
    const failed = watch("error");
    const error = await rejection(kv.bucket("n", numbers).get("k", { r: 9 }));
    expect(failed).toHaveLength(1);
    expect(failed[0]).toMatchObject({ operation: "get", error });
  });
});
