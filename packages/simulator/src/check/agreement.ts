/** When no more members start or die, all that run come to agree on who is up, and they are right (Dynamo, section 4.8.3). */
import type { World } from "../world/world.js";
import type { Bench, Checker } from "./checker.js";

/** Twice the silence after which a member counts as down, at the slowest gossip of any world. */
const AGREE_MS = 30_000;
const LOOK_MS = 100;

export function agreement(bench: Bench): Checker {
  return { end: () => demandAgreement(bench) };
}

/** Lets time pass until all agree. Network and disks must work. */
export function demandAgreement({ world, report }: Pick<Bench, "world" | "report">): void {
  if (world.until(() => firstMistake(world) === undefined, AGREE_MS, LOOK_MS)) return;
  report("members-agree-on-who-is-up", firstMistake(world) ?? "");
}

function firstMistake(world: World): string | undefined {
  const { standing } = world;
  for (const by of standing) {
    const membership = world.node(by)?.membership;
    if (membership === undefined) continue;
    for (const name of standing) {
      const seems = membership.seemsOf(name);
      const is = world.isUp(name) ? "up" : "down";
      if (seems !== is) return `${name} is ${is}, but seems ${seems} to ${by}: ${membership.health(name).why}`;
    }
  }
  return undefined;
}
