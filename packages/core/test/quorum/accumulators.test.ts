/** How GET and PUT count the replies of members (I15, I17; Dynamo §4.5, "Execution of get() and put() operations"). */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { GetAccumulator, type StateOps } from "../../src/quorum/get-accumulator.js";
import { majority, neededReplies } from "../../src/quorum/needed.js";
import { PutAccumulator, type PutReply } from "../../src/quorum/put-accumulator.js";
import { count } from "../counts.js";

const runs = { numRuns: count(500, 20_000) };
const members = ["a", "b", "c", "d", "e"];

/** A state is a set of writes, one bit each; merging is a union. Digests are never 0, which means "no state". */
const ops: StateOps<number> = { merge: (a, b) => a | b, digest: (state) => BigInt(state) + 1n };

type Reply =
  | { readonly kind: "state" | "digest"; readonly state: number }
  | { readonly kind: "absent" | "unreachable" }
  | { readonly kind: "unknown"; readonly state: number | undefined };

const state = fc.integer({ min: 1, max: 7 });
const anyReply: fc.Arbitrary<Reply> = fc.oneof(
  fc.record({ kind: fc.constantFrom("state" as const, "digest" as const), state }),
  fc.record({ kind: fc.constantFrom("absent" as const, "unreachable" as const) }),
  fc.record({ kind: fc.constant("unknown" as const), state: fc.option(state, { nil: undefined }) }),
);

function deliver(accumulator: GetAccumulator<number>, from: string, reply: Reply): void {
  switch (reply.kind) {
    case "state":
      return accumulator.state(from, reply.state, ops.digest(reply.state));
    case "digest":
      return accumulator.digest(from, ops.digest(reply.state));
    case "absent":
      return accumulator.absent(from);
    case "unreachable":
      return accumulator.unreachable(from);
    case "unknown":
      return accumulator.unknown(from, reply.state, reply.state === undefined ? 0n : ops.digest(reply.state));
  }
}

/** All visible results of an accumulator. */
function resultsOf(accumulator: GetAccumulator<number>): unknown {
  const { progress, received, outstanding, merged } = accumulator;
  const { state: repair, targets } = accumulator.repairPlan();
  const sorted = targets.toSorted((a, b) => (a.member < b.member ? -1 : 1));
  return {
    progress,
    received,
    outstanding,
    merged,
    toFetch: accumulator.toFetch().toSorted(),
    repair,
    targets: sorted,
  };
}

/** The same results, computed from the set of replies without their order; one reply for each member. */
function model(needed: number, asked: readonly string[], replies: ReadonlyMap<string, Reply>): unknown {
  const states = new Set<number>();
  for (const reply of replies.values()) {
    if ((reply.kind === "state" || reply.kind === "unknown") && reply.state !== undefined) states.add(reply.state);
  }
  const counts = (name: string): boolean => {
    const reply = replies.get(name);
    if (reply?.kind === "state" || reply?.kind === "absent") return true;
    return reply?.kind === "digest" && states.has(reply.state);
  };
  const received = asked.filter(counts).length;
  const outstanding = asked.filter((name) => !replies.has(name)).length;
  const toFetch = asked.filter((name) => replies.get(name)?.kind === "digest" && !counts(name));
  const merged = states.size === 0 ? undefined : [...states].reduce((a, b) => a | b);
  const possible = received + outstanding + toFetch.length >= needed;
  const progress = received >= needed ? "answer" : possible ? "waiting" : "impossible";
  const targets = asked.flatMap((member) => {
    const reply = replies.get(member);
    if (merged === undefined || reply === undefined || reply.kind === "unreachable") return [];
    const isComplete = asked.every((other) => other === member || counts(other));
    const same = "state" in reply && reply.state === merged;
    return !same || (reply.kind === "unknown" && isComplete) ? [{ member, isComplete }] : [];
  });
  return { progress, received, outstanding, merged, toFetch, repair: merged, targets };
}

const scene = fc.record({
  size: fc.integer({ min: 1, max: 5 }),
  needed: fc.integer({ min: 1, max: 5 }),
  replies: fc.array(fc.tuple(fc.constantFrom(...members, "stranger"), anyReply), { maxLength: 12 }),
  turn: fc.iterator(fc.nat()),
});

describe("a GET's accumulator", () => {
  it("equals a plain count of the replies, in any order", async () => {
    await fc.assert(
      fc.property(scene, ({ size, needed, replies, turn }) => {
        const asked = members.slice(0, size);
        const one = new Map(replies.filter(([from]) => asked.includes(from)));
        const shuffled = [...one]
          .map((entry) => ({ entry, key: turn.next().value as number }))
          .sort((a, b) => a.key - b.key);
        const accumulator = new GetAccumulator(needed, asked, ops);
        for (const { entry } of shuffled) deliver(accumulator, ...entry);
        expect(resultsOf(accumulator)).toEqual(model(needed, asked, one));
      }),
      runs,
    );
  });

  it("counts each member once, and only members that were asked", async () => {
    await fc.assert(
      fc.property(scene, ({ size, needed, replies }) => {
        const asked = members.slice(0, size);
        const accumulator = new GetAccumulator(needed, asked, ops);
        const received = new Map<string, Reply>();
        for (const [from, each] of replies) {
          const before = resultsOf(accumulator);
          const earlier = received.get(from);
          deliver(accumulator, from, each);
          const isNews =
            asked.includes(from) && (earlier === undefined || (earlier.kind === "digest" && each.kind !== "digest"));
          if (isNews) received.set(from, each);
          else expect(resultsOf(accumulator)).toEqual(before);
        }
        expect(accumulator.received).toBeLessThanOrEqual(asked.length);
        expect(resultsOf(accumulator)).toEqual(model(needed, asked, received));
      }),
      runs,
    );
  });

  it('never takes an error or "unknown" for absence', () => {
    const doubts: Reply[] = [{ kind: "unreachable" }, { kind: "unknown", state: undefined }];
    for (const doubt of doubts) {
      const accumulator = new GetAccumulator(2, ["a", "b", "c"], ops);
      deliver(accumulator, "a", { kind: "absent" });
      deliver(accumulator, "b", doubt);
      deliver(accumulator, "c", doubt);
      expect(accumulator.progress).toBe("impossible");
    }
  });

  it("merges the state of a member that doesn't know whether it is complete, without counting the member", () => {
    const accumulator = new GetAccumulator(2, ["a", "b", "c"], ops);
    deliver(accumulator, "a", { kind: "unknown", state: 4 });
    deliver(accumulator, "b", { kind: "state", state: 1 });
    expect(accumulator.progress).toBe("waiting");
    deliver(accumulator, "c", { kind: "absent" });
    expect([accumulator.progress, accumulator.merged]).toEqual(["answer", 5]);
  });

  it("calls a repaired record complete only if every other member answered", () => {
    const accumulator = new GetAccumulator(2, ["a", "b", "c"], ops);
    deliver(accumulator, "a", { kind: "unknown", state: undefined });
    deliver(accumulator, "b", { kind: "state", state: 1 });
    expect(accumulator.repairPlan().targets).toEqual([{ member: "a", isComplete: false }]);
    deliver(accumulator, "c", { kind: "state", state: 2 });
    expect(accumulator.repairPlan().targets).toEqual([
      { member: "a", isComplete: true },
      // Member a did not know, so b and c may still miss writes.
      { member: "b", isComplete: false },
      { member: "c", isComplete: false },
    ]);
  });
});

const putReply = fc.constantFrom<PutReply>("durable", "full", "failed", "refused", "unreachable");

describe("a PUT's accumulator", () => {
  it("equals a plain count of first replies, with replies in any order and repeated", async () => {
    const replies = fc.array(fc.tuple(fc.constantFrom(...members, "stranger"), putReply), { maxLength: 15 });
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 5 }), fc.integer({ min: 1, max: 5 }), replies, (size, needed, received) => {
        const asked = members.slice(0, size);
        const accumulator = new PutAccumulator([{ needed, members: asked }]);
        const first = new Map<string, PutReply>();
        for (const [from, reply] of received) {
          if (asked.includes(from) && !first.has(from)) first.set(from, reply);
          const durable = [...first.values()].filter((each) => each === "durable").length;
          const possible = durable + asked.length - first.size >= needed;
          const expected = durable >= needed ? "done" : possible ? "waiting" : "impossible";
          expect(accumulator.reply(from, reply)).toBe(expected);
          expect([accumulator.received, accumulator.outstanding]).toEqual([durable, asked.length - first.size]);
        }
      }),
      runs,
    );
  });

  it("counts only what is durable", () => {
    const accumulator = new PutAccumulator([{ needed: 2, members: ["a", "b", "c"] }]);
    expect(accumulator.reply("a", "durable")).toBe("waiting");
    expect(accumulator.reply("b", "full")).toBe("waiting");
    expect(accumulator.reply("c", "refused")).toBe("impossible");
    expect(accumulator.count("full")).toBe(1);
  });
});

describe("a sloppy PUT (Dynamo §4.6)", () => {
  type Step =
    | { readonly do: "reply"; readonly from: string; readonly reply: PutReply }
    | { readonly do: "add fallback"; readonly fallback: string; readonly owner: string }
    | { readonly do: "doubt"; readonly member: string };
  const anyMember = fc.constantFrom(...members, "f", "g", "stranger");
  const steps: fc.Arbitrary<Step[]> = fc.array(
    fc.oneof(
      fc.record({ do: fc.constant("reply" as const), from: anyMember, reply: putReply }),
      fc.record({ do: fc.constant("add fallback" as const), fallback: anyMember, owner: fc.constantFrom(...members) }),
      fc.record({ do: fc.constant("doubt" as const), member: anyMember }),
    ),
    { maxLength: 25 },
  );
  const needs = fc.record({ one: fc.integer({ min: 1, max: 3 }), other: fc.integer({ min: 1, max: 3 }) });

  it("counts an owner and its fallback once, because the fallback deletes its copy when the owner has the state", () => {
    const accumulator = new PutAccumulator([{ needed: 3, members: ["a", "b", "c"] }]);
    accumulator.addFallback("f", "c");
    for (const member of ["a", "f", "c"]) expect(accumulator.reply(member, "durable")).toBe("waiting");
    expect([accumulator.received, accumulator.fallbacks]).toEqual([2, 0]);
    expect(accumulator.reply("b", "durable")).toBe("done");
  });

  it("does not count a former owner's earlier reply when it becomes a fallback", () => {
    const accumulator = new PutAccumulator([{ needed: 3, members: ["a", "b", "c"] }]);
    for (const member of ["a", "b", "c"]) accumulator.reply(member, member === "b" ? "unreachable" : "durable");
    accumulator.ownersChanged([{ needed: 3, members: ["a", "b", "d"] }]);
    accumulator.reply("d", "durable");
    accumulator.addFallback("c", "b");
    expect([accumulator.progress, accumulator.received]).toEqual(["waiting", 2]);
    expect(accumulator.reply("c", "durable")).toBe("done");
  });

  it("equals a plain count, in which a fallback counts in its owner's place and presumed silence changes nothing", async () => {
    await fc.assert(
      fc.property(needs, steps, ({ one, other }, plan) => {
        // Two overlapping sets of owners, as during a change of owners.
        const sets = [
          { needed: one, members: ["a", "b", "c"] },
          { needed: other, members: ["b", "c", "d"] },
        ];
        const accumulator = new PutAccumulator(sets);
        const owners = ["a", "b", "c", "d"];
        const countsFor = new Map(owners.map((owner) => [owner, owner]));
        const received = new Map<string, PutReply>();
        const doubted = new Set<string>();
        for (const step of plan) {
          if (step.do === "add fallback") {
            if (!countsFor.has(step.fallback)) countsFor.set(step.fallback, step.owner);
            accumulator.addFallback(step.fallback, step.owner);
          } else if (step.do === "doubt") {
            doubted.add(step.member);
            accumulator.presumeSilent(step.member);
          } else {
            if (countsFor.has(step.from) && !received.has(step.from)) received.set(step.from, step.reply);
            accumulator.reply(step.from, step.reply);
          }
        }
        const tallies = sets.map(({ needed, members: set }) => {
          const membersFor = (owner: string): string[] =>
            [...countsFor].flatMap(([name, of]) => (of === owner ? [name] : []));
          const kept = set.filter((owner) => membersFor(owner).some((name) => received.get(name) === "durable"));
          const isOpen = (owner: string): boolean => membersFor(owner).some((name) => !received.has(name));
          const open = set.filter((owner) => !kept.includes(owner) && isOpen(owner)).length;
          const fallbacks = kept.filter((owner) => received.get(owner) !== "durable").length;
          return { needed, received: kept.length, fallbacks, possible: kept.length + open >= needed };
        });
        const isDone = tallies.every(({ needed, received }) => received >= needed);
        const isLost = tallies.some(({ possible }) => !possible);
        expect(accumulator.progress).toBe(isLost ? "impossible" : isDone ? "done" : "waiting");
        expect(tallies).toContainEqual(
          expect.objectContaining({ received: accumulator.received, fallbacks: accumulator.fallbacks }),
        );
        if (isDone) expect(accumulator.fallbacks).toBe(Math.max(...tallies.map(({ fallbacks }) => fallbacks)));
        // Then the coordinator keeps no hint.
        if (accumulator.isComplete) expect(owners.filter((owner) => received.get(owner) !== "durable")).toEqual([]);
        for (const owner of owners) {
          const membersOf = [...countsFor].filter(([, kept]) => kept === owner).map(([name]) => name);
          expect(accumulator.isStoredFor(owner)).toBe(membersOf.some((name) => received.get(name) === "durable"));
          const mayConfirm = (name: string): boolean =>
            received.has(name) ? received.get(name) === "durable" : !doubted.has(name);
          expect(accumulator.needsFallback(owner)).toBe(!membersOf.some(mayConfirm));
        }
      }),
      runs,
    );
  });
});

describe("a sloppy GET (Dynamo §4.6)", () => {
  it("counts fallbacks, but does not accept them as proof of absence", () => {
    const accumulator = new GetAccumulator(2, ["a", "b", "c"], ops);
    for (const fallback of ["f", "g"]) accumulator.addFallback(fallback);
    accumulator.absent("f");
    accumulator.absent("g");
    expect([accumulator.progress, accumulator.isUnproven]).toEqual(["waiting", true]);
    expect([accumulator.received, accumulator.fallbacks]).toEqual([2, 2]);
    deliver(accumulator, "a", { kind: "absent" });
    expect([accumulator.progress, accumulator.isUnproven]).toEqual(["answer", false]);
  });

  it("is impossible when only fallbacks answered and none holds a state", () => {
    const accumulator = new GetAccumulator(1, ["a"], ops);
    accumulator.addFallback("f");
    accumulator.absent("f");
    accumulator.unreachable("a");
    expect([accumulator.progress, accumulator.isUnproven]).toEqual(["impossible", true]);
  });

  it("counts the state of a fallback, and repairs no fallback", () => {
    const accumulator = new GetAccumulator(2, ["a", "b", "c"], ops);
    for (const fallback of ["f", "g"]) accumulator.addFallback(fallback);
    accumulator.state("f", 1, ops.digest(1));
    accumulator.absent("g");
    expect([accumulator.progress, accumulator.merged, accumulator.fallbacks]).toEqual(["answer", 1, 2]);
    deliver(accumulator, "a", { kind: "absent" });
    expect(accumulator.repairPlan()).toEqual({ state: 1, targets: [{ member: "a", isComplete: false }] });
  });

  it("needs another fallback while the members that count or are expected to answer are fewer than R", () => {
    const accumulator = new GetAccumulator(2, ["a", "b", "c"], ops);
    expect(accumulator.needsFallback).toBe(false);
    accumulator.presumeSilent("b");
    expect(accumulator.needsFallback).toBe(false);
    accumulator.unreachable("c");
    expect(accumulator.needsFallback).toBe(true);
    accumulator.addFallback("f");
    expect(accumulator.needsFallback).toBe(false);
    accumulator.presumeSilent("f");
    expect(accumulator.needsFallback).toBe(true);
    // A member that was presumed silent counts when it answers.
    deliver(accumulator, "b", { kind: "state", state: 1 });
    deliver(accumulator, "a", { kind: "state", state: 1 });
    expect(accumulator.progress).toBe("answer");
  });
});

describe("how many replies are needed", () => {
  it('is a majority for "quorum": any two majorities of m share a member', () => {
    for (let m = 1; m <= 64; m++) expect(2 * majority(m)).toBeGreaterThan(m);
  });

  it('turns "one", "quorum" and "all" into numbers, counting members that are down', () => {
    expect(neededReplies("quorum", 3, 3)).toEqual({ kind: "needed", count: 2 });
    expect(neededReplies("quorum", 3, 2)).toEqual({ kind: "needed", count: 2 });
    expect(neededReplies("one", 3, 3)).toEqual({ kind: "needed", count: 1 });
    expect(neededReplies("all", 3, 2)).toEqual({ kind: "needed", count: 2 });
    expect(neededReplies(3, 3, 3)).toEqual({ kind: "needed", count: 3 });
  });

  it("distinguishes an invalid number from one that this cluster can't reach", () => {
    expect(neededReplies(4, 3, 3)).toEqual({ kind: "above-n" });
    expect(neededReplies(3, 3, 2)).toEqual({ kind: "impossible", count: 3 });
  });
});

it.each(["a", "d"])("a write to two sets of owners reports the fallback for %s, which is in only one", (owner) => {
  const accumulator = new PutAccumulator([
    { needed: 3, members: ["a", "b", "c"] },
    { needed: 3, members: ["b", "c", "d"] },
  ]);
  accumulator.addFallback("e", owner);
  for (const member of members.filter((each) => each !== owner)) accumulator.reply(member, "durable");
  expect([accumulator.received, accumulator.fallbacks]).toEqual([3, 1]);
});
