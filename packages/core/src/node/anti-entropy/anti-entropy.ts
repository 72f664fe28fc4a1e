/**
 * Anti-entropy (Dynamo §4.7, decision 21): decides when this node compares its Merkle trees with which member. It
 * compares with every member that owns one of the same partitions: at an interval, on request, and soon after that
 * member has come back up. One comparison, with the repair that follows, is called an *exchange* (exchange.ts). A node
 * takes part in only one at a time.
 */
import { Writer } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import type { Rng } from "../../base/rng.js";
import type { Scope } from "../../base/scope.js";
import { IDLE, noteFailure, Signal, sleep, type Task } from "../../base/task.js";
import type { RepairStatus } from "../../wire/exchange-messages.js";
import { FRAME_HEADER_BYTES } from "../../wire/frame.js";
import { allMessages } from "../../wire/all-messages.js";
import type { Message } from "../../wire/messages.js";
import type { Membership } from "../membership/membership.js";
import { ExchangeService, type ExchangeQuestion } from "./exchange-service.js";
import { ExchangeStore, type ExchangeStoreOptions } from "./exchange-store.js";
import { Exchange, type Ending, type ExchangeParts } from "./exchange.js";

/** How often to check whether a member has come back up, or a comparison of Merkle trees is due. */
const LOOK_MS = 250;

/** A repair that an operator has requested: one exchange with each other owner. */
interface RequestedRepair {
  readonly total: number;
  readonly left: Set<string>;
}

export interface AntiEntropyOptions
  extends ExchangeStoreOptions, Omit<ExchangeParts, "store" | "onSend" | "onRepaired"> {
  readonly membership: Membership;
}

export class AntiEntropy {
  readonly #options: AntiEntropyOptions;
  readonly #scope: Scope;
  readonly #exchangeParts: ExchangeParts;
  readonly #rng: Rng;
  readonly #writer: Writer;
  readonly #service: ExchangeService;
  /**
   * The members with which an exchange is planned, each with the time from which it may begin, on the monotonic clock.
   */
  readonly #due = new Map<string, number>();
  /** For each member, how many consecutive exchanges with it have failed or found it busy. */
  readonly #tries = new Map<string, number>();
  /** Members that seemed dead at the last check. */
  readonly #away = new Set<string>();
  readonly #mayBegin = new Signal();
  readonly #hasPlans = new Signal();
  #current: Exchange | undefined;
  #requested: RequestedRepair | undefined;
  #nextRoundMs: number;
  /** The number of finished comparisons of Merkle trees (exchanges) that this node has begun. */
  #exchanges = 0;
  #finishedAt = 0;
  keysRepaired = 0;
  bytesSent = 0;
  /**
   * When this node last had the same data as each member: an exchange found no difference, or repaired all of them. On
   * the monotonic clock.
   */
  readonly comparedAtMs = new Map<string, number>();

  constructor(options: AntiEntropyOptions, scope: Scope) {
    const { environment } = options;
    const parts = { ...options, store: new ExchangeStore(options), onRepaired: () => this.keysRepaired++ };
    this.#options = options;
    this.#scope = scope;
    this.#rng = environment.rng.fork("anti-entropy");
    this.#writer = new Writer(environment.primitives.text, 4096);
    this.#exchangeParts = { ...parts, onSend: (message) => this.#count(message) };
    this.#service = new ExchangeService({ ...parts, own: () => this.#current });
    this.#nextRoundMs = this.#laterMs();
  }

  start(): void {
    this.#scope.start(this.#runExchanges());
    this.#scope.start(this.#plan());
  }

  /** Starts an exchange with each reachable other owner, one after the other. */
  repairNow(): void {
    const others = this.#others();
    this.#requested ??= { total: others.length, left: new Set(others) };
    for (const name of others) this.#due.set(name, 0);
    this.#endRequestIfDone();
    this.#mayBegin.wake();
    this.#hasPlans.wake();
  }

  get status(): RepairStatus {
    const { keysRepaired, bytesSent } = this;
    const { total, left } = this.#requested ?? { total: 0, left: new Set() };
    return {
      kind: "repair-status",
      running: this.#requested !== undefined,
      exchanges: this.#exchanges,
      keysRepaired,
      bytesSent,
      finishedAt: this.#finishedAt,
      done: total - left.size,
      total,
    };
  }

  /**
   * Responds to one request from a member that is comparing its Merkle trees with this node's, and repairing the keys
   * that differ (an anti-entropy exchange).
   */
  handle(request: ExchangeQuestion, from: string, answer: (message: Message) => void): void {
    this.#scope.start(this.#service.answer(request, from), (reply) => {
      this.#count(reply);
      answer(reply);
    });
  }

  /**
   * The background task that schedules exchanges: with all other owners at an interval, and with each member that has
   * come back up. It keeps doing so while an exchange is running. If anti-entropy is turned off, only the exchanges
   * that an operator requests take place.
   */
  *#plan(): Task {
    const { settings, clock } = this.#options.environment;
    for (;;) {
      if (settings.antiEntropy) {
        this.#noteReturned();
        if (clock.monotonicMs() >= this.#nextRoundMs) {
          this.#nextRoundMs = this.#laterMs();
          for (const name of this.#others()) this.#due.set(name, 0);
        }
      }
      if (this.#ready().length > 0) this.#mayBegin.wake();
      if (!settings.antiEntropy && this.#due.size === 0) yield* this.#hasPlans.wait(undefined);
      yield* sleep(clock, LOOK_MS, undefined);
    }
  }

  /**
   * Schedules an exchange with each member that has come back up since the last check, because it has probably missed
   * writes.
   */
  #noteReturned(): void {
    const { environment, membership } = this.#options;
    const { self, clock } = environment;
    for (const { name } of membership.memberTable.members()) {
      if (name === self) continue;
      if (!membership.seemsAlive(name)) this.#away.add(name);
      else if (this.#away.delete(name)) this.#due.set(name, clock.monotonicMs() + limits.exchangeAfterReturnMs);
    }
  }

  /** The members with which an exchange may begin now. */
  #ready(): string[] {
    const { environment, trees } = this.#options;
    // Wait until all Merkle trees are built. An exchange leaves out partitions without a tree, so a repair that is
    // requested soon after the start would otherwise skip them.
    if (this.#current !== undefined || this.#service.isBusy || trees.lacksTrees) return [];
    const now = environment.clock.monotonicMs();
    return [...this.#due].filter(([, fromMs]) => fromMs <= now).map(([name]) => name);
  }

  *#runExchanges(): Task {
    const { log } = this.#options.environment;
    for (;;) {
      let ready: string[];
      while ((ready = this.#ready()).length === 0) yield* this.#mayBegin.wait(IDLE);
      // The peer is chosen at random, because otherwise all members would begin with the same one.
      const peer = this.#rng.pick(ready);
      this.#due.delete(peer);
      const exchange = (this.#current = new Exchange(this.#exchangeParts, peer));
      const { outcome, why } = yield* exchange.run();
      this.#current = undefined;

      const { differing, repairedHere } = exchange;
      if (differing > 0) log("info", "exchange", { with: peer, outcome, differing, repairedHere, ...(why && { why }) });
      else if (outcome === "failed") log("warn", "exchange failed", { with: peer, why });
      if (outcome === "failed") yield* noteFailure(`the exchange with ${peer} failed: ${why}`);
      this.#finishOrRetry(peer, outcome);
      this.#endRequestIfDone();
    }
  }

  #finishOrRetry(peer: string, outcome: Ending["outcome"]): void {
    const { environment, membership } = this.#options;
    const now = environment.clock.monotonicMs();
    const tries = (this.#tries.get(peer) ?? 0) + 1;
    const isOver = outcome === "same" || outcome === "repaired";
    if (isOver) this.comparedAtMs.set(peer, now);
    if (!isOver && tries < limits.exchangeTriesMax && membership.seemsAlive(peer)) {
      this.#tries.set(peer, tries);
      this.#due.set(peer, now + this.#rng.below(limits.exchangeRetryMs) + 1);
      this.#hasPlans.wake();
    } else {
      this.#tries.delete(peer);
      this.#requested?.left.delete(peer);
      if (outcome !== "busy") this.#exchanges++;
    }
  }

  /** Ends a requested repair when it has compared with every member that can be reached. */
  #endRequestIfDone(): void {
    const { environment, membership } = this.#options;
    const left = this.#requested?.left;
    if (left === undefined) return;
    for (const name of left) if (!membership.seemsAlive(name)) left.delete(name);
    if (left.size > 0) return;
    this.#requested = undefined;
    this.#finishedAt = Math.max(0, Math.floor(environment.clock.wallMs()));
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
