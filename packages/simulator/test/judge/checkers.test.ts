/**
 * The checkers that need only the clients' history, on histories written by hand. Each must report its own kind of
 * mistake, and accept correct histories.
 */
import { describe, expect, it } from "vitest";
import { linearizable } from "../../src/check/consistent/linearizable.js";
import { lists } from "../../src/check/lists.js";
import { judgeReadings, type ItemHistory } from "../../src/check/ranges.js";
import { Violations } from "../../src/run/violations.js";
import type { WorldEvent } from "../../src/world/world.js";
import { History, type Begun, type Operation, type Returned } from "../../src/history.js";
import type { Bench, MakeChecker } from "../../src/check/checker.js";
import type { Finals } from "../../src/check/finals.js";
import { lostWrites } from "../../src/check/lost-writes.js";
import { Past } from "../../src/check/past.js";
import { phantoms } from "../../src/check/phantoms.js";
import { Ends } from "../../src/check/ends.js";
import { expiry } from "../../src/check/expiry.js";
import { resurrections } from "../../src/check/resurrections.js";
import { sessions } from "../../src/check/sessions.js";
import { staleReads } from "../../src/check/stale-reads.js";

const OWNERS = ["n1", "n2", "n3"];

class Case {
  readonly history = new History();
  wrongClocks: readonly string[] = [];
  heals = true;
  /** What remains if the owners' states are merged; by default all that they hold. */
  union: readonly string[] | undefined;
  /** What the last judgement has excused, and how often. */
  excused: Record<string, number> = {};
  #now = 0;

  operation(kind: Operation["kind"], about: Partial<Begun & Pick<Operation, "outcome" | "returned">>): Operation {
    const begun: Begun = {
      client: "c1",
      session: false,
      node: "n1",
      kind,
      bucket: "b",
      key: "k",
      quorum: undefined,
      lww: false,
      isBlindDelete: false,
      ifAbsent: false,
      ttlSeconds: undefined,
      sloppy: false,
      tag: "",
      sawTags: [],
      ownTags: undefined,
      idempotencyKey: undefined,
      startMs: ++this.#now,
      ...about,
    };
    const operation = this.history.begin(begun);
    const { outcome = "done", returned = [] } = about;
    return Object.assign(operation, { outcome, returned, needed: 2, attempts: 1, doneBy: 1, endMs: ++this.#now });
  }

  put(tag: string, sawTags: readonly string[] = [], about: Partial<Operation> = {}): Operation {
    return this.operation("put", { tag, sawTags, ...about });
  }

  get(...tags: string[]): Operation {
    return this.operation("get", { returned: tags.map(version) });
  }

  /** What the checkers report if the owners hold these values at the end. */
  judge(make: MakeChecker, ...held: readonly (readonly string[])[]): string[] {
    return this.judgeAfter(undefined, make, ...held);
  }

  /** The same, if this event happened during the history. */
  judgeAfter(event: WorldEvent | undefined, make: MakeChecker, ...held: readonly (readonly string[])[]): string[] {
    const violations = new Violations();
    const world = {
      nowMs: event === undefined ? 0 : this.#now,
      names: OWNERS,
      shape: { replicas: OWNERS.length },
      standing: OWNERS,
      isUp: () => true,
      clockErrorMs: (name: string) => (this.wrongClocks.includes(name) ? 3_600_000 : 0),
    };
    const bench = {
      world,
      history: this.history,
      lens: { owners: () => OWNERS },
      past: new Past(this.history),
      heals: this.heals,
      ends: new Ends(world, 0),
      report: violations.report,
      mark: () => {},
    } as unknown as Bench;
    const checker = make(bench);
    if (event !== undefined) bench.ends.event(event);
    if (event !== undefined) checker.event?.(event);
    checker.end?.(finalsOf(this.history, held, this.union));
    this.excused = Object.fromEntries(violations.excused.counts);
    return violations.list.map(({ invariant }) => invariant);
  }
}

function version(tag: string): Returned {
  return { tag, dot: `${tag}:1`, stamp: 1, deleted: false };
}

function finalsOf(
  { operations }: History,
  held: readonly (readonly string[])[],
  merged: readonly string[] = held.flat(),
): Finals {
  const holdings = new Map(held.map((tags, i) => [OWNERS[i], { versions: tags.map(version) }]));
  const union = [...new Set(merged)].map(version);
  const key = { name: "b/k", bucket: "b", key: "k", lww: false, operations, holdings, union };
  return { keys: [key], silent: [] } as unknown as Finals;
}

describe("the checker for lost writes (C1, C2)", () => {
  it("reports an acknowledged write that no owner has, and one that a single owner lacks", () => {
    const run = new Case();
    run.put("a");
    expect(run.judge(lostWrites, [], [], [])).toEqual(["no-acknowledged-write-lost"]);
    expect(run.judge(lostWrites, ["a"], ["a"], [])).toEqual(["no-replica-lacks-a-write"]);
    expect(run.judge(lostWrites, ["a"], ["a"], ["a"])).toEqual([]);
  });

  it("accepts that a write is gone if a later one has seen it, directly or through others", () => {
    const run = new Case();
    run.put("a");
    run.put("b", ["a"]);
    run.put("c", ["b"]);
    expect(run.judge(lostWrites, ["c"], ["c"], ["c"])).toEqual([]);
  });

  it("accepts that a write is gone if a delete that may have succeeded had seen it", () => {
    for (const [outcome, reports] of [
      ["unknown", 0],
      ["not-done", 1],
    ] as const) {
      const run = new Case();
      run.put("a");
      run.operation("delete", { sawTags: ["a"], outcome });
      expect(run.judge(lostWrites, [], [], [])).toHaveLength(reports);
    }
  });

  it("accepts that a write is gone if it was never acknowledged", () => {
    const run = new Case();
    run.put("a", [], { outcome: "unknown" });
    expect(run.judge(lostWrites, [], [], [])).toEqual([]);
  });
});

describe("the checker for replaced values that return (C3, C4)", () => {
  it("reports a value that a successful write has replaced, alone or as a sibling", () => {
    const run = new Case();
    run.put("a");
    run.put("b", ["a"]);
    expect(run.judge(resurrections, ["a"])).toEqual(["nothing-replaced-comes-back"]);
    expect(run.judge(resurrections, ["a", "b"])).toContain("no-false-sibling");
    expect(run.judge(resurrections, ["b"])).toEqual([]);
  });

  it.each([
    ["a second dot that the other owners have replaced, without healers", { dot: "other:1" }, false],
    ["the dot that its client was told", { dot: "a:1" }, true],
    ["a second dot that all owners together still have", { dot: "other:1", union: ["a", "b"] }, true],
    ["a second dot after repair", { dot: "other:1", heals: true }, true],
  ])("on one owner beside its successor: %s", (_, { dot, union = ["b"], heals = false }, isReported) => {
    const run = Object.assign(new Case(), { heals, union });
    run.put("a").version = { dot };
    run.put("b", ["a"]);
    expect(run.judge(resurrections, ["a", "b"]).includes("no-false-sibling")).toBe(isReported);
  });

  it("reports a value that a delete without a context must have removed", () => {
    const run = new Case();
    run.put("a");
    run.operation("delete", { isBlindDelete: true });
    expect(run.judge(resurrections, ["a"])).toEqual(["nothing-replaced-comes-back"]);
  });
});

describe("the checker for phantom values (C5)", () => {
  it("reports a value that was never written, one of a refused write, and one write with two versions", () => {
    const run = new Case();
    run.put("refused", [], { outcome: "not-done" });
    run.put("twin");
    expect(run.judge(phantoms, ["stranger"])).toEqual(["no-phantom"]);
    expect(run.judge(phantoms, ["refused"])).toEqual(["no-phantom"]);
    expect(run.judge(phantoms, ["twin", "twin"])).toEqual(["one-write-is-one-version"]);
  });
});

describe("the checker for stale reads (C8)", () => {
  it("reports a read that misses an earlier successful write, or returns a value that was replaced before", () => {
    const missing = new Case();
    missing.put("a");
    missing.get();
    expect(missing.judge(staleReads)).toEqual(["no-stale-read"]);
    const old = new Case();
    old.put("a");
    old.put("b", ["a"]);
    old.get("a");
    expect(old.judge(staleReads)).toContain("no-stale-read");
  });

  it("accepts a read that misses a concurrent write, or a value that was deleted", () => {
    const run = new Case();
    const read = run.get();
    run.put("a");
    expect(run.judge(staleReads)).toEqual([]);
    expect(read.returned).toEqual([]);
    const deleted = new Case();
    deleted.put("a");
    deleted.operation("delete", { sawTags: ["a"] });
    deleted.get();
    expect(deleted.judge(staleReads)).toEqual([]);
  });

  it("accepts stale reads if the quorums of the read and the write need not overlap", () => {
    const run = new Case();
    run.put("a", [], { quorum: "one" }).needed = 1;
    run.get();
    expect(run.judge(staleReads)).toEqual([]);
  });

  it("demands that majorities meet, however few replies they needed", () => {
    const run = new Case();
    run.put("a").needed = 1;
    run.get();
    expect(run.judge(staleReads)).toEqual(["no-stale-read"]);
  });
});

describe("the checker for sessions (C9)", () => {
  const session = { session: true };

  it("reports a read that misses a write of its own session, but not one that misses another client's", () => {
    const run = new Case();
    run.put("a", [], session);
    run.operation("get", { ...session, returned: [] });
    run.get();
    expect(run.judge(sessions)).toEqual(["read-your-writes"]);
  });

  it("reports a read that returns an older value than the one before, but not one that returns a newer value", () => {
    const run = new Case();
    run.put("a", [], { client: "c2" });
    run.put("b", ["a"], { client: "c2" });
    run.operation("get", { ...session, returned: [version("a")] });
    run.operation("get", { ...session, returned: [version("b")] });
    expect(run.judge(sessions)).toEqual([]);
    run.operation("get", { ...session, returned: [version("a")] });
    expect(run.judge(sessions)).toContain("monotonic-reads");
  });

  it("reports a value that the session has deleted", () => {
    const run = new Case();
    run.put("a", [], session);
    run.operation("delete", { ...session, sawTags: ["a"] });
    run.operation("get", { ...session, returned: [version("a")] });
    expect(run.judge(sessions)).toEqual(["read-your-writes"]);
  });

  it("accepts that a value is missing if another client may have deleted it, or if it has expired", () => {
    const run = new Case();
    run.put("a", [], session);
    run.operation("delete", { client: "c2", sawTags: ["a"], outcome: "unknown" });
    run.operation("get", { ...session, returned: [] });
    run.put("b", [], { ...session, key: "brief", ttlSeconds: 1 });
    run.operation("get", { ...session, key: "brief", returned: [], startMs: 2_000 }).endMs = 2_001;
    expect(run.judge(sessions)).toEqual([]);
    expect(run.excused).toEqual({});
  });

  it("reports a value that is missing long before it expires", () => {
    const run = new Case();
    run.put("a", [], { ...session, ttlSeconds: 60 });
    run.operation("get", { ...session, returned: [] });
    expect(run.judge(sessions)).toEqual(["read-your-writes"]);
  });

  it("reports a missing value that the session has read, unless a power cut may have removed it before it was flushed", () => {
    const run = new Case();
    run.put("a", [], { client: "c2", outcome: "unknown" });
    run.operation("get", { ...session, returned: [version("a")] });
    run.operation("get", { ...session, returned: [] });
    expect(run.judge(sessions)).toEqual(["monotonic-reads"]);
    expect(run.judgeAfter({ kind: "fault", fault: "power", node: "n1", about: "" }, sessions)).toEqual([]);
    expect(run.excused).toEqual({ "unflushed-write-shown": 1 });
  });
});

describe("the checker for expiry", () => {
  const skew = { kind: "fault", fault: "skew", node: "n1", about: "" } as const;

  it("reports a value that is returned long after it has expired, unless most clocks are wrong", () => {
    const run = new Case();
    run.put("a", [], { ttlSeconds: 1 });
    run.operation("get", { returned: [version("a")], startMs: 3_001 });
    expect(run.judge(expiry)).toEqual([]);
    expect(run.excused).toEqual({ "expiry-within-bound": 1 });
    run.operation("get", { returned: [version("a")], startMs: 7_100 });
    expect(run.judge(expiry)).toEqual(["no-expired-value-shown"]);
    run.wrongClocks = ["n2"];
    expect(run.judgeAfter(skew, expiry)).toEqual(["no-expired-value-shown"]);
    run.wrongClocks = ["n2", "n3"];
    expect(run.judgeAfter(skew, expiry)).toEqual([]);
  });

  it("reports a read that misses a value before it has expired, unless most clocks are wrong", () => {
    const run = new Case();
    run.put("a", [], { ttlSeconds: 60 });
    run.get();
    expect(run.judge(staleReads)).toEqual(["no-stale-read"]);
    run.wrongClocks = ["n2"];
    expect(run.judgeAfter(skew, staleReads)).toEqual(["no-stale-read"]);
    run.wrongClocks = ["n1", "n2"];
    expect(run.judgeAfter(skew, staleReads)).toEqual([]);
    expect(run.excused).toEqual({ "most-clocks-wrong": 1 });
  });

  it("reports a lock that was replaced before it had expired, unless it may have been deleted", () => {
    const run = new Case();
    run.put("a", [], { ttlSeconds: 60 });
    run.put("b", [], { ifAbsent: true, outcome: "not-done" });
    expect(run.judge(expiry)).toEqual([]);
    run.put("c", [], { ifAbsent: true });
    expect(run.judge(expiry)).toEqual(["no-held-lock-is-replaced"]);
    run.operation("delete", { isBlindDelete: true, startMs: 1 });
    expect(run.judge(expiry)).toEqual([]);
  });
});

describe("an excuse", () => {
  const wipe = { kind: "fault", fault: "wipe", node: "n1", about: "" } as const;
  const lost = (run: Case): string[] => run.judgeAfter(wipe, lostWrites, [], [], []);
  const stale = (run: Case): string[] => {
    run.get();
    return run.judge(staleReads);
  };
  const back = (run: Case): string[] => {
    run.put("b", ["a"]);
    run.get("a", "b");
    return run.judge(staleReads);
  };
  const unlisted = (run: Case): string[] => {
    run.history.listings.push({ prefix: "", node: "n1", bucket: "b", keys: [], startMs: 10, endMs: 11 });
    return run.judge(lists);
  };
  const lacking = (run: Case): string[] => run.judge(lostWrites, ["a"], ["a"], []);

  it.each<[string, string, (run: Case) => string[], (put: Operation, run: Case) => unknown]>([
    ["only-copy-lost", "no-acknowledged-write-lost", lost, (put) => (put.needed = 1)],
    ["sloppy-quorum", "no-stale-read", stale, (put) => (put.fallbacks = 1)],
    ["sloppy-quorum", "lists-are-exact", unlisted, (put) => (put.fallbacks = 1)],
    ["put-with-two-dots", "no-stale-read", back, (put) => Object.assign(put, { sloppy: true })],
    ["repair-off", "no-replica-lacks-a-write", lacking, (_, run) => (run.heals = false)],
  ])("%s is counted in place of %s, and only under its condition", (excuse, invariant, judge, meetCondition) => {
    const without = new Case();
    const under = new Case();
    without.put("a");
    expect([judge(without), without.excused]).toEqual([[invariant], {}]);
    meetCondition(under.put("a"), under);
    expect([judge(under), under.excused]).toEqual([[], { [excuse]: 1 }]);
  });

  it("is not counted if its condition holds and nothing is wrong", () => {
    const run = new Case();
    Object.assign(run.put("a"), { needed: 1, fallbacks: 1 });
    run.get("a");
    for (const checker of [lostWrites, staleReads])
      expect([run.judgeAfter(wipe, checker, ["a"], ["a"], ["a"]), run.excused]).toEqual([[], {}]);
  });

  const ends = new Ends({ nowMs: 0, standing: OWNERS, isUp: () => true, clockErrorMs: () => 0 }, 0);

  it.each([
    [500, []],
    [2_000, ["expiry-within-bound"]],
    [9_000, [false]],
  ])("for a register that is read %i ms after a put with a TTL of one second: %j", (atMs, excuses) => {
    const call = { nodes: [], outcome: "done", told: [{ version: "v", value: { by: "put", amount: 0 } }] } as const;
    const found = linearizable(
      [
        { ...call, name: "put", accesses: [{ key: "k", action: "put", ttlSeconds: 1 }], startMs: 0, endMs: 1 },
        { ...call, name: "get", accesses: [{ key: "k", action: "get" }], startMs: atMs, endMs: atMs + 1 },
      ],
      ends,
    );
    expect(found.map(({ excuse }) => excuse)).toEqual(excuses);
  });

  it.each([
    ["index", { isRewritten: true, isFragile: false }, "item-moves-in-index"],
    ["range", { isRewritten: true, isFragile: false }, false],
    ["index", { isRewritten: false, isFragile: false }, false],
    ["range", { isRewritten: false, isFragile: true }, "only-copy-lost"],
  ] as const)("for an item that a read by %s misses, with %j: %s", (by, { isRewritten, isFragile }, excuse) => {
    const write = { isDelete: false, ttlSeconds: undefined, startMs: 0, endMs: 1, isFragile };
    const writes = isRewritten ? [write, { ...write, startMs: 10, endMs: 20 }] : [write];
    const item: ItemHistory = { bucket: "b", key: "k", sort: "s", writes };
    const reading = { by, description: "", bucket: "b", isConsistent: false, startMs: 10, endMs: 11 };
    const readings = [{ ...reading, shown: [], keys: [], asksFor: () => true, compare: undefined }];
    const given: unknown[] = [];
    judgeReadings({ items: [item], readings, ends, lostAtMs: 5 }, (_invariant, _what, each) => void given.push(each));
    expect(given).toEqual([excuse]);
  });

  it.each([
    [{ moves: false, isApart: false }, false],
    [{ moves: true, isApart: false }, "item-moves-in-index"],
    [{ moves: false, isApart: true }, "siblings-apart"],
  ] as const)("for a document that a find misses while it is written, with %j: %s", ({ moves, isApart }, excuse) => {
    const write = { isDelete: false, ttlSeconds: undefined, startMs: 0, endMs: 1, isFragile: false };
    const item: ItemHistory = {
      bucket: "b",
      key: "k",
      sort: "",
      writes: [write, { ...write, startMs: 10, endMs: 20 }],
    };
    const find = { isSure: () => true, moves: () => moves, isApart: () => isApart };
    const reading = { by: "find", description: "", bucket: "b", isConsistent: false, startMs: 10, endMs: 11 } as const;
    const readings = [{ ...reading, shown: [], keys: [], asksFor: () => true, compare: undefined, find }];
    const given: unknown[] = [];
    judgeReadings({ items: [item], readings, ends, lostAtMs: 5 }, (_invariant, _what, each) => void given.push(each));
    expect(given).toEqual([excuse]);
  });
});

it("a clock that is set right while its member is down counts as wrong until the others can know better", () => {
  let errorMs = 0;
  const world = {
    nowMs: 0,
    standing: OWNERS,
    isUp: () => true,
    clockErrorMs: (name: string) => (name === "n1" ? errorMs : 0),
  };
  const ends = new Ends(world, 0);
  errorMs = 86_400_000;
  ends.event({ kind: "down", node: "n1", how: "kill" });
  errorMs = 0;
  ends.event({ kind: "down", node: "n2", how: "kill" });
  const areRightAt = (nowMs: number): boolean => {
    world.nowMs = nowMs;
    return ends.areClocksRight;
  };
  expect([areRightAt(3_000), areRightAt(7_000)]).toEqual([false, true]);
});

it("the wrong clock of a member that is wiped counts until the others can suspect the member", () => {
  const world = {
    nowMs: 0,
    standing: OWNERS,
    isUp: () => true,
    clockErrorMs: (name: string) => (name === "n1" ? 86_400_000 : 0),
  };
  const ends = new Ends(world, 0);
  ends.event({ kind: "down", node: "n1", how: "power" });
  world.standing = ["n2", "n3"];
  ends.event({ kind: "down", node: "n2", how: "kill" });
  const areRightAt = (nowMs: number): boolean => {
    world.nowMs = nowMs;
    return ends.areClocksRight;
  };
  expect([areRightAt(3_000), areRightAt(7_000)]).toEqual([false, true]);
});

it.each([
  [
    "half a minute longer beside a clock that is so far ahead, while the third member is down",
    30_000,
    ["n1", "n2"],
    false,
  ],
  ["no longer if all members are up", 30_000, OWNERS, true],
  ["no longer beside a clock that is an hour ahead", 3_600_000, ["n1", "n2"], true],
])("a value may last %s", (_, aheadMs, up, isOverSoon) => {
  const world = {
    nowMs: 0,
    standing: OWNERS,
    isUp: (name: string) => up.includes(name),
    clockErrorMs: (name: string) => (name === "n1" ? aheadMs : 0),
  };
  const ends = new Ends(world, 0);
  const excuseAt = (atMs: number) =>
    ends.find((time) => time.isOver({ ttlSeconds: 1, startMs: 0, endMs: 0 }, atMs))?.excuse;
  expect([excuseAt(10_000), excuseAt(40_000)]).toEqual([!isOverSoon && "ttl-from-fast-clock", false]);
});
