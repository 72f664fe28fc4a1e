/** The oracle of the four applications reports each kind of loss, and accepts what users have asked for (I910, I911). */
import { Rng } from "@kvorum/core";
import { describe, expect, it } from "vitest";
import { cart } from "../../../src/applications/programs/cart.js";
import type { Evidence, Sight, Write } from "../../../src/applications/oracle/evidence.js";
import { forms } from "../../../src/applications/programs/forms.js";
import { notes } from "../../../src/applications/programs/notes.js";
import { judgeDocument } from "../../../src/applications/oracle/oracle.js";
import { sale, stock, stocktake, tracesInStock } from "../../../src/applications/programs/stock.js";
import { User } from "../../../src/applications/user.js";
import { inVirtualTime, sleep } from "../../../src/applications/virtual-time.js";
import { RunDigest } from "../../../src/digest.js";
import { Timeline } from "../../../src/world/timeline.js";

function evidenceOf(parts: Partial<Evidence>): Evidence {
  const nothing = { cuts: [], writes: [], sights: [], history: new Set<string>(), ends: [] };
  return { name: "b/k", bucketTtlMs: Infinity, assigns: "parts", ...nothing, ...parts };
}

describe.each([
  ["cart", () => cart(), "family"],
  ["stock", () => stock(), "lamp"],
  ["notes", () => notes(new Rng(1)), "plan"],
  ["forms", () => forms(new Rng(1)), "permanent"],
] as const)("%s, on a store in which the last write wins", (_, make, key) => {
  async function verdictWith(users: number): Promise<ReturnType<typeof judgeDocument>> {
    const [application, timeline] = [make(), new Timeline(new RunDigest())];
    const evidence = evidenceOf({ assigns: application.assigns });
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
    const desk = { side: 0, documents, timeline, tracesIn: application.tracesIn, evidenceOf: () => evidence };
    const userOf = (name: string) => new User({ ...desk, name, wrote: () => {} } as never);
    const work = async (name: string): Promise<void> => {
      const [user, rng] = [userOf(name), new Rng(4).fork(name)];
      for (let visits = 6; visits > 0; visits--) {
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
    const { violations, checked } = await verdictWith(1);
    expect(violations).toEqual([]);
    expect(checked).toBeGreaterThan(2);
  });

  it("loses a trace of several users", async () => {
    const { violations } = await verdictWith(4);
    const loss = violations.find(({ invariant }) => invariant === "no-trace-is-lost");
    expect(loss?.what).toMatch(/is lost.*It was written by \w+'s .*It vanishes with .*put/s);
  });
});

function write(atMs: number, adds: string[], more: Partial<Write> = {}): Write {
  const call = { user: "ada", side: 0, kind: "edit", call: "put", outcome: "acknowledged" } as const;
  return { ...call, startMs: atMs, endMs: atMs + 1, saw: more.removes ?? [], adds, removes: [], ...more };
}

function sight(atMs: number, shown: string[], more: Partial<Sight> = {}): Sight {
  const value = JSON.stringify(shown);
  return { user: "bob", startMs: atMs, endMs: atMs + 1, value, shown, questions: [], expiresMs: Infinity, ...more };
}

function violated(writes: Write[], ends: Sight[], more: Partial<Evidence> = {}): string[] {
  return judgeDocument(evidenceOf({ writes, ends: [ends], ...more })).violations.map(({ invariant }) => invariant);
}

const LOST = ["no-trace-is-lost"];

describe("a trace", () => {
  const [a, b] = [write(0, ["#1"]), write(0, ["#2"])];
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

  it("may be in the history only if a user has rewritten the line that stood in its place", () => {
    const [rival, other] = ["#2", "#3"].map((line) => [...three, write(6, [], { opened, removes: [line] })]);
    expect(violated(rival, [sight(9, ["#3"])], { history })).toEqual([]);
    expect(violated(rival, [sight(9, ["#3"])])).toEqual(LOST);
    expect(violated(rival, [sight(9, ["#3"])], { history, assigns: "nothing" })).toEqual(LOST);
    expect(violated(other, [sight(9, ["#2"])], { history })).toEqual(LOST);
  });

  it("may be in the history only if a user has assigned its field", () => {
    const before = [write(0, ["name#1"]), write(0, ["name#2", "city#3"])];
    const kept = { history: new Set(["name#1"]) };
    expect(violated([...before, write(6, [], { removes: ["name#2"] })], [sight(9, ["city#3"])], kept)).toEqual([]);
    expect(violated([...before, write(6, [], { removes: ["city#3"] })], [sight(9, ["name#2"])], kept)).toEqual(LOST);
  });

  it("may be in the history if a put has assigned the number that hid it, but not after an update", () => {
    const [end, kept] = [[sight(9, ["#2", "#3", "#4"])], { history, assigns: "number" } as const];
    expect(violated([...three, write(6, ["#4"], { opened })], end, kept)).toEqual([]);
    expect(violated([...three, write(6, ["#4"], { call: "update" })], end, kept)).toEqual(LOST);
  });

  it("must be in the history if a delete has not seen it", () => {
    const writes = [...three, write(6, [], { kind: "delete", opened, removes: ["#2", "#3"] })];
    expect(violated(writes, [sight(9, [])], { history, assigns: "nothing" })).toEqual([]);
    expect(violated(writes, [sight(9, [])])).toEqual(LOST);
  });

  it("gives way to a later stocktake, but not to an earlier one or one across a cut", () => {
    const [sold, end] = [write(5, ["sale 0"]), [sight(99, ["stocktake 1"])]];
    const counted = (atMs: number, side: number) => write(atMs, ["stocktake 1"], { kind: "replace", side });
    const cuts = [{ fromMs: 1, toMs: 20 }];
    expect(violated([sold, counted(9, 0)], end, { cuts })).toEqual([]);
    expect(violated([sold, counted(30, 1)], end, { cuts })).toEqual([]);
    expect(violated([sold, counted(9, 1)], end, { cuts })).toEqual(LOST);
    expect(violated([counted(2, 0), sold], end)).toEqual(LOST);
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

  it("keeps an edit for as long as a read has promised after a renewal", () => {
    const renewed = [...writes, write(10_000, [], { ttlMs: 30_000 })];
    const sights = [sight(15_000, ["#1", "#2"], { expiresMs: 40_000 })];
    expect(violated(renewed, [sight(33_000, ["#1"], { expiresMs: 40_000 })], { sights })).toEqual(LOST);
  });
});
