/** The faults that only linked sites have: those of a line, and those after which an operator must act. */
import type { Rng } from "@kvorum/core";
import { backUp, goBack, type Backup } from "./backups.js";
import type { LinkedConfig } from "./config.js";
import { answerOf, sleep, type Routine } from "../workload/routines.js";
import type { Line } from "./line.js";
import type { LinkOperator } from "./link-operator.js";
import type { Site } from "./site.js";

export const lineFaults = ["line-cut", "line-slow", "line-stalled", "line-end-died"] as const;

/** Strikes just after a message of a random kind was sent. */
export function* disturb(line: Line, rng: Rng, isActive: () => boolean): Routine {
  const moment = rng.pick(["offer", "wanted", "states", "states", "stored", "checkpoint", "saved", "resume"]);
  const [site, member] = yield* answerOf<[Site, string]>((done) => {
    line.listeners.add(function hear({ kind }, from, by) {
      if (kind === moment && line.listeners.delete(hear)) done([from, by]);
    });
  });
  if (!isActive()) return;
  const fault = rng.pick(lineFaults);
  const forMs = 200 + rng.float() ** 2 * 12_000;
  site.chronicle.fault(fault, line.name, `${Math.round(forMs)} ms`);
  site.chronicle.bit(fault);
  switch (fault) {
    case "line-cut":
      return void site.after(forMs, line.cut([line.caller, line.host].filter(() => rng.chance(0.8))));
    case "line-slow":
      line.slowness = 10;
      return void site.after(forMs, () => (line.slowness = 1));
    case "line-stalled":
      line.stalled.add(site);
      return void site.after(forMs, () => line.stalled.delete(site));
    case "line-end-died":
      site.crash(member, rng.pick(["kill", "kill", "power"] as const));
      return void site.after(forMs / 3, () => site.start(member));
  }
}

export interface TroubleStage {
  readonly operator: LinkOperator;
  readonly config: LinkedConfig;
  /** Begins work that must end before the run is judged. */
  readonly begin: (routine: Routine) => void;
  readonly startClients: (site: Site) => void;
}

/** All links must have caught up once. */
export function* trouble({ operator, config, begin, startClients }: TroubleStage, rng: Rng): Routine {
  const { world } = operator;
  const site = world.sites[config.troubled] as Site;
  const lines = world.linesOf(site);
  const forMs = rng.pick([300, 3_000, 8_000]);
  yield* sleep(rng.float() * 4_000);
  switch (config.trouble) {
    case "none":
      return;
    case "resync":
      return yield* operator.resync(rng.pick(lines), site);
    case "remade":
      return yield* operator.remake(rng.pick(lines), site, sleep(forMs));
    case "clock": {
      const byMs = rng.pick([-7_200_000, -90_000, 90_000, 7_200_000]);
      for (const member of site.standing) site.skew(member, byMs);
      yield* sleep(forMs);
      return site.standing.forEach((member) => site.setRight(member));
    }
    case "restore":
    case "rollback":
    case "twin": {
      const backup = yield* backUp(site, rng.chance(0.3));
      yield* sleep(forMs);
      const how = config.trouble === "rollback" ? "rollback" : "restore";
      yield* goBack(world, site, backup, how);
      for (const line of lines) begin(operator.mend(line, site, how === "restore"));
      if (config.trouble !== "twin") return;
      const twin = yield* restoreTwin(operator, site, backup);
      startClients(twin);
      const line = world.addLine(twin, site, config.delayMs);
      line.narrowing = lines.find(({ caller }) => caller === site)?.narrowing ?? line.narrowing;
      yield* operator.linkByMerge(line);
    }
  }
}

/** A further site from the backup of `site`, without its links. */
export function* restoreTwin(operator: LinkOperator, site: Site, backup: Backup): Routine<Site> {
  const { world } = operator;
  const twin = world.addSite("twin", site.shape);
  twin.chronicle.bit("twin");
  yield* goBack(world, twin, backup, "restore");
  for (const { caller, host } of world.linesOf(site)) yield* operator.remove(twin, caller === site ? host : caller);
  return twin;
}
