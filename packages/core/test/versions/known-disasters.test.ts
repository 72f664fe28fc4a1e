/** Failures that other stores have met; numbers refer to design/known-disasters.md. */
import { describe, expect, it } from "vitest";
import { InvariantError } from "../../src/base/assert.js";
import { formatDot } from "../../src/versions/actor.js";
import { EMPTY_CONTEXT } from "../../src/versions/context.js";
import { divergentDots, isDead, isEmpty, valued, versionsOf } from "../../src/versions/key-state.js";
import type { KeyState } from "../../src/versions/key-state.js";
import { merge, normalize } from "../../src/versions/merge.js";
import { compareStrings } from "../../src/versions/order.js";
import type { Sibling } from "../../src/versions/sibling.js";
import { clockJson } from "../../src/versions/version-vector.js";
import { stampFloor } from "../../src/versions/write.js";
import { Replica, bytes, canon, decoded, dotsOf, encoded, stamp } from "./support.js";

const valuesOf = (state: KeyState): string[] => {
  const values = valued(state).map((sibling) => Buffer.from(sibling.value).toString());
  return values.sort(compareStrings);
};

describe("known disaster 1: a coordinator forgets a key and reuses a dot (riak_kv #679)", () => {
  it("a blind write after the coordinator lost its record is kept by replicas that saw earlier writes", () => {
    const a = new Replica(1);
    const b = new Replica(2);
    a.put({ value: "old" });
    b.receive(a.state);
    a.lose();
    a.put({ value: "new" });
    b.receive(a.state);
    expect(valuesOf(b.state)).toEqual(["new", "old"]);
    a.receive(b.state);
    expect(canon(a.state)).toBe(canon(b.state));
  });

  it("a write with a context from the lost lifetime replaces what the context covers, and is kept", () => {
    const a = new Replica(1);
    const b = new Replica(2);
    const { context } = a.put({ value: "old" });
    b.receive(a.state);
    a.lose();
    a.put({ value: "new", context });
    b.receive(a.state);
    expect(valuesOf(b.state)).toEqual(["new"]);
  });

  it("a key that is written again after its tombstone was reaped is not taken for the deleted one", () => {
    const a = new Replica(1);
    const b = new Replica(2);
    const { context } = a.put({ value: "old" });
    a.put({ context, deleted: true });
    b.receive(a.state);
    const late = b.state;
    a.lose();
    b.lose();
    a.put({ value: "recreated" });
    b.receive(late);
    b.receive(a.state);
    expect(valuesOf(b.state)).toEqual(["recreated"]);
  });

  it("refuses a new lifetime that was used before", () => {
    const a = new Replica(1);
    a.put();
    a.lifetime = undefined;
    a.births = 0;
    expect(() => a.put()).toThrow(InvariantError);
  });
});

describe("known disaster 2: a replica receives more events of its own actor than it knows", () => {
  it("merges the state, and starts a new lifetime before it next coordinates", () => {
    const a = new Replica(1);
    const b = new Replica(2);
    const first = a.put({ value: "one" });
    const early = { state: a.state, lifetime: a.lifetime };
    a.put({ value: "two", context: first.context });
    b.receive(a.state);
    a.state = early.state;
    a.lifetime = early.lifetime;
    a.receive(b.state);
    expect(a.lifetime).toBeUndefined();
    a.put({ value: "three" });
    b.receive(a.state);
    expect(valuesOf(b.state)).toEqual(["three", "two"]);
  });

  it("also when it receives a chain of its own that it does not know", () => {
    const a = new Replica(1);
    const b = new Replica(2);
    a.put({ value: "one" });
    const early = { state: a.state, lifetime: a.lifetime };
    a.put({ value: "blind" });
    b.receive(a.state);
    a.state = early.state;
    a.lifetime = early.lifetime;
    a.receive(b.state);
    expect(a.lifetime).toBeUndefined();
  });

  it("also when a client's context has more events than it knows", () => {
    const a = new Replica(1);
    const first = a.put({ value: "one" });
    const early = { state: a.state, lifetime: a.lifetime };
    const second = a.put({ value: "two", context: first.context });
    a.state = early.state;
    a.lifetime = early.lifetime;
    const third = a.put({ value: "three", context: second.context });
    expect(third.lifetime).not.toEqual(early.lifetime);
    expect(valuesOf(a.state)).toEqual(["three"]);
  });

  it("continues its lifetime when it receives only what it knows", () => {
    const a = new Replica(1);
    const b = new Replica(2);
    a.put();
    b.receive(a.state);
    b.put();
    const { lifetime } = a;
    a.receive(b.state);
    expect(a.lifetime).toBe(lifetime);
  });
});

describe("known disaster 4: one clock for a whole list of siblings", () => {
  it("two clients that each replace what they read never see more than two versions", () => {
    const a = new Replica(1);
    let x = a.put().context;
    let y = a.put().context;
    for (let round = 0; round < 50; round++) {
      x = a.put({ context: x }).context;
      y = a.put({ context: y }).context;
      expect(a.state.siblings).toHaveLength(2);
    }
    expect(a.state.vector.lifetimes).toHaveLength(1);
    expect(clockJson(a.state.vector)).toEqual({ "000000000001.1.1": 51, "000000000001.1.1.1": 51 });
  });

  it("the context of a put covers its own write, but no sibling that its client never saw", () => {
    const a = new Replica(1);
    a.put({ value: "hers" });
    const mine = a.put({ value: "mine" });
    a.put({ value: "mine again", context: mine.context });
    expect(valuesOf(a.state)).toEqual(["hers", "mine again"]);
  });
});

describe("known disaster 9: blind puts", () => {
  it("all remain as siblings, and one write that saw them all replaces them all", () => {
    const a = new Replica(1);
    for (let i = 0; i < 300; i++) a.put();
    expect(valued(a.state)).toHaveLength(300);
    a.put({ context: a.read(), value: "resolved" });
    expect(valuesOf(a.state)).toEqual(["resolved"]);
    expect(encoded(a.state).length).toBeLessThan(100);
  });
});

describe("known disaster 10: equal clocks with different bytes", () => {
  const rotten = (state: KeyState, change: Partial<Sibling>): KeyState => ({
    ...state,
    siblings: state.siblings.map((sibling) => ({ ...sibling, ...change })),
  });

  it.each([{ value: bytes("rotten") }, { contentType: "x/y" }, { deleted: true }, { stamp: stamp(7) }])(
    "keeps both contents, reports the dot, and merges consistently (%o)",
    (change) => {
      const a = new Replica(1);
      const b = new Replica(2);
      const c = new Replica(3);
      const { context } = a.put({ value: "sound" });
      const bad = rotten(a.state, change);
      b.receive(bad);
      const both = merge(a.state, b.state, "siblings");
      expect(both.siblings).toHaveLength(2);
      expect(divergentDots(both).map(formatDot)).toEqual(["000000000001.1.1:1"]);
      expect(canon(both)).toBe(canon(merge(b.state, a.state, "siblings")));
      expect(canon(merge(both, a.state, "siblings"))).toBe(canon(both));
      expect(canon(decoded(encoded(both)))).toBe(canon(both));
      c.put({ context });
      expect(merge(both, c.state, "siblings").siblings).toHaveLength(1);
    },
  );

  it("keeps both contents of the newest write with last-write-wins", () => {
    const a = new Replica(1, "lww");
    a.put({ value: "sound" });
    const both = merge(a.state, rotten(a.state, { value: bytes("rotten") }), "lww");
    expect(valuesOf(both)).toEqual(["rotten", "sound"]);
    expect(divergentDots(both)).toHaveLength(1);
  });
});

describe("known disaster 17: an old tombstone meets a recreated key (riak_kv #847)", () => {
  it("removes only versions that it covers", () => {
    const a = new Replica(1);
    const b = new Replica(2);
    const { context } = a.put({ value: "old" });
    b.put({ context, deleted: true });
    a.lose();
    a.put({ value: "recreated" });
    a.receive(b.state);
    expect(valuesOf(a.state)).toEqual(["recreated"]);
  });
});

describe("known disaster 30: names with a special meaning in JavaScript", () => {
  it.each(["__proto__", "constructor", "\u0000", "é😀", "\ufeffx"])(
    "%j is a content type and a node's name like any other",
    (name) => {
      const a = new Replica(1);
      a.put({ contentType: name });
      const [sibling] = a.state.siblings as [Sibling];
      const renamed = { ...a.state, siblings: [{ ...sibling, origin: { ...sibling.origin, node: name } }] };
      const [again] = decoded(encoded(renamed)).siblings as [Sibling];
      expect(again.contentType).toBe(name);
      expect(again.origin.node).toBe(name);
      expect(Object.keys(clockJson(again.clock))).toEqual(["000000000001.1.1"]);
    },
  );
});

describe("deletes", () => {
  it("a tombstone is a version like any other: it removes what it covers and nothing else", () => {
    const a = new Replica(1);
    const b = new Replica(2);
    const { context } = a.put({ value: "deleted" });
    b.put({ value: "concurrent" });
    a.put({ context, deleted: true });
    expect(isDead(a.state, 0)).toBe(true);
    expect(isEmpty(a.state)).toBe(false);
    a.receive(b.state);
    expect(valuesOf(a.state)).toEqual(["concurrent"]);
    expect(versionsOf(a.state)).toHaveLength(2);
  });

  it("with last-write-wins, the newer of a concurrent put and delete wins", () => {
    const ticks = { now: 1000 };
    const a = new Replica(1, "lww", ticks);
    const b = new Replica(2, "lww", ticks);
    a.put({ value: "value" });
    b.put({ deleted: true });
    a.receive(b.state);
    expect(isDead(a.state, 0)).toBe(true);
    a.put({ value: "later", skew: -1000 });
    expect(valuesOf(a.state)).toEqual(["later"]);
  });
});

describe("last write wins: causality outranks clocks", () => {
  it("a write's stamp exceeds those that its context covers, also if its coordinator never saw them", () => {
    const a = new Replica(1, "lww");
    const b = new Replica(2, "lww");
    const c = new Replica(3, "lww");
    const { context } = a.put({ value: "from the future", skew: 5_000 });
    expect(stampFloor(b.state, EMPTY_CONTEXT)).toBe(0);
    b.put({ value: "after it", context });
    c.receive(b.state);
    c.receive(a.state);
    expect(valuesOf(c.state)).toEqual(["after it"]);
    expect(dotsOf(c.state)).toEqual(["000000000002.1.1:1"]);
  });

  it("refuses a stamp that does not exceed what the write replaces", () => {
    const a = new Replica(1, "lww");
    const { context } = a.put({ skew: 1_000 });
    expect(stampFloor(a.state, EMPTY_CONTEXT)).toBe(context.stamp);
    expect(() => a.put({ stampedAt: context.stamp })).toThrow(InvariantError);
    expect(() => new Replica(2, "lww").put({ context, stampedAt: context.stamp })).toThrow(InvariantError);
  });

  it("a bucket that is switched to this mode keeps the newest sibling", () => {
    const a = new Replica(1);
    a.put({ value: "older" });
    a.put({ value: "newer" });
    expect(valuesOf(normalize(a.state, "lww"))).toEqual(["newer"]);
    expect(normalize(a.state, "siblings")).toBe(a.state);
  });
});
