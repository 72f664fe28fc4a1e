/** A copy of members' disks that runs on other machines of the same network, as a staging cluster does (I1550). */
import { RunDigest } from "../digest.js";
import { Chronicle } from "./chronicle.js";
import { addressOf, Member } from "./member.js";
import type { SimulatedWorld } from "./simulated-world.js";

const hostOf = (name: string): string => `copy-of-${name}`;

export class Clone {
  readonly members: readonly Member[];
  /** Its own, because the world's checkers know members by their names. */
  readonly chronicle = new Chronicle(new RunDigest());

  /** Copies the disks of these members as they are now. The seeds of each copy are all copies, and all original members. */
  constructor(
    readonly world: SimulatedWorld,
    names: readonly string[],
  ) {
    const { network, shape } = world;
    const seeds = [...names.map(hostOf), ...world.names].map(addressOf);
    this.members = names.map((name) => {
      const { zone, disk } = world.member(name);
      const surroundings = { network, shape, chronicle: this.chronicle };
      const copy = new Member(name, zone, surroundings, world.rng(`clone/${name}`), () => seeds, hostOf(name));
      copy.disk.putBack(disk.copy());
      return copy;
    });
    this.chronicle.on((event) => {
      if (event.kind === "fatal") this.members.find(({ name }) => name === event.node)?.rest();
    });
  }

  /** Follows the first advice that a refused copy gets: makes a new cluster of all copies, and starts it. */
  separate(): void {
    for (const member of this.members) {
      member.crash("kill");
      member.beginNewCluster("staging", () => member.start());
    }
  }
}
