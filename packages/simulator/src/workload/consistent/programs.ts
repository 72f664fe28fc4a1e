/** What clients of a consistent bucket do. A program yields one request after the other, and gets each one's call back when that has ended. */
import type { Rng } from "@kvorum/core";
import type { Bank } from "../../check/consistent/bank.js";
import type { Access, Call } from "../../check/consistent/calls.js";

/** One access is an ordinary request, and a list is a transaction. */
export type Asked = Access | readonly Access[];
export type Program = Generator<Asked, void, Call>;

export interface Contention {
  readonly clients: number;
  /** How many programs each client runs. */
  readonly programs: number;
  /** Of the programs, how many consist of transactions. */
  readonly transactionShare: number;
  /** Of the programs that read and then commit, how many reserve their keys in between. */
  readonly reservingShare?: number;
}

export const ACCOUNTS = ["account-0", "account-1", "account-2", "account-3"] as const;
const OPENING_AMOUNT = 100;
export const BANK: Bank = { accounts: ACCOUNTS, sum: ACCOUNTS.length * OPENING_AMOUNT };
export const OPENING = ACCOUNTS.map((key): Access => ({ key, action: "put", amount: OPENING_AMOUNT, ifAbsent: true }));
export const AUDIT = ACCOUNTS.map((key): Access => ({ key, action: "get" }));

const HOT_KEYS = ["hot-0", "hot-1"];
const ON_CALL = ["on-call-0", "on-call-1"];
const NAMES = 6;
const BRIEF_KEYS = 24;

/** The version that a call has read or written, of its first key unless `at` names another access. */
export function versionOf(call: Call, at = 0): string | undefined {
  return call.told[at]?.version;
}

/** The condition that the key is still as the call has found it. */
function unchanged(call: Call, at = 0): Pick<Access, "ifVersion" | "ifAbsent"> {
  const ifVersion = versionOf(call, at);
  return ifVersion === undefined ? { ifAbsent: true } : { ifVersion };
}

/** Any request, on a key that all clients use. */
function* contend(rng: Rng): Program {
  const key = rng.pick(HOT_KEYS);
  const action = rng.pick(["get", "get", "put", "put", "put", "delete", "increment"] as const);
  if (action === "get" || rng.chance(0.5)) return void (yield { key, action });
  const condition = unchanged(yield { key, action: "get" });
  yield { key, action: condition.ifAbsent === true ? "put" : action, ...condition };
}

/** A name is seldom written again, so a lost write stays visible. */
function* claim(rng: Rng): Program {
  const key = `name-${rng.below(NAMES)}`;
  const claimed = yield { key, action: "put", ifAbsent: true };
  const ifVersion = versionOf(claimed);
  if (ifVersion === undefined) yield { key, action: "get" };
  else if (rng.chance(0.3)) yield { key, action: "delete", ifVersion };
}

function* count(rng: Rng): Program {
  yield { key: "counter", action: rng.pick(["increment", "increment", "get"] as const) };
}

function* lease(rng: Rng): Program {
  yield rng.chance(0.5)
    ? { key: "lease", action: "get" }
    : { key: "lease", action: "put", ifAbsent: true, ttlSeconds: 1 };
}

/** Leaves tombstones and expired values on keys that few others use, so that they are reaped, and comes back to such keys. */
function* visit(rng: Rng): Program {
  const key = `brief-${rng.below(BRIEF_KEYS)}`;
  if (rng.chance(0.25)) return void (yield { key, action: "get" });
  if (rng.chance(0.25)) return void (yield { key, action: "put", ifAbsent: true, ttlSeconds: 1 });
  yield { key, action: "put", ifAbsent: true };
  if (rng.chance(0.8)) yield { key, action: "delete" };
}

export function* transfer(rng: Rng): Program {
  const keys = rng.shuffle([...ACCOUNTS]).slice(0, 2);
  const read = yield keys.map((key) => ({ key, action: "get" }));
  if (read.outcome !== "done") return;
  if (versionOf(read) === undefined) return void (yield OPENING);
  const moved = 1 + rng.below(9);
  yield keys.map((key, at) => {
    const amount = (read.told[at]?.value?.amount ?? 0) + (at === 0 ? -moved : moved);
    return { key, action: "put", amount, ...unchanged(read, at) };
  });
}

export function* audit(rng: Rng): Program {
  if (rng.chance(0.6)) yield AUDIT;
  else for (const key of rng.shuffle([...ACCOUNTS]).slice(0, 2)) yield { key, action: "get" };
}

/** Changes one of two keys, provided that the other is unchanged. Two of these at once invite write skew. */
export function* relieve(rng: Rng): Program {
  const keys = rng.shuffle([...ON_CALL]);
  const read = yield keys.map((key) => ({ key, action: "get" }));
  if (read.outcome !== "done") return;
  yield keys.map((key, at) => ({ key, action: at === 0 ? "put" : "check", ...unchanged(read, at) }));
}

/** A transaction without conditions, on the keys of single requests. */
function* overwrite(rng: Rng): Program {
  yield HOT_KEYS.map((key) => ({ key, action: rng.pick(["put", "put", "delete", "get"] as const) }));
}

const singles = [contend, contend, contend, claim, count, count, lease];
const transactions = [transfer, transfer, transfer, audit, audit, relieve, overwrite];

/** `meetsReaping`: whether the run lasts long enough for registers to be reaped. */
export function drawProgram(
  rng: Rng,
  contention: Contention,
  meetsReaping: boolean,
): { readonly program: Program; readonly reserves: boolean } {
  const { transactionShare, reservingShare } = contention;
  if (meetsReaping && rng.chance(0.6)) return { program: visit(rng), reserves: false };
  const begin = rng.pick(rng.chance(transactionShare) ? transactions : singles);
  const mayReserve = reservingShare !== undefined && (begin === transfer || begin === relieve);
  return { program: begin(rng), reserves: mayReserve && rng.chance(reservingShare) };
}
