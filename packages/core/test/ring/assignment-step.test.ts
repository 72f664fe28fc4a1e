/**
 * How a partition changes owners in three phases: which step follows which, and that quorums of adjacent phases overlap
 * (I57).
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { Reader, Writer } from "../../src/base/bytes.js";
import { majority } from "../../src/quorum/needed.js";
import { readAssignments, writeAssignments } from "../../src/ring/assignment-codec.js";
import {
  authorOf,
  compareAssignments,
  readersOf,
  UNKNOWN_ASSIGNMENT,
  writersOf,
  type Assignment,
} from "../../src/ring/assignment.js";
import { sourcesOf, stepAfter, type ChangeView, type AssignmentStep } from "../../src/ring/assignment-step.js";
import { count } from "../counts.js";
import { testPrimitives } from "../primitives.js";

const names = ["a", "b", "c", "d", "e", "f"];
const rest = (...to: string[]): Assignment => ({ epoch: 7, from: [], to, phase: 3 });
const isMember =
  (...members: string[]) =>
  (name: string) =>
    members.includes(name);

/** By default, all members have seen and confirmed the assignment, and nothing is proposed. */
function view(members: string, target: string, more: Partial<ChangeView> = {}): ChangeView {
  return {
    members: members.split(""),
    isMember: (name) => members.includes(name),
    needsAll: false,
    target: target.split(""),
    hasSeen: () => true,
    hasConfirmed: () => true,
    proposal: undefined,
    hasAccepted: () => false,
    ...more,
  };
}

function nextOf(step: AssignmentStep): Assignment {
  if (step.kind !== "unaccepted") throw new Error(`no proposal, but ${step.kind}`);
  return step.next;
}

describe("the next step", () => {
  it("goes through phases 1, 2 and 3, each in an epoch of its own and only after the old and new owners have seen the one before", () => {
    const target = "abd";
    let assignment = rest("a", "b", "c");
    const steps: Assignment[] = [];
    for (let i = 0; i < 3; i++) {
      for (const behind of "abcd") {
        const step = stepAfter(assignment, view("abcde", target, { hasSeen: (name) => name !== behind }));
        expect(step).toEqual({ kind: "unseen", by: [behind] });
      }
      assignment = nextOf(stepAfter(assignment, view("abcde", target, { hasSeen: (name) => name !== "e" })));
      steps.push(assignment);
    }
    expect(steps).toEqual([
      { epoch: 8, from: ["a", "b", "c"], to: ["a", "b", "d"], phase: 1 },
      { epoch: 9, from: ["a", "b", "c"], to: ["a", "b", "d"], phase: 2 },
      { epoch: 10, from: [], to: ["a", "b", "d"], phase: 3 },
    ]);
    expect(stepAfter(assignment, view("abcd", target))).toEqual({ kind: "none" });
  });

  it("waits for all members while an owner's join is not known, or if all readers of the assignment were removed", () => {
    const hasSeen = (name: string): boolean => name !== "e";
    const waits = { kind: "unseen", by: ["e"] };
    expect(stepAfter(rest("a", "b"), view("abce", "ac", { hasSeen, needsAll: true }))).toEqual(waits);
    expect(stepAfter(rest("x", "y"), view("abce", "ac", { hasSeen }))).toEqual(waits);
    expect(stepAfter({ epoch: 9, from: ["a"], to: ["x"], phase: 2 }, view("ae", "a", { hasSeen }))).toEqual(waits);
    expect(nextOf(stepAfter({ epoch: 8, from: ["a"], to: ["x"], phase: 1 }, view("ae", "a", { hasSeen }))).phase).toBe(
      3,
    );
  });

  it("is what was proposed already, whatever the target is now, and is taken when all participants have stored it (I310)", () => {
    const proposal: Assignment = { epoch: 8, from: ["a", "b", "c"], to: ["a", "b", "d"], phase: 1 };
    const step = (accepted: string): AssignmentStep =>
      stepAfter(rest("a", "b", "c"), view("bcde", "bce", { proposal, hasAccepted: (name) => accepted.includes(name) }));
    expect(step("b")).toEqual({ kind: "unaccepted", by: ["c"], next: proposal });
    expect(step("bc")).toEqual({ kind: "go", next: proposal });
  });

  it("returns to the old owners at once if the target does so in phase 1, and by a new change if it does so later", () => {
    const open: Assignment = { epoch: 8, from: ["a", "b", "c"], to: ["a", "b", "d"], phase: 1 };
    const back = view("abcd", "abc", { hasConfirmed: () => false });
    expect(nextOf(stepAfter(open, back))).toEqual({ epoch: 9, from: [], to: ["a", "b", "c"], phase: 3 });
    const done = nextOf(stepAfter({ ...open, phase: 2 }, back));
    expect(nextOf(stepAfter(done, back))).toEqual({ epoch: 10, from: ["a", "b", "d"], to: ["a", "b", "c"], phase: 1 });
  });

  it("waits until each new owner has confirmed, and the remaining owners too if there will be fewer", () => {
    const open: Assignment = { epoch: 8, from: ["a", "b", "c"], to: ["a", "b", "d"], phase: 1 };
    expect(stepAfter(open, view("abcd", "abd", { hasConfirmed: () => false }))).toEqual({
      kind: "unconfirmed",
      by: ["d"],
    });
    const shrinking: Assignment = { epoch: 8, from: ["a", "b", "c"], to: ["a", "b"], phase: 1 };
    expect(stepAfter(shrinking, view("abc", "ab", { hasConfirmed: () => false }))).toEqual({
      kind: "unconfirmed",
      by: ["a", "b"],
    });
    expect(sourcesOf(shrinking, "a", isMember("a", "b", "c"))).toEqual(["b", "c"]);
    expect(sourcesOf(open, "d", isMember("a", "b", "d"))).toEqual(["a", "b"]);
    expect(sourcesOf(open, "a", isMember("a", "b", "c", "d"))).toEqual([]);
  });

  it("keeps removed owners in a set until the remaining ones have merged from each other", () => {
    const open = nextOf(stepAfter(rest(..."abcde".split("")), view("abc", "abc")));
    expect(open).toEqual({ epoch: 8, from: "abcde".split(""), to: "abc".split(""), phase: 1 });
    expect(sourcesOf(open, "a", isMember(..."abc".split("")))).toEqual(["b", "c"]);
    const cancelled: Assignment = { epoch: 8, from: "abcde".split(""), to: "abcdf".split(""), phase: 1 };
    expect(nextOf(stepAfter(cancelled, view("abc", "abc"))).to).toEqual("abcde".split(""));
    const ending: Assignment = { epoch: 9, from: "abcdf".split(""), to: "abcde".split(""), phase: 2 };
    expect(nextOf(stepAfter(ending, view("abcf", "abcf"))).to).toEqual("abcde".split(""));
  });

  it("completes a change that has begun before it considers a newer target", () => {
    const open: Assignment = { epoch: 8, from: ["a", "b", "c"], to: ["a", "b", "d"], phase: 1 };
    expect(nextOf(stepAfter(open, view("abcde", "ace")))).toMatchObject({ to: ["a", "b", "d"], phase: 2 });
  });

  it("returns to the old owners when a new one is removed in phase 1, and then starts towards the new target", () => {
    const open: Assignment = { epoch: 8, from: ["a", "b", "c"], to: ["a", "b", "d"], phase: 1 };
    const back = nextOf(stepAfter(open, view("abce", "abe")));
    expect(back).toEqual({ epoch: 9, from: [], to: ["a", "b", "c"], phase: 3 });
    expect(nextOf(stepAfter(back, view("abce", "abe")))).toMatchObject({
      from: ["a", "b", "c"],
      to: ["a", "b", "e"],
      phase: 1,
    });
  });

  it("returns to reading the old owners when all new ones are removed in phase 2", () => {
    const open: Assignment = { epoch: 9, from: ["a"], to: ["d"], phase: 2 };
    expect(nextOf(stepAfter(open, view("ab", "ab")))).toEqual({ epoch: 10, from: ["a"], to: ["d"], phase: 1 });
    const closed: Assignment = { epoch: 9, from: ["a"], to: ["d"], phase: 2 };
    expect(nextOf(stepAfter(closed, view("ad", "ad"))).phase).toBe(3);
  });

  it("takes the target at once when only the order changes or no owner is left", () => {
    expect(nextOf(stepAfter(rest("a", "b", "c"), view("abc", "bca")))).toEqual({
      epoch: 8,
      from: [],
      to: ["b", "c", "a"],
      phase: 3,
    });
    expect(nextOf(stepAfter(rest("x", "y"), view("ab", "ab")))).toEqual({
      epoch: 8,
      from: [],
      to: ["a", "b"],
      phase: 3,
    });
    expect(nextOf(stepAfter(UNKNOWN_ASSIGNMENT, view("a", "a")))).toEqual({
      epoch: 1,
      from: [],
      to: ["a"],
      phase: 3,
    });
  });

  it("has one author: the first new owner that is a member, else the first old one, else the first of the target", () => {
    const open: Assignment = { epoch: 8, from: ["a", "b"], to: ["c", "d"], phase: 1 };
    expect(authorOf(open, ["e"], isMember("a", "b", "c", "d", "e"))).toBe("c");
    expect(authorOf(open, ["e"], isMember("a", "b", "d", "e"))).toBe("d");
    expect(authorOf(open, ["e"], isMember("b", "e"))).toBe("b");
    expect(authorOf(open, ["e"], isMember("e"))).toBe("e");
    expect(authorOf(open, ["e"], isMember())).toBeUndefined();
  });
});

const subset = fc
  .subarray(names, { minLength: 1, maxLength: 5 })
  .chain((set) => fc.shuffledSubarray(set, { minLength: set.length }));

describe("adjacent assignments", () => {
  it("have overlapping quorums: every write quorum of one meets every read quorum of the other, for any two sets of owners", async () => {
    await fc.assert(
      fc.property(subset, subset, (from, target) => {
        const members = view(names.join(""), "", { target });
        let assignment: Assignment = { epoch: 1, from: [], to: from, phase: 3 };
        for (;;) {
          const step = stepAfter(assignment, members);
          if (step.kind !== "unaccepted") break;
          expectOverlap(assignment, step.next);
          assignment = step.next;
        }
        expect(assignment.to).toEqual(target);
      }),
      { numRuns: count(500, 20_000) },
    );
  });

  function expectOverlap(before: Assignment, after: Assignment): void {
    const all = isMember(...names);
    for (const [writing, reading] of [
      [before, after],
      [after, before],
      [after, after],
    ] as const) {
      const readers = readersOf(reading, all);
      const sets = writersOf(writing, all);
      const meets = sets.some(
        (set) => majority(set.length) + majority(readers.length) > new Set([...set, ...readers]).size,
      );
      expect([writing, reading, meets]).toEqual([writing, reading, true]);
    }
  }
});

it("a write waits for no set of owners of which all have been removed", () => {
  const moving: Assignment = { epoch: 7, from: ["a", "b"], to: ["c", "d"], phase: 1 };
  expect(writersOf(moving, isMember("a", "c", "d"))).toEqual([["a"], ["c", "d"]]);
  expect(writersOf(moving, isMember("c", "d"))).toEqual([["c", "d"]]);
});

const assignment: fc.Arbitrary<Assignment> = fc.record({
  epoch: fc.nat(),
  from: fc.uniqueArray(fc.constantFrom(...names), { maxLength: 3 }),
  to: fc.uniqueArray(fc.constantFrom(...names), { maxLength: 3 }),
  phase: fc.constantFrom(1 as const, 2 as const, 3 as const),
});

describe("assignments", () => {
  it("have a total order: equal ones compare as equal, and of two different ones exactly one is newer", async () => {
    await fc.assert(
      fc.property(assignment, assignment, (a, b) => {
        const isSame =
          JSON.stringify([a.epoch, a.phase, a.from, a.to]) === JSON.stringify([b.epoch, b.phase, b.from, b.to]);
        expect(compareAssignments(a, b) === 0).toBe(isSame);
        expect(Math.sign(compareAssignments(a, b)) + Math.sign(compareAssignments(b, a))).toBe(0);
      }),
    );
  });

  it("are decoded as they were encoded", async () => {
    await fc.assert(
      fc.property(fc.array(fc.record({ partition: fc.nat(65_535), assignment }), { maxLength: 70 }), (assignments) => {
        const writer = new Writer(testPrimitives.text);
        writeAssignments(writer, assignments);
        const reader = new Reader(testPrimitives.text, writer.take());
        expect(readAssignments(reader)).toEqual(assignments);
        reader.finish();
      }),
    );
  });

  it("of 256 changing partitions take less than 4 KiB, because each name is encoded once", () => {
    const assignments = Array.from({ length: 256 }, (_, partition) => ({
      partition,
      assignment: { epoch: 40, from: ["n1", "n2", "n3"], to: ["n2", "n3", "n4"], phase: 1 } as const,
    }));
    const writer = new Writer(testPrimitives.text);
    writeAssignments(writer, assignments);
    expect(writer.take().length).toBeLessThan(4_096);
  });
});
