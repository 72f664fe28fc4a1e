// tier: more
/** `subscribe` and `count`, on the fake. */
import { setTimeout as pause } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { json, text } from "../../src/index.js";
import { fake, rejection } from "./support.js";

const soon = <T>(read: () => T) => expect.poll(read, { timeout: 30_000, interval: 5 });

/** Runs a worker until `stop` is called, or the test ends. */
async function start(handle, name: string, handler, options = {}) {
  const abort = new AbortController();
  let onReady!: () => void;
  const ready = new Promise<void>((resolve) => (onReady = resolve));
  const running = handle.subscribe(name, handler, { signal: abort.signal, onReady, ...options });
  const stop = () => (abort.abort(), running);
  onTestFinished(() => stop().catch(() => {}));
  await Promise.race([ready, running]);
  return { stop, running };
}

const kinds = {
  documents: (kv, options = {}) => kv.documents("b", options),
  plain: (kv, options = {}) => kv.bucket("b", { codec: text(), resolve: ([first]) => first.value, ...options }),
  consistent: (kv, options = {}) => kv.consistentBucket("b", { codec: text(), ...options }),
  "a collection of documents": (kv) => kinds.documents(kv, { ordered: true }).collection("ada"),
  "a plain collection": (kv) => kinds.plain(kv, { ordered: true }).collection("ada"),
  "a consistent collection": (kv) => kinds.consistent(kv, { ordered: true }).collection("ada"),
};

test.each(Object.keys(kinds))("%s: a worker gets what exists, and later what it has missed", async (kind) => {
  const bucket = kinds[kind](await fake());
  const seen: string[] = [];
  const note = (change) => void seen.push(`${change.sort ?? change.key}=${change.deleted ? "" : change.value}`);
  await bucket.put("a", "1");
  await bucket.put("b", "1");
  const first = await start(bucket, "copy", note);
  await soon(() => seen.toSorted()).toEqual(["a=1", "b=1"]);
  await first.stop();

  seen.length = 0;
  await bucket.delete("a");
  await bucket.put("c", "2");
  await start(bucket, "copy", note);
  await soon(() => seen.toSorted()).toEqual(["a=", "c=2"]);
});

test("a subscription from now has no earlier key, and a deleted one begins again", async () => {
  const orders = (await fake()).documents<number>("orders");
  const seen: string[] = [];
  const note = ({ key }) => void seen.push(key);
  await orders.put("old", 1);
  const worker = await start(orders, "mailer", note, { from: "now" });
  await orders.put("new", 1);
  await soon(() => seen).toEqual(["new"]);
  await orders.unsubscribe("mailer");
  await orders.unsubscribe("mailer");
  expect(await rejection(worker.running)).toMatchObject({ code: "not-found" });
  await start(orders, "mailer", note);
  await soon(() => seen.toSorted()).toEqual(["new", "new", "old"]);
});

test("I1789: workers run up to `concurrency` handlers each, and never two for one key", async () => {
  const counters = (await fake()).documents<number>("counters");
  const busy = new Set<string>();
  const copy = new Map<string, number>();
  const overlaps: string[] = [];
  let busiest = 0;
  let release!: () => void;
  const released = new Promise<void>((resolve) => (release = resolve));
  onTestFinished(release);
  const handler = async ({ key, value }) => {
    if (busy.has(key)) overlaps.push(key);
    busiest = Math.max(busiest, busy.add(key).size);
    await released;
    await pause(2);
    copy.set(key, value);
    busy.delete(key);
  };
  const putAll = (value: number) => Promise.all(Array.from({ length: 12 }, (_, at) => counters.put(`k${at}`, value)));
  await putAll(0);
  await Promise.all([start(counters, "copy", handler, { concurrency: 3 }), start(counters, "copy", handler)]);
  await soon(() => busy.size).toBe(4);
  release();
  for (let value = 1; value <= 10; value++) await putAll(value);
  await soon(() => [...copy.values()]).toEqual(Array.from({ length: 12 }, () => 10));
  expect({ overlaps, busiest }).toEqual({ overlaps: [], busiest: 4 });
});

test("a failing handler and an unreadable value reach onError, come again, and block no other key", async () => {
  const kv = await fake();
  const orders = kv.documents<number>("orders");
  await kv.bucket("orders", { codec: text() }).put("text", "no JSON");
  await orders.put("failing", 1);
  const onError = vi.fn();
  const seen: string[] = [];
  let fails = true;
  const handler = ({ key }) => {
    if (key === "failing" && fails) throw new Error("the mail server is down");
    seen.push(key);
  };
  await start(orders, "mailer", handler, { onError });
  const errorsOf = (wanted: string) => onError.mock.calls.filter(([, { key }]) => key === wanted).length;
  await soon(() => Math.min(errorsOf("failing"), errorsOf("text"))).toBeGreaterThan(1);
  await orders.put("good", 1);
  await soon(() => seen).toEqual(["good"]);
  fails = false;
  await soon(() => seen).toEqual(["good", "failing"]);
});

test("an error of onError ends the call, and the change waits for the next worker", async () => {
  const orders = (await fake()).documents<number>("orders");
  await orders.put("k", 1);
  const raise = (error: unknown) => Promise.reject(error as Error);
  const failed = orders.subscribe("mailer", () => raise(new Error("no")), { onError: raise });
  await expect(failed).rejects.toThrow("no");
  const handler = vi.fn();
  await start(orders, "mailer", handler);
  await soon(() => handler.mock.calls.length).toBe(1);
});

test("the signal lets a running handler finish, whose change then does not come again", async () => {
  const orders = (await fake()).documents<number>("orders");
  await orders.put("first", 1);
  const abort = new AbortController();
  const seen: string[] = [];
  const handler = async ({ key }) => {
    abort.abort();
    await pause(20);
    seen.push(key);
  };
  await orders.subscribe("mailer", handler, { signal: abort.signal });
  expect(seen).toEqual(["first"]);
  await start(orders, "mailer", handler);
  await orders.put("second", 1);
  await soon(() => seen).toEqual(["first", "second"]);
});

test("after the deletion of the bucket, onError is told before the keys come", async () => {
  const kv = await fake();
  const orders = kv.documents<number>("orders");
  const seen: string[] = [];
  await orders.put("old", 1);
  await start(orders, "copy", ({ key }) => void seen.push(key), { onError: ({ code }) => void seen.push(code) });
  await soon(() => seen).toEqual(["old"]);
  await kv.deleteBucket("orders");
  await orders.put("new", 1);
  await soon(() => seen).toEqual(["old", "subscription-restarted", "new"]);
});

test("without onError, that ends the worker, and the next one is told", async () => {
  const kv = await fake();
  const orders = kv.documents<number>("orders");
  const seen: string[] = [];
  await orders.put("old", 1);
  const { running } = await start(orders, "copy", ({ key }) => void seen.push(key));
  await soon(() => seen).toEqual(["old"]);
  const ended = rejection(running);
  await kv.deleteBucket("orders");
  await orders.put("new", 1);
  expect(await ended).toMatchObject({ code: "subscription-restarted", message: expect.stringContaining("onError") });
  await start(orders, "copy", ({ key }) => void seen.push(key), { onError: ({ code }) => void seen.push(code) });
  await soon(() => seen).toEqual(["old", "subscription-restarted", "new"]);
});

test.each([
  ["", {}, /name/],
  ["a/b", {}, /name/],
  ["job", { from: "yesterday" }, /from/],
  ["job", { concurrency: 0 }, /concurrency/],
  ["job", { keep: "1ms" }, /keep/],
  ["job", { cursor: "x" }, /cursor/],
])("subscribe(%j, …, %j) is refused", async (name, options, message) => {
  const orders = (await fake()).documents("orders");
  const error = await rejection(orders.subscribe(name, () => {}, options as object));
  expect(error).toMatchObject({ code: "bad-parameter", message: expect.stringMatching(message) });
});

test.each([
  ["documents", {}],
  ["consistentBucket", { codec: json() }],
])(
  "%s: count agrees with find and range",
  async (kind, options) => {
    const indexes = { byStatus: { paths: ["/status"] }, byTotal: { paths: ["/total"], local: true } };
    const orders = (await fake())[kind]("orders", { ordered: true, indexes, ...options });
    const ada = orders.collection("ada");
    const entries = Array.from({ length: 1_100 }, (_, total) => ({
      sort: `s${total}`,
      value: { status: total % 20 === 0 ? "paid" : "open", total },
    }));
    await ada.putMany(entries);
    await orders.collection("bob").put("s1", { status: "open", total: 1 });
    await ada.delete("s1");
    await ada.patch?.("s2", { status: "paid" });
    const open = (await orders.find("byStatus", { equal: ["open"] }).toArray()).length;
    expect(open).toBeGreaterThan(1_000);
    expect(await orders.count("byStatus", { equal: ["open"] })).toBe(open);
    expect(await orders.count("byStatus", { equal: ["open"], limit: 7 })).toBe(7);
    expect(await orders.count("byStatus", { equal: ["lost"] })).toBe(0);
    expect(await ada.count()).toBe(1_099);
    expect(await ada.count({ prefix: "s10" })).toBe(111);
    expect(await ada.count("byTotal", { start: 1_090 })).toBe(10);
  },
  120_000,
);
