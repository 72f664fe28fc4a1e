/** Calls for many keys, lists of keys, and the configuration of buckets. */
import { describe, expect, test } from "vitest";
import { json, KvorumError, resolvers, text } from "@kvorum/client";
import { z } from "zod";
import { collect, fake, rejection } from "./support.js";

describe("calls for many keys", () => {
  test("return a result for each item, in order, also if some fail", async () => {
    const kv = await fake();
    const numbers = kv.bucket("numbers", { codec: json(z.int()), resolve: resolvers.max() });
    const written = await numbers.putMany([
      { key: "a", value: 1 },
      { key: "b", value: 0.5 },
      { key: "", value: 3 },
      { key: "c", value: 4 },
    ]);
    expect(written.map(({ key, ok }) => [key, ok])).toEqual([
      ["a", true],
      ["b", false],
      ["", false],
      ["c", true],
    ]);
    expect(written[1]).toMatchObject({ error: { code: "bad-value" } });
    expect(written[2]).toMatchObject({ error: { code: "bad-parameter" } });
    const read = await numbers.getMany(["c", "nothing", "", "a"]);
    expect(read.map((each) => (each.ok ? each.found?.value : (each.error as KvorumError).code))).toEqual([
      4,
      undefined,
      "bad-parameter",
      1,
    ]);
  });

  test.each(["bucket", "consistentBucket"] as const)(
    "of a %s write each entry once under one idempotency key",
    async (kind) => {
      const kv = await fake();
      const options = { codec: text() };
      const texts =
        kind === "bucket"
          ? kv.bucket("texts", { ...options, resolve: resolvers.lww() })
          : kv.consistentBucket("texts", options);
      const entries = ["a", "b", "c", "c"].map((key, at) => ({ key, value: `${key}${at}` }));
      const codes = async (some: typeof entries, idempotencyKey = "k".repeat(255)): Promise<string[]> =>
        (await texts.putMany(some, { idempotencyKey })).map((each) =>
          each.ok ? "ok" : (each.error as KvorumError).code,
        );
      expect(await codes(entries)).toEqual(["ok", "ok", "ok", "ok"]);

      await texts.update("b", () => "later");
      expect(await codes(entries.slice(1))).toEqual(["ok", "ok", "ok"]);
      expect((await texts.get("b"))?.value).toBe("later");
      expect(await codes([{ key: "a", value: "other" }])).toEqual(["idempotency-mismatch"]);
      expect(await codes(entries.slice(0, 1), "")).toEqual(["bad-parameter"]);
    },
  );

  test("are not refused if they have more items than a node accepts at once", async () => {
    const numbers = (await fake()).bucket("numbers", { codec: json<number>(), resolve: resolvers.max() });
    const entries = Array.from({ length: 6_000 }, (_, i) => ({ key: `k${i}`, value: i }));
    expect((await numbers.putMany(entries)).filter(({ ok }) => !ok)).toEqual([]);
    const read = await numbers.getMany(entries.map(({ key }) => key));
    expect(read.every((each, i) => each.ok && each.found?.value === i)).toBe(true);
  });

  test("list each existing key once, page by page and by prefix", async () => {
    const kv = await fake();
    const texts = kv.bucket("texts", { codec: text(), resolve: resolvers.lww() });
    await texts.putMany(Array.from({ length: 55 }, (_, i) => ({ key: `a${i}`, value: "x" })));
    await texts.put("b", "x");
    await texts.delete("a7");
    const keys = await collect(texts.keys({ prefix: "a", pageSize: 10 }));
    expect(keys.toSorted()).toEqual(
      Array.from({ length: 55 }, (_, i) => `a${i}`)
        .filter((key) => key !== "a7")
        .toSorted(),
    );
    expect(await rejection(collect(texts.keys({ pageSize: 0 })))).toMatchObject({ code: "bad-parameter" });
  });

  test("read and change a bucket's configuration", async () => {
    const kv = await fake();
    expect(await kv.configuration("prices")).toEqual({ n: 3, r: "quorum", w: "quorum", conflicts: "siblings" });
    expect(await kv.configure("prices", { conflicts: "lww", r: "one" })).toMatchObject({ conflicts: "lww", r: "one" });
    const prices = kv.bucket("prices", { codec: json<number>() });
    await kv.injectConflict(prices, "pen", [1, 2, 3]);
    expect((await prices.get("pen"))?.siblings.map(({ value }) => value)).toEqual([3]);
    expect(await rejection(kv.configuration("no/bucket"))).toMatchObject({ code: "bad-parameter" });
    for (const change of [
      { r: 4 },
      { w: 0 },
      { ttl: -1 },
      { ttl: 0.5 },
      { conflicts: "mine" as "lww" },
      { conflict: "lww" },
    ]) {
      expect(await rejection(kv.configure("prices", change))).toMatchObject({ code: "bad-parameter" });
    }
    for (const never of [null, 0]) {
      expect(await kv.configure("prices", { ttl: 60 })).toMatchObject({ ttl: 60 });
      expect(await kv.configure("prices", { ttl: never })).not.toHaveProperty("ttl");
    }
  });

  test("show when a value with a TTL expires", async () => {
    const texts = (await fake()).bucket("texts", { codec: text() });
    await texts.put("k", "x", { ttl: 60 });
    const [sibling] = (await texts.get("k"))?.siblings ?? [];
    expect(sibling?.expires).toBeGreaterThan(Date.now());
    expect(await rejection(texts.put("k", "x", { ttl: -1 }))).toMatchObject({ code: "bad-parameter" });
  });
});
