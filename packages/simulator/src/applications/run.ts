/** One run of some applications, in a cluster that is split or in several whose links are cut. Afterwards the oracle judges each document. */
import { mergeText } from "@kvorum/client/internal";
import { Rng } from "@kvorum/core";
import type { RunSummary } from "../run/result.js";
import type { RunOptions } from "../run/runner.js";
import { healSites } from "../sites/check/end.js";
import { until, type Routine } from "../workload/routines.js";
import { LinkOperator } from "../sites/link-operator.js";
import { LinkedWorld } from "../sites/linked-world.js";
import type { Site } from "../sites/site.js";
import { calmShape } from "../world/shape.js";
import { waitingJobs } from "../world/waiting-jobs.js";
import { clientAt } from "./client.js";
import { FINDS_COMPARED, runDeployment, STARTS_WHILE_SPLIT } from "./deployment/run.js";
import { runEditors } from "./editors.js";
import { applicationFaults, Faults } from "./faults.js";
import { habitEvents, Habits, type Server } from "./habits.js";
import { lookIntoHistory } from "./history.js";
import { LAYOUTS, type Layout } from "./layouts.js";
import { lifeEvents, runLives } from "./lives/run.js";
import { mayClose } from "./oracle/closing.js";
import { DISCARDED, type Evidence, type Sight } from "./oracle/evidence.js";
import { EXPIRY_SLACK_MS, judgeDocument, type Verdict } from "./oracle/oracle.js";
import { applicationsOf } from "./programs/all.js";
import type { Application } from "./programs/application.js";
import { isAtRest } from "./rest.js";
import { User } from "./user.js";
import { inVirtualTime, played, sleep } from "./virtual-time.js";

export const TRACES_CHECKED = "traces checked";
export const QUESTIONS_OPEN = "questions open at the end";
export const TRACES_HIDDEN = "traces only in a conflicting value";
const IN_HISTORY = "traces only in the history";
const MOVES_CHECKED = "moves checked";
const THREE_SITES = "runs on three sites";
/** What a batch of runs must have met, as faults or as rare paths. */
export const applicationEvents: readonly string[] = [
  ...applicationFaults,
  ...habitEvents,
  TRACES_CHECKED,
  MOVES_CHECKED,
  QUESTIONS_OPEN,
  THREE_SITES,
  FINDS_COMPARED,
  STARTS_WHILE_SPLIT,
  ...lifeEvents,
];

const ACTIVE_MS = 16_000;
const LIMIT_MS = 300_000;
const KEEP_DELETES_MS = 3_600_000;
/** Of each application, spread over the sides. */
const USERS = 4;
/** A member merges the versions of a key before it adds one to sixteen. Each side of a cut may come close to that. */
const SIBLINGS_MAX = 32;
const EXPIRY_LOOK_MS = 2_500;

/** One seed in so many also runs a deployment, in a cluster of its own. */
const SEEDS_A_DEPLOYMENT = 5;
/** The same for editors, whose hour of outage takes a while. */
const SEEDS_A_MEETING = 25;
/** The same for the table of each write against each event in a value's life. */
const SEEDS_A_TABLE = 5;

/** A thread must make its runs one after the other. */
export async function runApplications(seed: number, options: RunOptions): Promise<RunSummary> {
  const own = await runPrograms(seed, options);
  const other = await runOther(seed, options);
  if (other === undefined) return own;
  return {
    ...own,
    steps: own.steps + other.steps,
    sometimes: { ...other.sometimes, ...own.sometimes },
    violations: [...own.violations, ...other.violations],
  };
}

function runOther(seed: number, options: RunOptions): Promise<RunSummary> | undefined {
  if (seed % SEEDS_A_DEPLOYMENT === 0) return runDeployment(seed, options);
  if (seed % SEEDS_A_TABLE === 2) return runLives(seed, options, Math.floor(seed / SEEDS_A_TABLE));
  return seed % SEEDS_A_MEETING === 3 ? runEditors(seed, options) : undefined;
}

async function runPrograms(seed: number, options: RunOptions): Promise<RunSummary> {
  const world = new LinkedWorld(seed, { ...options, primitives: { ...options.primitives, mergeText } });
  const { timeline, ledger, sites } = world;
  const run = new ApplicationsRun(world, seed);
  if (!(await inVirtualTime({ timeline, seed, limitMs: LIMIT_MS }, () => run.play())))
    ledger.report(
      "settles",
      `the run still waits for ${run.waitsFor}${sites.map((site) => waitingJobs(site, `${site.name} `)).join("")}`,
    );
  const faults: Record<string, number> = {};
  for (const [fault, count] of sites.flatMap((site) => [...site.faults])) faults[fault] = (faults[fault] ?? 0) + count;
  const writes = run.documents.flatMap(({ evidence }) => evidence.writes);
  const count = (wanted: string): number => writes.filter(({ outcome }) => outcome === wanted).length;
  return {
    seed,
    steps: timeline.steps,
    virtualMs: Math.round(timeline.nowMs),
    digest: timeline.digest.value,
    acknowledged: count("acknowledged"),
    unknown: count("unknown"),
    faults,
    sometimes: { ...ledger.sometimes, ...run.counts },
    excused: Object.fromEntries(ledger.excused.counts),
    violations: [...ledger.list, ...run.verdicts.flatMap(({ violations }) => violations)],
  };
}

interface Watched {
  readonly application: Application<unknown>;
  readonly key: string;
  readonly evidence: Evidence;
}

class ApplicationsRun {
  readonly documents: readonly Watched[];
  verdicts: Verdict[] = [];
  waitsFor = "the founding";
  readonly #applications: readonly Application<unknown>[];
  readonly #faults: Faults;
  readonly #layout: Layout;
  readonly #rng: Rng;
  /** Undefined: the bucket's default. With 1, a single member goes on when it is cut off. */
  readonly #quorum: 1 | undefined;

  constructor(
    readonly world: LinkedWorld,
    seed: number,
  ) {
    const rng = (this.#rng = new Rng(seed).fork("applications"));
    const { sizes } = (this.#layout = rng.pick(LAYOUTS));
    this.#quorum = sizes.length === 1 && (sizes[0] === 3 || rng.chance(0.25)) ? 1 : undefined;
    this.#faults = new Faults(world, rng.fork("faults"), this.#quorum ?? 2);
    this.#applications = applicationsOf(seed, rng);
    this.documents = this.#applications.flatMap((application) =>
      application.keys.map((key) => {
        const { bucket, settings } = application;
        const evidence = {
          name: `${bucket}/${key}`,
          bucketTtlMs: (settings.ttl ?? Infinity) * 1_000,
          showsInsertions: application.showsInsertions,
          forgetsReads: this.#hasServers(application),
          cuts: this.#faults.cuts,
          writes: [],
          sights: [],
          history: new Set<string>(),
          ends: [],
        };
        return { application, key, evidence };
      }),
    );
    world.options.story?.line(`members: ${sizes.join(" and ")}; R and W: ${this.#quorum ?? "default"}`);
    world.options.story?.line(`documents: ${this.documents.map(({ evidence }) => evidence.name).join(", ")}`);
  }

  get counts(): Record<string, number> {
    const sum = (numbers: readonly number[]): number => numbers.reduce((all, each) => all + each, 0);
    const counts = {
      [TRACES_CHECKED]: sum(this.verdicts.map(({ checked }) => checked)),
      [TRACES_HIDDEN]: sum(this.verdicts.map(({ hidden }) => hidden)),
      [MOVES_CHECKED]: sum(this.verdicts.map(({ moves }) => moves)),
      [THREE_SITES]: Number(this.#layout.sizes.length === 3),
      [IN_HISTORY]: sum(this.verdicts.map(({ inHistory }) => inHistory)),
      [QUESTIONS_OPEN]: sum(this.documents.map(({ evidence }) => evidence.ends[0]?.[0]?.questions.length ?? 0)),
    };
    return Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0));
  }

  async play(): Promise<void> {
    const { world } = this;
    await played(world, this.#found());
    for (const application of this.#applications) {
      const founder = this.#user(application, "founder", 0);
      await Promise.all(application.keys.map((key) => application.create(founder, key)));
    }
    await this.#rest();

    this.waitsFor = "users and faults to end";
    const endMs = world.timeline.nowMs + ACTIVE_MS;
    await Promise.all([
      ...this.#faults.routines(ACTIVE_MS).map((routine) => played(world, routine)),
      ...this.#applications.flatMap((application) => {
        const sides = Array.from({ length: Math.max(2, world.sites.length) }, (_, side) => side);
        const servers = sides.map((side) => this.#server(application, `${application.bucket}-server-${side}`, side));
        const shared = this.#hasServers(application) ? servers : [];
        return Array.from({ length: USERS }, (_, at) => this.#work(application, at, shared, endMs));
      }),
    ]);
    healSites(world);
    await this.#rest();

    this.waitsFor = "the last reads";
    for (const document of this.documents) this.#lookIntoHistory(document);
    await Promise.all(this.documents.flatMap((each) => world.sites.map((_, side) => this.#watchEnd(each, side))));
    this.verdicts = this.documents.map(({ evidence }) => judgeDocument(evidence));
  }

  *#found(): Routine {
    const { world } = this;
    const { sizes, links } = this.#layout;
    const shape = { ...calmShape, gossipIntervalMs: 700, handoffIntervalMs: 1_000, reapIntervalMs: 5_000 };
    const sites = sizes.map((nodes, at) => world.addSite("abc".charAt(at), { ...shape, nodes }));
    yield* until(() => world.sites.every(({ settled }) => settled));
    for (const site of world.sites)
      for (const { bucket, settings } of this.#applications)
        yield* site.insist((node, reply) => node.setBucketConfig(bucket, settings, reply));
    const buckets = this.#applications.map(({ bucket }) => bucket);
    const operator = new LinkOperator(world, buckets, KEEP_DELETES_MS);
    for (const [caller, host] of links) {
      const line = world.addLine(sites[caller] as Site, sites[host] as Site, this.#rng.pick([2, 50, 150]));
      // The link that closes a triangle joins two sites that already know of each other.
      yield* operator.link(line, world.lines.length === sites.length);
      yield* operator.wait(line);
    }
  }

  async #work(
    application: Application<unknown>,
    at: number,
    servers: readonly Server<unknown>[],
    endMs: number,
  ): Promise<void> {
    const { sites, ledger } = this.world;
    const name = `${application.bucket}-${at + 1}`;
    const side = at % Math.max(2, sites.length);
    const rng = this.#rng.fork(name);
    // A context is valid only at the site that has issued it.
    const atSite = servers.filter((server) => sites.length === 1 || server.side === side);
    const user = this.#user(
      application,
      name,
      side,
      new Habits(rng.fork("habits"), atSite, (event) => ledger.mark(event)),
    );
    for (;;) {
      await user.think(2 * rng.float() * application.pauseMs);
      if (this.world.timeline.nowMs > endMs) return user.leave();
      await application.visit(user, rng.pick(application.keys), rng);
    }
  }

  async #rest(): Promise<void> {
    const { sites, timeline } = this.world;
    for (;;) {
      const restless =
        sites.find(({ settled }) => !settled)?.name ??
        this.documents.find(({ application, key }) => !isAtRest(sites, application.bucket, key))?.evidence.name;
      if (restless === undefined) return;
      this.waitsFor = `${restless} to come to rest`;
      await sleep(timeline, 500);
    }
  }

  /** Reads the document at one site, and again until it must have expired. */
  async #watchEnd({ application, key, evidence }: Watched, side: number): Promise<void> {
    const reader = this.#user(application, `reader-${side + 1}-of-${evidence.name}`, side);
    const sights: Sight[] = [];
    evidence.ends.push(sights);
    do {
      // Members may still take each other for dead.
      const sight = await reader.inspect(key).catch(() => undefined);
      if (sight !== undefined) sights.push(sight);
      await reader.think(EXPIRY_LOOK_MS);
    } while (mayStillChange(sights));
  }

  #lookIntoHistory({ application, key, evidence }: Watched, sites: readonly Site[] = this.world.sites): void {
    for (const site of sites)
      lookIntoHistory(site, application.bucket, key, (value) => {
        for (const trace of application.tracesIn(value)) evidence.history.add(trace);
        evidence.history.add(DISCARDED);
      });
  }

  #hasServers({ bucket }: Application<unknown>): boolean {
    return this.#rng.fork(`${bucket}/servers`).chance(0.5);
  }

  #server({ bucket, initial }: Application<unknown>, name: string, side: number): Server<unknown> {
    const { sites } = this.world;
    const site = sites[side % sites.length] as Site;
    const knowsRing = this.#rng.fork(`${name}/client`).chance(0.6);
    const client = clientAt({ name, site, knowsRing, reach: () => this.#faults.reach(site, side) });
    const documents = client.documents<unknown>(bucket, { initial, r: this.#quorum, w: this.#quorum });
    return { side, documents, contextsMet: new Set() };
  }

  #user(application: Application<unknown>, name: string, side: number, habits?: Habits<unknown>): User<unknown> {
    const { sites, timeline, ledger, options } = this.world;
    const watched = (key: string): Watched =>
      this.documents.find((each) => each.application === application && each.key === key) as Watched;
    return new User({
      ...this.#server(application, name, side),
      name,
      habits,
      timeline,
      tracesIn: application.tracesIn,
      alikeIn: application.alikeIn,
      evidenceOf: (key) => watched(key).evidence,
      wrote: (key, write, siblings) => {
        if (siblings > SIBLINGS_MAX)
          ledger.report("siblings-stay-few", `${watched(key).evidence.name} has ${siblings} after a put of ${name}`);
        // The history is bounded, and a member that leaves takes its part along. So it is read just after it may have grown.
        if (mayClose(write) && write.opened?.questions.length !== 0)
          this.#lookIntoHistory(watched(key), [sites[side % sites.length] as Site]);
      },
      refused: (what) => ledger.report("no-ordinary-call-is-refused", what),
      tell: options.story && ((text) => this.world.tell(text)),
    });
  }
}

function mayStillChange(sights: readonly Sight[]): boolean {
  const first = sights[0];
  const last = sights.at(-1);
  if (first === undefined || last === undefined) return true;
  return first.expiresMs < Infinity && last.value !== undefined && last.startMs < first.expiresMs + EXPIRY_SLACK_MS;
}
