/**
 * Runs functions on eventually consistent keys (decision 82). The calls that wait for one key run together as a
 * *round*: they share one read from a quorum and one write, and each creates versions of its own (versions-round.ts).
 * Most calls are alone in their round, and take the fast path (lone-calls.ts).
 */
import { compute, isOffloaded, NOT_COMPUTED } from "../../../base/computation.js";
import { fail, ok, type Effect, type Failure, type Outcome } from "../../../base/failure.js";
import { limits } from "../../../base/limits.js";
import type { QuorumArg } from "../../../base/quorum-arg.js";
import { isAbsent } from "../../../ports/storage.js";
import { bodyIn, digestIn } from "../../../replication/record.js";
import type { Dot } from "../../../versions/actor.js";
import type { PastOperation } from "../../../versions/past-operation.js";
import type { Reply } from "../../api/api.js";
import type { Request } from "../../api/request.js";
import { NOT_SEARCHED } from "../../receipts/dot-search.js";
import type { Held } from "../../replica/held.js";
import type { FunctionParts } from "../collaborators.js";
import type { ReadDone, ReadResult } from "../../quorums/get-driver.js";
import { PutDriver, type PutOrder, type WriteDone, type WriteResult } from "../../quorums/put-driver.js";
import type { Writes } from "../../writes/put.js";
import type { Deadline } from "../../rpc/deadlines.js";
import { RoundQueue, type KeyLine } from "../../rpc/round-queue.js";
import type { Applied, Call } from "./call.js";
import { LoneCalls } from "./lone-calls.js";
import type { RoundPermit, Permits } from "./permits.js";
import { isUnreached, livingOwners, readQuorumOrOne } from "./quorum-or-one.js";
import { Settling, type Settled } from "./settling.js";
import { UpdateReads } from "./update-reads.js";
import { reviveContexts } from "./version-orders.js";
import { VersionsRound, type Ahead, type Gathered, type Pending } from "./versions-round.js";

interface Waiting extends Pending {
  readonly reply: WriteDone<Applied>;
  deadline: Deadline | undefined;
  /** Set when a round has applied or refused the call. */
  result: Outcome<Applied> | undefined;
  /** Whether the caller has been sent its response, which may be a timeout. No round may apply the call after that. */
  isGivenUp: boolean;
  /**
   * Set once a round has found that the call's function is too much work for the event loop, so that the next round has
   * a worker run it.
   */
  isLong: boolean;
  /** Whether a round of the call was given up after a stall. That happens once, so that a busy node still gets on. */
  hasReadAgain: boolean;
  /** Set while a worker runs the call's function or its check: cancels that work. */
  stopWork: (() => void) | undefined;
}

type Counted = Omit<WriteResult<unknown>, "value">;

/**
 * A check of the call's argument that runs before the call is queued, so that it does not delay other calls of the key.
 * If a worker does the check, it returns the function that cancels that work.
 */
type Check = (reply: Reply<undefined>) => (() => void) | undefined;

const UNREAD: ReadResult = { merged: undefined, needed: 0, received: 0, fallbacks: 0 };
/**
 * A function that is too much work for the event loop must run in a worker process, which is started before the round.
 * To guess cheaply whether a function may need one, its work is estimated as this multiple of the size of its key's
 * state. If the guess was too low, the round does not run the function, and a worker runs it for the next round.
 */
const WEIGHT_OF_STATE = 4;
/** Stops a round's write if no function has created a version. No caller sees this failure. */
const UNCHANGED = fail("unpatchable", "no function has made a version");

export class Rounds {
  readonly #queue: RoundQueue<Waiting>;
  readonly updateReads: UpdateReads;
  readonly #settling: Settling;
  readonly #lone: LoneCalls;

  constructor(
    readonly node: FunctionParts,
    readonly writes: Writes,
    readonly permits: Permits,
  ) {
    this.#queue = new RoundQueue(node.clock, (line) => this.#run(line));
    this.updateReads = new UpdateReads(node.clock, permits);
    this.#settling = new Settling(node);
    this.#lone = new LoneCalls(node, writes, this.#settling);
  }

  start(call: Call, reply: WriteDone<Applied>, check?: Check): void {
    const waiting: Waiting = {
      call,
      reply,
      isPrepared: false,
      deadline: undefined,
      result: undefined,
      isGivenUp: false,
      isLong: false,
      hasReadAgain: false,
      stopWork: undefined,
    };
    this.#watchDeadline(waiting);
    if (check === undefined) return void this.#queue.submit(call.request.key, waiting);
    const stopWork = check((checked) => {
      waiting.stopWork = undefined;
      if (checked.ok) this.#queue.submit(call.request.key, waiting);
      else answer(waiting, refusedWith(waiting, checked.failure));
    });
    waiting.stopWork ??= stopWork;
  }

  /**
   * Runs one round for the calls at the head of a key's queue. Calls that get no response in this round stay in the
   * queue for the next.
   */
  #run(line: KeyLine<Waiting>): void {
    const round = sharers(line.waiting);
    // All calls of a round share one read and one write. These run under the request of the call that has the most time
    // left (`lead`), and observe its deadline.
    const lead = round.reduce((a, b) => (b.call.request.deadlineAtMs > a.call.request.deadlineAtMs ? b : a));
    lead.deadline?.cancel();
    const { request, needs, sloppy } = lead.call;
    request.enter();
    const run = (entry: RoundPermit | undefined): void => {
      const next = (): void => {
        if (!lead.isGivenUp) this.#watchDeadline(lead);
        request.leave();
        entry?.leave();
        this.#queue.next(line);
      };
      const end = (outcome: Outcome<Counted>, hasBegun: boolean): void => {
        for (const each of round) {
          if (each.result !== undefined || !hasBegun) answer(each, outcomeFor(each, outcome));
        }
        next();
      };
      // An update's own read stands in for the round's only on the fast path, where nothing has changed since that read.
      if (round.length === 1 && this.updateReads.isEnoughFor(lead.call)) {
        const order = { request, w: lead.call.w, sloppy, isOneEnough: false };
        if (this.#writeAlone(order, lead, this.#ownCopy(request), entry, end)) return;
      }
      // A read from before a stall may lack what the other owners have written meanwhile (I1721).
      const begunAtMs = this.node.clock.monotonicMs();
      const mustReadAgain = (): boolean => {
        if (entry === undefined || lead.hasReadAgain || !this.writes.node.attempts.mayBePassedOver(begunAtMs))
          return false;
        return (lead.hasReadAgain = true);
      };
      this.#read(lead.call, round, (read, w) => {
        if (!read.ok) return end(read, false);
        if (mustReadAgain()) return next();
        const order = { request, w, sloppy, isOneEnough: needs !== "quorum" };
        if (round.length === 1 && this.#writeAlone(order, lead, read.value, entry, end)) return;
        this.#gather(request, round, read.value, (gathered) =>
          entry?.isCurrent() === false || mustReadAgain() ? next() : this.#write(order, round, gathered, entry, end),
        );
      });
    };
    const needsPermits = round.some(({ call }) => call.action !== undefined);
    if (needsPermits) this.permits.enter(request, run);
    else run(undefined);
  }

  #read(lead: Call, round: readonly Waiting[], done: (read: Outcome<ReadResult>, w: QuorumArg) => void): void {
    const isUnprovenFine = round.every(({ call }) => call.isUnprovenFine === true);
    const read = (request: Request, r: QuorumArg, reply: ReadDone): void =>
      this.writes.read({ request, r, sloppy: lead.sloppy, isUnprovenFine }, reply);
    if (lead.needs === "quorum") return read(lead.request, lead.r, (outcome) => done(outcome, lead.w));
    readQuorumOrOne(this.node, lead.request, read, (outcome, r) => {
      if (!isUnreached(outcome) || livingOwners(this.node, lead.request).length > 0) return done(outcome, r);
      for (const each of round) if (each.call.needs !== "nothing") answer(each, outcomeFor(each, outcome));
      done(ok(UNREAD), r);
    });
  }

  /** This node's copy of the key, as the result of a read. It has no state unless the record is in memory. */
  #ownCopy({ key }: Request): ReadResult {
    const record = this.node.replica.glance(key);
    if (record === undefined || isAbsent(record)) return UNREAD;
    return { merged: { body: bodyIn(record), digest: digestIn(record) }, needed: 1, received: 1, fallbacks: 0 };
  }

  /**
   * Applies and replicates a round's only call on the fast path. Returns false, and has done nothing, if the call needs
   * the general path.
   */
  #writeAlone(
    { request, w, sloppy, isOneEnough = false }: PutOrder,
    waiting: Waiting,
    read: ReadResult,
    entry: RoundPermit | undefined,
    done: (outcome: Outcome<Counted>, hasBegun: boolean) => void,
  ): boolean {
    const { call, isGivenUp, isPrepared } = waiting;
    if (read.merged === undefined || isGivenUp || isPrepared || entry?.isCurrent() === false) return false;
    const lone = call.follows ? undefined : this.#lone.apply(call, read.merged, isQuorum(request, read));
    if (lone === undefined) return false;
    const { confirmedStates, mergedUpdates, putting, states } = this.node;
    const { write, digest, applied } = lone;
    const spread = entry?.spread();
    const doubt = (): void => {
      if (call.action === "update")
        mergedUpdates.doubt(
          request.key,
          states.decode(write.body).siblings.map(({ dot }) => dot),
        );
    };
    const isAlone = entry?.isAlone !== false;
    if (!isAlone) doubt();
    const onSpread = (isOnAllOwners: boolean): void => {
      if (isAlone && !isOnAllOwners) doubt();
      confirmedStates.spread(request.key, digest, isOnAllOwners);
      spread?.();
    };
    waiting.result = ok(applied);
    const order = { request, w, sloppy, isOneEnough, onSpread };
    new PutDriver(putting, order, (outcome) => done(outcome, true)).startWith(write, undefined);
    return true;
  }

  /**
   * Collects what a round needs from the other owners after its read, with two queries at the same time. One looks for
   * receipts of earlier attempts of the round's calls. The other asks which writes all owners have, so that a counter
   * can drop their receipts (settling.ts).
   */
  #gather(request: Request, round: readonly Waiting[], read: ReadResult, done: (gathered: Gathered) => void): void {
    const { dotSearch, states } = this.node;
    const found = read.merged && states.parse(read.merged.body);
    const reached = read.received - read.fallbacks;
    const isFromQuorum = isQuorum(request, read);
    const operations = round.flatMap(({ call }) => call.operation ?? []);
    const ids = [...operations.map(({ id }) => id), ...round.flatMap(({ call }) => call.follows ?? [])];
    let settled: Settled | undefined;
    let searched = NOT_SEARCHED;
    let open = 2;
    const answered = (result = searched): void => {
      searched = result;
      if (--open === 0) done({ found, isFromQuorum, searched, settled });
    };
    if (round.some(({ call }) => asksOwners(call))) dotSearch.searchOwners(request, ids, reached, answered);
    else dotSearch.searchHere(request.key, ids, answered);
    this.#settling.ask(request, found, (result) => {
      settled = result;
      answered();
    });
  }

  #write(
    order: PutOrder,
    round: readonly Waiting[],
    gathered: Gathered,
    entry: RoundPermit | undefined,
    done: (outcome: Outcome<Counted>, hasBegun: boolean) => void,
  ): void {
    const roundOn = (held: Held): VersionsRound =>
      new VersionsRound(this.node, this.writes, order.request.key, held, gathered);
    const first = round.find(({ isGivenUp }) => !isGivenUp);
    let ahead: Ahead | undefined;
    let hasBegun = false;
    // A call with much work runs in a worker process. Finding out exactly whether it needs one means merging and
    // decoding the key's state once more, which is not worth it for a small state. So estimate first from the state's
    // size.
    const mayBeLong =
      first?.isLong === true || isOffloaded(this.node.primitives, WEIGHT_OF_STATE * (gathered.found?.body.length ?? 0));
    if (first && mayBeLong) this.#workAhead(first, roundOn, (work) => (ahead = work));
    const { request, w, sloppy, isOneEnough = false } = order;
    const { confirmedStates, mergedUpdates, noEffect, states } = this.node;
    let withoutEffect: readonly PastOperation[] = [];
    const end: WriteDone<undefined> = (outcome) =>
      noEffect.keep(request, withoutEffect, first?.call.copies ?? 1, () =>
        done(outcome === UNCHANGED ? ok(UNREAD) : outcome, hasBegun),
      );
    const spread = entry?.spread();
    let updates: readonly Dot[] = [];
    let digest: bigint | undefined;
    const onSpread = (isOnAllOwners: boolean): void => {
      if (!isOnAllOwners) mergedUpdates.doubt(request.key, updates);
      if (digest !== undefined) confirmedStates.spread(request.key, digest, isOnAllOwners);
      spread?.();
    };
    // If the function of this round's first call is too much work for the event loop, a worker process is running it
    // now, and `#workAhead` has locked the key's record meanwhile. The round's write, which starts here, queues
    // directly behind that lock. So no other write can change the key before the worker's result is used.
    new PutDriver(this.node.putting, { request, w, sloppy, isOneEnough, onSpread }, end).start((held) => {
      hasBegun = true;
      const applying = roundOn(held);
      for (const each of round.filter(({ isGivenUp }) => !isGivenUp)) {
        each.result = applying.apply(each, each === first ? ahead : undefined);
        each.isLong = each.result === undefined;
        if (each.isLong) break;
      }
      if (entry?.isAlone === false) mergedUpdates.doubt(request.key, applying.updates);
      else updates = applying.updates;
      withoutEffect = applying.withoutEffect;
      const change = applying.change();
      digest = change && states.copyOf(request.key, change.body).digest;
      return change === undefined ? UNCHANGED : ok({ change, value: undefined });
    });
  }

  /**
   * Has a worker process run the call's function, if it is too much work for the event loop. The key's record stays
   * locked until the worker is done or the call times out, so that no other write changes the versions from which the
   * result is computed.
   */
  #workAhead(waiting: Waiting, roundOn: (held: Held) => VersionsRound, take: (ahead: Ahead) => void): void {
    const { primitives, replica } = this.node;
    const { request, function: computation } = waiting.call;
    replica.hold(request.key, (held, release) => {
      try {
        const input = roundOn(held).inputOf(waiting);
        if (waiting.isGivenUp || !input.ok || !isOffloaded(primitives, computation.weightOf(input.value, primitives)))
          return;
        waiting.stopWork = compute(primitives, computation, input.value, (outcome) => {
          waiting.stopWork = undefined;
          if (outcome.ok) reviveContexts(outcome.value);
          take({ input: input.value, outcome });
          release();
        });
      } finally {
        if (waiting.stopWork === undefined) release();
      }
    });
  }

  #watchDeadline(waiting: Waiting): void {
    waiting.deadline = this.node.deadlines.at(waiting.call.request.deadlineAtMs, () =>
      answer(waiting, tooLate(waiting)),
    );
  }
}

/**
 * The calls of the next round: the first in the queue, and those behind it that have the same quorums. A call with
 * `explain` runs alone, because a trace describes one request.
 */
function sharers(line: readonly Waiting[]): readonly Waiting[] {
  const a = (line[0] as Waiting).call;
  const mayShare = (b: Call): boolean =>
    a.r === b.r &&
    a.w === b.w &&
    a.sloppy === b.sloppy &&
    (a.needs === "quorum") === (b.needs === "quorum") &&
    !a.request.isExplained &&
    !b.request.isExplained;
  const end = line.findIndex(({ call }, at) => at === limits.patchesSharedMax || (at > 0 && !mayShare(call)));
  return line.slice(0, end < 0 ? line.length : end);
}

/**
 * Whether all owners must be asked for an earlier attempt of the call. That is so for a possible retry.
 *
 * It is also so for every update over HTTP that has an idempotency key. An update that has missed a concurrent write is
 * normally rejected, and its caller makes the change again. That would make the change twice if an earlier attempt had
 * taken effect. The client library says when that is possible, but an HTTP caller cannot. So the owners remember this
 * query as a sign that an attempt has begun (recent-searches.ts). If this node then fails, the owner that gets the
 * retry sees that sign, and does not reject it.
 */
function asksOwners({ operation, judgesAttempt }: Call): boolean {
  return operation !== undefined && (operation.maybeRetry || judgesAttempt === true);
}

function isQuorum({ placement }: Request, { received, fallbacks }: ReadResult): boolean {
  return 2 * (received - fallbacks) > placement.reads.length;
}

function answer(waiting: Waiting, outcome: Outcome<WriteResult<Applied>>): void {
  if (waiting.isGivenUp) return;
  waiting.isGivenUp = true;
  waiting.deadline?.cancel();
  waiting.stopWork?.();
  waiting.reply(outcome);
}

function outcomeFor(waiting: Waiting, written: Outcome<Counted>): Outcome<WriteResult<Applied>> {
  const { result } = waiting;
  if (result?.ok === false) return refusedWith(waiting, result.failure);
  if (!written.ok) return failedWith(waiting, written.failure);
  const { needed, received, fallbacks } = written.value;
  return ok({ value: (result as { value: Applied }).value, needed, received, fallbacks });
}

/**
 * The outcome of a call that was refused by its function, or by the check of its argument. A refusal normally follows
 * from the argument or from the key's value, and is passed on as it is. But `overloaded` only means that this node had
 * no capacity for this attempt. An earlier attempt may have run all the same, so for a retry the effect is reported as
 * unknown.
 */
function refusedWith(waiting: Waiting, failure: Failure): Outcome<never> {
  return failure.code === "overloaded" ? failedWith(waiting, failure) : { ok: false, failure };
}

function tooLate(waiting: Waiting): Outcome<never> {
  const detail = "the replicas did not confirm this write, or those before it, in time; try again";
  return failedWith(
    waiting,
    fail("quorum-not-met", detail, "none", { needed: waiting.call.copies, received: 0 }).failure,
  );
}

/**
 * The outcome of a call that has failed. Its effect is unknown if this node has applied it, or if it is a retry whose
 * first attempt may have taken effect.
 */
function failedWith({ call, result, stopWork }: Waiting, failure: Failure): Outcome<never> {
  const effect: Effect = result?.ok === true || call.operation?.maybeRetry === true ? "unknown" : "none";
  return { ok: false, failure: stopWork === undefined ? { ...failure, effect } : { ...NOT_COMPUTED, effect } };
}
