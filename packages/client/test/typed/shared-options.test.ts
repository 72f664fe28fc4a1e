/** An option means the same in `documents`, `bucket` and `consistentBucket`, and in each call that has it (I991, I992). */
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { json, type ConsistentBucket, type Kvorum } from "@kvorum/client";
import { openFake } from "@kvorum/client/testing";
import { collect, fake, rejection } from "./support.js";

const KINDS = ["bucket", "documents", "consistentBucket"] as const;
type Kind = (typeof KINDS)[number];
const schema = z.object({ n: z.number(), at: z.string().nullish() });

/** The three kinds have the same calls, so the tests use one type for them. */
function opened(kv: Kvorum, kind: Kind, options: object = {}): ConsistentBucket<z.output<typeof schema>> {
  const all = { schema, ...(kind === "bucket" && { resolve: () => ({ n: -1 }) }), ...options };
  return kv[kind as "consistentBucket"]("b", all);
}

function warnings(): string[] {
  const all: string[] = [];
  const spy = vi.spyOn(process, "emitWarning").mockImplementation((warning) => void all.push(String(warning)));
  onTestFinished(() => spy.mockRestore());
  return all;
}

test.each(KINDS)("%s: every write takes its ttl as a text", async (kind) => {
  const kv = await fake();
  const bucket = opened(kv, kind, { ttl: "2h", timeout: "1m", hedge: "1s" });
  const value = { n: 1 };
  const options = { ttl: "3 hours", timeout: "1m" };
  await bucket.put("default", value);
  await bucket.update("default update", () => value);
  await bucket.put("never", value, { ttl: "none" });
  await bucket.put("put", value, options);
  await bucket.update("update", () => value, options);
  await bucket.patch("patch", value, options);
  await bucket.put("touch", value);
  await bucket.touch("touch", "3h", { timeout: "1m" });
  await bucket.putMany(
    [
      { key: "many", value },
      { key: "entry", value, ttl: "180m" },
    ],
    options,
  );
  await bucket.batch([{ op: "put", key: "batch", value, ttl: "3h" }], { timeout: "1m" });
  if (kind !== "consistentBucket") await bucket.put("tx", value, options);
  else await kv.transaction((tx) => tx.put(bucket, "tx", value, { ttl: "3h" }), { timeout: "1m" });
  expect(await kv.configure("b", { ttl: "4h" }, { timeout: "1m" })).toMatchObject({ ttl: 14_400 });
  await opened(kv, kind).put("configured", value);
  const entries = await collect(bucket.entries({ timeout: "1m" }));
  const hours = entries.map(({ key, expires }) => [key, expires && Math.round((expires - Date.now()) / 3_600_000)]);
  expect(Object.fromEntries(hours)).toEqual({
    ...Object.fromEntries(["put", "update", "patch", "touch", "many", "entry", "batch", "tx"].map((key) => [key, 3])),
    default: 2,
    "default update": 2,
    configured: 4,
  });
  expect(await kv.configure("b", { ttl: "none" })).not.toHaveProperty("ttl");
});

test.each(KINDS)("%s: a text that is no duration is refused, and nothing is written", async (kind) => {
  const kv = await fake();
  const bucket = opened(kv, kind);
  for (const options of [
    { ttl: "soon" },
    { ttl: "" },
    { ttl: "60" },
    { ttl: "1M" },
    { ttl: "1.5s" },
    { ttl: "-1h" },
    { timeout: "500" },
    { timeout: "1d" },
  ]) {
    const refusal = { code: "bad-parameter", message: expect.stringContaining(Object.keys(options).join()) };
    expect(() => opened(kv, kind, options)).toThrow(expect.objectContaining(refusal));
    expect(await rejection(bucket.put("k", { n: 1 }, options))).toMatchObject(refusal);
    expect(await rejection(bucket.update("k", () => ({ n: 1 }), options))).toMatchObject(refusal);
    expect(await rejection(kv.configure("b", { ttl: options.ttl ?? 1 }, { timeout: options.timeout }))).toMatchObject(
      refusal,
    );
  }
  expect(await bucket.get("k")).toBeUndefined();
});

test("the timeouts of a client, a transaction and a lock count as their milliseconds", async () => {
  await using kv = await openFake({ timeout: "30ms" });
  const never = (): Promise<never> => new Promise(() => {});
  expect(await rejection(kv.documents("d").update("k", never))).toMatchObject({ timeoutMs: 30 });
  expect(await rejection(kv.transaction(never, { timeout: "40ms" }))).toMatchObject({ timeoutMs: 40 });
  const patient = await fake();
  await using _lock = await patient.lock("l", { ttl: "1h" });
  const found = await patient.consistentBucket("_locks", { codec: { ...json(), decode: () => 0 } }).get("l");
  expect(Math.round((Number(found?.expires) - Date.now()) / 3_600_000)).toBe(1);
  expect(await rejection(patient.lock("l", { timeout: "50ms" }))).toMatchObject({ timeoutMs: 50 });
});

test.each(KINDS)("%s: schema, migrate and bigint check and convert values", async (kind) => {
  const kv = await fake();
  expect(await rejection(opened(kv, kind).put("k", { n: "1" } as never))).toMatchObject({ code: "bad-value" });
  await opened(kv, kind, { schema: z.bigint(), bigint: true }).put("k", (2n ** 60n) as never);
  const migrating = opened(kv, kind, { bigint: true, migrate: (old: bigint) => ({ n: Number(old >> 58n) }) });
  expect((await migrating.get("k"))?.value).toEqual({ n: 4 });
  expect(() => opened(kv, kind, { schema: {} })).toThrow("Standard Schema");
});

test.each(KINDS)("%s: a patch sets fields beside an increment, also to null", async (kind) => {
  const kv = await fake();
  if (kind !== "consistentBucket") await kv.configure("b", { merge: { "/n": "sum" } });
  const unchecked = opened(kv, kind, { schema: undefined, ...(kind !== "documents" && { codec: json() }) });
  for (const [key, bucket] of Object.entries({ checked: opened(kv, kind), unchecked })) {
    expect((await bucket.patch(key, { increment: { "/n": 1 }, set: { "/at": "now" } })).value).toEqual({
      n: 1,
      at: "now",
    });
    expect((await bucket.patch(key, { increment: { "/n": 1 }, set: { "/at": null } })).value).toEqual({
      n: 2,
      at: null,
    });
  }
});

test.each(KINDS)("%s: with ordered, any first call makes the bucket ordered, also after a deletion", async (kind) => {
  const kv = await fake();
  const open = () => opened(kv.session(), kind, { ordered: true });
  expect(await collect(open().collection("k").range())).toEqual([]);
  const writes = [
    () => open().put("without a sort key", { n: 1 }),
    () =>
      open()
        .collection("k")
        .update("a", () => ({ n: 1 })),
    () => open().putMany(Array.from({ length: 20 }, (_, n) => ({ key: "k", sort: `${n}`, value: { n } }))),
  ];
  for (const write of writes) {
    await kv.deleteBucket("b");
    await write();
    expect(await kv.configuration("b")).toMatchObject({ ordered: true });
  }
  expect(await collect(open().collection("k").range())).toHaveLength(20);
});

test.each(["bucket", "documents"] as const)(
  "%s: ordered warns if the bucket has keys, and those stay usable",
  async (kind) => {
    const kv = await fake();
    const seen = warnings();
    await opened(kv, kind).put("k", { n: 1 });
    const bucket = opened(kv, kind, { ordered: true });
    expect((await bucket.update("k", (old) => ({ n: Number(old?.n) + 1 }))).value).toEqual({ n: 2 });
    expect(await rejection(bucket.collection("k").put("a", { n: 1 }))).toMatchObject({ code: "kind-fixed" });
    expect(seen).toEqual([expect.stringContaining("cannot make the bucket b ordered")]);
  },
);

test.each([
  ["documents", { consistent: true }, "kv.consistentBucket()"],
  ["bucket", { consistency: "consistent" }, "kv.consistentBucket()"],
  ["bucket", { conflicts: "lww" }, "configure()"],
  ["consistentBucket", { initial: { n: 0 } }, "kv.documents()"],
  ["consistentBucket", { codec: json() }, "json(schema"],
] as const)("%s with %o: the error names %s", async (kind, options, advice) => {
  const kv = await fake();
  expect(() => opened(kv, kind, options)).toThrow(advice);
});
