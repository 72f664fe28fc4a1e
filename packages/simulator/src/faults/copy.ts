/** An operator puts an old copy of a member's folder back in its place (known disaster 3): one of a stopped member, or a snapshot of a running one. */
import type { Family, Stage, Target } from "./family.js";
import { upTarget } from "./family.js";

export interface CopyFault {
  readonly kind: "old-copy" | "snapshot";
  readonly target: Target;
  /** How long the member is down while its folder is copied, unless it is a snapshot, and how much later the copy is put back. */
  readonly downMs: number;
  readonly afterMs: number;
}

const LOOK_AGAIN_MS = 300;
const LOOKS_MAX = 20;

export const copy: Family<CopyFault> = {
  bites: ["old-copy", "snapshot"],
  draw: ({ rng, target, downMs }) => ({
    kind: rng.fork("kind").pick(["old-copy", "snapshot"] as const),
    target,
    downMs: Math.min(downMs, 800),
    afterMs: 100 + rng.float() * 2_500,
  }),
  strike: (fault, stage, subject) => {
    const { world, atlas } = stage;
    const name = upTarget(fault, stage, subject);
    if (name === undefined || !atlas.mayWipe(name) || world.isLeaving(name)) return false;
    if (fault.kind === "old-copy") {
      world.crash(name, "power");
      stage.later(fault.downMs, () => world.start(name));
    }
    world.takeCopy(name);
    stage.later(fault.downMs + fault.afterMs, () => putBack(stage, name, LOOKS_MAX));
    return true;
  },
};

/**
 * Waits until the atlas allows the loss and the other members know of a later start or tick. Otherwise no member could tell that the copy is old (decision
 * 25).
 */
function putBack(stage: Stage, name: string, looks: number): void {
  const { world, atlas, later } = stage;
  if (looks === 0 || !world.standing.includes(name) || world.isLeaving(name)) return;
  if (!world.isUp(name) || !atlas.mayWipe(name) || !world.isCopyKnownAsOld(name)) {
    return later(LOOK_AGAIN_MS, () => putBack(stage, name, looks - 1));
  }
  world.crash(name, "power");
  if (!world.putBack(name)) return world.start(name);
  atlas.wiped(name);
  world.start(name);
}
