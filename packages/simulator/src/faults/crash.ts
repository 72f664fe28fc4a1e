/** A process is killed or stopped cleanly, and started again later. In large worlds some stay away much longer. */
import { upTarget, type Family, type Target } from "./family.js";

export type CrashFault =
  | { readonly kind: "kill" | "stop"; readonly target: Target; readonly downMs: number }
  /** The member is not started again before the others have made progress without it. */
  | { readonly kind: "absence"; readonly target: Target; readonly power: boolean };

export const crash: Family<CrashFault> = {
  bites: ["kill", "stop"],
  draw: ({ rng, target, downMs }) => ({ kind: rng.pick(["kill", "kill", "stop"] as const), target, downMs }),
  strike: (fault, stage, subject) => {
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
