// tier: more
/** Several Keyv in one bucket are kept apart, or refused with the cause (I983). */
import { text } from "@kvorum/client";
import { KeyvKvorum } from "@kvorum/client/keyv";
import { Keyv } from "keyv";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { collect, fake } from "../typed/support.js";
import { loadKeyv6 } from "./keyv6.js";

let warned;
beforeEach(() => void (warned = vi.spyOn(process, "emitWarning").mockImplementation(() => {})));
afterEach(() => warned.mockRestore());

test.each([false, true])(
  "without key prefixes, a key stays with its namespace (consistent: %s)",
  async (consistent) => {
    const client = await fake();
    const [one, two] = ["one", "two"].map(
      (namespace) =>
        new Keyv({
          store: new KeyvKvorum({ client, consistent }),
          namespace,
          useKeyPrefix: false,
          throwOnErrors: true,
        }),
    );
    await one.set("k", 1);
    await expect(two.set("k", 2)).rejects.toThrow(/another namespace.*useKeyPrefix/);
    expect([await two.get("k"), await two.has("k"), await two.delete("k")]).toEqual([undefined, false, false]);
    await two.clear();
    expect(await one.get("k")).toBe(1);
    await one.set("k", 3);
    expect(await one.delete("k")).toBe(true);
    await two.set("k", 2);
    expect([await one.get("k"), await two.get("k")]).toEqual([undefined, 2]);
  },
);

test("Keyv 5 that share a store keep their prefixed keys, and may not clear", async () => {
  const client = await fake();
  const store = new KeyvKvorum({ client });
  const [one, two] = ["one", "two"].map((namespace) => new Keyv({ store, namespace }));
  await Promise.all([one.set("k", 1), two.set("k", 2)]);
  await Promise.all([one.clear(), two.clear()]);
  expect(warned.mock.calls).toEqual([[expect.stringContaining("its own store"), expect.anything()]]);
  await new Keyv({ store: new KeyvKvorum({ client }), namespace: "two" }).clear();
  expect([await one.get("k"), await two.get("k")]).toEqual([1, undefined]);
  await two.set("k", 2);
  await expect(Array.fromAsync(one.iterator(undefined))).rejects.toThrow("share one KeyvKvorum");
  expect(await Array.fromAsync(two.iterator(undefined))).toEqual([["k", 2]]);
  const bare = new Keyv({ store, namespace: "three", useKeyPrefix: false, throwOnErrors: true });
  await expect(bare.set("k", 3)).rejects.toThrow("share one KeyvKvorum");
});

test("a Keyv 6 cannot take a store that has another namespace", async (context) => {
  const Keyv6 = await loadKeyv6(context);
  const store = new KeyvKvorum({ client: await fake() });
  const one = new Keyv6({ store, namespace: "one" });
  await one.set("k", 1);
  expect(() => new Keyv6({ store, namespace: "two" })).toThrow("share one KeyvKvorum");
  expect(await one.get("k")).toBe(1);
});

test.for([
  [5, "a:b"],
  [6, "a::b"],
])("Keyv %i: a namespace may change, be shared, and begin like another", async ([version, nested], context) => {
  const Cache = version === 5 ? Keyv : await loadKeyv6(context);
  const client = await fake();
  const store = new KeyvKvorum({ client });
  const outer = new Cache({ store, namespace: "first" });
  store.on("error", () => {});
  outer.namespace = "a";
  const same = new Cache({ store, namespace: "a" });
  const inner = new Cache({ store: new KeyvKvorum({ client }), namespace: nested });
  await Promise.all([outer.set("k", 1), inner.set("k", 2)]);
  expect(await collect(same.iterator())).toEqual([["k", 1]]);
  await same.clear();
  expect([await outer.get("k"), await inner.get("k"), warned.mock.calls]).toEqual([undefined, 2, []]);
});

test("keys of earlier releases stay readable: unmarked ones, and those that a shared store has marked wrongly", async () => {
  const client = await fake();
  const put = (key: string, mark: string) =>
    client
      .bucket("keyv", { codec: { ...text(), contentType: `text/plain; charset=utf-8${mark}` } })
      .put(key, '{"value":1}');
  await Promise.all([put("bare", ""), put("one:k", "; namespace=3fc4ccfe745870e2")]);
  const open = (useKeyPrefix: boolean) =>
    new Keyv({ store: new KeyvKvorum({ client }), namespace: "one", useKeyPrefix });
  expect([await open(false).get("bare"), await open(true).get("k")]).toEqual([1, 1]);
});
