/**
 * The stage of a directed scenario: a healthy cluster, clients that do one thing at a time, faults exactly where the scenario wants them, and the
 * judge of random runs. Each call runs to its end in virtual time.
 */
import { limits } from "@kvorum/core";
import type { Primitives, QuorumArg } from "@kvorum/core";
import { demandAgreement } from "../check/agreement.js";
import { watchForBugs } from "../check/bugs.js";
import { Judge } from "../check/judge.js";
import { demandReapingProgress, demandRingProgress } from "../check/progress.js";
import type { ExcuseName, Report, Skip } from "../excuses.js";
import type { Operation } from "../history.js";
import type { Violation } from "../run/result.js";
import type { Tally } from "../tally.js";
import { Client } from "../workload/client.js";
import { Clients } from "../workload/clients.js";
import { Callers } from "../workload/consistent/callers.js";
import { listKeys } from "../workload/lister.js";
import type { ContextSource, WorkloadStep } from "../workload/workload.js";
import type { Frames, Hold } from "../world/hold.js";
import { calmShape, type WorldShape } from "../world/shape.js";
import { SimulatedWorld } from "../world/simulated-world.js";
import { RegisterClients } from "./register-clients.js";

export interface SceneOptions {
  readonly primitives: Primitives;
  readonly seed?: number;
  readonly shape?: Partial<WorldShape>;
  /** `play` adds to it how often each excuse applied. */
  readonly excused?: Tally<ExcuseName>;
}

/** How a request is made. Default: by client `c1`, without a context, with the usual quorum. */
export interface Manner {
  /** Gives the client a session. Must be set on its first request. */
  readonly session?: boolean;
  readonly by?: string;
  readonly context?: ContextSource;
  readonly quorum?: QuorumArg;
  readonly sloppy?: boolean;
  readonly attempts?: number;
  readonly again?: boolean;
  readonly timeoutMs?: number;
  readonly ttlSeconds?: number;
  readonly ifAbsent?: boolean;
}

const BUCKET = "carts";
const TIMEOUT_MS = 1_000;
const SETTLE_MS = 120_000;

/** Something did not happen in time. Reported like a violation. */
export class WaitedInVain extends Error {
  override readonly name = "WaitedInVain";
}

export class Scene {
  readonly world: SimulatedWorld;
  readonly clients: Clients;
  readonly judge: Judge;
  readonly #actors = new Map<string, Client>();
  readonly #thrown: Violation[] = [];
  #registers: RegisterClients | undefined;
  #tags = 0;

  constructor({ primitives, seed = 1, shape }: SceneOptions) {
    const full = { ...calmShape, ...shape };
    this.world = SimulatedWorld.founded({ seed, primitives, shape: full });
    this.clients = new Clients(this.world, { buckets: [{ name: BUCKET, conflicts: "siblings" }], clients: [] });
    this.judge = new Judge(this.world, full, this.clients);
    watchForBugs(this.world, (violation) => this.#thrown.push(violation));
  }

  /** For checkers that only some scenarios use. */
  readonly report: Report = (invariant, what, excuse = false) => {
    if (excuse === false) this.#thrown.push({ invariant, what });
    else this.judge.excused.mark(excuse);
  };

  readonly skip = (why: Skip): void => this.judge.excused.mark(why);

  // ── Clients ──

  put(node: string, key: string, manner: Manner = {}): Operation {
    return this.#wait(this.begin("put", node, key, manner));
  }

  delete(node: string, key: string, manner: Manner = {}): Operation {
    return this.#wait(this.begin("delete", node, key, manner));
  }

  get(node: string, key: string, manner: Manner = {}): Operation {
    return this.#wait(this.begin("get", node, key, manner));
  }

  /** Lists all keys through a member. Returns false if that fails. */
  list(node: string): boolean {
    let isComplete: boolean | undefined;
    listKeys({ world: this.world, history: this.clients.record }, node, BUCKET, (result) => (isComplete = result));
    this.until("a list", () => isComplete !== undefined);
    return isComplete === true;
  }

  /** Starts a request without waiting. The returned function gives the operation once it has ended. */
  begin(kind: WorkloadStep["kind"], node: string, key: string, manner: Manner = {}): () => Operation | undefined {
    const {
      by = "c1",
      context = "blind",
      quorum,
      attempts = 1,
      again = false,
      timeoutMs = TIMEOUT_MS,
      sloppy,
      ttlSeconds,
      ifAbsent = false,
      session = false,
    } = manner;
    const step: WorkloadStep = {
      kind,
      key,
      bucket: BUCKET,
      context,
      attempts,
      again,
      timeoutMs,
      thinkMs: 0,
      filler: 0,
      tag: kind === "put" ? `w${++this.#tags}` : "",
      node: this.world.names.indexOf(node),
      ...(quorum !== undefined && { quorum }),
      ...(sloppy !== undefined && { sloppy }),
      ...(ttlSeconds !== undefined && { ttlSeconds }),
      ...(ifAbsent && { ifAbsent }),
    };
    let ended: Operation | undefined;
    this.#actor(by, session).act(step, (operation) => (ended = operation));
    return () => ended;
  }

  /** The versions that a read showed, by the names of the writes: `w1`, `w2`, … in the order of the scenario. */
  shown(read: Operation): string[] {
    return read.returned.filter(({ deleted }) => !deleted).map(({ tag }) => tag);
  }

  /** The clients of the consistent bucket. The first use creates it. */
  get registers(): RegisterClients {
    if (this.#registers !== undefined) return this.#registers;
    const callers = new Callers(this.clients);
    if (!callers.createBucket()) throw new WaitedInVain("the consistent bucket could not be created");
    return (this.#registers = new RegisterClients(callers, (what, condition) => this.until(what, condition)));
  }

  // ── The world ──

  /** Keeps these frames back until the result is told to release or drop them. */
  hold(frames: Frames): Hold {
    return this.world.network.hold(frames);
  }

  owners(key: string): readonly string[] {
    return this.clients.lens.owners(BUCKET, key);
  }

  /** Waits until no owner holds a record of the key. */
  untilReaped(key: string): void {
    const isGone = (owner: string): boolean => this.world.stored(owner, BUCKET, key) === undefined;
    this.until(`${key} is reaped`, () => this.owners(key).every(isGone));
  }

  damage(node: string, key: string): void {
    if (!this.world.damage(node, BUCKET, key)) throw new Error(`${node} has no record of ${key} to damage`);
  }

  /** Flips a bit of a fact that a member which is down stores about itself, such as `boot`. */
  damageFact(node: string, fact: string): void {
    const facts = this.world.member(node).disk.proven.metaNames("");
    const isDamaged = facts.includes(fact) && this.world.damageFact(node, (facts.indexOf(fact) + 0.5) / facts.length);
    if (!isDamaged) throw new Error(`${node} has no fact ${fact} to damage`);
  }

  /** Runs `then` at the next event of this kind at a member, before anything else happens there. */
  at(kind: "up" | "acknowledged" | "asked" | "flushing" | "flushed" | "merging", node: string, then: () => void): void {
    const stop = this.world.on((event) => {
      if (event.kind !== kind || event.node !== node) return;
      stop();
      then();
    });
  }

  /** Writes through `node` while `absent` is down. */
  putWithout(absent: string, node: string, key: string): void {
    this.world.crash(absent, "kill");
    this.put(node, key);
    this.world.start(absent);
    this.settle();
  }

  /** Cuts the member's power, wipes its disk, and starts it again under its name as a new instance. */
  replace(node: string): void {
    this.world.crash(node, "power");
    this.world.wipe(node);
    this.until(`${node} seems down`, () => this.#others(node).every((other) => this.seesDown(other, node)));
    this.world.start(node);
  }

  restart(node: string, how: "kill" | "power" = "power"): void {
    this.world.crash(node, how);
    this.world.start(node);
    this.until(`${node} is up`, () => this.world.isUp(node));
  }

  /** While some members stay down, all others agree on that, and the partitions in which these play no part reach their new owners. */
  demandRingProgress(): void {
    demandAgreement(this);
    demandRingProgress(this);
  }

  /** While some members stay down, tombstones are reaped in partitions of which these can hold no copy. */
  demandReapingProgress(): void {
    demandAgreement(this);
    demandReapingProgress(this);
  }

  settle(): void {
    this.until("settled", () => this.world.settled);
  }

  until(what: string, condition: () => boolean): void {
    if (!this.world.until(condition, SETTLE_MS)) throw new WaitedInVain(`the scenario waits in vain: ${what}`);
  }

  /** Heals everything, lets the healers repair what differs, and asks the judge. */
  verdict(): readonly Violation[] {
    const { world, judge } = this;
    world.healAll();
    for (const name of world.standing) world.start(name);
    this.settle();
    // Connections that were attempted before the healing may take this long to fail.
    world.run(limits.dialTimeoutMs + limits.redialMaxMs);
    if (this.#registers !== undefined) judge.judgeRegisters(this.#registers.callers);
    judge.converge();
    this.until("converged", () => judge.converged);
    return [...this.#thrown, ...judge.verdict()];
  }

  #wait(ended: () => Operation | undefined): Operation {
    this.until("an answer", () => ended() !== undefined);
    return ended() as Operation;
  }

  #actor(name: string, session: boolean): Client {
    return this.#actors.getOrInsertComputed(name, () => new Client(this.clients, name, session));
  }

  #others(node: string): string[] {
    return this.world.names.filter((name) => name !== node && this.world.isUp(name));
  }

  /** Whether one member considers another to be down. */
  seesDown(node: string, other: string): boolean {
    return this.world.node(node)?.membership.seemsOf(other) === "down";
  }
}
