/** What a seed draws for a world of linked sites. */
import { isWithin, Rng, WIDE, type Narrowing } from "@kvorum/core";
import type { FaultFamily } from "../faults/all.js";
import { drawConfig, type RunConfig } from "../run/config.js";
import { allHealers } from "../world/healers.js";
import { PREFIXES, type LinkedBucket } from "./buckets.js";

/** For each site after the first, the one that it calls. In a triangle, the first site calls the last one later. */
const layouts = { pair: [0], chain: [0, 1], star: [0, 0, 0], triangle: [0, 1] } as const;
const troubles = ["none", "none", "none", "resync", "restore", "rollback", "twin", "remade", "clock"] as const;

export interface SiteConfig extends RunConfig {
  readonly calls: number | undefined;
  /** Before its link, it has no buckets, empty ones, or keys. */
  readonly begins: "bare" | "empty" | "used";
  /** That of the link by which it calls. */
  readonly narrowing: Narrowing;
}

export interface LinkedConfig {
  readonly layout: keyof typeof layouts;
  readonly sites: readonly SiteConfig[];
  readonly buckets: readonly LinkedBucket[];
  readonly activeMs: number;
  readonly keepDeletesMs: number;
  readonly delayMs: number;
  /** Of each direction of each line, also after the faults have ended; null for no limit. */
  readonly bytesPerMs: number | null;
  /** What happens once, to the first or the second site. */
  readonly trouble: (typeof troubles)[number];
  readonly troubled: number;
  /** The run goes on until values with a short TTL must be reaped. */
  readonly awaitsExpiry: boolean;
}

/** The steps of all clients together. */
export const STEPS = 180;
const ACTIVE_MS = 16_000;
const PASSING: readonly FaultFamily[] = ["crash", "power", "pause", "partition", "network", "disk", "order", "clock"];
/** They change which folders a site has, so a site that goes back to a backup is spared them. */
const LASTING: readonly FaultFamily[] = ["ring", "loss", "copy"];

export function drawLinkedConfig(seed: number): LinkedConfig {
  const rng = new Rng(seed).fork("config");
  const layout = rng.pick(["pair", "pair", "pair", "pair", "chain", "chain", "star", "triangle"] as const);
  const trouble = rng.pick(troubles);
  const troubled = rng.below(2);
  const callees = [undefined, ...layouts[layout]];
  const goesBack = trouble === "restore" || trouble === "rollback" || trouble === "twin";
  // Each member costs time, so with many sites most are small.
  const large = rng.below(callees.length);
  // A read-only link that has diverged is made again, which waits two minutes for the deletion of its buckets.
  const narrowings = drawNarrowings(rng.fork("narrowing"), layout, !goesBack && trouble !== "remade");
  const sites = callees.map((calls, at): SiteConfig => {
    const own = rng.fork(`site/${at}`);
    const nodes = own.pick(at === large ? [2, 3, 3, 4] : layout === "pair" ? [1, 1, 1, 2, 3] : [1, 1, 1, 1, 1, 2, 3]);
    const narrowing = narrowings[at] as Narrowing;
    const begins = at === 0 ? "used" : own.pick(["bare", "empty", narrowing.readOnly ? "empty" : "used"] as const);
    return {
      ...drawSite(own, nodes, goesBack && at === troubled),
      operations: STEPS / callees.length,
      calls,
      begins,
      narrowing,
    };
  });
  return {
    layout,
    sites,
    trouble,
    troubled,
    activeMs: ACTIVE_MS,
    buckets: ["carts", ...(["items", "latest", "papers"] as const).filter(() => rng.chance(0.5))],
    keepDeletesMs: rng.pick([500, 500, 2_000]),
    delayMs: rng.pick([2, 2, 20, 20, 50, 50, 150, 150, 500]),
    awaitsExpiry: rng.chance(0.02),
    bytesPerMs: rng.pick([null, null, null, null, 250, 250, 16, 16, 4]),
  };
}

/** For each site. A narrow caller invites only links that are at least as narrow, so a triangle has none. */
function drawNarrowings(rng: Rng, layout: keyof typeof layouts, mayBeReadOnly: boolean): Narrowing[] {
  const drawn = [WIDE];
  const isWide = layout === "triangle" || rng.chance(0.4);
  const choices = ["", "", ...PREFIXES].flatMap((prefix) =>
    [false, mayBeReadOnly].map((readOnly) => ({ prefix, readOnly })),
  );
  for (const host of layouts[layout])
    drawn.push(isWide ? WIDE : rng.pick(choices.filter((choice) => isWithin(choice, drawn[host] as Narrowing))));
  return drawn;
}

function drawSite(rng: Rng, nodes: number, goesBack: boolean): RunConfig {
  const drawn = drawConfig(rng.fork("cluster"));
  return {
    ...drawn,
    nodes,
    replicas: rng.pick([1, 2, 3, 3, 3, 3]),
    partitions: rng.pick([64, 64, 64, 128]),
    sameSeeds: false,
    ordered: false,
    streams: false,
    healers: allHealers,
    gossipIntervalMs: 700,
    clients: 2,
    activeMs: ACTIVE_MS,
    longOutages: rng.chance(0.3),
    queueBytesMax: 1024 * 1024,
    clockErrorMs: 0,
    clockDrift: 0,
    wrongFromStart: undefined,
    skewMsMax: 20_000,
    clockOffsetMs: rng.pick([0, 0, 300, -300, 15_000, -2_000]),
    families: [...PASSING, ...(goesBack ? [] : LASTING)].filter((family) => rng.chance(family === "clock" ? 0.1 : 0.3)),
    engine: !goesBack && rng.chance(0.04) ? "log" : "image",
    reapIntervalMs: 1_000,
    handoffIntervalMs: 1_000,
  };
}
