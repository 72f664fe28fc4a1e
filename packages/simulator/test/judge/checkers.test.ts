/**
 * The checkers that need only the clients' history, on histories written by hand. Each must report its own kind of
 * mistake, and accept correct histories.
 */
import { describe, expect, it } from "vitest";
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
  #now = 0;

  operation(kind: Operation["kind"], about: Partial<Begun & Pick<Operation, "outcome" | "returned">>): Operation {
    const begun: Begun = {
      ...{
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
      },
      sloppy: false,
      ...{ tag: "", sawTags: [], ownTags: undefined, idempotencyKey: undefined, startMs: ++this.#now },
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
    const reports: string[] = [];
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
      report: (invariant: string) => reports.push(invariant),
      mark: () => {},
    } as unknown as Bench;
    const checker = make(bench);
    if (event !== undefined) bench.ends.event(event);
    if (event !== undefined) checker.event?.(event);
    checker.end?.(finalsOf(this.history, held, this.union));
    return reports;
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
    run.operation("get", { ...session, key: "brief", returned: [] });
    expect(run.judge(sessions)).toEqual([]);
  });

  it("reports a missing value that the session has read, unless a power cut may have removed it before it was flushed", () => {
    const run = new Case();
    run.put("a", [], { client: "c2", outcome: "unknown" });
    run.operation("get", { ...session, returned: [version("a")] });
    run.operation("get", { ...session, returned: [] });
    expect(run.judge(sessions)).toEqual(["monotonic-reads"]);
    expect(run.judgeAfter({ kind: "fault", fault: "power", node: "n1", about: "" }, sessions)).toEqual([]);
  });
});

describe("the checker for expiry", () => {
  const skew = { kind: "fault", fault: "skew", node: "n1", about: "" } as const;

  it("reports a value that is returned long after it has expired, unless most clocks are wrong", () => {
    const run = new Case();
    run.put("a", [], { ttlSeconds: 1 });
    run.operation("get", { returned: [version("a")], startMs: 3_001 });
    expect(run.judge(expiry)).toEqual([]);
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
  const isOverAt = (atMs: number): boolean => ends.isOver({ ttlSeconds: 1, startMs: 0, endMs: 0 }, atMs);
  expect([isOverAt(10_000), isOverAt(40_000)]).toEqual([isOverSoon, true]);
});
