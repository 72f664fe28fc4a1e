/** Two clients update one counter, and its first owner hangs between their reads and their writes. */
import type { RunSummary } from "../run/result.js";
import { callerAt, clientOver, type Caller } from "./callers.js";
import { Stage, type SlowOptions } from "./stage.js";
import { WatchedCounter } from "./watched-counter.js";

/** Longer than a call's timeout, so that no update can wait for the end. */
const HANG_MS = 6_000;
/** Long enough for the others to pass the owner over, and short enough for its request to be still valid. */
const STALL_MS = 1_500;
const READS: readonly string[] = ["digest", "digests"];
/** Until the owner is no longer found slow, and has its documents again. */
const REST_MS = 14_000;
/**
 * When the owner hangs:
 * - `before the updates`: the clients have read with `get`, and their updates read again.
 * - `while the functions wait`: both updates have read, and their functions wait for each other.
 * - `in a function`: the first update has read, and its function returns at once.
 */
const MOMENTS = ["before the updates", "while the functions wait", "in a function"] as const;

export function runHang(seed: number, options: SlowOptions): Promise<RunSummary> {
  const stage = new Stage(seed, options);
  return stage.play(async () => {
    for (const entrance of ["tcp", "urls"] as const) {
      const sellers = await Promise.all([1, 2].map((n) => clientOver(stage.world, entrance, `${entrance}${n}`)));
      for (const moment of MOMENTS) await race(stage, sellers, moment);
      await stall(stage, sellers[0] as Caller);
    }
  });
}

async function race(stage: Stage, sellers: readonly Caller[], moment: (typeof MOMENTS)[number]): Promise<void> {
  const counter = new WatchedCounter(stage, `${sellers[0]?.entrance} ${moment}`);
  for (const seller of sellers) await counter.increment(seller);
  await stage.sleep(stage.rng.fork(counter.key).float() * 1_500);
  const hang = (): undefined => {
    stage.world.pause(counter.owners[0] as string, HANG_MS);
  };
  const waiting: (() => void)[] = [];
  const meet = (): Promise<void> =>
    new Promise((resolve) => {
      if (waiting.push(resolve) === sellers.length) hang();
      if (waiting.length >= sellers.length) for (const goOn of waiting) goOn();
    });
  if (moment === "before the updates") hang();
  const afterRead = { "before the updates": undefined, "while the functions wait": meet, "in a function": hang }[
    moment
  ];
  await Promise.all(sellers.map((seller) => counter.increment(seller, afterRead)));
  await stage.sleep(HANG_MS + REST_MS);
  await counter.checkEnd(sellers[0] as Caller);
}

/** The owner stalls when it has asked the others for their states, before it writes an update (I1721). */
async function stall(stage: Stage, second: Caller): Promise<void> {
  const counter = new WatchedCounter(stage, `${second.entrance} stall`);
  const owner = counter.owners[0] as string;
  // This caller knows only the owner, so it does not repeat its write elsewhere.
  const first = callerAt(stage.world, owner);
  await counter.increment(first);
  let onRead: (() => void) | undefined;
  stage.wire.on(({ from, message }) => (from === owner && READS.includes(message.kind) ? onRead?.() : undefined));
  let overtaking: Promise<void> | undefined;
  const stallAtNextRead = async (): Promise<void> => {
    // A function that has waited makes the owner read again before its write.
    await stage.sleep(1);
    onRead ??= () => {
      onRead = () => {};
      stage.world.pause(owner, STALL_MS);
      overtaking = counter.increment(second).then(() => counter.increment(second));
    };
  };
  await counter.increment(first, stallAtNextRead);
  await overtaking;
  await stage.sleep(STALL_MS + REST_MS);
  await counter.checkEnd(first);
}
