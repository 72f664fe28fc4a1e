/**
 * The first step of every request, from HTTP, the peer protocol or an embedding program. Refuses requests while this
 * node can't serve them, limits how many run at once (in-flight.ts), and delays them after a start or a pause until the
 * node has caught up with the other members.
 */
import { fail, type Failure, type Outcome, ok, WAYS_OUT, WAYS_TO_MEMORY } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { isWrite, valueBytesOf } from "../../base/transaction.js";
import type { Faults } from "../../ports/faults.js";
import { MEMORY_SHORT, type MemoryGauge } from "../../ports/memory-gauge.js";
import type { ClientPuts } from "../../wire/client-messages.js";
import type { Transact, Transacted } from "../../wire/messages.js";
import type { Reply } from "../api/api.js";
import { isInFrame, Request, type RequestObserver, type RequestOptions, type RequestSource } from "../api/request.js";
import type { NodeSettings } from "../api/settings.js";
import type { Boot } from "../boot/boot.js";
import type { CatchUp } from "../membership/catch-up.js";
import type { ClusterClock } from "../membership/clock/cluster-clock.js";
import type { Placements } from "../membership/placement/placements.js";
import { HAS_LEFT } from "../membership/members/refusals.js";
import { DISK_BACKLOGGED, type WatchedStorage } from "../replica/watched-storage.js";
import type { Budget } from "../rpc/budget.js";
import { isUnconfirmed } from "../plans/unconfirmed-refusals.js";
import type { PortQueue } from "../../ports/network.js";
import { InFlight } from "./in-flight.js";
import { PAGE_RETRY_MS, PageTurns } from "./page-turns.js";
import type { RequestLog } from "./request-log.js";

export interface IntakeOptions {
  readonly clock: ClusterClock;
  readonly catchUp: CatchUp;
  readonly boot: Pick<Boot, "isHearing" | "whenHeard">;
  readonly settings: NodeSettings;
  readonly placements: Placements;
  readonly budget: Budget;
  readonly storage: Pick<WatchedStorage, "isBacklogged">;
  readonly requestLog: RequestLog;
  readonly faults: Faults;
  /** The error for requests while this node can't serve any, else undefined. */
  readonly refusal: () => Outcome<never> | undefined;
  /** Whether this member has recorded its own removal. */
  readonly hasLeft: () => boolean;
  readonly portQueue: PortQueue | undefined;
}

/**
 * The memory that is set aside for each running request that reads many values, such as a range query, because their
 * real size is not known in advance. Such a request begins with a small batch of keys, and learns the size of the
 * values only from those. The amount is enough even if all values in that first batch have the largest allowed size.
 */
const VALUES_READ_BYTES = 24 * 1024 * 1024;
const TOO_MANY_BYTES = fail(
  "overloaded",
  "this node works on too many bytes of writes for its --memory; try again shortly, or ask another node",
  "none",
  { retryAfterMs: limits.writeRetryMs },
);

export class Intake {
  observer: RequestObserver | undefined;
  /**
   * Exchanges metadata with a majority of the members, so that this node knows every change that was acknowledged
   * before. The node sets this function when it is composed.
   */
  confirm = (_timeoutMs: number, reply: Reply<true>): void => reply(ok(true));
  readonly #options: IntakeOptions;
  readonly #inFlight: InFlight;
  readonly #onOver: (request: Request) => void;
  /** The total size of the values in running writes that have arrived in frames, from clients or other members. */
  #writeBytes = 0;
  readonly #lists: PageTurns;
  readonly #valueReads: PageTurns;

  constructor(options: IntakeOptions) {
    this.#options = options;
    const { requestsInFlightMax, memoryGauge } = options.settings;
    this.#inFlight = new InFlight(
      requestsInFlightMax,
      options.clock,
      () => memoryGauge?.releaseReserved(),
      options.portQueue,
    );
    this.#onOver = (request) => options.requestLog.over(request);
    this.#lists = new PageTurns(options.clock, (running) => running < limits.pagesAtOnceMax);
    this.#valueReads = new PageTurns(
      options.clock,
      (running) => running === 0 || options.settings.memoryGauge?.hasRoomFor(running * VALUES_READ_BYTES) !== false,
    );
  }

  get writeBytes(): number {
    return this.#writeBytes;
  }

  /** The number of requests that have been admitted, and have no response yet. */
  get count(): number {
    return this.#inFlight.count;
  }

  request(id: Uint8Array, { via, timeoutMs, explain = false, requestId, caller, hangup }: RequestOptions): Request {
    const { clock, settings, placements } = this.#options;
    const key = placements.keyOf(id);
    const startedAtMs = clock.monotonicMs();
    const deadlineAtMs = startedAtMs + bounded(timeoutMs);
    const slowAtMs = startedAtMs + settings.slowRequestMs;
    const placement = placements.of(key.partition);
    const request = new Request(key, placement, via, startedAtMs, deadlineAtMs, slowAtMs, explain, this.#onOver);
    request.requestId = requestId;
    request.caller = caller;
    request.hangup = hangup;
    return request;
  }

  /**
   * Starts a read or a write, unless it is refused. `begin` gets the function that sends the response. `bytesOf` gives
   * the size of a read's result, so that a large one can be refused while memory is short.
   */
  take<T extends object>(
    request: Request,
    reply: Reply<T>,
    begin: (answer: Reply<T>) => void,
    bytesOf?: (result: T) => number,
  ): void {
    const answering = this.#answering(request, reply, bytesOf);
    const refusal = this.#options.refusal();
    if (refusal !== undefined) return answering(refusal);
    this.#inFlight.comesFrom(request.via);
    this.#inFlight.enterInTurn(answering, (answer) => {
      this.#whenTimeIsKnown(request.deadlineAtMs, () => this.#confirming(request.deadlineAtMs, answer, begin));
    });
  }

  /**
   * Like {@link take}, for a write whose value has `bytes` bytes. Only writes that arrive in frames count toward the
   * memory limit for running writes: the HTTP server has a budget of its own, and an embedding program manages its own
   * memory.
   */
  takeWrite<T extends object>(
    request: Request,
    bytes: number,
    reply: Reply<T>,
    begin: (answer: Reply<T>) => void,
  ): void {
    const held = isInFrame(request.via) ? bytes : 0;
    const refusal = this.#writeRefusal(held);
    if (refusal === undefined) this.take(request, this.#holding(held, reply), begin);
    else this.#answering(request, reply)(refusal);
  }

  /**
   * Admits a batch of writes as one request, and counts all its keys and values toward the memory limit for running
   * writes.
   */
  takeBatch<T>(
    { entries }: ClientPuts,
    timeoutMs: number,
    reply: Reply<T>,
    begin: (leftMs: number, answer: Reply<T>) => void,
  ): void {
    const bytes = entries.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    this.takeWrites(bytes, timeoutMs, reply, begin);
  }

  /** Admits a transaction: as a write if any of its operations writes, and otherwise as a read of many values. */
  takeTransaction(
    { operations }: Transact,
    options: RequestOptions,
    reply: Reply<Transacted>,
    begin: (leftMs: number, answer: Reply<Transacted>) => void,
  ): void {
    const held = isInFrame(options.via) ? valueBytesOf(operations) : 0;
    if (!operations.some(isWrite))
      return this.takeValues(options, reply, begin, ({ results }) => valueBytesOf(results));
    this.#inFlight.comesFrom(options.via);
    this.takeWrites(held, options.timeoutMs, reply, begin);
  }

  /**
   * Like {@link takeTimed}, for a request that writes. Its `bytes` count toward the memory limit for running writes
   * until it ends.
   */
  takeWrites<T>(
    bytes: number,
    timeoutMs: number,
    reply: Reply<T>,
    begin: (leftMs: number, answer: Reply<T>) => void,
  ): void {
    const refusal = this.#writeRefusal(bytes);
    if (refusal === undefined) this.takeTimed(timeoutMs, this.#holding(bytes, reply), begin);
    else reply(refusal);
  }

  #writeRefusal(bytes: number): Outcome<never> | undefined {
    if (this.#options.storage.isBacklogged) return DISK_BACKLOGGED;
    // A write that is larger than the whole limit is admitted while no other write runs. Otherwise it could never run.
    const fits = this.#writeBytes === 0 || this.#writeBytes + bytes <= this.#options.settings.peerWritesBytesMax;
    if (!fits) return TOO_MANY_BYTES;
    return this.#options.settings.memoryGauge?.admits(bytes) === false ? MEMORY_SHORT : undefined;
  }

  /**
   * Replaces the large result of a client's read by a refusal while memory is short (I1571). The size is not known
   * before the read. Refusing afterwards still helps, because most of the memory is needed later: the result is
   * converted, and kept until the client has received it.
   */
  #unlessShort<T>(via: RequestSource, outcome: Outcome<T>, bytesOf: (result: T) => number): Outcome<T> {
    return outcome.ok && this.#gaugeFor(via)?.admits(bytesOf(outcome.value)) === false ? MEMORY_SHORT : outcome;
  }

  /**
   * Returns the object that measures the process's memory, by which a large read is refused while the node is near its
   * memory limit. Returns undefined for reads that are never refused for that reason: the node's own, and those of an
   * embedding program, which manages its own memory.
   */
  #gaugeFor(via: RequestSource): MemoryGauge | undefined {
    return via === "node" || via === "embedded" ? undefined : this.#options.settings.memoryGauge;
  }

  /** Counts `bytes` toward the memory limit for running writes, until the returned function sends the response. */
  #holding<T>(bytes: number, reply: Reply<T>): Reply<T> {
    this.#writeBytes += bytes;
    return (outcome) => {
      this.#writeBytes -= bytes;
      reply(outcome);
    };
  }

  /**
   * Starts a request for a page of keys or conflicts. Only a few pages are collected at once. Some more wait in a
   * queue, and further ones are refused.
   */
  takePage<T>(timeoutMs: number, reply: Reply<T>, begin: (leftMs: number, answer: Reply<T>) => void): void {
    const { running, waiting } = this.#lists;
    if (running >= limits.pagesAtOnceMax && waiting >= limits.pagesWaitingMax) {
      const detail = `${running + waiting} lists are collected or wait already; try again shortly, or ask another node`;
      return reply(fail("overloaded", detail, "none", { retryAfterMs: PAGE_RETRY_MS }));
    }
    this.takeTimed(timeoutMs, reply, (leftMs, answer) => this.#lists.take(leftMs, answer, begin));
  }

  /**
   * Starts a read of many values, such as a range query. The size of the values shows only when they arrive. So a
   * client's read waits while the node's memory would not suffice if the running reads found values of the largest
   * allowed size. `bytesOf` gives the size of the result.
   */
  takeValues<T>(
    { via, timeoutMs }: RequestOptions,
    reply: Reply<T>,
    begin: (leftMs: number, answer: Reply<T>) => void,
    bytesOf: (result: T) => number,
  ): void {
    this.#inFlight.comesFrom(via);
    if (this.#gaugeFor(via) === undefined) return this.takeTimed(timeoutMs, reply, begin);
    this.takeTimed(timeoutMs, reply, (leftMs, answer) =>
      this.#valueReads.take<T>(leftMs, (outcome) => answer(this.#unlessShort(via, outcome, bytesOf)), begin),
    );
  }

  /** Starts a request that is not about one key. `begin` also gets the remaining time. */
  takeTimed<T>(timeoutMs: number, reply: Reply<T>, begin: (leftMs: number, answer: Reply<T>) => void): void {
    const { clock } = this.#options;
    const refusal = this.refusal();
    if (refusal !== undefined) return reply(refusal);
    const deadlineAtMs = clock.monotonicMs() + bounded(timeoutMs);
    const run = (done: Reply<T>): void => begin(Math.max(0, deadlineAtMs - clock.monotonicMs()), done);
    this.#inFlight.enterInTurn(reply, (answer) => {
      this.#whenTimeIsKnown(deadlineAtMs, () => this.#confirming(deadlineAtMs, answer, run));
    });
  }

  /**
   * Runs a request. If its refusal may be due to outdated metadata (`unconfirmed`), catches up with a majority and runs
   * it once more.
   */
  #confirming<T>(deadlineAtMs: number, answer: Reply<T>, begin: (answer: Reply<T>) => void): void {
    begin((outcome) => {
      if (!isUnconfirmed(outcome)) return answer(outcome);
      const leftMs = Math.max(0, deadlineAtMs - this.#options.clock.monotonicMs());
      this.confirm(leftMs / 2, (heard) => {
        const refusal = heard.ok ? this.#options.refusal() : heard;
        if (refusal === undefined) begin(answer);
        else answer(refusal);
      });
    });
  }

  /**
   * Counts a request as in flight until the returned function sends its response. If the request is refused, responds
   * with the reason and returns undefined.
   */
  enter<T>(reply: Reply<T>): Reply<T> | undefined {
    const refusal = this.refusal();
    if (refusal === undefined) return this.#inFlight.enter(reply);
    reply(refusal);
    return undefined;
  }

  /**
   * Returns the error for a request that is not about one key, or undefined if it may run. Such a request is refused
   * whenever this node serves no requests at all. It is also refused once this member has left the cluster, because the
   * other members would ignore what it asks them.
   */
  refusal(): Outcome<never> | undefined {
    const { refusal, hasLeft } = this.#options;
    return refusal() ?? (hasLeft() ? HAS_LEFT : undefined);
  }

  /**
   * Wraps `reply` with all that happens at a request's response: the trace, the log of disk failures, and the report of
   * its latency, by which background work is throttled. Failed requests report no latency, because theirs reflects the
   * client's timeout, not this node's load.
   */
  #answering<T extends object>(request: Request, reply: Reply<T>, bytesOf?: (result: T) => number): Reply<T> {
    const { clock, budget, requestLog } = this.#options;
    request.onTrace = this.observer?.(request);
    const answer = request.isExplained ? requestLog.explaining(request, reply) : reply;
    return (found) => {
      const outcome = bytesOf === undefined ? found : this.#unlessShort(request.via, found, bytesOf);
      if (request.answeredAtMs === 0) request.answeredAtMs = clock.monotonicMs();
      if (outcome.ok) budget.answered(request.answeredAtMs - request.startedAtMs);
      else request.failure = outcome.failure.code;
      answer(outcome.ok ? outcome : this.#reported(request, outcome));
      request.leave();
    };
  }

  /**
   * Writes a disk failure of this node or its replicas to the log, and adds the id of that log entry to the client's
   * error.
   */
  #reported<T>(request: Request, outcome: { readonly ok: false; readonly failure: Failure }): Outcome<T> {
    const { code, detail } = outcome.failure;
    if (code !== "storage-full" && code !== "storage-failed") return outcome;
    const { operation, via, key } = request;
    const about = { operation, door: via, partition: key.partition, code, why: detail };
    const id = this.#options.faults.report("request-failed", "a request failed", about);
    const advice = code === "storage-full" ? `; ${waysToRoom(this.#options.faults)}, then try again` : "";
    return { ok: false, failure: { ...outcome.failure, detail: `${detail}${advice} (${id} in the log)` } };
  }

  /**
   * Delays a request that arrives just after this node's start, or after its process was paused. The node then does not
   * know whether its clock is right, which settings have changed meanwhile, or whether its data directory is an old
   * copy. So the request waits until the node has learned these things from other members, but for at most half of the
   * request's remaining time.
   */
  #whenTimeIsKnown(deadlineAtMs: number, begin: () => void): void {
    const { clock, catchUp, boot } = this.#options;
    if (clock.isKnown && catchUp.isDone() && !boot.isHearing) return begin();
    const untilMs = (deadlineAtMs + clock.monotonicMs()) / 2;
    const leftMs = (): number => Math.max(0, untilMs - clock.monotonicMs());
    catchUp.whenDone(leftMs(), () => boot.whenHeard(leftMs(), () => clock.whenKnown(leftMs(), begin)));
  }
}

/** The timeout that the client or member gave, limited to the longest that a node allows. */
export function bounded(timeoutMs: number): number {
  return Math.min(timeoutMs, limits.requestTimeoutMaxMs);
}

/** A replica does not say whether its disk or its memory is full, so this node knows that only of itself. */
function waysToRoom(faults: Faults): string {
  if (faults.isLasting("disk-full")) return WAYS_OUT;
  if (faults.isLasting("memory-full")) return `this node's memory is full, so it takes no new keys: ${WAYS_TO_MEMORY}`;
  return "`kvorum risk` says whose disk or memory is full: enlarge that, or delete keys, a bucket or a table";
}
