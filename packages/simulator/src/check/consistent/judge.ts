/** Judges the consistent bucket of a simulated run: after the faults it must recover, and then its whole history must be free of contradictions. */
import { decodeRecord, decodeRegister, isRegisterBody, laterOf, limits, namesOf } from "@kvorum/core";
import { lostRegisters } from "../../heal/records.js";
import { nameOf } from "../../history.js";
import type { Callers } from "../../workload/consistent/callers.js";
import { AUDIT, BANK, type Asked } from "../../workload/consistent/programs.js";
import type { World } from "../../world/world.js";
import type { Bench } from "../checker.js";
import { awaitNoStatesInFlight } from "../quiet.js";
import { contradictions } from "./all.js";
import { described, explained, type Call } from "./calls.js";
import { streamContradictions } from "./stream.js";

/** Members finish an abandoned transaction well within this time. */
const INTENTS_END_MS = 120_000;
const LOOK_MS = 250;
/** Members need some seconds to notice broken connections, and to trust clocks that were set right. */
const MANNER = { client: "judge", timeoutMs: 2_000, attempts: 16, isKeyed: true };
/** Members refuse more requests at once when they are overloaded. */
const KEYS_AT_ONCE = 3;

/** Call it when all faults are healed. Lets time pass. */
export function judgeRegisters(bench: Bench, callers: Callers): void {
  const { world } = bench;
  world.until(() => callers.isIdle, Infinity);
  const stop = (): void => callers.followers.forEach((follower) => follower.stop());
  if (callers.calls.length === 0) return stop();
  if (world.standing.every((name) => lostRegisters(bench, name) === 0)) {
    awaitNoIntents(bench);
    useEveryKey(bench, callers);
    if (callers.followers.length > 0) judgeStream(bench, callers);
  } else bench.skip("unreadable-record");
  stop();
  // A round is answered by a majority, and ends with the last vote.
  awaitNoStatesInFlight(world, MANNER.timeoutMs);
  for (const found of contradictions(callers.calls, { expiry: bench.ends, bank: BANK })) {
    bench.report(found.invariant, explained(found), found.excuse);
  }
}

/** By a clock that is most of a day wrong, the pages of a stream expire at once. */
function isStreamKept({ ends }: Bench): boolean {
  return ends.clockErrorMsMax < limits.streamRetentionMs / 4;
}

function judgeStream(bench: Bench, { calls, followers }: Callers): void {
  const { world } = bench;
  if (!isStreamKept(bench)) return bench.skip("stream-beside-wrong-clock");
  awaitNoIntents(bench);
  const sinceMs = world.nowMs;
  if (!world.until(() => followers.every(({ caughtUpAtMs }) => caughtUpAtMs > sinceMs), INTENTS_END_MS, LOOK_MS))
    return bench.report("the-stream-equals-the-changes", "after healing, a reader does not get to the stream's end");
  const changes = followers.flatMap((follower) => follower.changes);
  for (const found of streamContradictions(calls, changes)) bench.report(found.invariant, explained(found));
}

function useEveryKey(bench: Bench, callers: Callers): void {
  const keys = [...new Set(callers.calls.flatMap(({ accesses }) => accesses.map(({ key }) => key)))];
  if (BANK.accounts.every((key) => keys.includes(key))) demand(bench, callers, [AUDIT]);
  for (let at = 0; at < keys.length; at += KEYS_AT_ONCE) {
    for (const action of ["get", "put"] as const) {
      const asked = keys.slice(at, at + KEYS_AT_ONCE).map((key) => ({ key, action }));
      demand(bench, callers, asked);
    }
  }
}

/** No client touches the keys meanwhile, so the members must find the intents and outboxes by themselves. */
function awaitNoIntents(bench: Bench): void {
  const open = (): string[] => intentsOf(bench.world, isStreamKept(bench));
  if (bench.world.until(() => open().length === 0, INTENTS_END_MS, LOOK_MS)) return;
  bench.report("no-intent-remains", `after healing, these hold an intent or an outbox: ${open().join(", ")}`);
}

/** The record of an unfinished transaction has an intent too. Only each key's latest state counts, because repair may be switched off. */
export function intentsOf(world: World, withOutboxes: boolean): string[] {
  const { primitives } = world;
  const latest = new Map<string, Uint8Array>();
  for (const { key, bytes } of world.standing.flatMap((name) => world.registers(name))) {
    const body = decodeRecord(primitives, key.hash, bytes)?.body;
    if (body === undefined || !isRegisterBody(body)) continue;
    const name = nameOf(namesOf(primitives, key.id));
    latest.set(name, laterOf(body, latest.get(name) ?? body));
  }
  return [...latest].flatMap(([name, body]) => {
    const { content, outbox } = decodeRegister(primitives.text, body);
    return content.intent !== undefined || (outbox.length > 0 && withOutboxes) ? name : [];
  });
}

function demand(bench: Bench, callers: Callers, asked: readonly Asked[]): void {
  const { world, ends } = bench;
  const ended: Call[] = [];
  for (const each of asked) callers.call(each, { ...MANNER, place: callers.calls.length }, (call) => ended.push(call));
  world.until(() => ended.length === asked.length, Infinity);
  for (const call of ended.filter(({ outcome }) => outcome !== "done")) {
    bench.report("registers-recover", described(call), ends.excuseOfRefusal(call.failure));
  }
}
