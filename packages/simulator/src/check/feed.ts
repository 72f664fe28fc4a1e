/**
 * The events of a watcher (I425, I426). Each write that began after its last `ready` or `reset`, and that a majority has
 * acknowledged, was followed by a change of its key. And the last change of each key is what a read shows at the end.
 */
import { limits, live, type GetCommand, type Got } from "@kvorum/core";
import type { Excuse, Report, Skip } from "../excuses.js";
import type { Company } from "../workload/company.js";
import { tagOf } from "../workload/values.js";
import type { Watcher } from "../workload/watcher.js";
import { healerNames, type Healers } from "../world/healers.js";
import { REGISTERS } from "../world/world.js";
import { describe, isByMajority } from "./checker.js";
import type { Call } from "./consistent/calls.js";

export interface FeedStage {
  readonly all: Company;
  /** The calls of the consistent bucket. */
  readonly calls: readonly Call[];
  readonly healers: Healers;
  readonly report: Report;
  readonly skip: (why: Skip) => void;
}

/** What is wrong with a key. */
interface Problem {
  readonly what: string;
  readonly excuse: Excuse;
}

const CATCH_UP_MS = 30_000;
const ANSWER_MS = 2_000;
/** A value may expire, or a repair arrive, between the last page and the read. So a difference must last. */
const ATTEMPTS = 4;
/** If the network has lost a question for a member's changes, it is asked again only when its time is over. */
const ASKED_AGAIN_MS = limits.watchWaitMs + limits.requestTimeoutMs;

/** Call it when all faults are healed and the healers have ended. Lets time pass, and leaves the watcher away. */
export function judgeFeed(stage: FeedStage, watcher: Watcher): void {
  const { world, taken } = stage.all;
  watcher.pauseMs = () => 0;
  watcher.resume();
  const problems = new Map<string, Problem | "unreadable">();
  let wrong: readonly string[] | undefined;
  const askedAgainAtMs = world.nowMs + ASKED_AGAIN_MS;
  for (let attempt = 0; (attempt < ATTEMPTS || world.nowMs < askedAgainAtMs) && wrong?.length !== 0; attempt++) {
    const fromMs = world.nowMs;
    if (!world.until(() => watcher.quietSinceMs >= fromMs, CATCH_UP_MS)) {
      stage.report("a-watcher-catches-up", `${watcher.name} gets no empty page, though all is healed`);
      break;
    }
    for (const key of wrong ?? []) problems.delete(key);
    for (const [key, problem] of problemsOf(stage, watcher, wrong)) problems.set(key, problem);
    wrong = [...problems].flatMap(([key, problem]) => (problem === "unreadable" || problem.excuse ? [] : key));
  }
  watcher.leave();
  world.until(() => watcher.isIdle, CATCH_UP_MS);
  if (watcher.seen.size > 0) taken.mark("a watcher's changes were judged");
  if (!mustEqualReads(stage, watcher.scope.bucket)) stage.skip("watcher-without-repair");
  const since = `${watcher.name}, ready since ${watcher.sinceMs.toFixed(1)} ms`;
  for (const [key, problem] of problems) {
    if (problem === "unreadable") stage.skip("unreadable-record");
    else
      stage.report(
        "a-watcher-misses-nothing",
        `${since}, on ${watcher.scope.bucket}/${key}: ${problem.what}`,
        problem.excuse,
      );
  }
}

/** Without all healers, a member may keep a write that the watcher was shown and that reads of the owners are not. */
export function mustEqualReads({ healers }: FeedStage, bucket: string): boolean {
  return bucket === REGISTERS || healerNames.every((name) => healers[name]);
}

/** By key. `before`: only these keys are read again. */
function problemsOf(
  stage: FeedStage,
  watcher: Watcher,
  before: readonly string[] | undefined,
): Map<string, Problem | "unreadable"> {
  const problems = new Map<string, Problem | "unreadable">(unreported(stage, watcher));
  if (!mustEqualReads(stage, watcher.scope.bucket)) return problems;
  for (const key of [...watcher.seen.keys()]) {
    if (before?.includes(key) === false) continue;
    const read = readAtEnd(stage, watcher.scope.bucket, key);
    const seen = watcher.seen.get(key);
    const problem = read === undefined ? "unreadable" : seen && differenceOf(stage, seen, read);
    if (problem !== undefined) problems.set(key, problem);
  }
  return problems;
}

/** For each key that has had no change, one write that demands it. */
function unreported({ all, calls }: FeedStage, watcher: Watcher): [string, Problem][] {
  const { bucket } = watcher.scope;
  const owed = new Map<string, Problem>();
  const owe = (key: string, write: string, excuse: Excuse = false): void => {
    if (owed.get(key)?.excuse !== false) owed.set(key, { what: `no change after ${write}`, excuse });
  };
  for (const each of all.record.operations) {
    const hasWritten = each.outcome === "done" && (each.kind === "put" || Boolean(each.version?.dot));
    if (each.bucket === bucket && hasWritten && each.startMs > watcher.sinceMs)
      owe(each.key, describe(each), !isByMajority(each) && "weak-write-unwatched");
  }
  for (const { name, accesses, outcome, startMs, isRepeat } of bucket === REGISTERS ? calls : []) {
    if (outcome !== "done" || isRepeat === true || startMs <= watcher.sinceMs) continue;
    for (const { key, action } of accesses) if (action === "put" || action === "increment") owe(key, name);
  }
  return [...owed].filter(([key]) => watcher.covers(key) && !watcher.seen.has(key));
}

/** Undefined if an owner cannot tell, as when its record is damaged for good. */
export function readAtEnd({ all }: FeedStage, bucket: string, key: string): Got | undefined {
  const { world } = all;
  const r = bucket === REGISTERS ? undefined : "all";
  const command: GetCommand = { kind: "get", id: world.keyOf(bucket, key).id, r, sloppy: false, local: false, hops: 0 };
  let read: Got | undefined | null = null;
  world.request(
    "reader",
    all.nodeAt(0) ?? "",
    command,
    ANSWER_MS,
    (reply) => (read = reply?.kind === "got" ? reply : undefined),
  );
  world.until(() => read !== null, 2 * ANSWER_MS);
  return read ?? undefined;
}

export function differenceOf({ all }: FeedStage, seen: Got, read: Got): Problem | undefined {
  const [shown, there] = [seen, read].map(({ body, version }) =>
    live(all.lens.state(body), 0).map(({ value, expiresAtMs }) => ({
      name: version ?? tagOf(all.world.primitives, value),
      expires: expiresAtMs !== undefined,
    })),
  ) as [Shown[], Shown[]];
  const isIn = (values: readonly Shown[], { name }: Shown): boolean => values.some((each) => each.name === name);
  const missing = there.filter((each) => !isIn(shown, each));
  const hasSurplus = shown.some((each) => !isIn(there, each));
  if (!hasSurplus && missing.length === 0) return undefined;
  const text = (values: readonly Shown[]): string => values.map(({ name }) => name).join(", ") || "nothing";
  return {
    what: `the last change has ${text(shown)}, and a read ${text(there)}`,
    excuse: !hasSurplus && missing.every(({ expires }) => expires) && "expiry-watched-early",
  };
}

interface Shown {
  readonly name: string | undefined;
  readonly expires: boolean;
}
