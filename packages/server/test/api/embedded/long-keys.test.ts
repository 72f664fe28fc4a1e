/** All entrances have the same limit for a key without a sort key: that of its bucket (I435). */
import { expect, onTestFinished, test } from "vitest";
import { connect, json, resolvers, text } from "kvorum";
import { limits } from "@kvorum/core";
import { openFake } from "@kvorum/client/testing";
import { keyPath } from "../../../src/rest-client/paths.js";
import { useServedNodes } from "../../dynamodb/served.js";

const served = useServedNodes();
const codec = json<number>();
const LONGEST = "k".repeat(limits.orderedKeyBytesMax);
const LONG = "k".repeat(limits.keyBytesMax + 1);
const REFUSED = { name: "ValidationError", code: "bad-parameter", effect: "none" };

test.each(["network", "embedded"])(
  "%s: a key alone may be longer in an ordered bucket, and only there",
  async (way) => {
    const kv = await (way === "network" ? connect([served.nodes[0]!.peerAddress]) : openFake());
    onTestFinished(() => kv.close());
    await kv.configure("ordered", { ordered: true });
    const registers = kv.consistentBucket("ordered-registers", { codec, ordered: true });
    for (const bucket of [kv.bucket("ordered", { codec, resolve: resolvers.max<number>() }), registers]) {
      await bucket.put(LONGEST, 1);
      await bucket.update(LONGEST, (count = 0) => count + 1);
      expect(await bucket.get({ key: LONGEST, sort: "" })).toMatchObject({ value: 2 });
      await expect(bucket.get(`${LONGEST}k`)).rejects.toMatchObject(REFUSED);
    }
    await kv.transaction(async (tx) => tx.put(registers, LONGEST, 3));
    expect(await registers.get(LONGEST)).toMatchObject({ value: 3 });

    const plain = kv.bucket("plain", { codec });
    const plainRegisters = kv.consistentBucket("plain-registers", { codec });
    for (const bucket of [plain, plainRegisters]) {
      await expect(bucket.put(LONG, 1)).rejects.toMatchObject(REFUSED);
      await expect(bucket.get(LONG)).rejects.toMatchObject(REFUSED);
    }
    await expect(kv.transaction(async (tx) => tx.put(plainRegisters, LONG, 1))).rejects.toMatchObject(REFUSED);
    const entries = Array.from({ length: 100 }, (_, value) => ({ key: `${value}${LONG}`, value }));
    expect(await plain.putMany(entries)).toMatchObject(entries.map(() => ({ error: REFUSED })));
    expect(await kv.bucket("ordered", { codec }).putMany(entries)).toMatchObject(entries.map(() => ({ ok: true })));
  },
);

test("the largest transaction fits into a client's frame", async () => {
  await using kv = await connect([served.nodes[0]!.peerAddress]);
  const longType = { ...text(), contentType: "text/".padEnd(limits.contentTypeBytesMax, "t") };
  const items = kv.consistentBucket("b".repeat(limits.bucketBytesMax), { codec: longType }).collection(LONGEST);
  const value = "v".repeat(limits.transactionBytesMax / limits.transactionKeysMax);
  const sorts = Array.from({ length: limits.transactionKeysMax }, (_, at) => `${at}`.padEnd(limits.sortKeyBytesMax));
  await kv.transaction((tx) => sorts.forEach((sort) => tx.put(items, sort, value)), { timeout: 10_000 });
  expect((await items.get(sorts[0]!))?.value).toBe(value);
}, 20_000);

test.each([
  [true, LONGEST, true],
  [false, LONG, false],
])("the command line's paths and transactions over HTTP, ordered: %s", async (ordered, key, isTaken) => {
  const bucket = `http-${ordered}`;
  await served.rest("PUT", `/v1/buckets/${bucket}`, { consistency: "consistent", ...(ordered && { ordered }) });
  const put = await served.rest("PUT", keyPath(bucket, key), 1);
  const read = await served.rest("POST", "/v1/transactions", { operations: [{ op: "get", bucket, key }] });
  for (const answer of [put, read]) expect([answer.ok, answer.status === 400]).toEqual([isTaken, !isTaken]);
});
