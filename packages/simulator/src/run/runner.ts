/**
 * One run: founds a cluster, lets clients work while faults strike, heals everything, demands that the cluster comes to rest within a limit of
 * virtual time, and asks the judge. The script determines all of it.
 */
import { limits, type Primitives } from "@kvorum/core";
import type { Story } from "../story.js";
import { demandAgreement } from "../check/agreement.js";
import { watchForBugs } from "../check/bugs.js";
import { judgeFeed } from "../check/feed.js";
import { Judge } from "../check/judge.js";
import { demandReapingProgress, demandRingProgress } from "../check/progress.js";
import { awaitNoStatesInFlight } from "../check/quiet.js";
import { asRead, judgeSubscriber } from "../check/subscriptions.js";
import { continuations, Retriers } from "../retrying/retriers.js";
import { seeded } from "../retrying/seeded.js";
import type { Stage } from "../retrying/stage.js";
import { TableApis } from "../retrying/tables/apis.js";
import { Administrators } from "../workload/administrators.js";
import { Clients } from "../workload/clients.js";
import { Callers } from "../workload/consistent/callers.js";
import { Contenders } from "../workload/consistent/contenders.js";
import { Editors } from "../workload/editors.js";
import { listThroughLatecomers } from "../workload/lister.js";
import { startSubscribers, type Subscriber } from "../workload/subscribers.js";
import type { Watcher } from "../workload/watcher.js";
import { startWatchers } from "../workload/watchers.js";
import { Collections } from "../workload/ordered/collections.js";
import { Collectors } from "../workload/ordered/collectors.js";
import { Finders } from "../workload/ordered/finders.js";
import { Library } from "../workload/ordered/library.js";
import { SETTLED_LOOK_MS, SimulatedWorld } from "../world/simulated-world.js";
import { waitingJobs } from "../world/waiting-jobs.js";
import { REGISTERS } from "../world/world.js";
import { Atlas } from "./atlas.js";
import { ErringMember } from "./erring.js";
import { Injector } from "./injector.js";
import { lullEndMs } from "./lull.js";
import type { RunResult } from "./result.js";
import { hasTables } from "./retrying.js";
import { isSloppy, leastCopies, type Script } from "./script.js";
import { Violations } from "./violations.js";

export interface RunOptions {
  readonly primitives: Primitives;
  /** Receives the events, to print them. */
  readonly story?: Story;
}

/** Limits of virtual time, counted from the end of all faults. */
const CLIENTS_END_MS = 120_000;
const SETTLE_MS = 60_000;
const CONVERGE_MS = 120_000;
const QUIET_MS = 500;
/** A change of settings that has begun is answered within the first time, and gossiped within the second. */
const ANSWERED_MS = 8_000;
const LAST_CHANGE_MS = 3_000;
/** The healers are asked to make the judged keys equal. Those that an erring member has spoiled take some rounds more. */
const SPOILED_QUIET_MS = 10_000;
/** No member waits longer than this for the confirmation of a state that it sent. */
const GIVEN_UP_MS = limits.repairAnswerMs + 1_000;

/** A thread must make its runs one after the other. */
export function run(script: Script, options: RunOptions): Promise<RunResult> {
  const play = async (): Promise<RunResult> => {
    try {
      return await new Run(script, options).result();
    } finally {
      await continuations();
    }
  };
  return hasTables(script.config.retrying) ? seeded(script.seed, play) : play();
}

class Run {
  readonly world: SimulatedWorld;
  readonly clients: Clients;
  readonly judge: Judge;
  readonly injector: Injector;
  readonly violations = new Violations();
  readonly #administrators: Administrators | undefined;
  readonly #editors: Editors;
  readonly #contenders: Contenders;
  #collectors: Collectors | undefined;
  readonly #retriers: Retriers | undefined;
  readonly #isFounded: boolean;
  readonly #erring: ErringMember | undefined;
  #watchers: readonly Watcher[] = [];
  #subscribers: readonly Subscriber[] = [];

  constructor(
    readonly script: Script,
    readonly options: RunOptions,
  ) {
    const { seed, config, workload, plan } = script;
    const { primitives } = options;
    const apis = new TableApis(primitives);
    const extend = hasTables(config.retrying) ? apis.extend : undefined;
    this.world = new SimulatedWorld({ seed, primitives, extend, shape: config });
    watchForBugs(this.world, ({ invariant, what }) => this.violations.report(invariant, what));
    this.#isFounded = this.world.found();
    options.story?.follow(this.world);
    if (this.#isFounded && config.errs === true) this.#erring = new ErringMember(this.world, workload);
    this.clients = new Clients(this.world, this.#erring?.judged ?? workload, this.#erring?.name);
    // A member that errs can falsify what the others publish.
    if (this.#isFounded && config.errs !== true && (config.administrators ?? 0) > 0)
      this.#administrators = new Administrators(this.world, this.violations.report);
    this.#editors = new Editors(this.clients, this.violations.report);
    this.#contenders = new Contenders(new Callers(this.clients, (call) => options.story?.tellCall(call)));
    this.#retriers = config.retrying && new Retriers(this.#stage(), apis, config.retrying);
    this.judge = new Judge(this.world, config, this.clients, this.#erring?.holds);
    this.injector = new Injector(this.world, plan, new Atlas(this.world, leastCopies(script), isSloppy(script)));
  }

  async result(): Promise<RunResult> {
    if (this.#isFounded) {
      await this.#act();
      await this.#heal();
      await this.#retriers?.judge();
      this.#judge();
    } else {
      this.violations.report("founding-settles", unsettled(this.world));
    }
    const { world, clients } = this;
    const { acknowledged, unknown } = this.clients.record.count();
    const { callers } = this.#contenders;
    const spoiled = this.#erring?.clients.record.count();
    return {
      seed: this.script.seed,
      config: this.script.config,
      steps: world.timeline.steps,
      virtualMs: Math.round(world.nowMs),
      acknowledged:
        acknowledged +
        (spoiled?.acknowledged ?? 0) +
        callers.writes("done") +
        (this.#retriers?.workload.acknowledged ?? 0) +
        (this.#collectors?.collections.acknowledged ?? 0),
      unknown: unknown + (spoiled?.unknown ?? 0) + callers.writes("unknown"),
      faults: Object.fromEntries(world.faults),
      sometimes: { ...Object.fromEntries(clients.sometimes), ...Object.fromEntries(this.judge.sometimes) },
      excused: Object.fromEntries(this.violations.excused.counts),
      violations: this.violations.list,
      digest: this.#digest(),
    };
  }

  #stage(): Stage {
    const { world, clients, options, violations } = this;
    const tell = (text: string): void => {
      world.digest.text(text);
      options.story?.tellAttempt(world.nowMs, text);
    };
    return { world, lens: clients.lens, taken: clients.taken, tell, report: violations.report };
  }

  async #until(condition: () => boolean, limitMs: number, everyMs?: number): Promise<boolean> {
    return (this.#retriers ?? this.world).until(condition, limitMs, everyMs);
  }

  async #act(): Promise<void> {
    // Writes set off faults, so no client begins before all buckets exist.
    this.#prepareCollectors();
    await this.#retriers?.start(this.script.config.activeMs);
    this.#contend();
    this.#collectors?.start(this.script.config);
    this.clients.start();
    this.#erring?.start();
    this.#administrators?.start(this.script.config.administrators ?? 0);
    const { errs, editors = 0, activeMs } = this.script.config;
    if (errs !== true) this.#editors.start(editors, activeMs);
    const buckets = errs === true ? [] : this.script.workload.buckets.map(({ name }) => name);
    const stopListing = listThroughLatecomers(this.world, this.clients.record, buckets);
    const watched = this.script.config.contention === undefined ? buckets : [REGISTERS, ...buckets];
    if (errs !== true)
      this.#watchers = startWatchers(this.clients, this.script.config.watchers ?? 0, watched, activeMs);
    if (errs !== true) this.#subscribe(watched);
    const isOver = (): boolean =>
      this.clients.finished &&
      this.#editors.finished &&
      this.#contenders.finished &&
      this.#collectors?.finished !== false &&
      this.#erring?.clients.finished !== false;
    if (!(await this.#until(isOver, activeMs + lullEndMs(this.script.config) + CLIENTS_END_MS))) {
      this.violations.report("clients-end", "a client still waits for something that must have answered or timed out");
    }
    stopListing();
  }

  #subscribe(buckets: readonly string[]): void {
    const { subscribers = 0, activeMs } = this.script.config;
    const { callers } = this.#contenders;
    this.#subscribers = startSubscribers(this.clients, subscribers, buckets, activeMs);
    for (const subscriber of this.#subscribers.filter(({ bucket }) => bucket === REGISTERS))
      subscriber.onDelivery = (delivery) =>
        callers.witness(asRead(this.clients.lens, `${subscriber.name}/${callers.calls.length}`, delivery));
  }

  /** Consensus trusts every member, so there is none beside one that errs. */
  #contend(): void {
    const { contention, errs, activeMs } = this.script.config;
    if (contention === undefined || errs === true) return;
    if (this.#contenders.callers.createBucket())
      this.#contenders.start(contention, activeMs, lullEndMs(this.script.config));
    else this.violations.report("registers-recover", "the consistent bucket could not be created");
  }

  #prepareCollectors(): void {
    const { ordered, errs } = this.script.config;
    if (ordered !== true || errs === true) return;
    const collections = new Collections(this.world, this.judge.ends);
    const finders = new Finders(this.clients, new Library(collections, this.violations.report));
    if (!collections.createBuckets() || !finders.createBuckets())
      return this.violations.report("ranges-recover", "no ordered bucket could be created");
    this.#collectors = new Collectors(this.clients, collections, finders);
  }

  async #heal(): Promise<void> {
    const { world } = this;
    const settles = (): Promise<boolean> => this.#until(() => world.settled, SETTLE_MS, SETTLED_LOOK_MS);
    this.injector.stop();
    this.#erring?.stop();
    this.#administrators?.stop();
    for (const subscriber of this.#subscribers) subscriber.isHarsh = false;
    world.healAll();
    if (world.roster.absent.size > 0) this.#goOnWithoutAbsent();
    for (const name of world.standing) world.start(name);
    if (!(await settles())) this.violations.report("settles", unsettled(world));
    if (!this.script.config.lateJoin) return;
    world.start(`n${world.names.length + 1}`);
    if (!(await settles())) this.violations.report("join-settles", unsettled(world));
  }

  /** Everything else is healed. The absent members may return only when the others have made the progress that does not depend on them. */
  #goOnWithoutAbsent(): void {
    const { world, clients } = this;
    const stage = { world, clients, report: this.violations.report, skip: this.violations.skip };
    for (const name of world.standing) world.start(name);
    demandAgreement(stage);
    demandRingProgress(stage);
    demandReapingProgress(stage);
    world.roster.absent.clear();
  }

  #judge(): void {
    const { world, judge } = this;
    this.#collectors?.judge(this.violations.report);
    judge.judgeRegisters(this.#contenders.callers);
    judge.converge();
    if (!world.until(() => judge.converged, CONVERGE_MS)) {
      this.violations.report("converges", `the healers that are on have not ended mending${waitingJobs(world)}`);
    }
    const { report, skip } = this.violations;
    const { calls } = this.#contenders.callers;
    const stage = { all: this.clients, calls, healers: this.script.config.healers, report, skip };
    for (const watcher of this.#watchers) judgeFeed(stage, watcher);
    for (const subscriber of this.#subscribers) judgeSubscriber(stage, subscriber);
    world.run(this.#erring === undefined ? QUIET_MS : SPOILED_QUIET_MS);
    // A repair that a fault swallowed counts as in flight until its sender gives it up.
    awaitNoStatesInFlight(world, GIVEN_UP_MS);
    if (this.#administrators !== undefined) {
      world.until(() => world.standing.every((name) => !world.node(name)?.stats().requestsInFlight), ANSWERED_MS);
      world.run(LAST_CHANGE_MS);
    }
    this.#administrators?.checker.end();
    this.violations.list.push(...judge.verdict());
    this.violations.excused.add(judge.excused);
    skip("erring-member-owns-key", this.#erring?.clients.history.length ?? 0);
    for (const what of this.#erring?.unusable() ?? []) this.violations.report("what-was-spoiled-can-be-replaced", what);
  }

  /** Covers the events and the outcome of each operation. */
  #digest(): string {
    const { digest } = this.world;
    for (const { index, outcome, endMs } of this.clients.history) {
      digest.word(index);
      digest.text(outcome);
      digest.number(endMs);
    }
    return digest.value;
  }
}

/** What is still pending, by member. */
function unsettled(world: SimulatedWorld): string {
  return world.standing
    .map((name) => {
      const node = world.node(name);
      if (node === undefined) return `${name} is not up`;
      const { settled, members, transfers } = node.cluster();
      const down = members.filter(({ status }) => status !== "up").map((member) => `${member.name} ${member.status}`);
      return `${name}: ${settled ? "settled" : "unsettled"}, ${members.length} members (${down.join(", ")}), ${transfers.length} transfers, ${node.hints.queue.count} hints`;
    })
    .join("; ")
    .concat(waitingJobs(world));
}
