/** The oracle of the applications reports each kind of loss, and accepts what users have asked for (I910, I911). */
import { Rng } from "@kvorum/core";
import { describe, expect, it } from "vitest";
import { DISCARDED, type Evidence, type Sight, type Write } from "../../../src/applications/oracle/evidence.js";
import { judgeDocument, type Verdict } from "../../../src/applications/oracle/oracle.js";
import { applicationsOf } from "../../../src/applications/programs/all.js";
import { sale, stocktake, tracesInStock } from "../../../src/applications/programs/stock.js";
import { User } from "../../../src/applications/user.js";
import { inVirtualTime, sleep } from "../../../src/applications/virtual-time.js";
import { RunDigest } from "../../../src/digest.js";
import { Timeline } from "../../../src/world/timeline.js";

function evidenceOf(parts: Partial<Evidence>): Evidence {
  const nothing = { cuts: [], writes: [], sights: [], history: new Set<string>(), ends: [] };
  return { name: "b/k", bucketTtlMs: Infinity, showsInsertions: false, ...nothing, ...parts };
}

function applicationNamed(name: string): ReturnType<typeof applicationsOf>[number] {
  return [1, 2, 3].flatMap((seed) => applicationsOf(seed, new Rng(1))).find(({ bucket }) => bucket === name)!;
}

it("five seeds in a row run each of the ten applications twice, one with equal changes, and the even ones the boards", () => {
  const all = [7, 8, 9, 10, 11].flatMap((seed) => applicationsOf(seed, new Rng(1)).map(({ bucket }) => bucket));
  const further = ["boards", "bills", "polls", "seats"];
  const buckets = all.filter((bucket) => !further.includes(bucket));
  expect(all.filter((bucket) => further.includes(bucket)).join(" ")).toBe(
    "polls seats boards bills polls boards seats",
  );
  expect([...new Set(buckets)].map((name) => buckets.filter((each) => each === name).length)).toEqual(
    Array(10).fill(2),
  );
});

describe.each([
  ["cart", "family"],
  ["stock", "lamp"],
  ["notes", "plan"],
  ["forms", "permanent"],
  ["todos", "today"],
  ["ranking", "shared"],
  ["boards", "ids"],
  ["boards", "names"],
  ["boards", "plain"],
  ["comments", "blog"],
  ["orders", "office"],
  ["events", "list"],
  ["events", "text"],
  ["typing", "title"],
])("%s/%s, on a store in which the last write wins", (bucket, key) => {
  async function verdictWith(users: number): Promise<Verdict> {
    const application = applicationNamed(bucket);
    const timeline = new Timeline(new RunDigest());
    const { showsInsertions, tracesIn, alikeIn } = application;
    const evidence = evidenceOf({ showsInsertions });
    let stored: { stock: number };
    const found = async () => {
      const value = stored;
      await sleep(timeline, 0.01);
      return { value, questions: [], context: "" };
    };
    const write = (value: typeof stored) => {
      stored = value;
      return found();
    };
    const documents = {
      get: found,
      put: (_key: string, value: typeof stored) => write(value),
      update: (_key: string, change: (value: unknown) => typeof stored) => write(change(stored)),
      patch: (_key: string, { increment }) => write({ stock: stored.stock + increment["/stock"] }),
    };
    const desk = {
      side: 0,
      documents,
      contextsMet: new Set(),
      timeline,
      tracesIn,
      alikeIn,
      evidenceOf: () => evidence,
    };
    const userOf = (name: string) => new User({ ...desk, name, wrote: () => {} } as never);
    const work = async (name: string): Promise<void> => {
      const user = userOf(name);
      const rng = new Rng(4).fork(name);
      for (let visits = users === 1 ? 40 : 6; visits > 0; visits--) {
        await user.think(rng.below(200));
        await application.visit(user as never, key, rng);
      }
    };
    await inVirtualTime({ timeline, seed: 1, limitMs: Infinity }, async () => {
      await application.create(userOf("founder") as never, key);
      await Promise.all(["ada", "bob", "eve", "max"].slice(0, users).map(work));
      evidence.ends.push([await userOf("reader").inspect(key)]);
    });
    return judgeDocument(evidence);
  }

  it("holds for one user", async () => {
    const { violations, checked, moves } = await verdictWith(1);
    expect(violations).toEqual([]);
    expect(checked).toBeGreaterThan(1);
    expect(moves > 0).toBe(bucket === "ranking" || bucket === "boards");
  });

  it("loses a trace of several users", async () => {
    const { violations } = await verdictWith(4);
    const loss = violations.find(({ invariant }) => invariant === "no-trace-is-lost");
    expect(loss?.what).toMatch(/is lost.*It was written by \w+'s .*It vanishes with .*put/s);
  });
});

function write(atMs: number, adds: string[], more: Partial<Write> = {}): Write {
  const call = { user: "ada", sides: [0], kind: "edit", call: "put", outcome: "acknowledged" } as const;
  const { removes = [], saw = removes } = more;
  const left = [...saw.filter((trace) => !removes.includes(trace)), ...adds];
  return { ...call, startMs: atMs, endMs: atMs + 1, saw, left, adds, addsAlike: [], removes, ...more };
}

function sight(atMs: number, shown: string[], more: Partial<Sight> = {}): Sight {
  const value = JSON.stringify(shown);
  return {
    user: "bob",
    startMs: atMs,
    endMs: atMs + 1,
    value,
    shown,
    alike: [],
    questions: [],
    expiresMs: Infinity,
    ...more,
  };
}

function violated(writes: Write[], ends: Sight[], more: Partial<Evidence> = {}): string[] {
  return judgeDocument(evidenceOf({ writes, ends: [ends], ...more })).violations.map(({ invariant }) => invariant);
}

const LOST = ["no-trace-is-lost"];

describe("a trace", () => {
  const a = write(0, ["#1"]);
  const b = write(0, ["#2"]);
  const questions = [[["#1"], ["#2"]]];
  const opened = sight(5, ["#2", "#3"], { questions });
  const history = new Set(["#1"]);
  const three = [a, b, write(0, ["#3"])];

  it("may be in a question, and need not be there if its write has failed", () => {
    expect(violated([a, b], [sight(9, ["#2"])])).toEqual(LOST);
    expect(violated([a, b], [sight(9, ["#2"], { questions })])).toEqual([]);
    expect(violated([{ ...a, outcome: "unknown" }, b], [sight(9, ["#2"])])).toEqual([]);
  });

  it("is not removed by a write that was refused", () => {
    expect(violated([a, write(5, [], { removes: ["#1"], outcome: "refused" })], [sight(9, [])])).toEqual(LOST);
    expect(violated([a, write(5, [], { removes: ["#1"], outcome: "unknown" })], [sight(9, [])])).toEqual([]);
  });

  it("may be in the history only if a user has removed its field, or that has had seven values", () => {
    const before = [write(0, ["name#1"]), write(0, ["name#2", "city#3"])];
    const kept = { history: new Set(["name#1"]) };
    expect(violated([...before, write(6, [], { removes: ["name#2"] })], [sight(9, ["city#3"])], kept)).toEqual([]);
    expect(violated([...before, write(6, [], { removes: ["city#3"] })], [sight(9, ["name#2"])], kept)).toEqual(LOST);
    const assigned = [...before, write(6, ["name#4"], { removes: ["name#2"] })];
    expect(violated(assigned, [sight(9, ["name#4", "city#3"])], kept)).toEqual(LOST);
    const more = ["name#5", "name#6", "name#7", "name#8", "name#9"];
    const end = sight(9, ["name#4", "city#3"], { questions: [[...more, "name#4"].map((each) => [each])] });
    expect(violated([...more.map((each) => write(1, [each])), ...assigned], [end], kept)).toEqual([]);
  });

  it("is lost if a sale has sent it into the history, with the number that hid it", () => {
    const end = [sight(9, ["#2", "#3", "#4"])];
    expect(violated([...three, write(6, ["#4"], { opened })], end, { history })).toEqual(LOST);
  });

  it("must be in the history if a delete has not seen it", () => {
    const writes = [...three, write(6, [], { kind: "delete", opened, removes: ["#2", "#3"] })];
    expect(violated(writes, [sight(9, [])], { history })).toEqual([]);
    expect(violated(writes, [sight(9, [])])).toEqual(LOST);
  });

  it("gives way to a later stocktake, but not to an earlier one or one across a cut", () => {
    const sold = write(5, ["sale 0"]);
    const end = [sight(99, ["stocktake 1"])];
    const counted = (atMs: number, side: number) => write(atMs, ["stocktake 1"], { kind: "replace", sides: [side] });
    const cuts = [{ side: 0, fromMs: 1, toMs: 20 }];
    expect(violated([sold, counted(9, 0)], end, { cuts })).toEqual([]);
    expect(violated([sold, counted(30, 1)], end, { cuts })).toEqual([]);
    expect(violated([sold, counted(9, 1)], end, { cuts })).toEqual(LOST);
    expect(violated([{ ...sold, sides: [0, 1] }, counted(9, 1)], end, { cuts })).toEqual([]);
    expect(violated([counted(2, 0), sold], end)).toEqual(LOST);
  });

  it("gives way to a stocktake at another site while only a third one is cut off", () => {
    const writes = [write(5, ["sale 0"]), write(9, ["stocktake 1"], { kind: "replace", sides: [1] })];
    const whileCut = (side: number) =>
      violated(writes, [sight(99, ["stocktake 1"])], { cuts: [{ side, fromMs: 1, toMs: 20 }] });
    expect([0, 1, 2].map(whileCut)).toEqual([LOST, LOST, []]);
  });

  it("does not return without a question", () => {
    const writes = [a, b, write(5, [], { removes: ["#2"] })];
    expect(violated(writes, [sight(9, ["#1", "#2"])])).toEqual(["no-removed-trace-returns"]);
    expect(violated(writes, [sight(9, ["#2"], { questions })])).toEqual([]);
  });

  it("is never shown twice, or without a write", () => {
    expect(violated([a], [sight(9, ["#1"])], { sights: [sight(5, ["#1", "#1"])] })).toEqual(["no-trace-counts-twice"]);
    expect(violated([{ ...a, outcome: "refused" }], [sight(9, ["#1"])])).toEqual(["no-trace-is-invented"]);
  });
});

describe("an element that two users have changed", () => {
  const created = write(0, ["e1/#1"]);
  const changed = (atMs: number, from: string, to?: string) => write(atMs, to ? [to] : [], { removes: [from] });
  const ada = changed(2, "e1/#1", "e1/#2");
  const bob = changed(2, "e1/#1", "e1/#3");
  const inserted = write(3, ["e2/#4"]);
  const list = { showsInsertions: true };
  const history = new Set(["e1/#2"]);
  const HIDDEN = ["each-insertion-is-shown"];
  const between = (shown: string[], hidden: string[]) => [sight(9, shown, { questions: [[hidden, shown]] })];

  it("may hide what lies in it, which is counted", () => {
    const ends = [between(["e1/#3", "e2/#4"], ["e1/#2", "e2/#4"])];
    const verdict = judgeDocument(evidenceOf({ writes: [created, ada, bob, inserted], ends, ...list }));
    expect(verdict).toMatchObject({ violations: [], checked: 3, hidden: 1 });
  });

  it("hides no other insertion into its list, unless a delete has put the whole document in conflict", () => {
    const writes = [created, ada, bob, inserted];
    const end = between(["e1/#3"], ["e1/#2", "e2/#4"]);
    expect(violated(writes, end, list)).toEqual(HIDDEN);
    expect(violated(writes, end)).toEqual([]);
    expect(violated([...writes, write(4, [], { kind: "delete" })], end, list)).toEqual([]);
  });

  it("hides nothing if one user has seen the other's change", () => {
    const writes = [created, ada, changed(4, "e1/#2", "e1/#3")];
    expect(violated(writes, between([], ["e1/#3"]), list)).toEqual(HIDDEN);
  });

  it("stays in conflict when a user rewrites or removes the version that is shown", () => {
    const rewritten = changed(5, "e1/#3", "e1/#5");
    const removed = changed(5, "e1/#3");
    expect(violated([created, ada, bob, rewritten], between(["e1/#5"], ["e1/#2"]))).toEqual([]);
    expect(violated([created, ada, bob, rewritten], [sight(9, ["e1/#5"])], { history })).toEqual(LOST);
    expect(violated([created, ada, bob, removed], [sight(9, [])], { history })).toEqual(LOST);
  });

  it("may go into the history when a removal equals that of a third user", () => {
    const writes = [created, ada, bob, changed(2, "e1/#1"), changed(5, "e1/#3")];
    expect(violated(writes, [sight(9, [])], { history })).toEqual([]);
    expect(violated(writes, [sight(9, [])])).toEqual(LOST);
  });

  it("does not return from a removal because a user works on", () => {
    const ticked = write(2, ["e1/#2"], { saw: ["e1/#1"] });
    const opened = between(["e1/#1", "e1/#2"], [])[0];
    const again = write(5, ["e1/#3"], { opened, saw: ["e1/#1", "e1/#2"], removes: ["e1/#2"] });
    const writes = [created, changed(2, "e1/#1"), ticked, again];
    expect(violated(writes, between(["e1/#1", "e1/#3"], []))).toEqual([]);
    expect(violated(writes, [sight(9, ["e1/#1", "e1/#3"])])).toEqual(["no-removed-trace-returns"]);
  });

  it("may be repeated in a conflicting value, but not in the one that is shown", () => {
    const typed = ["e1/#2", "e1/#3"].map((word) => write(2, [word], { saw: ["e1/#1"] }));
    const joined = ["e1/#1", "e1/#2", "e1/#1", "e1/#3"];
    const TWICE = ["no-trace-counts-twice"];
    expect(violated([created, ...typed], between(["e1/#1"], joined))).toEqual([]);
    expect(violated([created, ...typed], between(joined, ["e1/#1"]))).toEqual(TWICE);
    expect(violated([created], between(["e1/#1"], ["e1/#1", "e1/#1"]))).toEqual(TWICE);
  });
});

describe("a move", () => {
  const a = "a/#1";
  const b = "b/#2";
  const c = "c/#3";
  const d = "d/#4";
  const ofC = "c-moved#1";
  const ofB = "b-moved#2";
  const ofA = "a-moved#3";
  const created = write(0, [a, b, c]);
  const first = write(2, [ofC], { left: [c, a, b, ofC] });
  const rival = write(2, [ofB], { left: [b, a, c, ofB] });
  const DROPPED = ["a-lone-move-is-kept"];

  it("is kept among the elements that its user saw and that remain", () => {
    const writes = [created, first, write(2, [d]), write(2, [], { removes: [a] })];
    expect(violated(writes, [sight(9, [d, c, b, ofC])])).toEqual([]);
    expect(violated(writes, [sight(9, [b, c, d, ofC])])).toEqual(DROPPED);
    expect(
      violated(writes, [
        sight(9, [b, c, d, ofC], {
          questions: [
            [
              [c, b],
              [b, c],
            ],
          ],
        }),
      ]),
    ).toEqual(DROPPED);
  });

  it("is not judged by elements that have changed places without a move", () => {
    const late = write(2, [ofC], { left: [a, c, b, ofC] });
    expect(violated([created, late], [sight(9, [b, a, c, ofC])])).toEqual([]);
    expect(violated([created, late], [sight(9, [a, b, c, ofC])])).toEqual(DROPPED);
  });

  it("is judged at each read that includes it", () => {
    const end = [sight(9, [c, a, b, ofC])];
    expect(violated([created, first], end, { sights: [sight(5, [a, b, c])] })).toEqual([]);
    expect(violated([created, first], end, { sights: [sight(5, [a, b, c, ofC])] })).toEqual(DROPPED);
  });

  it("is kept beside a concurrent move of another element, and doubles no element", () => {
    const writes = [created, first, rival];
    expect(violated(writes, [sight(9, [c, b, a, ofB, ofC])])).toEqual([]);
    expect(violated(writes, [sight(9, [b, a, c, ofB, ofC])])).toEqual(["moves-of-different-elements-merge"]);
    expect(violated(writes, [sight(9, [c, b, a, c, ofB, ofC])])).toEqual(["no-trace-counts-twice"]);
  });

  it("gives way to a concurrent move of the same element only with a conflict that shows it", () => {
    const e = "e/#9";
    const saw = [a, b, c, d, e];
    const up = write(2, [ofC], { saw, left: [c, a, b, d, e, ofC] });
    const down = write(2, ["c-moved#4"], { saw, left: [a, b, d, e, c, "c-moved#4"] });
    const withConflict = (...candidates: string[][]) =>
      violated([write(0, saw), up, down], [sight(9, [...down.left, ofC], { questions: [candidates] })]);
    expect(withConflict()).toEqual(["opposite-moves-conflict"]);
    expect(withConflict([c, a, b, d, e], [a, b, d, e, c])).toEqual([]);
  });

  it("gives way to a later move, which is kept in turn", () => {
    const writes = [created, first, write(5, [ofA], { left: [a, c, b, ofC, ofA] })];
    expect(violated(writes, [sight(9, [a, c, b, ofC, ofA])])).toEqual([]);
    expect(violated(writes, [sight(9, [c, a, b, ofC, ofA])])).toEqual(DROPPED);
  });

  it("may be in a conflicting value if earlier moves have met", () => {
    const moves = [ofC, ofB, ofA];
    const writes = [created, first, rival, write(5, [ofA], { left: [b, c, a, ...moves] })];
    expect(
      violated(writes, [
        sight(9, [c, a, b, ...moves], {
          questions: [
            [
              [b, c, a],
              [c, a, b],
            ],
          ],
        }),
      ]),
    ).toEqual([]);
    expect(violated(writes, [sight(9, [c, a, b, ...moves])])).toEqual(DROPPED);
  });
});

it("elements that look alike count once for each write that has taken effect", () => {
  const ada = write(0, ["#1"], { addsAlike: ["pizza", "paid"] });
  const bob = write(0, ["#2"], { addsAlike: ["pizza", "unpaid"] });
  const both = (...alike: string[]) => [sight(9, ["#1", "#2"], { alike })];
  const onlyAda = [sight(9, ["#1"], { alike: ["pizza", "paid"] })];
  const MISCOUNTED = ["look-alikes-all-count"];
  expect(violated([ada, bob], both("pizza", "paid", "pizza", "unpaid"))).toEqual([]);
  expect(violated([ada, bob], both("pizza", "paid", "unpaid"))).toEqual(MISCOUNTED);
  expect(violated([ada, bob], both("pizza", "paid", "pizza", "unpaid", "paid"))).toEqual(MISCOUNTED);
  expect(violated([ada, bob], onlyAda)).toEqual(LOST);
  expect(violated([ada, { ...bob, outcome: "unknown" }], onlyAda)).toEqual([]);
});

describe("equal changes without a trace", () => {
  const sold = (atMs: number, more: Partial<Write> = {}) => write(atMs, [], { addsAlike: ["sale"], ...more });
  const showing = (atMs: number, count: number, more: Partial<Sight> = {}) =>
    sight(atMs, [], { alike: Array(count).fill("sale"), ...more });
  const MISCOUNTED = ["look-alikes-all-count"];

  it("count once each in the end, and at most once if their outcome is unknown", () => {
    const writes = [sold(1), sold(1), sold(1, { outcome: "unknown" }), sold(1, { outcome: "refused" })];
    const verdicts = [1, 2, 3, 4].map((count) => violated(writes, [showing(9, count)]));
    expect(verdicts).toEqual([MISCOUNTED, [], [], MISCOUNTED]);
  });

  it("may be missing from an earlier read, but are never shown before they have begun", () => {
    const earlier = (count: number) => violated([sold(1), sold(7)], [showing(9, 2)], { sights: [showing(4, count)] });
    expect([0, 1, 2].map(earlier)).toEqual([[], [], MISCOUNTED]);
  });

  it("may be missing from a number if a conflict or the history shows it, but not from a list", () => {
    const writes = [sold(1), sold(1)];
    const disputed = [showing(9, 1, { questions: [[[], []]] })];
    expect(violated(writes, disputed)).toEqual([]);
    expect(violated(writes, [showing(9, 1)], { sights: disputed })).toEqual(MISCOUNTED);
    expect(violated(writes, [showing(9, 1)], { history: new Set([DISCARDED]) })).toEqual([]);
    expect(violated(writes, disputed, { showsInsertions: true })).toEqual(MISCOUNTED);
  });
});

it("a stock tells its stocktake, and how often each sale counts", () => {
  expect(tracesInStock({ stock: stocktake(6) - sale(0) - sale(27) })).toEqual(["stocktake 6", "sale 0", "sale 27"]);
  expect(tracesInStock(stocktake(0) - 2 * sale(3))).toEqual(["stocktake 0", "sale 3", "sale 3"]);
  expect(tracesInStock(-sale(2))).toEqual(["sale 2"]);
  for (const wrong of [stocktake(1) + stocktake(2), stocktake(2) - stocktake(0), stocktake(1) + sale(2)])
    expect(tracesInStock(wrong)).toEqual([`the number ${wrong}`]);
});

describe("a form that expires after 30 s", () => {
  const expiring = { expiresMs: 30_000 };
  const opened = sight(5_000, ["#1"], expiring);
  const writes = [write(0, ["#1"], { ttlMs: 30_000 }), write(9_000, ["#2"], { opened })];
  const whole = sight(15_000, ["#1", "#2"], expiring);
  const gone = (atMs: number) => sight(atMs, [], { value: undefined });

  it("is there until then, and gone afterwards", () => {
    expect(violated(writes, [whole, gone(31_000)])).toEqual([]);
    expect(violated(writes, [gone(31_000)])).toEqual([]);
    expect(violated(writes, [gone(20_000)])).toEqual(LOST);
  });

  it.each([
    ["loses a part", sight(20_000, ["#1"], expiring)],
    ["ends early", gone(20_000)],
    ["stays", { ...whole, startMs: 40_000, endMs: 40_001 }],
  ])("is reported if it %s", (_, later) => {
    expect(violated(writes, [whole, later])).toEqual(["a-document-expires-whole"]);
  });

  it.each([39_000, Infinity])("is reported if an edit moves its expiry to %d", (expiresMs) => {
    expect(violated(writes, [{ ...whole, expiresMs }], { bucketTtlMs: 30_000 })).toEqual(["an-edit-keeps-the-expiry"]);
  });

  it("may end earlier if a user has asked for that", () => {
    expect(violated([...writes, write(10_000, [], { ttlMs: 5_000 })], [gone(20_000)])).toEqual([]);
  });

  it("loses only its conflicting values if a save brings it back after its expiry", () => {
    const disputed = sight(15_000, ["#1", "#2"], { ...expiring, questions: [[["#2"], ["#3"]]] });
    const revived = [writes[0], write(9_000, ["#2", "#3"], { opened }), write(31_000, [], { opened: disputed })];
    const sights = [disputed];
    const again = { expiresMs: 61_000 };
    expect(violated(revived, [sight(35_000, ["#1", "#2"], again)], { sights })).toEqual([]);
    sights.push(sight(33_000, ["#1", "#2"], again));
    expect(violated(revived, [sight(35_000, ["#1"], again)], { sights })).toEqual(LOST);
  });

  it("keeps an edit for as long as a read has promised after a renewal", () => {
    const renewed = [...writes, write(10_000, [], { ttlMs: 30_000 })];
    const sights = [sight(15_000, ["#1", "#2"], { expiresMs: 40_000 })];
    expect(violated(renewed, [sight(33_000, ["#1"], { expiresMs: 40_000 })], { sights })).toEqual(LOST);
  });
});
