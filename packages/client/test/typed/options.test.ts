/**
 * The options of a call are checked before anything is sent, because plain JavaScript has no compiler that would do it.
 */
import { expect, test } from "vitest";
import { connect, json, resolvers, ValidationError, type BucketChange } from "@kvorum/client";
import { Kvorum, RawClient } from "@kvorum/client/internal";
import { got, startNodes } from "../fake-node.js";
import { openFake } from "@kvorum/client/testing";
import { fake, rejection } from "./support.js";

const numbers = { codec: json<number>(), resolve: resolvers.max<number>() };

const refusedReads: readonly object[] = [
  ...[-1, 0, Number.NaN, Infinity, "5", null].map((timeout) => ({ timeout })),
  ...[-1, 0, 2.5, Number.NaN, 200, "2", "most", null].map((r) => ({ r })),
  ...[-1, Number.NaN, "x"].map((hedge) => ({ hedge })),
  { sloppy: "no" },
  { signal: 5 },
  { signal: null },
  { resolve: "lww" },
  { writeBack: "yes" },
];
const refusedWrites: readonly object[] = [
  ...[-1, 0, 2.5, Number.NaN, 200, "2", "most"].map((w) => ({ w })),
  ...[-1, 1.5, "1", 1e12].map((ttl) => ({ ttl })),
  { ifAbsent: "x" },
  { idempotencyKey: 5 },
  { idempotencyKey: "" },
  { context: 5 },
  { timeout: "5" },
];

test.each(refusedReads)("a read with %o fails with an error that names the option", async (options) => {
  const kv = await fake();
  const bucket = kv.bucket("n", numbers);
  await bucket.put("k", 1);
  for (const call of [bucket.get("k", options), bucket.update("k", () => 2, options)]) {
    expect(await rejection(call)).toBeInstanceOf(ValidationError);
  }
  const [only] = await bucket.getMany(["k"], options);
  expect(only).toMatchObject({ ok: false, error: { code: "bad-parameter" } });
  expect((await bucket.get("k"))?.value).toBe(1);
});

test.each(refusedWrites)("a write with %o fails, and nothing is written", async (options) => {
  const kv = await fake();
  const bucket = kv.bucket("n", numbers);
  const error = await rejection(bucket.put("k", 1, options));
  expect(error).toBeInstanceOf(ValidationError);
  expect(error).toMatchObject({ effect: "none" });
  expect(await bucket.get("k")).toBeUndefined();
});

test.each(["", "w".repeat(65), "a\nb", 5])("a client with the name %j is refused", async (name) => {
  const error = await rejection(connect("127.0.0.1:1", { name: name as string }));
  expect(error).toMatchObject({ code: "bad-parameter", effect: "none" });
  expect((error as Error).message).toContain("a writer's name is ");
});

test("keys and bucket names that are not strings are refused, and so are invalid options of lists", async () => {
  const kv = await fake();
  const bucket = kv.bucket("n", numbers);
  for (const key of [undefined, null, 5] as unknown as string[]) {
    expect(await rejection(bucket.get(key))).toMatchObject({ code: "bad-parameter" });
    expect(await rejection(kv.bucket(key, numbers).put("k", 1))).toMatchObject({ code: "bad-parameter" });
  }
  for (const options of [{ prefix: 5 }, { pageSize: 0 }, { pageSize: 1.5 }, { timeout: 0 }] as object[]) {
    expect(await rejection(bucket.keys(options).next())).toMatchObject({ code: "bad-parameter" });
  }
  expect(await rejection(kv.conflicts({ timeout: -1 }).next())).toMatchObject({ code: "bad-parameter" });
});

test("invalid default options of a bucket or a client are refused when it is created", async () => {
  const kv = await fake();
  for (const options of [{ r: 0 }, { w: "most" }, { timeout: -1 }, { resolve: "lww" }] as object[]) {
    expect(() => kv.bucket("n", { codec: json(), ...options })).toThrow(ValidationError);
  }
  await expect(openFake({ timeout: 0 })).rejects.toThrow(ValidationError);
});

test("values that the protocol cannot encode are refused, and the connection stays usable for other calls", async () => {
  const [node] = await startNodes(1);
  if (node === undefined) throw new Error("no node");
  try {
    const kv = Kvorum.over(await RawClient.connect([node.address]), {});
    const bucket = kv.bucket("n", numbers);
    const waiting = bucket.get("k");
    const arrival = await node.inbox.take("get");
    const changes = [{ conflicts: "x" }, { r: -1 }, { w: "most" }, { ttl: -1 }] as unknown as BucketChange[];
    for (const change of changes) {
      expect(await rejection(kv.configure("n", change))).toMatchObject({ code: "bad-parameter" });
    }
    expect(await rejection(bucket.get("k", { r: "most" as "all" }))).toMatchObject({ code: "bad-parameter" });
    arrival.reply(got(new Uint8Array()));
    expect(await waiting).toBeUndefined();
    expect(node.connections).toBe(1);
    await kv.close();
  } finally {
    await node.kill();
  }
});
