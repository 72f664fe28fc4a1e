/** Each member's numbers of live keys and of conflicts agree with its records (I585). */
import {
  BucketNames,
  decodeRecord,
  decodeRegister,
  isRegisterBody,
  racedAmong,
  SYSTEM_BUCKET,
  valued,
  versionsOf,
  withSharedExpiry,
  type Node,
} from "@kvorum/core";
import type { Excuse } from "../excuses.js";
import { EPOCH_MS } from "../world/wall-clock.js";
import type { Bench, Checker } from "./checker.js";

const INVARIANT = "counts-equal-the-records";
/** A member may still be counting. */
const COUNT_MS = 5_000;
/** A start forgets which damaged records were replaced. Their old entries count until the scrub has ended its round. */
const SCRUB_MS = 60_000;
const LOOK_MS = 250;
/** An expiry may be counted this much later. */
const LATE_MS = 2_000;
/** Each with the least number of values that a key needs to count. Beside a delete that has raced it, one is a conflict. */
const FIGURES = [
  ["liveKeys", 1],
  ["conflicts", 2],
] as const;

interface Counted {
  /** When the key's values expire. */
  readonly expiries: readonly number[];
  readonly hasRacedDelete: boolean;
  /** Reads then show one version, so the key is no conflict (I1758). */
  readonly keepsLastWrite: boolean;
}

export function counts(bench: Bench): Checker {
  const { world } = bench;
  const damaged = new Set<string>();
  const restarted = new Set<string>();
  return {
    event: (event) => {
      if (event.kind === "fault" && event.fault === "damage") damaged.add(event.node);
      if (event.kind === "up" && damaged.has(event.node)) restarted.add(event.node);
    },
    end: () => {
      for (const name of world.standing) {
        const sinceMs = world.nowMs;
        const limitMs = restarted.has(name) ? SCRUB_MS : COUNT_MS;
        world.until(() => problemsOf(bench, name).every(({ excuse }) => excuse !== false), limitMs, LOOK_MS);
        for (const { what, excuse } of problemsOf(bench, name)) bench.report(INVARIANT, `${name} ${what}`, excuse);
        if (restarted.has(name) && world.nowMs - sinceMs > COUNT_MS)
          bench.report(INVARIANT, `${name} counts wrongly until its scrub ends`, "entries-of-damaged-record");
      }
    },
  };
}

interface Problem {
  readonly what: string;
  readonly excuse: Excuse;
}

function problemsOf(bench: Bench, name: string): Problem[] {
  const { world, ends } = bench;
  const node = world.node(name);
  if (node === undefined) return [];
  const keys = keysOn(bench, node);
  const stats = node.stats();
  const unreadable = keys.filter((key) => key === undefined).length;
  const boundMs = ends.apartMs + LATE_MS;
  return FIGURES.flatMap(([figure, valuesMin]) => {
    const countAt = (nowMs: number): number =>
      keys.filter((key) => {
        const values = key?.expiries.filter((atMs) => atMs > EPOCH_MS + nowMs).length ?? 0;
        if (figure === "conflicts" && key?.keepsLastWrite === true) return false;
        return values >= (key?.hasRacedDelete === true ? 1 : valuesMin);
      }).length;
    const fits = (marginMs: number, more = 0): boolean =>
      countAt(world.nowMs + marginMs) <= stats[figure] && stats[figure] <= countAt(world.nowMs - marginMs) + more;
    if (fits(0)) return [];
    const excuse: Excuse =
      (fits(boundMs) && "expiry-within-bound") ||
      (fits(boundMs, unreadable) && "entries-of-damaged-record") ||
      (fits(boundMs + ends.clockErrorMsMax, unreadable) && "count-by-wrong-clock");
    return { what: `counts ${stats[figure]} ${figure}, and has ${countAt(world.nowMs)}`, excuse };
  });
}

/** For each key that the member owns; undefined if its record cannot be read. */
function keysOn({ world }: Bench, node: Node): (Counted | undefined)[] {
  const { primitives } = world;
  const names = new BucketNames(primitives);
  const records = world.records(node.self, (id) => names.of(id) !== SYSTEM_BUCKET);
  return records
    .filter(({ key }) => node.ownsPartition(key.partition))
    .map(({ key, bytes }) => {
      const body = decodeRecord(primitives, key.hash, bytes)?.body;
      if (body === undefined) return undefined;
      const state = isRegisterBody(body) ? undefined : node.states.decode(body);
      const values = state ? withSharedExpiry(valued(state)) : [decodeRegister(primitives.text, body).content.value];
      return {
        expiries: values.filter((value) => value !== undefined).map(({ expiresAtMs = Infinity }) => expiresAtMs),
        hasRacedDelete: state !== undefined && racedAmong(versionsOf(state)).length > 0,
        keepsLastWrite: node.bucketConfig(names.of(key.id)).conflicts === "lww",
      };
    });
}
