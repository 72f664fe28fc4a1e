/** Members verify grants that another library has signed (decision 87). */
import { SignJWT, UnsecuredJWT } from "jose";
import { expect, it } from "vitest";
import type { Access } from "../../../src/node/access/access.js";
import { ClientGate } from "../../../src/node/access/client-gate.js";
import type { Outcome } from "../../../src/base/failure.js";
import type { Message } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import type { TestCluster } from "../cluster.js";
import { guarded, stranger, tokenOf } from "./guarded.js";

const ADA = { bucket: "b", key: "ada", rights: ["read", "write"] };
const accessOf = (cluster: TestCluster, name = "n1"): Access => cluster.member(name).access as Access;
const add = (cluster: TestCluster, token: Parameters<Access["addToken"]>[0]): Outcome<unknown> =>
  cluster.wait<Outcome<unknown>>((reply) => accessOf(cluster).addToken(token, reply));

/** Creates a token, and returns a function that signs a valid grant, except for what it is given. */
function signerOf(cluster: TestCluster, about: Parameters<typeof tokenOf>[1] = {}, name = "app", grants = true) {
  const token = { ...tokenOf(name, { rights: ["read", "list", "write"], ...about }), grants };
  expect(add(cluster, token)).toMatchObject({ ok: true });
  const grantKey = accessOf(cluster).grantKeyOf(token) as string;
  return (claims = {}, header = {}, key = grantKey): Promise<string> =>
    new SignJWT({ sub: "ada", exp: secondsOf(cluster) + 60, allow: [ADA], ...claims })
      .setProtectedHeader({ alg: "HS256", kid: token.id, ...header })
      .sign(new TextEncoder().encode(key));
}

const secondsOf = (cluster: TestCluster): number => Math.floor(accessOf(cluster).nowMs() / 1_000);
const get = (cluster: TestCluster, key: string): Message => ({
  kind: "get",
  id: cluster.id("b", key),
  r: undefined,
  sloppy: true,
  local: false,
  hops: 0,
});

it("I1020: a grant is refused with the cause, unless all of it is valid", async () => {
  const cluster = guarded(1);
  const access = accessOf(cluster);
  const sign = signerOf(cluster);
  const now = secondsOf(cluster);
  const entry = (fields: object) => sign({ allow: [ADA, { ...ADA, ...fields }] });
  const [head, , signature] = (await sign()).split(".");
  const [, wider] = (await entry({ key: "bob" })).split(".");
  const refused: [string | Promise<string>, string][] = [
    [sign({}, { alg: "HS512" }), "HS256"],
    [new UnsecuredJWT({ sub: "ada", exp: now + 60, allow: [ADA] }).encode(), "HS256"],
    [sign({}, { kid: undefined }), "kid"],
    [sign({}, { b64: true, crit: ["b64"] }), "crit"],
    [sign({}, { kid: "0123456789ab" }), "signature"],
    [sign({}, {}, "another key"), "signature"],
    [`${head}.${wider}.${signature}`, "signature"],
    [`${head}.${wider}.`, "signature"],
    [signerOf(cluster, {}, "without", false)(), "signature"],
    [sign({ exp: undefined }), "needs exp"],
    [sign({ exp: now }), "expired"],
    [sign({ exp: now + 86_400 + 60 }), "more than a day"],
    [sign({ nbf: now + 50 }), "nbf"],
    [sign({ sub: undefined }), "sub is"],
    [sign({ sub: "ada\nbob" }), "sub is"],
    [sign({ allow: undefined }), "allow is"],
    [sign({ allow: [null] }), "allow[0]"],
    [entry({ sort: "1" }), 'allow[1]: unknown field "sort"'],
    [entry({ key: undefined }), "either key or prefix"],
    [entry({ prefix: "" }), "either key or prefix"],
    [entry({ key: "" }), "key is empty"],
    [entry({ key: undefined, prefix: null }), "prefix is a string"],
    [entry({ key: undefined, prefix: "ada" }), "must end in / or :"],
    [entry({ rights: ["configure"] }), "rights is"],
    [entry({ bucket: "*" }), "a bucket's name"],
    [entry({ bucket: "_kvorum" }), "the cluster itself"],
    [entry({ buckets: ["b"] }), "either bucket or buckets"],
    [entry({ keys: ["a"] }), "either key or prefix"],
    [entry({ key: undefined, keys: "ada" }), "keys is a list"],
    [entry({ key: undefined, keys: ["a", null] }), "keys[1]: key is a string"],
    [entry({ key: undefined, prefixes: ["a/", "ada"] }), "prefixes[1]: "],
    [entry({ bucket: undefined, buckets: ["b", "_kvorum"] }), "buckets[1]: the bucket _kvorum"],
    [sign({ limits: { writesPerSecond: 0 } }), "writesPerSecond is a positive number"],
    [sign({ limits: { valueBytes: "1kb" } }), "valueBytes is a positive integer"],
    [sign({ limits: { valueBytes: 1, reads: 1 } }), 'unknown limit "reads"'],
    [sign({ allow: [{ ...ADA, key: undefined, keys: [] }], limits: { writes: 1 } }), 'unknown limit "writes"'],
    [sign({ more: "k".repeat(6_000) }), "limit is 8000"],
  ];
  for (const [grant, cause] of refused) {
    const credential = { token: await grant };
    expect([access.identify(credential), access.grantProblem(credential)]).toEqual([
      undefined,
      expect.stringContaining(cause),
    ]);
    // Only then can a member that has missed a token be wrong.
    expect([cause, access.isUnheardOf(credential)]).toEqual([cause, cause === "signature"]);
  }
  const usual = await sign({ exp: now + 86_400, iat: now, nbf: now, iss: "shop" }, { typ: "JWT" });
  expect(access.identify({ token: usual })?.name).toBe("app/ada");
});

it("I1021: a request needs its right in one entry of the grant, and in the token", async () => {
  const cluster = guarded(1);
  const red = { bucket: "b", prefix: "red/", rights: ["read", "list"] };
  const sign = signerOf(cluster, { rights: ["read", "list", "observe"], buckets: ["b"] });
  const ada = accessOf(cluster).identify({ token: await sign({ allow: [ADA, red, { ...ADA, bucket: "c" }] }) });
  const readable = [{ key: "ada" }, { key: "red/" }, { key: "red/1" }, { prefix: "red/" }, { prefix: "red/1" }, "none"];
  const others = [{ key: "adam" }, { key: "ad" }, { prefix: "ada" }, { prefix: "red" }, { prefix: "" }, undefined];
  expect([...readable, ...others].filter((keys) => ada?.may("read", "b", keys))).toEqual(readable);
  const own = { key: "ada" };
  const asked = [
    ["list", "b", own],
    ["write", "b", own],
    ["read", "c", own],
    ["read", "*", own],
    ["read"],
    ["observe"],
  ];
  expect(asked.filter((question) => ada?.may(...question))).toEqual([]);
});

it("I1280: an entry with lists covers each pair, and no pair across entries", async () => {
  const cluster = guarded(1);
  const allow = [
    { buckets: ["a", "b"], keys: ["1", "2"], rights: ["read"] },
    { bucket: "c", prefixes: ["3/", "4/"], rights: ["read"] },
    { buckets: ["d"], keys: [], rights: ["read"] },
    { buckets: [], prefix: "", rights: ["read"] },
  ];
  const ada = accessOf(cluster).identify({ token: await signerOf(cluster)({ allow }) });
  const keysIn = (bucket: string) => ["1", "2", "12", "3/x", "4/x"].filter((key) => ada?.may("read", bucket, { key }));
  expect(["a", "b", "c", "d"].map(keysIn)).toEqual([["1", "2"], ["1", "2"], ["3/x", "4/x"], []]);
  expect([ada?.may("read", "a"), ada?.may("read", "d", "none"), ada?.may("read")]).toEqual([false, false, false]);
});

it("I1281: the caller has the grant's limits, and an application's own claim of that name is ignored", async () => {
  const cluster = guarded(1);
  const sign = signerOf(cluster);
  const callerWith = async (limits: unknown) => accessOf(cluster).identify({ token: await sign({ limits }) });
  const limits = { writesPerSecond: 0.5, valueBytes: 1_000 };
  expect(await callerWith(limits)).toMatchObject({ user: "ada", limits });
  for (const own of [{ seats: 5 }, "gold", null]) expect(await callerWith(own)).toMatchObject({ limits: undefined });
});

it("I1283: the writer of a put, a batch and a transaction is the grant's user, in at most 64 characters", async () => {
  const cluster = guarded(1);
  const access = accessOf(cluster);
  const sign = signerOf(cluster);
  const same = (_token: string, write: unknown) => write;
  const names = { put: same, puts: same, transaction: same };
  const gate = new ClientGate({ access, primitives: testPrimitives, log: () => {} }, names);
  const writes = [
    { kind: "put", id: cluster.id("b", "ada"), value: Uint8Array.of(1), context: new Uint8Array() },
    { kind: "client-puts", bucket: "b", entries: [{ key: Buffer.from("ada") }] },
    { kind: "transact", operations: [{ op: "delete", bucket: "b", key: "ada" }] },
  ];
  const long = `${"😀".repeat(70)}-1`;
  for (const [sub, writer] of [
    ["ada", "ada"],
    [long, `${"😀".repeat(31)}…${"😀".repeat(30)}-1`],
  ]) {
    const link = { hello: { name: "bob", credential: await sign({ sub }) } };
    for (const write of writes) expect(gate.pass({ ...write, writer: "bob" }, link)).toMatchObject({ writer });
  }
});

it("I1026: every member takes a grant of the greatest length, also after a restart, but no other cluster does", async () => {
  const cluster = guarded(3);
  const sign = signerOf(cluster);
  const grants = await Promise.all(Array.from({ length: 20 }, (_, n) => sign({ more: "x".repeat(5_818 + n) })));
  const credential = grants.findLast(({ length }) => length <= 8_000);
  expect(credential?.length).toBeGreaterThan(7_997);
  cluster.stop("n3");
  cluster.restart("n3");
  cluster.settle();
  for (const name of ["n1", "n2", "n3"]) {
    const client = stranger(cluster, { credential }, name);
    expect([client.ask(get(cluster, "ada")), client.ask(get(cluster, "adam"))]).toEqual(["got", "forbidden"]);
  }
  expect(stranger(cluster, { credential }).ask({ ...get(cluster, "ada"), explain: true })).toBe("forbidden");
  // As in a restored cluster: the same tokens, and another key of the members.
  cluster.stop("n3");
  cluster.memberKeys.set("n3", new Uint8Array(32));
  cluster.restart("n3");
  cluster.timeline.run(1_000);
  expect(accessOf(cluster, "n3").tokens()).toContainEqual(expect.objectContaining({ name: "app", grants: true }));
  expect(accessOf(cluster, "n3").identify({ token: credential })).toBeUndefined();
});

it.each(["expiry", "revocation"])("I1025: %s ends a grant on an open connection", async (end) => {
  const cluster = guarded(3);
  const client = stranger(cluster, { credential: await signerOf(cluster)({ exp: secondsOf(cluster) + 5 }) }, "n3");
  expect(client.ask(get(cluster, "ada"))).toBe("got");
  if (end === "expiry") cluster.timeline.run(5_000);
  else cluster.wait((reply) => accessOf(cluster, "n2").revokeTokens("app", reply));
  expect([client.ask(get(cluster, "ada")), client.ask({ kind: "ring" })]).toEqual(["unauthorized", "unauthorized"]);
});

it("a grant key is refused for a token that has nothing to grant", () => {
  const cluster = guarded(3);
  const detailOf = (outcome: Outcome<unknown>): string => (outcome.ok ? "created" : outcome.failure.detail);
  expect(detailOf(add(cluster, { ...tokenOf("app", { rights: ["observe"] }), grants: true }))).toContain("read, list");
  expect(detailOf(add(cluster, tokenOf("app")))).toBe("created");
});
