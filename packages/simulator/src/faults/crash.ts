/** A process is killed or stopped cleanly, and started again later. In large worlds some stay away much longer. */
import { upTarget, type Family, type Stage, type Target } from "./family.js";

export type CrashFault =
  | { readonly kind: "kill" | "stop"; readonly target: Target; readonly downMs: number }
  /** All members: stopped and started one by one, or killed at once. */
  | { readonly kind: "restart-all"; readonly isRolling: boolean; readonly pauseMs: number }
  /** The member is not started again before the others have made progress without it. */
  | { readonly kind: "absence"; readonly target: Target; readonly power: boolean };

export const crash: Family<CrashFault> = {
  bites: ["kill", "stop"],
  draw: ({ rng, target, downMs }) => ({ kind: rng.pick(["kill", "kill", "stop"] as const), target, downMs }),
  strike: (fault, stage, subject) => {
    if (fault.kind === "restart-all") {
      (fault.isRolling ? roll : killAll)(stage, stage.world.standing, fault.pauseMs);
      return true;
    }
    const name = upTarget(fault, stage, subject);
    if (name === undefined) return false;
    if (fault.kind === "absence") {
      stage.world.crash(name, fault.power ? "power" : "kill");
      stage.world.roster.absent.add(name);
      stage.world.chronicle.bit("absence");
      return true;
    }
    if (fault.kind === "stop") stage.world.stop(name);
    else stage.world.crash(name, "kill");
    stage.later(fault.downMs, () => stage.world.start(name));
    return true;
  },
};

function roll(stage: Stage, [name, ...rest]: readonly string[], pauseMs: number): void {
  const { world, later } = stage;
  if (name === undefined) return world.chronicle.bit("rolling-restart");
  const node = world.node(name);
  // Another fault restarts it.
  if (node === undefined) return roll(stage, rest, pauseMs);
  world.stop(name);
  const startAgain = (): void => {
    if (world.node(name) === node) return later(pauseMs, startAgain);
    world.start(name);
    later(pauseMs, () => roll(stage, rest, pauseMs));
  };
  later(pauseMs, startAgain);
}

function killAll({ world, later }: Stage, names: readonly string[], pauseMs: number): void {
  for (const name of names.filter((each) => world.isUp(each))) {
    world.crash(name, "kill");
    later(pauseMs, () => world.start(name));
  }
  world.chronicle.bit("all-killed");
}
