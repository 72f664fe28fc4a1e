/** A partition has one assignment for each epoch (I310): requests name only the epoch, so two would count as one. */
import type { Bench, Checker } from "./checker.js";

interface Held {
  readonly text: string;
  /** The members that have had it in force, and have not lost their disks since. */
  readonly by: Set<string>;
}

export function assignments(bench: Bench): Checker {
  const { world } = bench;
  /** By partition and epoch. */
  const known = new Map<string, Held>();
  const digests = new Map<string, bigint>();

  const look = (name: string): void => {
    const table = world.node(name)?.assignments;
    if (table === undefined || table.digest === digests.get(name) || !world.standing.includes(name)) return;
    digests.set(name, table.digest);
    for (const { partition, assignment } of table.all()) {
      const { epoch, phase, from, to } = assignment;
      const text = `phase ${phase} from ${from.join("+") || "none"} to ${to.join("+")}`;
      const place = `epoch ${epoch} of partition ${partition}`;
      const held = known.get(place);
      if (held !== undefined && held.text !== text) {
        const other = world.standing.find((each) => held.by.has(each));
        bench.report(
          "one-assignment-per-epoch",
          `${place} is ${held.text} on ${other}, and ${text} on ${name}`,
          other === undefined ? "assignment-lost" : world.faults.has("lie") && "assignment-forged",
        );
      }
      if (held?.text === text) held.by.add(name);
      else known.set(place, { text, by: new Set([name]) });
    }
  };

  return {
    event: (event) => {
      if (event.kind === "flushed" || event.kind === "up") look(event.node);
      if (event.kind !== "fault" || (event.fault !== "wipe" && event.fault !== "damage-fact")) return;
      for (const { by } of known.values()) by.delete(event.node);
    },
    end: () => world.standing.forEach(look),
  };
}
