/** An adapter makes a new bucket strongly consistent, and leaves any other as it is (I2602). */
import { promisify } from "node:util";
import { signGrant, text } from "@kvorum/client";
import { KvorumStore } from "@kvorum/client/express-session";
import { KeyvKvorum } from "@kvorum/client/keyv";
import { kvorumDriver } from "@kvorum/client/unstorage";
import { Keyv } from "keyv";
import { createStorage } from "unstorage";
import { expect, onTestFinished, test } from "vitest";
import { TOKEN_BYTES, tokenText } from "@kvorum/core";
import { nodeTransport } from "../../src/connection/node-channel.js";
import { Kvorum } from "../../src/handles/kvorum.js";
import { memoryNode } from "../../src/testing/memory-node.js";
import { fake } from "../typed/support.js";

const keyvOn = (options, more = {}) => new Keyv({ store: new KeyvKvorum(options), throwOnErrors: true, ...more });
const writes = {
  keyv: (options) => keyvOn(options).set("k", 1),
  unstorage: (options) => createStorage({ driver: kvorumDriver(options) }).setItem("k", 1),
  "express-session": (options) => {
    const store = new KvorumStore(options);
    return promisify(store.set.bind(store))("k", { cookie: {} });
  },
};
const isConsistent = async (client, bucket: string) =>
  (await client.configuration(bucket)).consistency === "consistent";

test.each(Object.entries(writes))("I2602: %s makes only a new bucket consistent", async (_, write) => {
  const client = await fake();
  await client.bucket("keys", { codec: text() }).put("old", "v");
  await client.configure("ttl", { ttl: 60 });
  await client.configure("chosen", { consistency: "available" });
  await write({ client, bucket: "cache", consistent: false });
  for (const bucket of ["new", "keys", "ttl", "chosen"]) await Promise.all([1, 2].map(() => write({ client, bucket })));
  const kinds = await Promise.all(["new", "keys", "ttl", "chosen", "cache"].map((each) => isConsistent(client, each)));
  expect(kinds).toEqual([true, false, false, false, false]);
  expect(() => write({ client, consistant: false })).toThrow("did you mean consistent?");
});

test("a bucket with a link stays as it is, and so does one that its adapter has cleared", async () => {
  const memory = await memoryNode();
  const client = Kvorum.over(nodeTransport(memory), { timeout: 60_000 });
  onTestFinished(() => client.close());
  const token = tokenText(new Uint8Array(TOKEN_BYTES));
  await new Promise((reply) => memory.node.linkAdmin.invite("shop", { buckets: ["linked"], token }, reply));
  await writes.keyv({ client, bucket: "linked" });
  await writes.keyv({ client, bucket: "cleared", consistent: false });
  const cache = keyvOn({ client, bucket: "cleared" });
  await cache.clear();
  await cache.clear();
  expect([await isConsistent(client, "linked"), await isConsistent(client, "cleared")]).toEqual([false, false]);
});

test("without the permission to configure, a new bucket's error names both remedies", async ({ skip }) => {
  const kv = await fake();
  skip(kv.grantKey === undefined, "in the project url-unit, the node has no access control");
  const allow = [{ bucket: "b", prefix: "", rights: ["read", "list", "write"] as const }];
  const client = await kv.connect({ token: await signGrant(kv.grantKey, { user: "app", ttl: "15m", allow }) });
  await expect(writes.unstorage({ client, bucket: "b" })).rejects.toMatchObject({
    code: "forbidden",
    effect: "none",
    message: expect.stringMatching(/kvorum bucket b --consistent.*consistent: false/),
  });
  await writes.unstorage({ client, bucket: "b", consistent: false });
  await writes.unstorage({ client, bucket: "b" });
});

test("of two servers that redeem a code, one gets true", async () => {
  const client = await fake();
  const servers = [1, 2].map(() => keyvOn({ client }));
  for (const code of ["a", "b", "c"]) {
    await Promise.all(servers.map((server) => server.set(code, true)));
    expect((await Promise.all(servers.map((server) => server.delete(code)))).filter(Boolean)).toHaveLength(1);
  }
});

test("of two namespaces that create one key without a prefix, one is refused", async () => {
  const client = await fake();
  const caches = ["one", "two"].map((namespace) => keyvOn({ client }, { namespace, useKeyPrefix: false }));
  await Promise.all(caches.map((cache) => cache.get("k")));
  const ends = await Promise.allSettled(caches.map((cache) => cache.set("k", 1)));
  expect(ends.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
});
