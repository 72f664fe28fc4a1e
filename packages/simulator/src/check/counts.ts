/** Each member's numbers of live keys and of conflicts agree with its records (I585). */
import {
  BucketNames,
  decodeRecord,
  decodeRegister,
  isRegisterBody,
  SYSTEM_BUCKET,
  valued,
  type Node,
} from "@kvorum/core";
import { EPOCH_MS } from "../world/wall-clock.js";
import type { Bench, Checker } from "./checker.js";

/** A member may still be counting. */
const COUNT_MS = 5_000;
/** A start forgets which damaged records were replaced. Their old entries count until the scrub has ended its round. */
const SCRUB_MS = 60_000;
const LOOK_MS = 250;
/** An expiry may be counted this much later. */
const LATE_MS = 2_000;

export function counts(bench: Bench): Checker {
  const { world } = bench;
  const [damaged, restarted] = [new Set<string>(), new Set<string>()];
  return {
    event: (event) => {
      if (event.kind === "fault" && event.fault === "damage") damaged.add(event.node);
      if (event.kind === "up" && damaged.has(event.node)) restarted.add(event.node);
    },
    end: () => {
      for (const name of world.standing) {
        const limitMs = restarted.has(name) ? SCRUB_MS : COUNT_MS;
        if (!world.until(() => problemOf(bench, name) === undefined, limitMs, LOOK_MS))
          bench.report("counts-equal-the-records", `${name} ${problemOf(bench, name)}`);
      }
    },
  };
}

function problemOf(bench: Bench, name: string): string | undefined {
  const { world, ends } = bench;
  const node = world.node(name);
  if (node === undefined) return undefined;
  const keys = expiriesOn(bench, node);
  const stats = node.stats();
  const marginMs = ends.apartMs + ends.clockErrorMsMax + LATE_MS;
  const unreadable = keys.filter((expiries) => expiries === undefined).length;
  for (const [figure, valuesMin] of [
    ["liveKeys", 1],
    ["conflicts", 2],
  ] as const) {
    const countAt = (nowMs: number): number =>
      keys.filter((expiries = []) => expiries.filter((atMs) => atMs > EPOCH_MS + nowMs).length >= valuesMin).length;
    const [least, most] = [countAt(world.nowMs + marginMs), countAt(world.nowMs - marginMs) + unreadable];
    if (stats[figure] < least || stats[figure] > most)
      return `counts ${stats[figure]} ${figure}, and has from ${least} to ${most}`;
  }
  return undefined;
}

/** For each key that the member owns, when its values expire; undefined if its record cannot be read. */
function expiriesOn({ world }: Bench, node: Node): (number[] | undefined)[] {
  const { primitives } = world;
  const names = new BucketNames(primitives);
  const records = world.records(node.self, (id) => names.of(id) !== SYSTEM_BUCKET);
  return records
    .filter(({ key }) => node.ownsPartition(key.partition))
    .map(({ key, bytes }) => {
      const body = decodeRecord(primitives, key.hash, bytes)?.body;
      if (body === undefined) return undefined;
      const values = isRegisterBody(body)
        ? [decodeRegister(primitives.text, body).content.value]
        : valued(node.states.decode(body));
      return values.filter((value) => value !== undefined).map(({ expiresAtMs = Infinity }) => expiresAtMs);
    });
}
