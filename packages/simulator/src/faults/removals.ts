/** Two members of a cluster with five replicas die and are removed, just after two others have missed some writes (I18). */
import type { Family, Stage } from "./family.js";

export interface RemovalsFault {
  readonly kind: "remove-two";
  /** For how long two members are down first. */
  readonly forMs: number;
  /** The time between the two removals. */
  readonly gapMs: number;
}

/** A write on three of five disks survives the loss of two. */
export const REMOVALS_REPLICAS = 5;

export const removals: Family<RemovalsFault> = {
  bites: ["remove-two"],
  draw: ({ rng, forMs }) => ({ kind: "remove-two", forMs, gapMs: rng.pick([0, 0, 20, 500]) }),
  strike: ({ forMs, gapMs }, stage) => {
    const { world, atlas } = stage;
    if (!atlas.mayWipeTwo()) return false;
    const names = world.rng(`remove-two/${world.nowMs}`).shuffle([...world.standing]);
    // A partition would not do: it delivers what it has held back.
    const absent = names.slice(0, 2).filter((name) => world.isUp(name));
    for (const name of absent) world.crash(name, "kill");
    stage.later(forMs, () => {
      removeTwo(stage, names.slice(2, 4), gapMs);
      for (const name of absent) world.start(name);
    });
    return true;
  },
};

function removeTwo({ world, atlas }: Stage, dying: readonly string[], gapMs: number): void {
  const by = world.standing.find((name) => world.isUp(name) && !dying.includes(name));
  if (by === undefined || !dying.every((name) => world.isUp(name)) || !atlas.mayWipeTwo()) return;
  for (const name of dying) {
    world.crash(name, "power");
    world.wipe(name);
    atlas.wiped(name);
  }
  for (const [at, name] of dying.entries()) world.after(at * gapMs, () => world.remove(name, by));
  world.chronicle.bit("remove-two");
}
