/** A member never returns to an earlier ring, and at the end all members have the same one (Dynamo, section 4.8.2). */
import type { Bench, Checker } from "./checker.js";

export function rings(bench: Bench): Checker {
  const { world } = bench;
  /** By member, all its ring versions, oldest first. */
  const had = new Map<string, string[]>();
  /** By member, how many of them it had when one of its facts was last damaged. */
  const doubted = new Map<string, number>();
  return {
    event: (event) => {
      if (event.kind === "fault" && event.fault === "wipe") for (const each of [had, doubted]) each.delete(event.node);
      if (event.kind === "fault" && event.fault === "damage-fact")
        doubted.set(event.node, had.get(event.node)?.length ?? 0);
      if (event.kind !== "ring") return;
      const versions = had.getOrInsert(event.node, []);
      const at = versions.lastIndexOf(event.version);
      if (at >= 0 && at < versions.length - 1) {
        const what = `${event.node} is back at ${event.version} after ${versions.at(-1)}`;
        bench.report("rings-never-go-backwards", what, at < (doubted.get(event.node) ?? 0) && "ring-fact-damaged");
      }
      versions.push(event.version);
    },
    end: () => {
      const versions = new Map(world.standing.map((name) => [name, world.node(name)?.ring.version ?? "none"]));
      if (new Set(versions.values()).size > 1) {
        bench.report("rings-converge", [...versions].map(([name, version]) => `${name}: ${version}`).join(", "));
      }
    },
  };
}
