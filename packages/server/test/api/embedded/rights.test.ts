/** The rights of an embedded program's token (I156), through the transport that its calls take. */
import { nodeTransport } from "@kvorum/client/internal";
import { expect, onTestFinished, test } from "vitest";
import { Kvorum, text } from "@kvorum/client";
import { hashOfToken, TOKEN_BYTES, tokenIdOf, tokenText } from "@kvorum/core";
import { accessOptions } from "../../../../client/src/testing/memory-grants.js";
import { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { LinkAccess } from "../../../src/api/embedded/link-access.js";
import { EmbeddedLinks } from "../../../src/api/embedded/links.js";

const RIGHTS = ["read", "write", "list", "configure"];
const page = { prefix: "", limit: 1 };
const calls = {
  get: [["read"], (transport) => transport.get("b", "k", {})],
  put: [["write"], (transport) => transport.put("b", "k", new Uint8Array(1), {})],
  listKeys: [["list"], (transport) => transport.listKeys("b", page, {})],
  listEntries: [["list", "read"], (transport) => transport.listEntries("b", page, {})],
  find: [["list", "read"], (transport) => transport.find("c", { index: "all", limit: 1 }, {})],
  "local find": [["read"], (transport) => transport.find("c", { index: "own", key: "k", limit: 1 }, {})],
  listConflicts: [["list"], (transport) => transport.listConflicts({ bucket: "b", limit: 1 }, {})],
  bucketConfig: [["read"], (transport) => transport.bucketConfig("b", {})],
  setBucketConfig: [["configure"], (transport) => transport.setBucketConfig("b", { ttl: 60 }, {})],
  deleteBucket: [["configure", "write"], (transport) => transport.deleteBucket("b", {})],
};

/** A node that requires tokens. `as` creates a token, and returns the transport of a program that has it. */
async function guardedNode() {
  const memory = await memoryNode(undefined, accessOptions);
  onTestFinished(memory.close);
  const access = memory.starter.access!;
  const as = async (name: string, rights = RIGHTS, buckets: string[] = []) => {
    const token = tokenText(crypto.getRandomValues(new Uint8Array(TOKEN_BYTES)));
    const secret = { id: tokenIdOf(token), hash: hashOfToken(memory.primitives, token), expiresAtMs: 0 };
    await new Promise((reply) => access.addOwnToken({ kind: "access", name, rights, buckets, ...secret }, reply));
    return nodeTransport({ ...memory, token, timeoutMs: 60_000 });
  };
  return { access, owner: nodeTransport({ ...memory, timeoutMs: 60_000 }), as };
}

test.each(Object.entries(calls))("I156: an embedded program's %s needs its rights", async (_, [needed, call]) => {
  const { owner, as } = await guardedNode();
  const indexes = { all: { paths: ["/n"] }, own: { paths: ["/n"], local: true } };
  await owner.setBucketConfig("c", { ordered: true, indexes }, {});
  for (const missing of needed) {
    const others = RIGHTS.filter((right) => right !== missing);
    await expect(call(await as(`without-${missing}`, others))).rejects.toMatchObject({ code: "forbidden" });
  }
  await expect(call(await as("app", needed))).resolves.toBeDefined();
});

test("I348: an embedded program's idempotency keys belong to its token", async () => {
  const { as } = await guardedNode();
  const [a, b] = await Promise.all([as("a"), as("b")]);
  await a.setBucketConfig("b", { consistency: "consistent" }, {});
  const options = { idempotencyKey: "same" };
  const put = async (transport) =>
    (await Kvorum.over(transport, {}).consistentBucket("b", { codec: text() }).put("k", "v", options)).version;
  const operations = [{ op: "put", bucket: "b", key: "t", value: new Uint8Array(1) }];
  const transact = async (transport) => (await transport.transact(operations, options)).results[0].version;
  for (const write of [put, transact]) {
    const first = await write(a);
    expect(await write(a)).toBe(first);
    expect(await write(b)).not.toBe(first);
  }
});

test("I156: an embedded program's waiting watch gets no change after its token was revoked", async () => {
  const { access, owner, as } = await guardedNode();
  const app = await as("app");
  const query = { bucket: "b", key: "", prefix: "", cursor: "", waitMs: 60_000 };
  const { cursor } = await app.watch(query, {});
  const waiting = app.watch({ ...query, cursor }, {}).catch((error: unknown) => error);
  await new Promise((reply) => access.revokeOwn("app", reply));
  await owner.put("b", "k", new Uint8Array(1), {});
  expect(await waiting).toMatchObject({ code: "unauthorized" });
});

test("I156: an embedded program sees the conflicts of only those buckets that its token covers", async () => {
  const { owner, as } = await guardedNode();
  for (const bucket of ["own", "other"])
    for (const byte of [1, 2]) await owner.put(bucket, "k", Uint8Array.of(byte), {});
  const listed = async (transport: typeof owner) =>
    (await transport.listConflicts({ limit: 10 }, {})).conflicts.map(({ bucket }) => bucket).sort();
  expect(await listed(owner)).toEqual(["other", "own"]);
  expect(await listed(await as("app", RIGHTS, ["own"]))).toEqual(["own"]);
});

test("I156: a client outside the node's process may do nothing without a token", async () => {
  const memory = await memoryNode(undefined, accessOptions);
  onTestFinished(memory.close);
  const receive = (envelope, link) => memory.receive(envelope, { ...link, inProcess: undefined });
  await expect(nodeTransport({ ...memory, receive }).get("b", "k")).rejects.toMatchObject({ code: "unauthorized" });
});

test("I654: an embedded program changes a link only if it may administer its buckets", async () => {
  const { node, close } = await memoryNode();
  onTestFinished(close);
  const token = tokenText(new Uint8Array(TOKEN_BYTES));
  await new Promise((reply) => node.linkAdmin.invite("shop", { buckets: ["b"], token }, reply));
  const of = (given: string, buckets?: string[]) => {
    const access = {
      grantProblem: () => undefined,
      identify: () => ({ name: "app", isValid: true, buckets, may: (right) => right === given }),
    };
    const linked = { links: node.links, linkAdmin: node.linkAdmin, access, token };
    return new EmbeddedLinks(new LinkAccess(linked, new AbortController().signal, new Promise(() => {})));
  };
  await expect(of("read").list()).rejects.toMatchObject({ code: "forbidden" });
  for (const links of [of("observe"), of("administer", ["c"])])
    for (const call of ["resync", "remove"])
      await expect(links[call]("shop")).rejects.toMatchObject({ code: "forbidden" });
  await of("administer", ["b"]).remove("shop");
  expect(await of("observe").list()).toEqual([]);
});
