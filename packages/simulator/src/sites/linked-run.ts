/** One run of linked sites. Each site has clients and faults of its own, and the links are made while these work. */
import { limits, majority } from "@kvorum/core";
import { Atlas } from "../run/atlas.js";
import { Injector } from "../run/injector.js";
import { drawPlan } from "../run/plan.js";
import type { RunResult } from "../run/result.js";
import type { RunOptions } from "../run/runner.js";
import { REAPED } from "./check/disk-watch.js";
import { healSites, judgeSites, linkProblems } from "./check/end.js";
import { SiteFinds } from "./check/finds.js";
import { REFUSED, SiteClient } from "./client.js";
import { drawLinkedConfig, STEPS, type LinkedConfig, type SiteConfig } from "./config.js";
import { sleep, until, type Routine } from "../workload/routines.js";
import { LinkOperator } from "./link-operator.js";
import { LinkedWorld } from "./linked-world.js";
import type { Site } from "./site.js";
import { disturb, lineFaults, trouble } from "./troubles.js";

const REAPED_IN_FAULTS = `${REAPED} during the faults`;
/** What a batch of runs must have met, as faults or as rare paths. */
export const linkedEvents: readonly string[] = [
  ...lineFaults,
  "restore",
  "rollback",
  "twin",
  "link-remade",
  "link-resync",
  "join",
  "leave",
  "remove",
  "disk-full",
  "skew",
  REAPED_IN_FAULTS,
  REFUSED,
  "a link diverged",
  "a merge was judged",
  "a find showed a merge",
  "a find was compared with the entries",
  "syncedAt was checked",
  "a fallback took a linked write",
];

const ROUTINES_MS = 90_000;
/** A single cluster's faults come so densely that a site would seldom be whole, which reaping needs. */
const SHARE_OF_FAULTS = 0.35;

export function runLinked(seed: number, options: RunOptions): RunResult {
  const config = drawLinkedConfig(seed);
  options.story?.line(`seed ${seed}: ${JSON.stringify(config)}`);
  const world = new LinkedWorld(seed, options);
  world.bytesPerMs = config.bytesPerMs ?? Infinity;
  new LinkedRun(world, config).play();
  const { timeline, ledger, sites } = world;
  const faults: Record<string, number> = {};
  for (const [fault, count] of sites.flatMap((site) => [...site.faults])) faults[fault] = (faults[fault] ?? 0) + count;
  const count = (wanted: string): number => ledger.writes.filter(({ outcome }) => outcome === wanted).length;
  return {
    seed,
    config: config.sites[0] as SiteConfig,
    steps: timeline.steps,
    virtualMs: Math.round(timeline.nowMs),
    acknowledged: count("done"),
    unknown: count("unknown"),
    faults,
    sometimes: ledger.sometimes,
    excused: Object.fromEntries(ledger.excused.counts),
    violations: ledger.list,
    digest: timeline.digest.value,
  };
}

class LinkedRun {
  readonly operator: LinkOperator;
  readonly #routines: (() => boolean)[] = [];
  /** The sites that may invite others, and the number of links that have caught up once. */
  readonly #hosts = new Set<Site>();
  #caughtUp = 0;
  #isActive = true;

  constructor(
    readonly world: LinkedWorld,
    readonly config: LinkedConfig,
  ) {
    this.operator = new LinkOperator(world, config.buckets, config.keepDeletesMs);
  }

  play(): void {
    const { world, config, operator } = this;
    const { timeline, ledger } = world;
    const sites = config.sites.map((shape, at) => [world.addSite("abcd".charAt(at), shape), shape] as const);
    for (const [site, { begins }] of sites)
      this.begin(begins === "bare" ? until(() => site.settled) : operator.createBuckets(site));
    if (!this.#awaitRoutines("founding-settles")) return;

    const injectors = sites.map(([site, shape]) => injectorOf(site, shape));
    for (const [site, shape] of sites) this.begin(this.#open(site, shape));
    this.begin(this.#afterLinking());
    const finds = config.buckets.includes("papers") ? sites.map(([site]) => new SiteFinds(site, ledger)) : [];
    for (const each of finds) this.begin(each.search(config.activeMs, () => this.#isActive));
    timeline.run(config.activeMs);
    if (REAPED in ledger.sometimes) ledger.mark(REAPED_IN_FAULTS);

    this.#isActive = false;
    for (const injector of injectors) injector.stop();
    healSites(world);
    if (!this.#awaitRoutines("links-become-live")) return;
    if (config.awaitsExpiry) timeline.run(1.5 * limits.clockSkewMaxMs);
    judgeSites(world);
    for (const each of finds) this.begin(each.compare());
    if (this.#awaitRoutines("ranges-recover")) for (const each of finds) each.judgeDisks();
  }

  readonly begin = (routine: Routine): void => void this.#routines.push(this.world.begin(routine));

  readonly startClients = (site: Site, sloppyShare = 0): void => {
    for (const name of ["c1", "c2"]) this.begin(this.#work(site, name, sloppyShare));
  };

  #awaitRoutines(invariant: string): boolean {
    const { timeline, ledger } = this.world;
    const haveEnded = timeline.until(() => this.#routines.every((isOver) => isOver()), ROUTINES_MS, 100);
    if (!haveEnded) ledger.report(invariant, `an operator waits in vain. ${linkProblems(this.world).join("; ")}`);
    return haveEnded;
  }

  *#work(site: Site, name: string, sloppyShare: number): Routine {
    const { activeMs, sites, buckets } = this.config;
    const rng = site.rng(name);
    const pauseMs = (activeMs * 2 * sites.length) / STEPS;
    // A site that begins after the faults writes a little too.
    for (let step = 0; this.#isActive || step < 8; step++) {
      const nextMs = site.nowMs + 2 * rng.float() * pauseMs;
      yield* new SiteClient(this.world, site, { name, sloppy: rng.chance(sloppyShare) }).step(rng, rng.pick(buckets));
      yield* sleep(nextMs - site.nowMs);
    }
  }

  *#open(site: Site, { calls, begins, sloppyShare, narrowing }: SiteConfig): Routine {
    const { world, operator, config } = this;
    const rng = site.rng("link");
    if (begins === "used") this.startClients(site, sloppyShare);
    if (calls === undefined) return void this.#hosts.add(site);
    const host = world.sites[calls] as Site;
    yield* sleep(rng.pick([0, 1_000, 3_000]));
    yield* until(() => this.#hosts.has(host));
    const line = world.addLine(site, host, config.delayMs);
    line.narrowing = narrowing;
    for (let left = rng.below(4); left > 0; left--)
      site.after(rng.float() * config.activeMs, () => world.begin(disturb(line, rng, () => this.#isActive)));
    yield* operator.link(line, begins === "used");
    if (begins === "bare") yield* operator.wait(line);
    if (begins !== "used") this.startClients(site, sloppyShare);
    this.#hosts.add(site);
    if (begins !== "bare") yield* operator.wait(line);
    this.#caughtUp++;
  }

  *#afterLinking(): Routine {
    const { world, operator, config } = this;
    yield* until(() => this.#caughtUp === config.sites.length - 1);
    if (config.layout === "triangle")
      yield* operator.linkByMerge(world.addLine(world.sites[0] as Site, world.sites[2] as Site, config.delayMs));
    yield* trouble(this, world.rng.fork("trouble"));
  }
}

function injectorOf(site: Site, config: SiteConfig): Injector {
  const rng = site.rng("plan");
  const faults = drawPlan(rng, config).faults.filter(() => config.longOutages === true || rng.chance(SHARE_OF_FAULTS));
  // Few of these small sites can spare a member, so chance alone would hardly ever remove one.
  if (config.families.includes("ring") && rng.chance(0.7)) {
    const when = { at: "time", ms: Math.round(rng.float() * config.activeMs) } as const;
    faults.push({ id: 0, family: "ring", when, fault: { kind: "remove", target: "subject" } });
  }
  const copies = majority(Math.min(config.replicas, config.nodes));
  return new Injector(site, { faults }, new Atlas(site, copies, (config.sloppyShare ?? 0) > 0));
}
