/** What happens to a store's nodes during the load, and in which turns. */
import { setTimeout as sleep } from "node:timers/promises";
import { withDeadline } from "../child.js";
import { slowDisk } from "./slow-disk.js";
import type { Store, Victim } from "./store.js";

/** In the order in which they happen. A node joins before one leaves, so all other events meet the cluster at its first size. */
export const EVENTS = ["none", "restart", "crash", "hang", "limp", "slow-disk", "join", "leave"] as const;
export type EventName = (typeof EVENTS)[number];

const LIMP = { stoppedMs: 500, runningMs: 100 };
/** A turn goes on for this time after its fault, because a node's return can delay requests too. */
const AFTERMATH_MS = 2_000;
/** `none` has one turn, which is this many times as long as a fault. */
const QUIET_TIMES = 2;
/** An open loop does not slow down, so a store that cannot bear the rate may never recover. */
const RECOVERY_MS = 600_000;

export interface EventOptions {
  readonly faultMs: number;
  readonly fsyncDelayMs: number;
}

/** One occurrence of an event. It counts the requests that were due from `startMs` to `endMs`, by `performance.now()`. */
export interface Turn {
  readonly event: EventName;
  readonly victim: Victim | undefined;
  readonly startMs: number;
  /** When the node worked again, or had joined or left. */
  readonly overMs: number;
  readonly endMs: number;
}

type Fault = (store: Store, node: string, options: EventOptions) => Promise<void>;

const faults: Readonly<Record<Exclude<EventName, "none" | "join">, Fault>> = {
  async restart(store, node) {
    await store.processOf(node).stop();
    await store.start(node);
  },
  async crash(store, node, { faultMs }) {
    await store.processOf(node).stop("SIGKILL");
    await sleep(faultMs);
    await store.start(node);
  },
  hang: (store, node, { faultMs }) => pause(store, node, faultMs),
  async limp(store, node, { faultMs }) {
    for (const endMs = performance.now() + faultMs; performance.now() < endMs; await sleep(LIMP.runningMs))
      await pause(store, node, LIMP.stoppedMs);
  },
  async "slow-disk"(store, node, { faultMs, fsyncDelayMs }) {
    const heal = await slowDisk(store.processOf(node), fsyncDelayMs);
    await sleep(faultMs);
    await heal();
  },
  leave: (store, node) => store.leave(node),
};

async function pause(store: Store, node: string, ms: number): Promise<void> {
  store.processOf(node).signal("SIGSTOP");
  await sleep(ms);
  store.processOf(node).signal("SIGCONT");
}

/** Yields each turn of the event when the store has recovered from it. */
export async function* turnsOf(event: EventName, store: Store, options: EventOptions): AsyncGenerator<Turn> {
  const turn = async (victim: Victim | undefined, happen?: () => Promise<void>): Promise<Turn> => {
    const stuck = (what: string): string => `${event}: if the machine is overloaded, lower --rate. ${what}`;
    const startMs = performance.now();
    if (happen) await withDeadline(happen(), options.faultMs + RECOVERY_MS, stuck("The event is not over"));
    const overMs = performance.now();
    // A short event gets the same time as the others, so that the percentiles of all stores cover equal periods.
    const countedMs = (event === "none" ? QUIET_TIMES : 1) * options.faultMs;
    const endMs = Math.max(overMs, startMs + countedMs) + AFTERMATH_MS;
    await sleep(endMs - overMs);
    await withDeadline(store.recovered(), RECOVERY_MS, stuck("The store has not recovered"));
    return { event, victim, startMs, overMs, endMs };
  };
  if (event === "none") return yield await turn(undefined);
  if (event === "join") return yield await turn(undefined, () => store.join());
  for (const earlier: Victim[] = []; ;) {
    const victim = await store.nextVictim(earlier, event === "leave");
    if (victim === undefined) return;
    earlier.push(victim);
    yield await turn(victim, () => faults[event](store, victim.node, options));
  }
}
