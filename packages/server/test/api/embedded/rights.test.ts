/** The rights of an embedded program's token (I156), through the transport that its calls take. */
import { NodeTransport } from "@kvorum/client/internal";
import { expect, onTestFinished, test } from "vitest";
import { Kvorum, text } from "@kvorum/client";
import { TOKEN_BYTES, tokenText } from "@kvorum/core";
import { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { guardedApi } from "../../../src/api/embedded/guarded-api.js";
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

test.each(Object.entries(calls))("I156: an embedded program's %s needs its rights", async (_, [needed, call]) => {
  const { node, primitives, close } = await memoryNode();
  onTestFinished(close);
  const indexes = { all: { paths: ["/n"] }, own: { paths: ["/n"], local: true } };
  await new Promise((reply) => node.setBucketConfig("c", { ordered: true, indexes }, reply));
  const withRights = (rights: string[]) => {
    const access = {
      grantProblem: () => undefined,
      identify: () => ({ name: "app", isValid: true, may: (right) => rights.includes(right) }),
    };
    const api = guardedApi(node, { access, names: node.names, primitives, token: "token" });
    return new NodeTransport({ api, primitives, timeoutMs: 60_000, close });
  };
  for (const missing of needed) {
    const others = RIGHTS.filter((right) => right !== missing);
    await expect(call(withRights(others))).rejects.toMatchObject({ code: "forbidden" });
  }
  await expect(call(withRights(needed))).resolves.toBeDefined();
});

test("I348: an embedded program's idempotency keys belong to its token", async () => {
  const { node, primitives, close } = await memoryNode();
  onTestFinished(close);
  const of = (name: string) => {
    const access = { grantProblem: () => undefined, identify: () => ({ name, isValid: true, may: () => true }) };
    const api = guardedApi(node, { access, names: node.names, primitives, token: "token" });
    return new NodeTransport({ api, primitives, timeoutMs: 60_000, close });
  };
  await of("a").setBucketConfig("b", { consistency: "consistent" }, {});
  const options = { idempotencyKey: "same" };
  const put = async (name: string) =>
    (await Kvorum.over(of(name), {}).consistentBucket("b", { codec: text() }).put("k", "v", options)).version;
  const operations = [{ op: "put", bucket: "b", key: "t", value: new Uint8Array(1) }];
  const transact = async (name: string) => (await of(name).transact(operations, options)).results[0].version;
  for (const write of [put, transact]) {
    const first = await write("a");
    expect(await write("a")).toBe(first);
    expect(await write("b")).not.toBe(first);
  }
});

test("I156: an embedded program's waiting watch gets no change after its token was revoked", async () => {
  const { node, primitives, close } = await memoryNode();
  onTestFinished(close);
  let isRevoked = false;
  const access = {
    grantProblem: () => undefined,
    identify: () => (isRevoked ? undefined : { name: "app", isValid: true, may: () => true }),
  };
  let answer = (): void => {};
  const watches = { watch: (_, reply) => void (answer = () => reply({ ok: true, value: "a change" })) };
  const api = guardedApi({ watches } as never, { access, names: node.names, primitives, token: "token" });
  const outcome = new Promise((reply) => api.watches.watch({ bucket: "b", prefix: "" } as never, reply));
  isRevoked = true;
  answer();
  expect(await outcome).toMatchObject({ ok: false, failure: { code: "unauthorized" } });
});

test("I156: an embedded program sees the conflicts of only those buckets that its token covers", async () => {
  const { node, primitives, close } = await memoryNode();
  onTestFinished(close);
  const options = { primitives, timeoutMs: 60_000, close };
  const owner = new NodeTransport({ ...options, api: node });
  for (const bucket of ["own", "other"])
    for (const byte of [1, 2]) await owner.put(bucket, "k", Uint8Array.of(byte), {});
  const caller = { name: "app", isValid: true, buckets: ["own"], may: (_, bucket) => bucket === "own" };
  const access = { grantProblem: () => undefined, identify: () => caller };
  const api = guardedApi(node, { access, names: node.names, primitives, token: "token" });
  const listed = async (transport: NodeTransport) =>
    (await transport.listConflicts({ limit: 10 }, {})).conflicts.map(({ bucket }) => bucket).sort();
  expect(await listed(owner)).toEqual(["other", "own"]);
  expect(await listed(new NodeTransport({ ...options, api }))).toEqual(["own"]);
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
