/** A request is refused if its result could be wrong: a condition that its bucket cannot honour, or a clock that may be wrong. */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { patchTypeFor } from "../../../src/merging/values/patch.js";
import type { BucketChange } from "../../../src/node/api/api.js";
import { touchOf } from "../../../src/versions/touch.js";
import type { ClientPutsSaid, PutCommand } from "../../../src/wire/messages.js";
import { codeOf, valueOf } from "../consensus/register-cluster.js";
import { Shelf } from "../ranges/shelf.js";
import { scene } from "../scenes.js";
import { addressed, send } from "../wiretap.js";

const PATCH = '{"title":"a"}';
const AS_PATCH = { contentType: patchTypeFor(PATCH), patch: { r: undefined } };
const VERSION = ["1"];

/** The codes with which the bucket answers these writes of a key that has a value. None of them may change it. */
function codesOf(bucket: BucketChange, writes: (context: Uint8Array) => (Partial<PutCommand> & { deletes?: true })[]) {
  const { cluster, a } = scene(1, {}, bucket);
  const { id } = cluster.node(a).keyOf("b", "k");
  const json = { id, contentType: "application/json" };
  valueOf(cluster.put(a, "", "{}", json));
  const { context } = valueOf(cluster.put(a, "", "{}", { id: cluster.id("other", "k") }));
  const codes = writes(context).map(({ deletes, ...more }) =>
    codeOf(cluster.put(a, "", deletes ? undefined : PATCH, { ...json, ...more })),
  );
  expect(cluster.values(a, "", { id })).toEqual(["{}"]);
  return new Set(codes);
}

describe("a write is refused, and not applied without its condition", () => {
  it("by an eventually consistent bucket, if it needs versions or cannot require that the key is absent", () => {
    const codes = codesOf({}, () => [
      { ifMatch: VERSION },
      { ifMatch: "any" },
      { ...AS_PATCH, ifMatch: VERSION },
      { ifNoneMatch: VERSION },
      { keepsValue: true },
      { ...AS_PATCH, ifAbsent: true },
      { deletes: true, ifAbsent: true },
      { document: { action: "update" }, ifAbsent: true },
      { document: { action: "put", initial: Uint8Array.of(0x30) } },
    ]);
    expect(codes).toEqual(new Set(["bad-parameter"]));
  });

  it("with a reason by which a client can tell that the bucket has no versions", () => {
    const { cluster, a } = scene(1);
    expect(cluster.put(a, "k", "v", { ifMatch: VERSION })).toMatchObject({ failure: { reason: "needs-versions" } });
  });

  it("by a consistent bucket, if it has a context or asks for a merge", () => {
    const codes = codesOf({ consistency: "consistent" }, (context) => [
      { context },
      { replacesOwn: true },
      { document: { action: "put" } },
      { changes: Uint8Array.of(1) },
      { touch: Uint8Array.of(1) },
    ]);
    expect(codes).toEqual(new Set(["bad-parameter"]));
  });

  it("if it is a delete with an expiry time, or its expiry time is invalid", () => {
    const { cluster, a, b } = scene();
    const commands = [
      cluster.putCommand("k", undefined, { expiresAtMs: 4_000_000_000_000 }),
      cluster.putCommand("k", "v", { expiresAtMs: 0 }),
    ];
    for (const command of commands) expect(() => send(cluster, a, { ...command, hops: 1 }, b)).toThrow("invalid put");
  });

  it("if its context belongs to another key", () => {
    expect(codesOf({}, (context) => [{ context }])).toEqual(new Set(["bad-context"]));
  });
});

it.each<BucketChange>([{ ordered: true }, { consistency: "consistent" }])(
  "I357: a member that has missed the creation of a bucket finds no quorum for a plain key in it: %j",
  (bucket) => {
    const { cluster, a, b } = scene(3, {}, bucket);
    const forwarded = { ...cluster.putCommand("k", "v", { w: 1 }), hops: 1 };
    expect(send(cluster, a, forwarded, b)()).toMatchObject({ kind: "failed", failure: { effect: "none" } });
    const digests = send(cluster, a, { kind: "digests", keys: [addressed(cluster, a)] }, b)();
    expect(digests).toMatchObject({ digests: [{ status: "unknown" }] });
  },
);

it("a batch leaves a key to its client if the member is no owner, and so cannot know that the key is new", () => {
  const { cluster, a, d, replace } = scene(4);
  replace(a, "old", { w: "all" });
  const entries = [{ key: cluster.bytes("k"), value: cluster.bytes("new"), operationId: new Uint8Array(16).fill(1) }];
  const batch = {
    kind: "client-puts",
    bucket: "b",
    contentType: "",
    writer: "",
    withReceipts: false,
    entries,
  } as const;
  const said = cluster.wait<Outcome<ClientPutsSaid>>((done) => cluster.node(d).putMany(batch, 2_000, done));
  expect([valueOf(said).results, cluster.values(a, "k")]).toEqual([["alone"], ["old"]]);
});

it("a touch that reaches only fallbacks is kept, because the owners may have the value", () => {
  const { cluster, a, b, c, d, own } = scene(5, { hints: true });
  const { context } = valueOf(cluster.put(a, "k", "session", { ttlSeconds: 60, w: "all" }));
  const touch = touchOf(cluster.stateOf(cluster.get(a, "k")).siblings);
  for (const name of [a, b, c]) cluster.kill(name);
  valueOf(cluster.put(d, "k", "session", { context, touch, ttlSeconds: 3_600 }));
  expect(own(d)).toEqual(["session"]);
});

it("a member that starts does not answer from a bucket that was deleted while it was down", () => {
  const { cluster, a, b, replace, own } = scene();
  replace(a, "v", { w: "all" });
  cluster.stop(a);
  cluster.node(b).deleteBucket("b", () => {});
  cluster.timeline.run(5_000);
  const member = cluster.restart(a);
  cluster.timeline.until(() => member.node !== undefined, 5_000, "the start");
  expect(own(a)).not.toEqual(["v"]);
});

describe("I81: while the clocks of the only two members are hours apart", () => {
  it.each(["n1", "n2"])("%s refuses all that depends on whether a value has expired, or on when one will", (name) => {
    const shelf = new Shelf("plain", { members: 2 });
    const { cluster } = shelf;
    valueOf(cluster.put("n1", "k", "{}", { contentType: "application/json", ttlSeconds: 60 }));
    cluster.member("n2").skewMs = 2 * 3_600_000;
    for (const each of ["n1", "n2"]) {
      cluster.stop(each);
      cluster.restart(each);
    }
    cluster.timeline.run(3_000);
    const outcomes = [
      cluster.get(name, "k"),
      shelf.page(name, {}),
      cluster.put(name, "k", "stolen", { ifAbsent: true }),
      cluster.put(name, "k", undefined),
      cluster.put(name, "k", PATCH, AS_PATCH),
      cluster.put(name, "other", "v", { ttlSeconds: 60 }),
    ];
    expect(outcomes.map(codeOf)).toEqual(outcomes.map(() => "clock-skew"));
  });
});

it("I81: a member that has heard no other clock since its start stores no write that depends on the time", () => {
  const { cluster, a, b, c, own } = scene();
  for (const name of [a, b, c]) cluster.kill(name);
  cluster.restart(a);
  cluster.timeline.run(3_000);
  expect(cluster.put(a, "k", "v", { ttlSeconds: 60 })).toMatchObject({ failure: { effect: "none" } });
  expect(own(a)).not.toContain("v");
});

it.each([2, 3])(
  "I81: a member whose clock is hours ahead of the rest of %i refuses a write that would win by its time",
  (members) => {
    const { cluster, a } = scene(members, {}, { conflicts: "lww" });
    cluster.member(a).skewMs = 2 * 3_600_000;
    for (const name of [...cluster.members.keys()]) {
      cluster.stop(name);
      cluster.restart(name);
    }
    cluster.timeline.run(3_000);
    expect(codeOf(cluster.put(a, "k", "v"))).toBe("clock-skew");
  },
);

it("I81: a consistent bucket refuses a TTL while the clocks of the only two members are hours apart", () => {
  const { cluster, all, a } = scene(2, {}, { consistency: "consistent" });
  cluster.member(a).skewMs = 2 * 3_600_000;
  for (const name of all) {
    cluster.stop(name);
    cluster.restart(name);
  }
  cluster.timeline.run(3_000);
  const { id } = cluster.node(a).keyOf("b", "k");
  expect(codeOf(cluster.put(a, "", "v", { id, ttlSeconds: 60 }))).toBe("clock-skew");
});
