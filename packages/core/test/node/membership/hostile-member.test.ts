// tier: more
/**
 * A member sends messages that no correct member sends (I160, I161). The others neither store them nor pass them on,
 * and continue.
 */
import { describe, expect, it } from "vitest";
import { Reader, Writer } from "../../../src/base/bytes.js";
import { factStampMax, STAMP_MAX, stampMs, type Stamp } from "../../../src/base/hlc.js";
import { seal } from "../../../src/base/sealed.js";
import { decodeOrigin, encodeGossip, encodeOrigin } from "../../../src/gossip/codec.js";
import type { GossipEntry, GossipMessage, OriginSnapshot } from "../../../src/gossip/messages.js";
import { START_KEY } from "../../../src/gossip/state.js";
import {
  addressKey,
  type AddressFact,
  bucketPrefix,
  encodeAddressFact,
  encodeBucketFact,
  encodeMemberFact,
  memberPrefix,
} from "../../../src/node/membership/facts/facts.js";
import { refusals } from "../../../src/node/membership/members/refusals.js";
import type { MemoryEndpoint } from "../../../src/ports/memory-network.js";
import { membershipEventId, type MembershipEvent } from "../../../src/ring/membership-log.js";
import { EMPTY_CONTEXT } from "../../../src/versions/context.js";
import { EMPTY_STATE } from "../../../src/versions/key-state.js";
import { encodeState } from "../../../src/versions/state-codec.js";
import { write } from "../../../src/versions/write.js";
import type { Message } from "../../../src/wire/messages.js";
import { refusalKindOf } from "../../../src/wire/refusal.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";
import { valueOf } from "../consensus/register-cluster.js";

const EVIL = 666;
const PLACEHOLDER = "XXXXXXXX";

/** A process that introduces itself as a member and then sends what the test tells it to. */
class Hostile {
  readonly endpoint: MemoryEndpoint;
  refusal: string | undefined;
  lost = 0;

  constructor(readonly cluster: TestCluster) {
    this.endpoint = cluster.network.endpoint("evil:1", {
      hello: () => ({ kind: "hello", role: "member", name: "evil", instance: EVIL, process: 1 }),
      clusterId: () => (cluster.member("n1").endpoint as MemoryEndpoint).clusterId(),
      handler: {
        admit: () => this.refusal,
        receive: () => {},
        refused: () => {},
        lost: () => void this.lost++,
      },
    });
  }

  /** Sends a message, and returns whether the receiver closed the connection because of it. */
  isCutFor(to: string, message: Message): boolean {
    const before = this.lost;
    this.endpoint.send(`${to}:7401`, { requestId: 7, deadlineMs: 1_000, message });
    this.cluster.timeline.run(20);
    return this.lost > before;
  }

  gossip(to: string, message: GossipMessage): boolean {
    const writer = new Writer(testPrimitives.text);
    encodeGossip(writer, message);
    return this.isCutFor(to, { kind: "gossip", payload: unreadable(writer.take()) });
  }

  /** Gossips entries under its own instance, or another one. */
  publish(to: string, entries: readonly GossipEntry[], instance = EVIL, boot = 1): boolean {
    const delta = { instance, boot, heartbeat: 1, base: 0, after: 0, entries };
    return this.gossip(to, { kind: "ack2", deltas: [delta] });
  }
}

/** Replaces the placeholder by bytes that are not UTF-8. */
function unreadable(bytes: Uint8Array): Uint8Array {
  for (let at = 0; at + PLACEHOLDER.length <= bytes.length; at++) {
    if (bytes.subarray(at, at + PLACEHOLDER.length).every((byte) => byte === 0x58)) bytes.fill(0xff, at, at + 8);
  }
  return bytes;
}

function memberEntry(event: Partial<MembershipEvent>, version = 1): GossipEntry {
  const joined: MembershipEvent = {
    kind: "joined",
    stamp: 1 as Stamp,
    by: EVIL,
    name: "n9",
    instance: 9,
    zone: "default",
    weight: 1,
    ...(event as object),
  };
  return {
    key: memberPrefix + membershipEventId(joined),
    value: encodeMemberFact(testPrimitives, joined),
    version,
  };
}

/** What a member has stored of an instance and passes on by gossip. */
function known(cluster: TestCluster, name: string, instance: number): OriginSnapshot | undefined {
  const reader = new Reader(testPrimitives.text, cluster.node(name).membership.encodeKnown());
  const all = Array.from({ length: reader.count() }, () =>
    decodeOrigin(new Reader(testPrimitives.text, reader.blob())),
  );
  return all.find((each) => each.instance === instance);
}

function instanceOf(cluster: TestCluster, name: string): number {
  return cluster.member(name).endpoint?.hello().instance ?? 0;
}

const bucketFact = { stamp: 1 as Stamp, conflicts: "lww", r: 1, w: 1 } as const;
const address = { name: "evil", address: "evil:1", http: "evil:2", starts: [] };

function settingsAt(stamp: Stamp): GossipEntry {
  return { key: `${bucketPrefix}b`, value: encodeBucketFact(testPrimitives, { ...bucketFact, stamp }), version: 1 };
}

it("settings of a bucket with the highest stamp that is accepted can be replaced", () => {
  const cluster = TestCluster.of(3);
  const stamp = factStampMax(stampMs(cluster.stampNow()));
  expect(new Hostile(cluster).publish("n1", [settingsAt(stamp)])).toBe(false);
  cluster.timeline.run(1_000);
  expect(cluster.node("n2").bucketConfig("b").conflicts).toBe("lww");
  cluster.wait((done) => cluster.node("n2").setBucketConfig("b", { conflicts: "siblings" }, done));
  cluster.timeline.run(1_000);
  for (const name of ["n1", "n2", "n3"]) expect(cluster.node(name).bucketConfig("b").conflicts).toBe("siblings");
});

describe("an invalid fact in gossip", () => {
  const invalid: readonly [string, GossipEntry][] = [
    ["a member's name that is not UTF-8", memberEntry({ name: PLACEHOLDER })],
    ["a member's name that can't be one", memberEntry({ name: "a b" })],
    ["a zone that can't be one", memberEntry({ zone: "../.." })],
    ["a stamp after which there is no other", memberEntry({ stamp: Number.MAX_SAFE_INTEGER as Stamp })],
    ["an event that no later one could follow", memberEntry({ stamp: STAMP_MAX as Stamp })],
    ["settings that no later ones could replace", settingsAt(STAMP_MAX as Stamp)],
    ["an event under another's key", { ...memberEntry({}), key: `${memberPrefix}1.2` }],
    ["bytes that are no event", { ...memberEntry({}), value: Uint8Array.of(1, 1, 1) }],
    ["no bytes", { ...memberEntry({}), value: new Uint8Array() }],
    [
      "a bucket's name that can't be one",
      { key: `${bucketPrefix}a/b`, value: encodeBucketFact(testPrimitives, bucketFact), version: 1 },
    ],
    [
      "an expiry beyond all time",
      {
        key: `${bucketPrefix}b`,
        value: encodeBucketFact(testPrimitives, { ...bucketFact, ttlSeconds: Number.MAX_SAFE_INTEGER }),
        version: 1,
      },
    ],
    [
      "an address that can't be one",
      {
        key: addressKey,
        value: encodeAddressFact(testPrimitives, { ...address, address: "evil\r\n:1" }),
        version: 1,
      },
    ],
  ];

  it.each(invalid)("with %s ends the connection, and is neither stored nor passed on", (_, entry) => {
    const cluster = TestCluster.of(3);
    const hostile = new Hostile(cluster);
    expect(hostile.publish("n1", [entry])).toBe(true);
    cluster.timeline.run(2_000);
    for (const name of ["n1", "n2", "n3"]) expect(known(cluster, name, EVIL)?.entries ?? []).toEqual([]);
    cluster.kill("n1");
    cluster.restart("n1");
    cluster.settle();
    expect(cluster.log.filter((line) => line.includes("invalid facts"))).toEqual([]);
  });

  it("does not prevent that the valid facts before it in the same message are stored", () => {
    const cluster = TestCluster.of(2);
    const hostile = new Hostile(cluster);
    const fine: GossipEntry = {
      key: `${bucketPrefix}b`,
      value: encodeBucketFact(testPrimitives, bucketFact),
      version: 1,
    };
    expect(hostile.publish("n1", [fine, memberEntry({ name: "a b" }, 2)])).toBe(true);
    cluster.timeline.run(2_000);
    for (const name of ["n1", "n2"]) expect(cluster.node(name).bucketConfig("b").conflicts).toBe("lww");
  });

  it("that is already in a node's data folder, from an older version, is skipped and reported at the start", () => {
    const cluster = TestCluster.of(3);
    const { storage } = cluster.member("n2");
    const writer = new Writer(testPrimitives.text);
    const entries = [memberEntry({ name: "a b" })];
    encodeOrigin(writer, { instance: EVIL, boot: 1, heartbeat: 1, base: 0, version: 1, entries });
    const name = `origin/${EVIL}`;
    const value = seal(testPrimitives, name, writer.take());
    cluster.stop("n2");
    cluster.wait((done) => storage.apply({ meta: [{ name, value }] }, done));
    cluster.restart("n2");
    cluster.settle();
    expect(cluster.log.some((line) => line.includes("n2 error invalid facts were skipped"))).toBe(true);
    expect(cluster.node("n2").membership.memberTable.members()).toHaveLength(3);
  });
});

it("I165: a repair takes a state from another owner, and none from a member that does not own its key", () => {
  const cluster = TestCluster.of(4);
  const [to, owner] = cluster.owners("k") as [string, string];
  const outsider = [...cluster.members.keys()].find((name) => !cluster.owners("k").includes(name))!;
  cluster.put("n1", "other", "v");
  const states = [{ id: cluster.id("b", "k"), body: valueOf(cluster.get("n1", "other")).body }];
  const isStoredFrom = (from: string): boolean => {
    const message = { kind: "merge", states, wanted: [] } as const;
    cluster.member(from).endpoint!.send(`${to}:7401`, { requestId: 7, deadlineMs: 1_000, message });
    cluster.timeline.run(20);
    return cluster.member(to).storage.disk.get(cluster.place("k")) !== undefined;
  };
  expect([outsider, owner].map(isStoredFrom)).toEqual([false, true]);
});

describe("a forwarded command with an invalid key", () => {
  it("ends the connection, while a valid one does not", () => {
    const cluster = TestCluster.of(1);
    const hostile = new Hostile(cluster);
    const id = cluster.bytes("no-slash");
    expect(hostile.isCutFor("n1", { ...cluster.putCommand("k", "v"), id })).toBe(true);
    expect(hostile.isCutFor("n1", { kind: "get", id, r: 1, sloppy: true, local: false, hops: 1 })).toBe(true);
    expect(hostile.isCutFor("n1", cluster.putCommand("k", "v"))).toBe(false);
  });
});

describe("a forged version that seems to come from this node", () => {
  it.each(["siblings", "lww"] as const)(
    "with the largest possible stamp does not prevent later writes to the key (%s)",
    (conflicts) => {
      const cluster = TestCluster.of(1);
      cluster.wait((done) => cluster.node("n1").setBucketConfig("b", { conflicts }, done));
      const { state } = write(EMPTY_STATE, {
        mode: conflicts,
        instance: instanceOf(cluster, "n1"),
        lifetime: undefined,
        fresh: { boot: 1, birth: 1 },
        context: EMPTY_CONTEXT,
        stamp: STAMP_MAX as Stamp,
        deleted: false,
        contentType: "",
        value: cluster.bytes("forged"),
        origin: { node: "n1", fallback: false, context: false },
      });
      const writer = new Writer(testPrimitives.text);
      encodeState(writer, state);
      const id = cluster.id("b", "k");
      const store = { kind: "store", id, body: writer.take(), complete: false, epoch: 1, phase: 3 } as const;
      expect(new Hostile(cluster).isCutFor("n1", store)).toBe(false);
      expect(cluster.values("n1", "k")).toEqual(["forged"]);
      for (let i = 0; i < 2; i++) expect(cluster.put("n1", "k", "mine")).toMatchObject({ ok: true });
      expect(cluster.put("n1", "k", undefined, { context: cluster.contextOf("n1", "k") })).toMatchObject({ ok: true });
    },
  );
});

describe("a false claim about another member", () => {
  it("that it was started again does not end that member, which corrects the claim", () => {
    const cluster = TestCluster.of(3);
    const instance = instanceOf(cluster, "n2");
    const hostile = new Hostile(cluster);
    const mark = { key: START_KEY, value: new Uint8Array(26), version: 1 };
    hostile.publish("n1", [mark], instance, 50);
    cluster.timeline.run(5_000);
    expect(cluster.member("n2").fatal).toBe(undefined);
    expect(known(cluster, "n1", instance)?.boot).toBeGreaterThan(50);
    expect(
      cluster
        .node("n1")
        .cluster()
        .members.map(({ status }) => status),
    ).toEqual(["up", "up", "up"]);
    cluster.kill("n2");
    cluster.restart("n2");
    cluster.settle();
    expect(cluster.member("n2").fatal).toBe(undefined);
  });

  it("that it was started again, made while it is down, does not keep it from returning", () => {
    const cluster = TestCluster.of(3);
    const instance = instanceOf(cluster, "n2");
    cluster.kill("n2");
    const mark = { key: START_KEY, value: new Uint8Array(26), version: 1 };
    const starts = [{ boot: 50, start: 1 }];
    const value = encodeAddressFact(testPrimitives, { name: "n2", address: "n2:7401", http: "n2:7400", starts });
    new Hostile(cluster).publish("n1", [mark, { key: addressKey, value, version: 2 }], instance, 50);
    cluster.timeline.run(2_000);
    expect(known(cluster, "n3", instance)?.boot).toBe(50);
    cluster.restart("n2");
    cluster.settle();
    const isCorrected = (): boolean => (known(cluster, "n1", instance)?.boot ?? 0) > 50;
    cluster.timeline.until(isCorrected, 5_000, "n1 knows the true starts");
    expect(cluster.member("n2").fatal).toBe(undefined);
  });

  it("that it was started again, made while its disk is full, is corrected once the disk has room", () => {
    const cluster = TestCluster.of(3);
    const instance = instanceOf(cluster, "n2");
    const { storage } = cluster.member("n2");
    storage.full = true;
    new Hostile(cluster).publish("n1", [{ key: START_KEY, value: new Uint8Array(26), version: 1 }], instance, 50);
    const hasTried = (): boolean => cluster.log.some((line) => /n2 warn .* contradicting it/.test(line));
    cluster.timeline.until(hasTried, 5_000, "n2 tries to store a higher number of starts");
    cluster.timeline.run(1_000);
    expect(known(cluster, "n1", instance)?.boot).toBe(50);
    storage.full = false;
    cluster.timeline.run(2_000);
    expect(known(cluster, "n1", instance)?.boot).toBe(51);
  });

  it("that it has another address is corrected, though no member can open a round of gossip with it", () => {
    const cluster = TestCluster.of(3);
    const instance = instanceOf(cluster, "n2");
    const addresses = () => ["n1", "n3"].map((name) => cluster.node(name).membership.memberTable.addressOf("n2"));
    const [own] = addresses();
    const value = encodeAddressFact(testPrimitives, { ...(own as AddressFact), address: "nowhere:7401" });
    // The claim continues n2's current start, at a version that n2 is far from.
    const entries = [{ key: addressKey, value, version: 1_000 }];
    const claim = { instance, boot: 1, heartbeat: 1, base: 0, after: 1, entries };
    const hostile = new Hostile(cluster);
    for (const name of ["n1", "n3"]) cluster.cut("n2", name);
    for (const name of ["n1", "n3"]) hostile.gossip(name, { kind: "ack2", deltas: [claim] });
    cluster.timeline.run(100);
    expect(addresses().map((each) => each?.address)).toEqual(["nowhere:7401", "nowhere:7401"]);
    for (const name of ["n1", "n3"]) cluster.heal("n2", name);
    cluster.timeline.run(5_000);
    expect(addresses()).toEqual([own, own]);
  });

  it("that it was started four billion times is refused", () => {
    const cluster = TestCluster.of(2);
    const instance = instanceOf(cluster, "n2");
    expect(new Hostile(cluster).publish("n1", [], instance, 2 ** 32 - 1)).toBe(true);
  });

  it("that its folder is a copy does not end that member, if its sender is unknown", () => {
    const cluster = TestCluster.of(2);
    const hostile = new Hostile(cluster);
    hostile.refusal = refusals.copied("n2", "00".repeat(16));
    cluster.node("n2").refused("evil:1", hostile.refusal, refusalKindOf(hostile.refusal));
    cluster.timeline.run(1_000);
    expect(cluster.member("n2").fatal).toBe(undefined);
  });

  it("in the first message of a gossip round is refused: a member may open rounds only under its own instance", () => {
    const cluster = TestCluster.of(2);
    const self = { instance: instanceOf(cluster, "n2"), boot: 1, heartbeat: 9, version: 0 };
    expect(new Hostile(cluster).gossip("n1", { kind: "syn", self, from: 0, to: 1, digests: [] })).toBe(true);
  });
});
