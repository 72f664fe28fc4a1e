/**
 * The fast path of a GET (decision 36). This owner has the key's record in memory, and asks just enough other owners
 * for their digests to reach the quorum. If the digests equal its own, it responds with its own state. If they differ
 * or a reply is missing, it asks the remaining owners. If there is still no quorum of equal digests, the read starts
 * again on the general path (quorums/get-driver.ts), which merges and repairs.
 */
import { CopyPool } from "../../base/bytes.js";
import { ok, type Outcome } from "../../base/failure.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { NONE } from "../../base/none.js";
import type { Clock } from "../../ports/clock.js";
import { isAbsent } from "../../ports/storage.js";
import { bodyIn, digestIn } from "../../replication/record.js";
import type { DigestSaid, KeyAsked } from "../../wire/shared/shared-messages.js";
import { isInFrame, type Request } from "../api/request.js";
import type { Replica } from "../replica/replica.js";
import type { Copy } from "../replica/states.js";
import type { Calls } from "../rpc/calls.js";
import type { Deadlines } from "../rpc/deadlines.js";
import type { StableOwners } from "./stable-owners.js";
import { SharedCalls, type Asker, type OtherOwner, type SharedCall } from "../rpc/shared-calls.js";
import type { SharedService } from "./shared-service.js";
import { traceCalls } from "./traced-calls.js";

/** The state on which the owners agree. `merged` is undefined if none has the key. */
export interface Agreed {
  readonly merged: Copy | undefined;
  readonly needed: number;
  readonly received: number;
  readonly fallbacks: number;
}

export type AgreedDone = (outcome: Outcome<Agreed>) => void;

interface Order {
  readonly request: Request;
}

/** The functions of the general path that the fast path calls. */
export interface GeneralReads<O extends Order> {
  readonly read: (order: O, done: AgreedDone) => void;
  /** Reads the key only to repair owners that are behind. */
  readonly repair: (key: KeyId) => void;
}

export interface FastReadsOptions {
  readonly self: string;
  readonly clock: Clock;
  readonly calls: Calls;
  readonly deadlines: Deadlines;
  readonly replica: Replica;
  readonly stableOwners: StableOwners;
  readonly sharedService: SharedService;
}

/**
 * If a read finds that a key's replicas differ, the key is read again after a pause, and repaired. At most this many
 * keys wait for that. Further keys are left to anti-entropy.
 */
const DIFFERING_MAX = 4_096;
/**
 * A read normally asks only as many owners as its quorum needs, because each further one is a process that must wake
 * up. To notice stale replicas, some reads ask all owners of their key: one in `everyMs` on average, and at most one in
 * `apartMs`. Up to `saved` unused turns are kept, so on a node with few reads, every read compares all replicas.
 */
const ASK_ALL = { everyMs: 100, apartMs: 10, saved: 20 };
/**
 * A node is busy if this many reads have begun since the last one that asked all owners. It then spends no saved turns
 * to ask all, and does not ask them more often when replicas differ, as they often do while a write is on its way.
 */
const BUSY_READS = 16;
const isAlive = (owner: OtherOwner): boolean => owner.isAlive;
/**
 * A read takes the fast path only if it has this much time until its deadline. After waiting for an unresponsive owner,
 * there must still be time for the general path.
 */
const TIME_MIN_MS = 2 * limits.fallbackAfterMs;

export class FastReads<O extends Order> {
  readonly options: FastReadsOptions;
  readonly general: GeneralReads<O>;
  readonly calls: SharedCalls<FastRead<O>, DigestSaid>;
  readonly copies = new CopyPool();
  /** The hashes of keys whose replicas had different states in a read, and that are waiting to be checked again. */
  readonly #differing = new Set<bigint>();
  /** When a read on this node last asked all owners of its key, and not just a quorum. */
  #askedAllAtMs = -Infinity;
  /** How many more reads could have asked all owners at that time (`ASK_ALL`). */
  #turns = 0;
  /** The number of reads that have begun since one last asked all owners of its key. */
  #readsSince = 0;

  constructor(options: FastReadsOptions, general: GeneralReads<O>) {
    this.options = options;
    this.general = general;
    this.calls = new SharedCalls({
      clock: options.clock,
      calls: options.calls,
      message: (keys) => ({ kind: "digests", keys }),
      bytesOf: ({ id }) => id.length,
      answersIn: (reply) => (reply.kind === "digests-said" ? reply.digests : undefined),
      patienceMs: limits.readRepairWaitMs,
    });
  }

  /**
   * Starts a read on the fast path, which compares this node's digest of the key with those of other owners. Returns
   * false if the read must take the general path instead. `needed` is the read quorum: the number of owners that must
   * have the same state.
   */
  start(order: O, needed: number, done: AgreedDone): boolean {
    const { request } = order;
    const { clock, stableOwners, replica } = this.options;
    const nowMs = clock.monotonicMs();
    if (request.isExplained || request.deadlineAtMs - nowMs < TIME_MIN_MS) return false;
    const all = stableOwners.othersOf(request, nowMs);
    const others = all?.every(isAlive) === false ? all.filter(isAlive) : all;
    if (others === undefined || needed > others.length + 1) return false;
    const record = replica.glance(request.key);
    if (record === undefined) return false;
    const digest = isAbsent(record) ? undefined : digestIn(record);
    new FastRead(this, order, needed, done, digest, others).start(this.#firstOf(others, needed - 1, nowMs), nowMs);
    return true;
  }

  /**
   * Chooses the `count` owners that a read asks first. It prefers owners to which a message is already being collected
   * in this turn of the event loop, and then those with the fewest outstanding calls. So more reads share a message,
   * and a stalled owner delays few reads. From time to time it returns all owners, so that stale replicas are noticed.
   */
  #firstOf(others: readonly OtherOwner[], count: number, nowMs: number): readonly OtherOwner[] {
    if (count >= others.length) return others;
    const isBusy = this.#readsSince++ >= BUSY_READS;
    const sinceMs = nowMs - this.#askedAllAtMs;
    const turns = Math.min(ASK_ALL.saved, this.#turns + sinceMs / ASK_ALL.everyMs);
    // While reads are finding replicas that differ, more keys are likely to be stale, so a read needs no turn.
    const isWanted = turns >= 1 || this.#differing.size > 0;
    if (isWanted && sinceMs >= (isBusy ? ASK_ALL.everyMs : ASK_ALL.apartMs)) {
      this.#turns = Math.max(0, turns - 1);
      this.#readsSince = 0;
      this.#askedAllAtMs = nowMs;
      return others;
    }
    if (count === 0) return NONE;
    const { calls } = this;
    if (count > 1) return others.toSorted((a, b) => calls.loadOf(a) - calls.loadOf(b)).slice(0, count);
    let [best] = others as readonly [OtherOwner];
    // Choose the one other owner with which this read compares digests. A node with many reads prefers the owner that
    // last asked it for digests: that process is awake, and is sending messages to this node anyway. But then the
    // remaining owners are rarely asked, and read repair would seldom notice that one of them is stale. So there is no
    // preference while recent reads have found keys whose replicas differ (`#differing`), as further keys may differ
    // too.
    const partner = isBusy && this.#differing.size === 0 ? this.options.sharedService.lastReader : undefined;
    for (const other of others) if (other.name === partner) best = other;
    for (const other of others) if (calls.loadOf(other) < calls.loadOf(best)) best = other;
    return best.alone;
  }

  /**
   * Called when a read has found that another owner has a different state of the key. Usually a write was just on its
   * way to one of them. So the key is checked again after a pause, and repaired if the replicas still differ.
   */
  differs({ id, hash, partition }: KeyId): void {
    if (this.#differing.size >= DIFFERING_MAX || this.#differing.has(hash)) return;
    const { clock, deadlines } = this.options;
    // The key is kept for a later check, so its id must be copied: it is a slice of a network buffer that is reused.
    const key = { id: id.slice(), hash, partition };
    this.#differing.add(hash);
    deadlines.at(clock.monotonicMs() + limits.exchangePauseMs, () => {
      this.#differing.delete(hash);
      this.general.repair(key);
    });
  }
}

class FastRead<O extends Order> implements Asker<DigestSaid>, KeyAsked {
  readonly id: Uint8Array;
  readonly epoch: number;
  readonly phase: KeyAsked["phase"];
  readonly calls: SharedCall<DigestSaid>[] = [];
  /**
   * The number of owners that count toward the read's quorum so far: this node, and each other owner that is known to
   * have no write of the key that this node lacks.
   */
  #agreeing = 1;
  /** The digest of this node's state when the read began. */
  readonly #first: bigint | undefined;
  /** The latest known digest of this node's state. */
  #digest: bigint | undefined;
  readonly #rollbacks: number;
  #startedAtMs = 0;
  #isAnswered = false;
  /** Whether the read has ended or continues on the general path. */
  #isOver = false;
  #isSplit = false;
  #hasUncached = false;
  #isSlow = false;
  #asked: readonly OtherOwner[] = NONE;
  /** The number of owners that were asked and have not answered. */
  #waiting = 0;

  constructor(
    readonly reads: FastReads<O>,
    readonly order: O,
    readonly needed: number,
    readonly done: AgreedDone,
    digest: bigint | undefined,
    readonly others: readonly OtherOwner[],
  ) {
    const { key, placement } = order.request;
    this.id = key.id;
    this.epoch = placement.epoch;
    this.phase = placement.phase;
    this.#first = digest;
    this.#digest = digest;
    this.#rollbacks = reads.options.replica.writer.rollbacks;
  }

  start(first: readonly OtherOwner[], nowMs: number): void {
    this.#startedAtMs = nowMs;
    this.order.request.enter();
    this.#asked = first;
    this.#waiting = first.length;
    for (const other of first) this.reads.calls.ask(other, this);
    this.#proceed(nowMs);
  }

  /** Asks the owners that were not asked at first. Returns whether there were any. */
  #askRest(): boolean {
    const { others } = this;
    const asked = this.#asked;
    if (asked.length === others.length) return false;
    this.#asked = others;
    this.#waiting += others.length - asked.length;
    for (const other of others) if (!asked.includes(other)) this.reads.calls.ask(other, this);
    return true;
  }

  take(_: OtherOwner, said: DigestSaid | undefined, nowMs: number): void {
    this.#waiting--;
    if (this.#isOver) return;
    this.#hasUncached ||= said?.status === "unknown";
    if (said !== undefined && said.status !== "unknown" && this.#isContained(said)) this.#agreeing++;
    this.#proceed(nowMs);
  }

  slow(nowMs: number): void {
    if (this.#isAnswered || this.#isOver) return;
    this.#isSlow = true;
    if (!this.#askRest()) this.#proceed(nowMs);
  }

  late(): void {
    if (!this.#isAnswered && !this.#isOver) this.#goGeneral();
  }

  /**
   * Whether this node's state of the key includes all writes that another owner has, judged by the digest in that
   * owner's response. A state only gains writes over time. So this is true if that digest equals this node's current
   * digest, or the one that this node had when the read began.
   */
  #isContained({ status, digest }: DigestSaid): boolean {
    const theirs = status === "state" ? digest : undefined;
    if (theirs === this.#digest) return true;
    const record = this.reads.options.replica.glance(this.order.request.key);
    if (record !== undefined) this.#digest = isAbsent(record) ? undefined : digestIn(record);
    if (theirs === this.#digest) return true;
    this.#isSplit = true;
    return theirs === this.#first;
  }

  #proceed(nowMs: number): void {
    if (!this.#isAnswered && this.#agreeing >= this.needed) this.#answer(nowMs);
    else if (!this.#isAnswered && this.#isStuck() && !this.#askRest()) this.#goGeneral();
    if (this.#waiting === 0 && !this.#isOver) this.#end();
  }

  /**
   * Whether this fast read should stop waiting for the owners that it has asked. It then asks the remaining owners, or
   * if there are none, starts again on the general path.
   *
   * That is the case if the asked owners cannot complete the quorum any more. It is also the case if some owner is
   * slow, and another has responded with a different state or does not have the record in memory. The fast path cannot
   * count such a response. The general path reads records from disk and merges different states, so it can reach the
   * quorum without the slow owner.
   */
  #isStuck(): boolean {
    if (this.#agreeing + this.#waiting < this.needed || (this.#isSplit && this.#isSlow)) return true;
    return this.#hasUncached && this.others.some(({ promptness }) => promptness.rank > 0);
  }

  #answer(nowMs: number): void {
    const { request } = this.order;
    const { replica } = this.reads.options;
    const record = replica.glance(request.key);
    const isBack = replica.writer.rollbacks !== this.#rollbacks || (isAbsent(record) && this.#digest !== undefined);
    if (record === undefined || isBack) return this.#goGeneral();
    this.#isAnswered = true;
    request.answeredAtMs = nowMs;
    const merged = isAbsent(record) ? undefined : this.#copyOf(record);
    this.done(ok({ merged, needed: this.needed, received: this.#agreeing, fallbacks: 0 }));
  }

  /**
   * Returns the record's state for the response. A response to a GET over the network is encoded immediately, so it may
   * point into the store's memory. A caller in this process may keep the result, and so may a write that reads first,
   * so these get a copy.
   */
  #copyOf(record: Uint8Array): Copy {
    const { via, operation } = this.order.request;
    const isLent = operation === "get" && isInFrame(via);
    return { body: bodyIn(isLent ? record : this.reads.copies.copy(record)), digest: digestIn(record) };
  }

  #end(): void {
    const { request } = this.order;
    this.#isOver = true;
    // Add this read's calls to other owners to the request's trace. A GET does so only if its trace will be used. A
    // read that is part of a write always does, because it is not known yet whether the write will be slow enough to be
    // logged.
    if (request.operation !== "get" || request.isTold(request.answeredAtMs)) this.#tell();
    if (this.#isSplit) this.reads.differs(request.key);
    request.leave();
  }

  #goGeneral(): void {
    const { order } = this;
    this.#isOver = true;
    this.#tell();
    this.reads.general.read(order, this.done);
    order.request.leave();
  }

  #tell(): void {
    const { self } = this.reads.options;
    const times = { askedAtMs: this.#startedAtMs, endedAtMs: this.#startedAtMs };
    const answer = this.#first === undefined ? "absent" : "state";
    traceCalls(this.order.request, { member: self, asked: "state", ...times, answer }, this, "digest", ({ status }) =>
      status === "state" ? "digest" : status,
    );
  }
}
