/** For a run that does not come to rest: what each member's background jobs wait for. */
import type { JobView } from "@kvorum/core";
import type { SimulatedWorld } from "./simulated-world.js";

/** One line for each job, each after a line break. `site`: goes before the members' names. */
export function waitingJobs(world: Pick<SimulatedWorld, "standing" | "node">, site = ""): string {
  const lines = world.standing.flatMap((name) => {
    const { now = 0, jobs = [] } = world.node(name)?.ownJobs() ?? {};
    return jobs.map((job) => `\n    ${site}${name} ${lineOf(job, now)}`);
  });
  return lines.join("");
}

function lineOf({ name, waitsFor, since, lastFailure }: JobView, nowMs: number): string {
  const ago = (atMs: number): string => `${((nowMs - atMs) / 1_000).toFixed(1)} s`;
  const wait = since === null ? "idle" : `has waited ${ago(since)} for ${waitsFor}`;
  return `${name}: ${wait}${lastFailure === null ? "" : `; failed ${ago(lastFailure.at)} ago: ${lastFailure.reason}`}`;
}
