/** Access control on a whole cluster (decision 50): tokens of clients and joiners, and the proof of members (I156–I158). */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { MemoryEndpoint } from "../../../src/ports/memory-network.js";
import type { Hello, Message } from "../../../src/wire/messages.js";
import { TestCluster } from "../cluster.js";
import { create, guarded, newText, stranger } from "./guarded.js";

const mayRead = (cluster: TestCluster, name: string, token: string, bucket = "b"): boolean => {
  const caller = cluster.member(name).access?.identify({ token });
  return caller?.isValid === true && caller.may("read", bucket);
};

const get = (cluster: TestCluster, bucket: string): Message => ({
  kind: "get",
  id: cluster.id(bucket, "k"),
  r: undefined,
  sloppy: true,
  local: false,
  hops: 0,
});

describe("a token", () => {
  it("is valid on all members, for its rights and buckets, until it expires", () => {
    const cluster = guarded(3);
    const token = create(cluster, "n2", "shop", { buckets: ["b"], lifeMs: 60_000 });
    cluster.timeline.run(2_000);
    expect(["n1", "n2", "n3"].map((name) => mayRead(cluster, name, token))).toEqual([true, true, true]);
    expect(mayRead(cluster, "n1", token, "other")).toBe(false);
    expect(mayRead(cluster, "n1", token.slice(0, -1) + (token.endsWith("f") ? "e" : "f"))).toBe(false);
    expect(cluster.member("n1").access?.identify({ token })?.may("write", "b")).toBe(false);
    cluster.timeline.run(60_000);
    expect(mayRead(cluster, "n3", token)).toBe(false);
  });

  it("I540: with a prefix has the buckets that begin with it, also after a restart, until it is revoked", () => {
    const cluster = guarded(3);
    const token = create(cluster, "n1", "shop", { buckets: ["staging-*", "_*", "b"] });
    cluster.stop("n3");
    cluster.restart("n3");
    cluster.settle();
    const own = ["staging-", "staging-carts", "b"];
    const others = ["staging", "my-staging-carts", "bb", "*", "_kvorum", "_table.orders.0123456789ab"];
    expect([...own, ...others].filter((bucket) => mayRead(cluster, "n3", token, bucket))).toEqual(own);
    cluster.wait<Outcome<number>>((reply) => cluster.member("n2").access?.revokeTokens("shop", reply));
    expect(mayRead(cluster, "n3", token, "staging-carts")).toBe(false);
  });

  it("is revoked also on a member whose disk is full", () => {
    const cluster = guarded(3);
    const token = create(cluster, "n1", "shop");
    cluster.member("n3").storage.full = true;
    expect(mayRead(cluster, "n3", token)).toBe(true);
    cluster.wait<Outcome<number>>((reply) => cluster.member("n2").access?.revokeTokens("shop", reply));
    expect(mayRead(cluster, "n3", token)).toBe(false);
  });

  it("stays revoked, also if the member that revoked it starts from an old copy of its folder", () => {
    const cluster = guarded(3);
    const token = create(cluster, "n1", "shop");
    cluster.timeline.run(2_000);
    const caller = cluster.member("n3").access?.identify({ token });
    cluster.wait<Outcome<number>>((reply) => cluster.member("n2").access?.revokeTokens("shop", reply));
    cluster.timeline.run(2_000);
    expect([caller?.isValid, mayRead(cluster, "n1", token)]).toEqual([false, false]);
    for (const name of ["n1", "n2", "n3"]) {
      cluster.stop(name);
      cluster.restart(name);
      cluster.settle();
    }
    expect(["n1", "n2", "n3"].map((name) => mayRead(cluster, name, token))).toEqual([false, false, false]);
  });
});

describe("a client of the peer port", () => {
  it("gets nothing without a valid token, and with one only what it has a right to", () => {
    const cluster = guarded(1);
    const token = create(cluster, "n1", "shop", { rights: ["read"], buckets: ["b"] });
    expect(stranger(cluster, {}).ask(get(cluster, "b"))).toBe("unauthorized");
    expect(stranger(cluster, { credential: newText() }).ask(get(cluster, "b"))).toBe("unauthorized");
    const shop = stranger(cluster, { credential: token });
    expect([shop.ask(get(cluster, "b")), shop.ask(get(cluster, "other"))]).toEqual(["got", "forbidden"]);
    expect(shop.ask({ kind: "client-set-bucket", bucket: "b", r: 1, w: 1, conflicts: "lww", ttl: undefined })).toBe(
      "forbidden",
    );
    const batch = { contentType: "", writer: "", withReceipts: false, entries: [] };
    const asked = ["b", "other"].map((bucket) => shop.ask({ kind: "client-puts", bucket, ...batch }));
    expect(asked).toEqual(["forbidden", "forbidden"]);
    // Values of all keys need both rights: to read, and to list.
    expect(shop.ask({ kind: "client-states", bucket: "b", prefix: "", limit: 1, cursor: "" })).toBe("forbidden");
    cluster.wait<Outcome<number>>((reply) => cluster.member("n1").access?.revokeTokens("shop", reply));
    expect(shop.ask(get(cluster, "b"))).toBe("unauthorized");
  });
});

it("the log says which client has changed a bucket", () => {
  const cluster = guarded(1);
  const owner = stranger(cluster, { credential: create(cluster, "n1", "owner", { rights: ["configure"] }) });
  const change: Message = { kind: "client-set-bucket", bucket: "b", r: 1, w: 1, conflicts: "lww", ttl: undefined };
  expect(owner.ask(change)).toBe("client-bucket-said");
  const [line = ""] = cluster.log.filter((each) => each.includes(" audit "));
  expect(line).toContain('"by":"owner"');
  expect(line).toContain('"bucket":"b"');
});

describe("a node without a proof", () => {
  it("is no member, whatever name and instance it gives", () => {
    const cluster = guarded(2);
    const { name, instance } = (cluster.member("n2").endpoint as MemoryEndpoint).hello();
    const ask = (greeting: Partial<Hello>): string =>
      stranger(cluster, { role: "member", process: 7, ...greeting }).ask({ kind: "inventory" });
    expect(ask({ name: "n9", instance: 5 })).toBe("unauthorized");
    expect(ask({ name, instance: 5 })).toBe("unauthorized");
    // This member has to prove itself, and sends something else.
    expect(ask({ name, instance })).toBe("lost");
  });

  it("gets no member's proof with the answer to its greeting", () => {
    const cluster = guarded(1);
    const { endpoint } = cluster.member("n1");
    const of = (role: Hello["role"]): Hello => ({ kind: "hello", role, name: "x", instance: 0, process: 0 });
    expect(endpoint?.hello(of("client")).credential).toBeUndefined();
    expect(endpoint?.hello(of("joiner")).credential).toBeUndefined();
    expect(endpoint?.hello(of("member")).credential).toBeDefined();
    expect(endpoint?.challenge(of("client"))).toBeUndefined();
  });
});

describe("a new member", () => {
  it("needs a token for its name, which admits only one node", () => {
    const cluster = guarded(1);
    const tokens = new Map<string, string | undefined>();
    cluster.access = (name) => ({ isWanted: false, joinToken: tokens.get(name) });
    tokens.set("n2", create(cluster, "n1", "n2", { kind: "join" }));
    cluster.start("n2");
    cluster.settle();
    expect(cluster.member("n2").access?.isRequired).toBe(true);
    tokens.set("n3", tokens.get("n2"));
    const refused = cluster.launchAs("n3", "n3:7401", cluster.emptyStorage());
    const without = cluster.launchAs("n4", "n4:7401", cluster.emptyStorage());
    cluster.timeline.run(1_000);
    expect(refused.fatal).toContain("the token does not admit n3");
    expect(without.fatal).toContain("only with a token");
    tokens.set("n5", newText());
    const wrong = cluster.launchAs("n5", "n5:7401", cluster.emptyStorage());
    cluster.timeline.run(15_000);
    expect(wrong.fatal).toContain("unknown");
    expect(cluster.node("n1").membership.memberTable.members()).toHaveLength(2);
  });
});

it("a cluster asks for credentials once one of its members was started with that order, also after a restart", () => {
  const cluster = new TestCluster(1);
  let isWanted = false;
  cluster.access = () => ({ isWanted, joinToken: undefined });
  for (const name of ["n1", "n2", "n3"]) cluster.start(name);
  cluster.settle();
  expect(mayRead(cluster, "n1", "")).toBe(true);
  isWanted = true;
  cluster.stop("n3");
  cluster.restart("n3");
  cluster.timeline.run(100);
  cluster.wait<boolean>((done) => cluster.member("n3").access?.require(done));
  cluster.settle();
  isWanted = false;
  cluster.timeline.run(3_000);
  cluster.stop("n1");
  cluster.restart("n1");
  cluster.settle();
  expect(["n1", "n2", "n3"].map((name) => mayRead(cluster, name, ""))).toEqual([false, false, false]);
});

it("I1004: a find needs list and read, or with the key of a local index only read", () => {
  const cluster = guarded(1);
  const indexes = { all: { paths: ["/n"] }, own: { paths: ["/n"], local: true } };
  cluster.wait((done) => cluster.node("n1").setBucketConfig("b", { ordered: true, indexes }, done));
  const find = {
    kind: "client-find",
    bucket: "b",
    filter: "{}",
    reverse: false,
    limit: 1,
    r: undefined,
    cursor: "",
  } as const;
  const answersWith = (rights: readonly ("read" | "list")[], bucket = "b"): string[] => {
    const credential = create(cluster, "n1", `${rights.join("-")}-${bucket}`, { rights, buckets: [bucket] });
    const client = stranger(cluster, { credential });
    const searches = [
      { index: "all", key: undefined },
      { index: "own", key: "k" },
      { index: "all", key: "k" },
    ];
    return searches.map((search) => client.ask({ ...find, ...search }));
  };
  expect(answersWith(["read", "list"])).toEqual(["client-find-said", "client-find-said", "bad-parameter"]);
  expect(answersWith(["read"])).toEqual(["forbidden", "client-find-said", "bad-parameter"]);
  for (const answers of [answersWith(["list"]), answersWith(["read", "list"], "other")])
    expect(answers).toEqual(["forbidden", "forbidden", "forbidden"]);
});
