// tier: more
/** Reads and writes in a consistent bucket, on whole nodes in virtual time. */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import { SYSTEM_BUCKET } from "../../../src/base/names.js";
import { CURRENT_CONTEXT } from "../../../src/versions/context-token.js";
import type { OperationTag, PutCommand, PutDone } from "../../../src/wire/messages.js";
import { AS_PATCH, codeOf, INCREMENT, RegisterCluster, tag, valueOf, versionOf } from "./register-cluster.js";

describe("a register", () => {
  const r = new RegisterCluster(4);
  const { cluster } = r;
  const names = ["n1", "n2", "n3", "n4"];

  it("I340: shows each write at every node as soon as it is answered, with a greater version", () => {
    expect(names.map((name) => r.read(name, "k"))).toEqual(names.map(() => undefined));
    let last = "";
    for (const writer of names) {
      const version = versionOf(r.put(writer, "k", writer));
      expect(version > last).toBe(true);
      for (const reader of names) expect(r.read(reader, "k")).toEqual({ value: writer, version });
      last = version;
    }
    expect(r.count("writeBacks")).toBe(0);
  });

  it("writes only if the condition holds", () => {
    const first = versionOf(r.put("n1", "cas", "1", { ifAbsent: true }));
    expect(codeOf(r.put("n2", "cas", "x", { ifAbsent: true }))).toBe("exists");
    const second = versionOf(r.put("n3", "cas", "2", { ifMatch: ["no version", first] }));
    for (const condition of [
      { ifMatch: [first] },
      { ifMatch: [] },
      { ifNoneMatch: [second] },
      { ifMatch: [`0${second}`] },
    ]) {
      expect(r.put("n4", "cas", undefined, condition)).toMatchObject({
        failure: { code: "condition-failed", effect: "none" },
      });
    }
    expect(r.read("n1", "cas")).toEqual({ value: "2", version: second });
    expect(valueOf(r.put("n2", "cas", undefined, { ifMatch: [second] })).version).toBeUndefined();
    expect(codeOf(r.put("n1", "cas", "3", { ifMatch: "any" }))).toBe("condition-failed");
    expect(versionOf(r.put("n1", "cas", "3", { ifAbsent: true })) > second).toBe(true);
  });

  it("I347: deletes an expired value by a round, and a touch postpones that", () => {
    r.put("n1", "lock", "mine", { ttlSeconds: 1 });
    const version = versionOf(r.put("n2", "lock", "", { keepsValue: true, ttlSeconds: 3 }));
    cluster.timeline.run(2_000);
    expect(r.read("n3", "lock")).toEqual({ value: "mine", version });
    cluster.timeline.run(1_100);
    expect(r.read("n3", "lock")).toBeUndefined();
    expect(codeOf(r.put("n2", "lock", "", { keepsValue: true, ttlSeconds: 3 }))).toBe("not-found");
    expect(codeOf(r.put("n4", "lock", "yours", { ifAbsent: true }))).toBe("ok");
  });

  it("patches without a rule, keeps the expiry, and refuses what is no JSON", () => {
    const { expiresAtMs } = valueOf(r.put("n1", "doc", '{"n":5}', { ttlSeconds: 60 }));
    for (const name of names) expect(valueOf(r.put(name, "doc", INCREMENT, AS_PATCH)).expiresAtMs).toBe(expiresAtMs);
    expect(r.read("n1", "doc")?.value).toBe('{"n":9}');
    r.put("n1", "text", "hello");
    expect(codeOf(r.put("n2", "text", INCREMENT, AS_PATCH))).toBe("unpatchable");
  });

  it.each<Partial<PutCommand>>([
    { context: Uint8Array.of(1, 2, 3) },
    { w: 1 },
    { w: "all" },
    { replacesOwn: true },
    { changes: Uint8Array.of(1) },
    { touch: Uint8Array.of(1) },
    { keepsValue: true },
    { ...AS_PATCH, patch: { r: 1 } },
    { ifMatch: Array<string>(65).fill("v") },
  ])("I352: refuses an option that it cannot honour (%#)", (option) => {
    expect(r.put("n1", "never", "{}", option)).toMatchObject({ failure: { code: "bad-parameter", effect: "none" } });
    expect(r.read("n1", "never")).toBeUndefined();
  });

  it("I352: refuses reads of fewer replicas, and takes the options that ask for what it does anyway", () => {
    expect(codeOf(cluster.get("n1", "", { id: r.id("k"), r: 1 }))).toBe("bad-parameter");
    expect(codeOf(r.put("n1", "k", "v", { w: "quorum", context: CURRENT_CONTEXT }))).toBe("ok");
  });

  it("tells in a trace which owners have voted", () => {
    const { trace } = valueOf(r.put(r.owners("k")[0], "k", "v", { explain: true }));
    expect(trace?.replicas.filter(({ asked, counted }) => asked === "store" && counted).length).toBeGreaterThanOrEqual(
      2,
    );
  });

  it("is read from no more than a majority while its owners agree", () => {
    r.put("n1", "calm", "v");
    cluster.timeline.run(100);
    for (const name of names) {
      const { trace } = valueOf(cluster.get(name, "calm", { id: r.id("calm"), explain: true }));
      expect(trace?.replicas.filter(({ asked }) => asked === "state")).toHaveLength(2);
    }
  });

  it("I351: lets 64 writers on one key share rounds, so that none waits long", () => {
    const rounds = r.count("rounds");
    let done = 0;
    let longestMs = 0;
    const write = (name: string, left: number): void => {
      const sinceMs = cluster.timeline.nowMs;
      r.begin(name, "hot", INCREMENT, AS_PATCH, (outcome) => {
        valueOf(outcome);
        done++;
        longestMs = Math.max(longestMs, cluster.timeline.nowMs - sinceMs);
        if (left > 1) write(name, left - 1);
      });
    };
    for (let i = 0; i < 64; i++) write(names[i % 4] as string, 10);
    cluster.timeline.until(() => done === 640, 5_000, "all writes");
    expect(r.read("n1", "hot")?.value).toBe('{"n":640}');
    expect(longestMs).toBeLessThan(100);
    expect(r.count("rounds") - rounds).toBeLessThan(60);
  });

  it("I343: writes nothing for a failed condition, so that readers of a busy key find their majority", () => {
    r.put("n1", "taken", "v");
    const rounds = r.count("rounds");
    for (const name of names) expect(codeOf(r.put(name, "taken", "mine", { ifAbsent: true }))).toBe("exists");
    expect(r.count("rounds")).toBe(rounds);
  });

  it("I344: needs no read round for a new key once its proposer has caught up", () => {
    const keys = Array.from({ length: 1_000 }, (_, i) => `key${i}`).filter(
      (key) => cluster.node("n1").keyOf("c", key).partition === 0,
    );
    for (const key of keys.splice(0, 4)) valueOf(r.put("n1", key, "v"));
    cluster.timeline.run(2_000);
    const readRounds = r.count("readRounds");
    expect(keys.map((key) => codeOf(r.put("n1", key, "v")))).toContain("ok");
    expect(r.count("readRounds")).toBe(readRounds);
  });
});

it("the deletion of a bucket ends its registers, and none of the cluster's own", () => {
  const r = new RegisterCluster();
  const node = r.cluster.node("n1");
  const { id } = node.keyOf(SYSTEM_BUCKET, "record", "consistent");
  const write = (): Outcome<PutDone> =>
    r.cluster.wait((done) =>
      node.put(
        node.request(id, { via: "node", timeoutMs: 2_000 }),
        r.cluster.putCommand("", "v", { id, ifAbsent: true }),
        done,
      ),
    );
  valueOf(write());
  r.put("n1", "k", "v");
  valueOf(r.cluster.wait<Outcome<unknown>>((done) => node.deleteBucket("c", done)));
  r.cluster.timeline.run(2_000);
  valueOf(r.cluster.wait<Outcome<unknown>>((done) => node.setBucketConfig("c", { consistency: "consistent" }, done)));
  expect(codeOf(r.put("n2", "k", "again", { ifAbsent: true }))).toBe("ok");
  expect(codeOf(write())).toBe("exists");
});

describe("when owners fail", () => {
  it.each(["dies", "is cut off"])("I350: a key is written again within 2 s after its proposer %s", (fault) => {
    const r = new RegisterCluster(4);
    const { cluster } = r;
    const [first, second] = r.owners("k");
    const others = [...cluster.members.keys()].filter((name) => name !== first);
    let version = versionOf(r.put(second, "k", "before"));
    if (fault === "dies") cluster.kill(first);
    else for (const other of others) cluster.cut(first, other);
    const sinceMs = cluster.timeline.nowMs;
    for (const name of others) version = versionOf(r.put(name, "k", name, { ifMatch: [version] }));
    expect(cluster.timeline.nowMs - sinceMs).toBeLessThan(2_000);
    expect(r.count("takeovers")).toBe(1);
  });

  it("I350: slow disks make no owner displace another, and afterwards a silent proposer is replaced as soon as before", () => {
    const r = new RegisterCluster();
    const { cluster } = r;
    const [first, second, third] = r.owners("k");
    const setFlushes = (ms: number): void => cluster.members.forEach(({ storage }) => (storage.flushMs = ms));
    r.put(first, "k", "v");
    // The ticks of that write would take a slow flush of their own.
    cluster.timeline.run(500);
    setFlushes(500);
    const codes: string[] = [];
    const write = (name: string, left: number): void =>
      r.begin(name, "k", "v", {}, (outcome) => {
        codes.push(codeOf(outcome));
        if (left > 1) write(name, left - 1);
      });
    for (const name of [first, second, third]) write(name, 5);
    cluster.timeline.until(() => codes.length === 15, 60_000, "all writes are answered", 100);
    expect([new Set(codes), r.count("takeovers")]).toEqual([new Set(["ok"]), 0]);

    setFlushes(2);
    cluster.timeline.run(12_000);
    for (const other of [second, third]) cluster.cut(first, other);
    const sinceMs = cluster.timeline.nowMs;
    valueOf(r.put(second, "k", "after"));
    expect(cluster.timeline.nowMs - sinceMs).toBeLessThan(1_000);
  });

  it("I350: a term is won although each promise needs more than a second to reach the disk", () => {
    const r = new RegisterCluster();
    const [first] = r.owners("k");
    r.cluster.members.forEach(({ storage }) => (storage.flushMs = 1_100));
    for (let attempt = 0; attempt < 5 && r.count("terms") === 0; attempt++) r.put(first, "k", "v");
    expect(r.count("terms")).toBeGreaterThan(0);
  });

  it.each([1, 2])("a read asks the third owner if another is silent (%i), and needs no proposer", (place) => {
    const r = new RegisterCluster(3);
    const { cluster } = r;
    const owners = r.owners("k");
    const version = versionOf(r.put(owners[0], "k", "v"));
    cluster.timeline.run(100);
    cluster.cut(owners[0], owners[place] as string);
    const sinceMs = cluster.timeline.nowMs;
    expect(r.read(owners[0], "k")).toEqual({ value: "v", version });
    expect(cluster.timeline.nowMs - sinceMs).toBeLessThan(100);
    expect(r.count("writeBacks")).toBe(0);
  });

  it("I350: the minority refuses in time and says why, while an available bucket goes on", () => {
    const r = new RegisterCluster();
    const { cluster } = r;
    const [first, second, third] = r.owners("k");
    r.put(first, "k", "old");
    cluster.cut(first, second);
    cluster.cut(first, third);
    const sinceMs = cluster.timeline.nowMs;
    expect(r.put(first, "k", "lost")).toMatchObject({
      failure: { code: "quorum-not-met", effect: "unknown", needed: 2 },
    });
    expect(cluster.timeline.nowMs - sinceMs).toBeLessThan(2_050);
    cluster.timeline.run(5_000);
    const refused = r.put(first, "k", "refused");
    expect(refused).toMatchObject({ failure: { code: "quorum-not-met", effect: "none", needed: 2, received: 1 } });
    expect(refused.ok || refused.failure.detail).toMatch(new RegExp(`majority.*${second} did not respond`));
    expect(cluster.get(first, "", { id: r.id("k") })).toMatchObject({
      failure: { code: "quorum-not-met", effect: "none" },
    });
    expect(codeOf(cluster.put(first, "plain", "v", { w: 1 }))).toBe("ok");
    const version = versionOf(r.put(second, "k", "new"));
    cluster.heal(first, second);
    cluster.heal(first, third);
    cluster.timeline.run(1_000);
    expect(r.read(first, "k")).toEqual({ value: "new", version });
  });

  it("gives a partition back to its first owner, which finds what it has missed", () => {
    const r = new RegisterCluster(3, { antiEntropy: false });
    const [first, second] = r.owners("k");
    r.put(first, "k", '{"n":1}');
    r.cluster.kill(first);
    r.put(second, "k", INCREMENT, AS_PATCH);
    r.cluster.restart(first);
    r.cluster.timeline.run(1_000);
    r.put(first, "k", "{}", { ifAbsent: true });
    r.cluster.timeline.run(6_000);
    expect(r.cluster.text(valueOf(r.put(first, "k", INCREMENT, AS_PATCH)).value as Uint8Array)).toBe('{"n":3}');
    expect(r.cluster.node(first).stats().consensus.terms).toBe(1);
  });
});

describe("when the clocks leap ahead", () => {
  it("I347: no value is deleted, and it is there again when they are right", () => {
    const r = new RegisterCluster();
    const { cluster } = r;
    const version = versionOf(r.put("n1", "k", "v", { ttlSeconds: 3_600 }));
    const setClocks = (skewMs: number): void => {
      for (const member of cluster.members.values()) member.skewMs = skewMs;
      cluster.timeline.run(3_000);
    };
    setClocks(7 * 86_400_000);
    expect(codeOf(cluster.get("n2", "", { id: r.id("k") }))).toBe("clock-skew");
    expect(r.put("n3", "k", "mine", { ifAbsent: true })).toMatchObject({
      failure: { code: "clock-skew", effect: "none" },
    });
    setClocks(0);
    expect(r.read("n2", "k")).toEqual({ value: "v", version });
  });

  it.each([
    ["while the members run", false],
    ["while the members are down", true],
  ])("I348: %s, a receipt still lasts for its time, and no longer", (_, areDown) => {
    const r = new RegisterCluster(3, { gossipIntervalMs: 2_000 });
    const { cluster } = r;
    const create = (operation: OperationTag) => r.put("n1", "k", "mine", { ifAbsent: true, operation });
    cluster.timeline.run(limits.receiptLifeMs);
    const version = versionOf(create(tag(1)));
    for (const member of cluster.members.values()) {
      if (areDown) cluster.kill(member.name);
      member.skewMs = 30 * 60_000;
    }
    if (areDown) for (const name of cluster.members.keys()) cluster.restart(name);
    cluster.timeline.run(20_000);
    valueOf(r.put("n2", "k", "other"));
    expect(versionOf(create(tag(1, 25_000)))).toBe(version);
    cluster.timeline.run(limits.receiptLifeMs);
    valueOf(r.put("n2", "k", "other"));
    expect(codeOf(create(tag(1, 25_000)))).toBe("exists");
  });
});

describe("retries", () => {
  it("I348: get the first attempt's answer through any node, also after later writes", () => {
    const r = new RegisterCluster(4);
    const created = versionOf(r.put("n1", "k", '{"n":0}', { ifAbsent: true, operation: tag(1) }));
    const patched = valueOf(r.put("n2", "k", INCREMENT, { ...AS_PATCH, operation: tag(2) }));
    r.put("n3", "k", undefined);
    r.cluster.kill(r.owners("k")[0]);
    for (const name of r.owners("k").slice(1)) {
      expect(versionOf(r.put(name, "k", '{"n":0}', { ifAbsent: true, operation: tag(1, 50) }))).toBe(created);
      expect(valueOf(r.put(name, "k", INCREMENT, { ...AS_PATCH, operation: tag(2, "unknown") }))).toEqual(patched);
      expect(r.read(name, "k")).toBeUndefined();
    }
  });

  it("I348: are not mistaken for a write that adds or drops the condition that the key is absent", () => {
    const r = new RegisterCluster(3);
    for (const ifAbsent of [false, true]) {
      valueOf(r.put("n1", `${ifAbsent}`, "v", { ifAbsent, operation: tag(2) }));
      const other = r.put("n2", `${ifAbsent}`, "v", { ifAbsent: !ifAbsent, operation: tag(2, 50) });
      expect(other).toMatchObject({ failure: { code: "idempotency-mismatch" } });
    }
  });

  it("I348: of a patch never get the value of a later write, however long their own was", () => {
    const r = new RegisterCluster(4);
    const patch = (name: string, key: string, operation: OperationTag): Outcome<PutDone> =>
      r.put(name, key, INCREMENT, { ...AS_PATCH, operation });
    r.put("n1", "long", JSON.stringify({ text: "x".repeat(1_000) }));
    r.put("n1", "huge", JSON.stringify({ text: "x".repeat(limits.patchResultBytesMax) }));
    const long = patch("n1", "long", tag(1));
    const huge = patch("n1", "huge", tag(2));
    expect(patch("n2", "huge", tag(2, 50))).toEqual(huge);
    patch("n3", "long", tag(3));
    patch("n3", "huge", tag(4));
    expect(patch("n2", "huge", tag(2, 50))).toMatchObject({ failure: { code: "outcome-unknown", effect: "unknown" } });
    expect(r.read("n2", "huge")?.value).toContain('"n":2');
    const [first] = r.owners("long");
    r.cluster.kill(first);
    r.cluster.timeline.run(5_000);
    for (const name of ["n1", "n2", "n3", "n4"].filter((each) => each !== first))
      expect(patch(name, "long", tag(1, "unknown"))).toEqual(long);
  });

  it("I348: of 1,000 that race for a name while its proposer dies, one wins and all learn their outcome", () => {
    const r = new RegisterCluster();
    const { cluster } = r;
    const [first, second, third] = r.owners("name");
    const outcomes = new Map<number, Outcome<PutDone>>();
    const create = (n: number, name: string, ageMs?: number): void =>
      r.begin(name, "name", `${n}`, { ifAbsent: true, operation: tag(n, ageMs) }, (outcome) =>
        outcomes.set(n, outcome),
      );
    for (let n = 0; n < 1_000; n++) create(n, r.owners("name")[n % 3] as string);
    cluster.timeline.until(() => cluster.node(first).stats().consensus.rounds > 0, 1_000, "a proposal", 1);
    cluster.timeline.run(1);
    cluster.kill(first);
    cluster.timeline.run(2_500);
    outcomes.clear();
    for (let n = 999; n >= 0; n--) create(n, n % 2 === 0 ? second : third, 3_000);
    cluster.timeline.until(() => outcomes.size === 1_000, 3_000, "all answers");
    const winners = [...outcomes].filter(([, outcome]) => codeOf(outcome) !== "exists");
    expect(winners.map(([n, outcome]) => ({ value: `${n}`, version: versionOf(outcome) }))).toEqual([
      r.read(second, "name"),
    ]);
  });

  it.each([0, 1])("I597: are settled by owner %i if the one with the highest state has restarted", (proposer) => {
    const r = new RegisterCluster(3, { receiptsMax: 4, hints: false, antiEntropy: false });
    const { cluster } = r;
    const owners = r.owners("k");
    const [first, second, third] = owners;
    const write = (name: string, n: number, key = "k"): Outcome<PutDone> =>
      r.put(name, key, INCREMENT, { ...AS_PATCH, operation: tag(n, "unknown") });
    const [version] = Array.from({ length: 20 }, (_, n) => versionOf(write(first, n)));
    for (const other of [second, third]) cluster.cut(first, other);
    expect(write(first, 20).ok).toBe(false);
    cluster.kill(first);
    // A write of another key in the partition makes the second owner its proposer.
    let neighbour = 0;
    const partitionOf = (key: string): number => cluster.node(second).keyOfId(r.id(key)).partition;
    while (partitionOf(`${neighbour}`) !== partitionOf("k")) neighbour++;
    if (proposer === 1) valueOf(write(second, 21, `${neighbour}`));
    cluster.kill(third);
    cluster.heal(first, second);
    cluster.restart(first);
    cluster.timeline.run(5_000);
    expect(versionOf(write(owners[proposer] as string, 0))).toBe(version);
    expect(versionOf(write(owners[proposer] as string, 0))).toBe(version);
    expect(r.read(second, "k")?.value).toBe('{"n":21}');
  });

  it("I348: are told that their outcome is unknown if every owner has forgotten, and do not run again", () => {
    const r = new RegisterCluster(3, { receiptsMax: 4, journalBytesMax: 0 });
    for (let n = 0; n < 10; n++) r.put("n1", "k", INCREMENT, { ...AS_PATCH, operation: tag(n) });
    const retried = r.put("n2", "k", INCREMENT, { ...AS_PATCH, operation: tag(0, 500) });
    expect(retried).toMatchObject({ failure: { code: "outcome-unknown", effect: "unknown" } });
    expect(r.read("n3", "k")?.value).toBe('{"n":10}');
  });
});
