/**
 * Anti-entropy (Dynamo §4.7, decision 22): decides when this node compares its hash trees with which member. It
 * compares with every member that owns one of the same partitions: at an interval, on request, and soon after the
 * member has returned. There is one exchange at a time (exchange.ts).
 */
import { Writer } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import type { Rng } from "../../base/rng.js";
import type { RepairStatus } from "../../wire/exchange-messages.js";
import { FRAME_HEADER_BYTES } from "../../wire/frame.js";
import { allMessages, type Message } from "../../wire/messages.js";
import type { Membership } from "../membership/membership.js";
import { ExchangeService, type ExchangeQuestion } from "./exchange-service.js";
import { ExchangeStore, type ExchangeStoreOptions } from "./exchange-store.js";
import { Exchange, type ExchangeParts, type ExchangeResult } from "./exchange.js";

/** How often to check whether a member has returned or an exchange is due. */
const LOOK_MS = 250;

/** A repair that an operator has requested: one exchange with each other owner. */
interface Run {
  readonly total: number;
  readonly left: Set<string>;
}

export interface AntiEntropyOptions extends ExchangeStoreOptions, Omit<ExchangeParts, "store"> {
  readonly membership: Membership;
}

export class AntiEntropy {
  readonly #options: AntiEntropyOptions;
  readonly #store: ExchangeStore;
  readonly #rng: Rng;
  readonly #writer: Writer;
  readonly #service: ExchangeService;
  /** Members to compare with, and the time from which the exchange is due. */
  readonly #due = new Map<string, number>();
  readonly #tries = new Map<string, number>();
  /** Members that seemed dead at the last check. */
  readonly #away = new Set<string>();
  #current: Exchange | undefined;
  #run: Run | undefined;
  #nextRoundMs: number;
  #cancel: (() => void) | undefined;
  #stopped = false;
  /** The number of finished exchanges that this node began. */
  exchanges = 0;
  keysRepaired = 0;
  bytesSent = 0;
  finishedAt = 0;
  /**
   * When this node last had the same data as each member: an exchange found no difference, or repaired all of them. On
   * the monotonic clock.
   */
  readonly comparedAtMs = new Map<string, number>();

  constructor(options: AntiEntropyOptions) {
    const { environment, placements, trees } = options;
    const store = new ExchangeStore(options);
    this.#options = options;
    this.#store = store;
    this.#rng = environment.rng.fork("anti-entropy");
    this.#writer = new Writer(environment.primitives.text, 4096);
    this.#service = new ExchangeService({
      environment,
      placements,
      trees,
      store,
      own: () => this.#current && { peer: this.#current.peer, isComparing: this.#current.isComparing },
      onRepaired: () => this.keysRepaired++,
    });
    this.#nextRoundMs = this.#laterMs();
  }

  start(): void {
    if (this.#options.environment.settings.antiEntropy) this.#look();
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel?.();
    this.#current?.stop();
  }

  /** Starts an exchange with each reachable other owner, one after the other. */
  repairNow(): void {
    const others = this.#others();
    if (this.#run === undefined) this.#run = { total: others.length, left: new Set(others) };
    for (const name of others) this.#due.set(name, 0);
    this.#endRun();
    this.#proceed();
    this.#lookAgain();
  }

  /** Whether a requested repair is still running. */
  get isRunning(): boolean {
    return this.#run !== undefined;
  }

  get status(): RepairStatus {
    const { exchanges, keysRepaired, bytesSent, finishedAt } = this;
    const { total, left } = this.#run ?? { total: 0, left: new Set() };
    const running = this.isRunning;
    return {
      kind: "repair-status",
      running,
      exchanges,
      keysRepaired,
      bytesSent,
      finishedAt,
      done: total - left.size,
      total,
    };
  }

  /** Answers a member that has begun an exchange with this node. */
  handle(request: ExchangeQuestion, from: string, answer: (message: Message) => void): void {
    if (this.#stopped) return;
    this.#service.handle(request, from, (reply) => {
      this.#count(reply);
      answer(reply);
    });
  }

  /** Begins an exchange if one is due, then schedules the next check. */
  #look(): void {
    const { settings, clock } = this.#options.environment;
    this.#cancel = undefined;
    if (this.#stopped) return;
    if (settings.antiEntropy) {
      this.#noteReturned();
      if (clock.monotonicMs() >= this.#nextRoundMs) {
        this.#nextRoundMs = this.#laterMs();
        for (const name of this.#others()) this.#due.set(name, 0);
      }
    }
    this.#proceed();
    if (settings.antiEntropy || this.#due.size > 0) this.#lookAgain();
  }

  #lookAgain(): void {
    if (!this.#stopped) this.#cancel ??= this.#options.environment.clock.after(LOOK_MS, () => this.#look());
  }

  /** A member that has returned has missed writes, so an exchange with it is due soon. */
  #noteReturned(): void {
    const { environment, membership } = this.#options;
    const { self, clock } = environment;
    for (const { name } of membership.memberTable.members()) {
      if (name === self) continue;
      if (!membership.seemsAlive(name)) this.#away.add(name);
      else if (this.#away.delete(name)) this.#due.set(name, clock.monotonicMs() + limits.exchangeAfterReturnMs);
    }
  }

  #proceed(): void {
    const { environment, trees } = this.#options;
    if (this.#stopped || this.#current !== undefined || this.#service.isBusy) return;
    // Waits until all trees are built. An exchange leaves out partitions without a tree, so a repair that was requested
    // soon after the start would skip them.
    if (trees.lacksTrees) return;
    const now = environment.clock.monotonicMs();
    const ready = [...this.#due].filter(([, fromMs]) => fromMs <= now).map(([name]) => name);
    if (ready.length === 0) return;
    // At random, because otherwise all members would begin with the same one.
    const peer = this.#rng.pick(ready);
    this.#due.delete(peer);
    const { peers, placements, budget, epochs } = this.#options;
    const exchange = new Exchange(
      { environment, peers, placements, trees, store: this.#store, budget, epochs },
      {
        peer,
        onSend: (message) => this.#count(message),
        onRepaired: () => this.keysRepaired++,
        done: (result) => this.#ended(peer, result),
      },
    );
    this.#current = exchange;
    exchange.start();
  }

  #ended(peer: string, result: ExchangeResult): void {
    const { environment, membership } = this.#options;
    const { log, clock } = environment;
    this.#current = undefined;
    const tries = (this.#tries.get(peer) ?? 0) + 1;
    const isOver = result.outcome === "same" || result.outcome === "repaired";
    if (isOver) this.comparedAtMs.set(peer, clock.monotonicMs());
    if (!isOver && tries < limits.exchangeTriesMax && membership.seemsAlive(peer)) {
      this.#tries.set(peer, tries);
      this.#due.set(peer, clock.monotonicMs() + this.#rng.below(limits.exchangeRetryMs) + 1);
    } else {
      this.#tries.delete(peer);
      this.#run?.left.delete(peer);
      if (result.outcome !== "busy") this.exchanges++;
    }
    const { differing, repairedHere, outcome, why } = result;
    if (differing > 0) log("info", "exchange", { with: peer, outcome, differing, repairedHere, ...(why && { why }) });
    else if (outcome === "failed") log("warn", "exchange failed", { with: peer, why });
    this.#endRun();
    this.#proceed();
    if (this.#due.size > 0) this.#lookAgain();
  }

  /** Ends a requested repair when it has compared with every member that can be reached. */
  #endRun(): void {
    const { environment, membership } = this.#options;
    const run = this.#run;
    if (run === undefined) return;
    for (const name of run.left) if (!membership.seemsAlive(name)) run.left.delete(name);
    if (run.left.size > 0) return;
    this.#run = undefined;
    this.finishedAt = Math.max(0, Math.floor(environment.clock.wallMs()));
  }

  /** The members that own one of this node's partitions and seem alive. */
  #others(): string[] {
    const { environment, membership, placements } = this.#options;
    const others = new Set(placements.owned.flatMap((partition) => placements.of(partition).all));
    others.delete(environment.self);
    return [...others].filter((name) => membership.seemsAlive(name)).sort();
  }

  #laterMs(): number {
    const { clock, settings } = this.#options.environment;
    return clock.monotonicMs() + settings.antiEntropyIntervalMs * (0.75 + this.#rng.float() / 2);
  }

  #count(message: Message): void {
    this.#writer.reset();
    allMessages.encode(this.#writer, message);
    this.bytesSent += FRAME_HEADER_BYTES + this.#writer.length;
  }
}
