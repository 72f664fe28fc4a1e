/** Members hand hints over by themselves, so this only waits for it, up to a limit. */
import type { Drive, HealStage } from "./drive.js";

const LOOK_MS = 200;
/** A coordinator stores a hint for a silent owner only after the request's deadline, which may be after the client got its answer. */
const WRITES_END_MS = 2_500;
/** Longer than the longest pause between two attempts to deliver a hint. Hints that remain after it are reported by the checkers. */
const WAIT_MS = 60_000;

export const handoff: Drive = {
  // If a coordinator dies before it stores a hint, no member knows what the owner has missed.
  makesEqual: false,
  begin: (stage, done) => {
    stage.world.after(WRITES_END_MS, () => look(stage, stage.world.nowMs + WAIT_MS, done));
  },
};

function look(stage: HealStage, untilMs: number, done: () => void): void {
  const { world } = stage;
  const owing = world.standing.some((name) => world.node(name)?.owesCopies ?? true);
  if (!owing || world.nowMs >= untilMs) return done();
  world.after(LOOK_MS, () => look(stage, untilMs, done));
}
