/** The client's calls have the same results and the same errors against the fake, an embedded node and a cluster (I2600). */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { connect, json, open, text, type Kvorum } from "kvorum";
import { limits } from "@kvorum/core";
import { openFake } from "@kvorum/client/testing";
import { useServedNodes } from "../../dynamodb/served.js";

const served = useServedNodes({ count: 3 });
const data = await mkdtemp(join(tmpdir(), "kvorum-entrances-"));
afterAll(() => rm(data, { recursive: true, force: true }));

const timeout = 60_000;
const entrances: Record<string, () => Promise<Kvorum>> = {
  "the fake": () => openFake({ timeout }),
  "an embedded node": () => open({ data, partitions: 64, timeout }),
  "a cluster": () => connect(served.nodes[0]!.peerAddress, { timeout }),
};
const numbers = { codec: json<number>() };
const longType = { codec: { ...text(), contentType: "x".repeat(limits.contentTypeBytesMax + 50) } };
const LARGE = "v".repeat(limits.valueBytesMax + 1);

/** Each call that must fail, with its error's code and a part of the message. */
const refusals: [string, (kv: Kvorum) => Promise<unknown>, string, RegExp][] = [
  ["a long content type", (kv) => kv.bucket("types", longType).put("k", ""), "bad-parameter", /content type/],
  ["a large value", (kv) => kv.bucket("texts", { codec: text() }).put("k", LARGE), "too-large", /the limit is/],
  ["a large document", (kv) => kv.documents("large").put("k", { LARGE }), "too-large", /the limit is/],
  ["an empty key", (kv) => kv.bucket("plain", numbers).get(""), "bad-parameter", /key/],
  [
    "a long key",
    (kv) => kv.bucket("plain", numbers).put("k".repeat(limits.keyBytesMax + 1), 1),
    "bad-parameter",
    /key/,
  ],
  ["a sort key", (kv) => kv.bucket("plain", numbers).get({ key: "k", sort: "s" }), "kind-fixed", /ordered/],
  ["a quorum above N", (kv) => kv.configure("plain", { w: 9 }), "bad-parameter", /9/],
  ["a foreign context", (kv) => kv.bucket("plain", numbers).put("k", 1, { context: "AAAA" }), "bad-context", /context/],
  [
    "a foreign cursor",
    (kv) => Array.fromAsync(kv.bucket("plain", numbers).keys({ cursor: "?" })),
    "bad-parameter",
    /cursor/,
  ],
];

describe.each(Object.keys(entrances))("I2600: %s", (name) => {
  let kv: Kvorum;
  beforeAll(async () => void (kv = await entrances[name]!()));
  afterAll(() => kv.close());

  test.each(refusals)("refuses %s", async (_, call, code, message) => {
    await expect(call(kv)).rejects.toMatchObject({ code, effect: "none", message: expect.stringMatching(message) });
  });

  test("reads, writes, lists and deletes keys, and lists their conflicts", async () => {
    const bucket = kv.bucket("keys", numbers);
    await bucket.putMany(["a", "b", "c"].map((key, value) => ({ key, value })));
    await bucket.delete("c");
    await bucket.put("b", 7, { context: null });
    expect(await bucket.getSiblings("a")).toMatchObject({ siblings: [{ value: 0 }] });
    expect((await Array.fromAsync(bucket.keys())).sort()).toEqual(["a", "b"]);
    await expect
      .poll(() => Array.fromAsync(bucket.conflicts()), { timeout })
      .toEqual([{ bucket: "keys", key: "b", siblings: 2, since: expect.any(Number) }]);
  });

  test("updates, patches, finds, counts and watches documents", async () => {
    const orders = kv.documents<{ status: string; n: number }>("orders", {
      ordered: true,
      merge: { "/n": "sum" },
      indexes: { byStatus: { paths: ["/status"] } },
    });
    const items = orders.collection("ada");
    await items.put("1", { status: "open", n: 1 });
    await items.put("2", { status: "done", n: 2 });
    await items.update("1", (order) => ({ ...order!, n: order!.n + 1 }));
    await items.patch("1", { increment: { "/n": 1 } });
    const found = await Array.fromAsync(orders.find("byStatus", { equal: ["open"] }));
    expect(found).toMatchObject([{ key: "ada", sort: "1", value: { n: 3 } }]);
    expect(await Array.fromAsync(items.range({ reverse: true }))).toMatchObject([{ sort: "2" }, { sort: "1" }]);
    expect(await items.count()).toBe(2);
    const live = orders.live(() => items.count());
    expect((await live.next()).value).toMatchObject({ value: 2 });
    await items.delete("2");
    expect((await live.next()).value).toMatchObject({ value: 1 });
    await live.return();
  });

  test("commits a transaction, and checks a version", async () => {
    const accounts = kv.consistentBucket("accounts", numbers);
    const { version } = await accounts.put("a", 5);
    await kv.transaction(async (tx) => tx.put(accounts, "b", (await tx.get(accounts, "a"))! + 1));
    await accounts.put("a", 0, { ifVersion: version });
    await expect(accounts.put("a", 1, { ifVersion: version })).rejects.toMatchObject({ code: "condition-failed" });
    expect((await accounts.get("b"))?.value).toBe(6);
  });

  test("changes a bucket's settings, deletes the bucket, and writes to it again", async () => {
    const bucket = kv.bucket("brief", numbers);
    expect(await kv.configure("brief", { ttl: 60 })).toMatchObject({ ttl: 60 });
    await bucket.put("old", 1);
    await kv.deleteBucket("brief");
    await bucket.put("new", 1);
    expect(await kv.configuration("brief")).not.toHaveProperty("ttl");
    await expect.poll(() => Array.fromAsync(bucket.keys()), { timeout }).toEqual(["new"]);
  });
});
