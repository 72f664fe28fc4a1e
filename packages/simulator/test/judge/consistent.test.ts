/** The checkers of consistent buckets accept what one copy of the data could have answered, and name the calls of what it could not. */
import { Rng } from "@kvorum/core";
import { describe, expect, it } from "vitest";
import { count } from "../../../core/test/counts.js";
import { contradictions } from "../../src/check/consistent/all.js";
import { bank } from "../../src/check/consistent/bank.js";
import { explained, type Access, type Call, type Contradiction, type Told } from "../../src/check/consistent/calls.js";
import { linearizable, type Expiry } from "../../src/check/consistent/linearizable.js";
import { once } from "../../src/check/consistent/once.js";
import { serializable } from "../../src/check/consistent/serializable.js";

type Span = readonly [number, number];
type Part = readonly [Access, Told];

function call(name: string, [startMs, endMs]: Span, ...parts: readonly Part[]): Call {
  const outcome = parts.some(([, { hasFailed }]) => hasFailed) ? "refused" : "done";
  const accesses = parts.map(([access]) => access);
  const told = parts.map(([, each]) => each);
  return { name, nodes: ["n1"], startMs, endMs, outcome, accesses, told };
}

const unknown = (done: Call): Call => ({ ...done, outcome: "unknown", told: [] });
const put = (version: string, more: Partial<Access> = {}): Part => [{ key: "k", action: "put", ...more }, { version }];
const refused = (more: Partial<Access>): Part => [{ key: "k", action: "put", ...more }, { hasFailed: true }];
const check = (key: string, ifVersion: string): Part => [{ key, action: "check", ifVersion }, {}];
const saw = (by: string, version: string, amount = 0, key = "k"): Part => [
  { key, action: "get" },
  { version, value: { by, amount } },
];
const added = (version: string, amount: number): Part => [
  { key: "k", action: "increment" },
  { version, value: { amount } },
];
const nothing: Part = [{ key: "k", action: "get" }, {}];
const deleted: Part = [{ key: "k", action: "delete" }, {}];

const named = (found: readonly Contradiction[]): string[] =>
  found.map(({ calls }) => [...new Set(calls.map(({ name }) => name))].sort().join(" "));
const invariants = (found: readonly Contradiction[]): string[] => found.map(({ invariant }) => invariant);

const a = call("a", [0, 1], put("1"));

describe("linearizable (I392)", () => {
  const b = call("b", [2, 3], put("2"));
  const slow = call("b", [2, 9], put("2"));

  it.each<[string, Call[]]>([
    ["either value during a write", [a, slow, call("r", [3, 4], saw("a", "1")), call("s", [5, 6], saw("b", "2"))]],
    ["an unknown write that never appears", [a, unknown(b), call("r", [4, 5], saw("a", "1"))]],
    ["one that appears late", [a, unknown(b), call("r", [4, 5], saw("a", "1")), call("s", [6, 7], saw("b", "2"))]],
    ["one that only a refusal shows", [a, unknown(b), call("c", [4, 5], refused({ ifVersion: "1" }))]],
    ["an unknown delete", [a, unknown(call("d", [2, 3], deleted)), call("c", [4, 5], put("2", { ifAbsent: true }))]],
    ["an unknown increment", [unknown(call("i", [0, 1], added("1", 1))), call("j", [2, 3], added("2", 2))]],
  ])("accepts %s", (_, calls) => expect(contradictions(calls)).toEqual([]));

  it.each<[string, Call[], string]>([
    ["a stale read", [a, b, call("r", [4, 5], saw("a", "1"))], "a b r"],
    ["a lost write", [a, call("r", [2, 3], nothing)], "a r"],
    [
      "a value that comes and goes",
      [a, unknown(b), call("r", [4, 5], saw("b", "2")), call("s", [6, 7], saw("a", "1"))],
      "a b r s",
    ],
    ["a read from the future", [call("r", [0, 1], saw("b", "2")), b], "b r"],
    ["a value that no call wrote", [call("r", [0, 1], saw("x", "1"))], "r"],
    [
      "two that create one key",
      [call("a", [0, 5], put("1", { ifAbsent: true })), call("b", [0, 5], put("2", { ifAbsent: true }))],
      "a b",
    ],
    [
      "two that replace one version",
      [a, call("b", [2, 5], put("2", { ifVersion: "1" })), call("c", [2, 5], put("3", { ifVersion: "1" }))],
      "a b c",
    ],
    ["a refusal without a reason", [a, call("c", [2, 3], refused({ ifVersion: "1" }))], "a c"],
    ["a deleted value that returns", [a, call("d", [2, 3], deleted), call("r", [4, 5], saw("a", "1"))], "a d r"],
    [
      "one delete that is needed twice",
      [a, unknown(call("d", [0, 1], deleted)), call("r", [1.2, 1.5], nothing), b, call("s", [4, 5], nothing)],
      "b s",
    ],
    ["a version that shrinks", [call("a", [0, 1], put("5")), call("d", [1.2, 1.5], deleted), b], "a b"],
    ["a version that is used again", [a, call("b", [2, 3], put("1"))], "a b"],
    ["a lost increment", [call("i", [0, 5], added("1", 1)), call("j", [0, 5], added("2", 1))], "i j"],
  ])("finds %s", (_, calls, names) => expect(named(linearizable(calls))).toEqual([names]));

  it("lets a value expire once, neither early nor late", () => {
    const expiry: Expiry = { mayBeOver: (_, atMs) => atMs >= 10, isOver: (_, atMs) => atMs > 20 };
    const brief = call("a", [0, 1], put("1", { ttlSeconds: 1 }));
    const judged = (...calls: Call[]): string[] => named(linearizable([brief, ...calls], expiry));
    expect(judged(call("r", [11, 12], saw("a", "1")), call("s", [13, 14], nothing))).toEqual([]);
    expect(judged(call("r", [11, 12], nothing), call("s", [13, 14], saw("a", "1")))).toEqual(["a r s"]);
    expect(judged(call("r", [2, 3], nothing))).toEqual(["a r"]);
    expect(judged(call("r", [21, 22], saw("a", "1")))).toEqual(["a r"]);
  });

  it("prints a line for each call", () => {
    expect(linearizable([a, call("r", [2, 3], nothing)]).map(explained)).toEqual([
      `k: no order of its calls explains r
      a, 0.0–1.0 ms through n1, done: put k → at 1
      r, 2.0–3.0 ms through n1, done: get k → nothing`,
    ]);
  });

  it("accepts random histories of one copy, and finds a stale read that is added to them", () => {
    for (let seed = 0; seed < count(40, 2_000); seed++) {
      const calls = historyOfOneCopy(new Rng(seed), 120);
      expect(contradictions(calls).map(explained)).toEqual([]);
      const last = call("last", [1_000, 1_001], put("999"));
      const old = calls.find(({ told }) => told[0]?.value !== undefined)?.told[0] ?? {};
      const stale = call("stale", [1_002, 1_003], [nothing[0], old]);
      expect(named(linearizable([...calls, last, stale]))).toEqual([expect.stringContaining("last stale")]);
    }
  });
});

/** Call number n takes effect at time n. A fifth of the answers are lost, and half of those calls never arrive. */
function historyOfOneCopy(rng: Rng, length: number): Call[] {
  let held: Told = {};
  let read = "000";
  return Array.from({ length }, (_, now) => {
    const name = `c${now}`;
    const action = rng.pick(["get", "get", "put", "put", "delete", "increment"] as const);
    const condition = action === "get" ? {} : rng.pick<Partial<Access>>([{}, { ifVersion: read }, { ifAbsent: true }]);
    const access: Access = { key: "k", action, ...condition };
    const span: Span = [now - rng.float() * 6, now + rng.float() * 6];
    if (rng.chance(0.1)) return unknown(call(name, span, [access, {}]));
    const hasFailed = access.ifAbsent
      ? held.version !== undefined
      : (access.ifVersion ?? held.version) !== held.version;
    const value = action === "increment" ? { amount: (held.value?.amount ?? 0) + 1 } : { by: name, amount: 0 };
    if (action !== "get" && !hasFailed) held = action === "delete" ? {} : { version: `${100 + now}`, value };
    const done = call(name, span, [access, hasFailed ? { hasFailed } : held]);
    if (rng.chance(0.1)) return unknown(done);
    if (!hasFailed) read = held.version ?? read;
    return done;
  });
}

describe("once (I393)", () => {
  const read = call("r", [2, 3], saw("a", "1"));
  const denial = call("a", [0, 5], refused({ ifAbsent: true }));

  it("accepts a repeat that gets the first answer, or none", () => {
    const repeat = { ...a, startMs: 4, endMs: 5, isRepeat: true };
    expect(contradictions([a, read, repeat, unknown(repeat), { ...repeat, outcome: "not-done" }])).toEqual([]);
  });

  it.each<[string, Call[]]>([
    ["nothing-takes-effect-twice", [unknown(a), read, call("s", [4, 5], saw("a", "3"))]],
    ["nothing-takes-effect-twice", [a, { ...call("a", [2, 3], put("2")), isRepeat: true }]],
    ["nothing-takes-effect-twice", [call("i", [0, 1], added("2", 2))]],
    ["nothing-refused-takes-effect", [denial, read]],
    ["nothing-refused-takes-effect", [{ ...a, outcome: "not-done", told: [] }, read]],
    ["no-retry-fails-by-its-own-write", [{ ...denial, nodes: ["n1", "n2"] }, read]],
    ["no-retry-fails-by-its-own-write", [a, { ...denial, isRepeat: true }]],
  ])("finds a violation of %s (%#)", (invariant, calls) => expect(invariants(once(calls))).toEqual([invariant]));
});

describe("transactions (I394)", () => {
  const accounts = { accounts: ["x", "y"], sum: 10 };
  const opening = call("o", [0, 1], put("1", { key: "x", amount: 5 }), put("1", { key: "y", amount: 5 }));
  const to = (key: string, amount: number): Part => put("2", { key, amount, ifVersion: "1" });
  const transfer = call("t", [2, 9], to("x", 4), to("y", 6));

  it("accepts reads before and after a transfer", () => {
    const before = call("r", [3, 4], saw("o", "1", 5, "x"), saw("o", "1", 5, "y"));
    const after = call("s", [5, 6], saw("t", "2", 4, "x"), saw("t", "2", 6, "y"));
    expect(contradictions([opening, transfer, before, after], { bank: accounts })).toEqual([]);
  });

  it("finds a read of half a transfer", () => {
    const calls = [opening, transfer, call("r", [3, 4], saw("t", "2", 4, "x"), saw("o", "1", 5, "y"))];
    expect(named(bank(calls, accounts))).toEqual(["o r t"]);
    expect(named(serializable(calls))).toEqual(["r t"]);
  });

  it("finds half a transfer in two single reads, one after the other", () => {
    const reads = [call("r", [3, 4], saw("t", "2", 4, "x")), call("s", [5, 6], saw("o", "1", 5, "y"))];
    expect(named(serializable([opening, transfer, ...reads]))).toEqual(["r s t"]);
    expect(named(linearizable([opening, unknown(transfer), ...reads]))).toEqual(["o r s t"]);
  });

  it("finds write skew: each of two transactions changes the key that the other checked", () => {
    const skew = [call("t", [2, 5], check("y", "1"), to("x", 0)), call("u", [2, 5], check("x", "1"), to("y", 0))];
    expect(linearizable([opening, ...skew])).toEqual([]);
    expect(named(serializable([opening, ...skew]))).toEqual(["t u"]);
  });

  it("finds write skew on keys that were absent", () => {
    const absent = (key: string): Part => [{ key, action: "check", ifAbsent: true }, {}];
    const t = call("t", [0, 5], absent("y"), put("1", { key: "x" }));
    expect(named(serializable([t, call("u", [0, 5], absent("x"), put("1", { key: "y" }))]))).toEqual(["t u"]);
  });
});
