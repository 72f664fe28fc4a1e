/** Members return at each other's addresses, as containers do after a reboot. Then a node may connect to itself (known disaster 35). */
import { upTarget, type Family, type Target } from "./family.js";

export interface AddressFault {
  readonly kind: "swap-addresses";
  readonly target: Target;
  /** How many of the running members exchange their addresses, at least two. */
  readonly count: number;
  readonly power: boolean;
  readonly downMs: number;
}

export const addresses: Family<AddressFault> = {
  bites: ["swap-addresses", "met-itself"],
  draw: ({ rng, target, downMs }, { nodes }) => ({
    kind: "swap-addresses",
    target,
    count: 2 + rng.below(Math.max(1, nodes - 1)),
    power: rng.chance(0.5),
    downMs: Math.min(downMs, 1_500),
  }),
  strike: (fault, stage, subject) => {
    const { world, later } = stage;
    const first = upTarget(fault, stage, subject);
    const others = world.standing.filter((name) => name !== first && world.isUp(name));
    if (first === undefined || others.length === 0) return false;
    const moving = [first, ...others.slice(0, fault.count - 1)];
    for (const name of moving) world.crash(name, fault.power ? "power" : "kill");
    world.rotateAddresses(moving);
    for (const name of moving) later(fault.downMs, () => world.start(name));
    return true;
  },
};
