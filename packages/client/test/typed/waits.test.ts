/**
 * Each wait inside a call ends with the call: at its timeout, when it is aborted, or when the client is closed. Later
 * calls then continue.
 */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, onTestFinished, test } from "vitest";
import { json, resolvers, text, type Codec, type Kvorum, type TimeoutError } from "@kvorum/client";
import { fake, rejection } from "./support.js";

const never = new Promise<never>(() => {});
const numbersOf = (kv: Kvorum) => kv.bucket("numbers", { codec: json<number>(), resolve: resolvers.max() });
/** Long enough for all other steps, also on a busy machine. */
const TIME_MS = 500;
const inTime = { timeout: TIME_MS };
const overAt = (waitedFor: TimeoutError["waitedFor"]): object => ({
  name: "TimeoutError",
  code: "timeout",
  waitedFor,
  timeoutMs: TIME_MS,
  effect: "none",
});

/** A codec for text that never finishes for certain values. */
const stuck: Codec<string> = {
  ...text(),
  encode: (value) => (value === "stuck to encode" ? never : text().encode(value)),
  decode: (bytes, form) => (bytes.length > 20 ? never : text().decode(bytes, form)),
};
const TOO_LONG = "x".repeat(21);

describe("a call times out, and later calls continue, if", () => {
  test("an update runs another update of the same key inside its function", async () => {
    const kv = await fake();
    let inner: unknown;
    const outer = await rejection(
      numbersOf(kv).update("n", async () => {
        inner = await rejection(numbersOf(kv.session()).update("n", () => 2, { timeout: 50 }));
        throw inner;
      }),
    );
    expect(inner).toMatchObject({ ...overAt("turn"), timeoutMs: 50 });
    expect(String(inner)).toContain("numbers/n: an earlier update");
    // The error that the function throws reaches the caller unchanged.
    expect(outer).toBe(inner);
    expect(await numbersOf(kv).update("n", (n) => (n ?? 0) + 1)).toMatchObject({ value: 1 });
  });

  test("an update waits for another one inside its function, and only the outer has a timeout", async () => {
    const numbers = numbersOf(await fake());
    const outer = numbers.update("n", () => numbers.update("n", () => 2).then(({ value }) => value), inTime);
    expect(await rejection(outer)).toMatchObject(overAt("change"));
    expect(await numbers.update("n", (n) => (n ?? 0) + 1)).toMatchObject({ value: 3 });
  });

  test("the function of an update never ends or is too slow", async () => {
    const numbers = numbersOf(await fake());
    const stuckChange = rejection(numbers.update("n", () => never, inTime));
    const behind = numbers.update("n", (n) => (n ?? 0) + 1);
    expect(await stuckChange).toMatchObject(overAt("change"));
    expect(await behind).toMatchObject({ value: 1 });
    const busy = (): number => {
      const endMs = performance.now() + TIME_MS + 20;
      while (performance.now() < endMs);
      return 7;
    };
    expect(await rejection(numbers.update("n", busy, inTime))).toMatchObject(overAt("change"));
    expect(await numbers.get("n")).toMatchObject({ value: 1 });
  });

  test("a codec never finishes encoding or decoding", async () => {
    const kv = await fake();
    const texts = kv.bucket("texts", { codec: stuck, resolve: resolvers.lww() });
    await kv.bucket("texts", { codec: text() }).put("long", TOO_LONG);
    const calls = [
      texts.put("k", "stuck to encode", inTime),
      texts.update("k", () => "stuck to encode", inTime),
      texts.get("long", inTime),
      texts.getSiblings("long", inTime),
      texts.update("long", () => "short", inTime),
    ];
    for (const error of await Promise.all(calls.map(rejection))) expect(error).toMatchObject(overAt("codec"));
    expect(await texts.update("k", (value) => value ?? "new")).toMatchObject({ value: "new" });
  });
});

test("updates of one key in two clusters do not wait for each other", async () => {
  const from = numbersOf(await fake());
  const to = numbersOf(await fake());
  const copied = from.update("n", async () => (await to.update("n", () => 5, inTime)).value);
  expect(await copied).toMatchObject({ value: 5 });
});

test.each(["turn", "change", "codec"] as const)(
  "aborting a call or closing the client ends the wait for a %s",
  async (wait) => {
    for (const end of ["abort", "close"] as const) {
      const kv = await fake();
      const texts = kv.bucket("texts", { codec: stuck });
      const stop = new AbortController();
      const options = { signal: stop.signal };
      const holding = wait === "turn" ? rejection(texts.update("k", () => never)) : undefined;
      const value = wait === "codec" ? "stuck to encode" : never;
      const call = rejection(texts.update("k", () => value, options));
      await sleep(20);
      const reason = new Error("enough");
      if (end === "abort") stop.abort(reason);
      else await kv.close();
      expect(await call).toEqual(end === "abort" ? reason : expect.objectContaining({ code: "closed" }));
      await kv.close();
      await holding;
    }
  },
);

test('updates that share a write have the effect "unknown" if the client is closed before its answer', async () => {
  const kv = await fake();
  const numbers = numbersOf(kv);
  await numbers.put("n", 0);
  const first = numbers.update("n", (n = 0) => n + 1);
  let changes = 0;
  const sharing = [1, 2].map(() => rejection(numbers.update("n", () => ++changes)));
  await first;
  kv.injectFailure({ how: "lost-answer", operation: "put", times: Infinity });
  while ((await numbers.get("n"))?.value !== 2) await sleep(1);
  await kv.close();
  for (const error of await Promise.all(sharing)) expect(error).toMatchObject({ code: "closed", effect: "unknown" });
});

test("fifty calls with one signal cause no warning about a memory leak, and all end when it is aborted", async () => {
  const warnings: Error[] = [];
  const warned = (warning: Error): void => void warnings.push(warning);
  process.on("warning", warned);
  onTestFinished(() => void process.off("warning", warned));
  const kv = await fake();
  const texts = kv.bucket("texts", { codec: text(), resolve: resolvers.lww() });
  const keys = Array.from({ length: 50 }, (_, i) => `k${i}`);
  const stop = new AbortController();
  const options = { signal: stop.signal };
  await texts.putMany(
    keys.map((key) => ({ key, value: "v" })),
    options,
  );
  kv.injectFailure({ how: "timeout", after: 60_000, times: 2 * keys.length });
  const reading = Promise.all([texts.getMany(keys, options), ...keys.map((key) => rejection(texts.get(key, options)))]);
  stop.abort("enough");
  const [many, ...single] = await reading;
  expect(many.map((each) => !each.ok && each.error)).toEqual(keys.map(() => "enough"));
  expect(single).toEqual(keys.map(() => "enough"));
  await once(process, "beforeExit", { signal: AbortSignal.timeout(10) }).catch(() => {});
  expect(warnings).toEqual([]);
});

test("an error's message begins with the bucket and key, and its stack contains the line of the call", async () => {
  const kv = await fake();
  const texts = kv.bucket("texts", { codec: text(), resolve: resolvers.lww() });
  await texts.put("k", "v");
  for (const call of [
    async () => await texts.put("k", "v", { ifAbsent: true }),
    async () => await texts.get("k", { r: 7 }),
    async () => await texts.delete("k", { w: 7 }),
    async () => await texts.update("k", () => "v", { w: 7 }),
  ]) {
    const error = (await rejection(call())) as Error;
    expect(error.message).toMatch(/^texts\/k: /);
    expect(error.stack).toContain(error.message);
    expect(error.stack).toContain("waits.test.ts");
  }
});

test("a call's timeout ends the delay of an injected failure, and a write whose answer is lost has taken effect", async () => {
  const kv = await fake();
  const texts = kv.bucket("texts", { codec: text(), resolve: resolvers.lww() });
  kv.injectFailure({ how: "overloaded", after: 3_600_000, times: Infinity });
  expect(await rejection(texts.get("k", { timeout: 20 }))).toMatchObject({ code: "timeout", effect: "none" });
  kv.clearFailures();
  kv.injectFailure({ how: "lost-answer", operation: "put", after: 3_600_000, times: Infinity });
  expect(await rejection(texts.put("k", "v", { timeout: 20 }))).toMatchObject({ code: "timeout", effect: "unknown" });
  kv.injectFailure({ how: "overloaded", operation: "get", times: 0 });
  await expect.poll(async () => (await texts.get("k"))?.value, { timeout: 60_000 }).toBe("v");
});
