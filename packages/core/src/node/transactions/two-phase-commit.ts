/**
 * Coordinates one transaction. It begins an attempt in the transaction's record, *claims* each key by storing an intent
 * there, and then stores the decision in the record. Any number of nodes may coordinate the same transaction at once,
 * for example after a retry. They share the pending attempt, and all return the response of whichever decision is
 * stored first (I373).
 */
import { compareBytes } from "../../base/bytes.js";
import { fail, ok, type Failure, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { AT_RECORD } from "../../base/names.js";
import { all, first, run, sleep, waitFor, type Task } from "../../base/task.js";
import type { Ballot } from "../../consensus/ballot.js";
import type { Answer, RegisterFunction } from "../../consensus/operation.js";
import type { Permit } from "../../consensus/permit.js";
import type { Verdict } from "../../consensus/transactions/intent.js";
import { decodeClaimed, type Claim, type Claimed } from "../../consensus/transactions/key-functions.js";
import { isOfAttempt, keyless, type Decision, type TransactionRecord } from "../../consensus/transactions/record.js";
import type { Reply } from "../api/api.js";
import type { HeldValues, UniqueValues, UniqueWrite } from "../consensus/api.js";
import { CONFLICT, type Turn } from "../updates/key-lines.js";
import { type MetIntents, type Waiter } from "./met-intents.js";
import type { Stepped } from "./records.js";

/**
 * What a transaction does at one key (a *step*). `function` must have been wrapped with the helper `claiming`, so that
 * it stores its change as an intent, a pending write that locks the key, instead of applying it.
 */
export interface KeyStep<Argument> {
  readonly id: Uint8Array;
  readonly function: RegisterFunction<Claim<Argument>>;
  readonly argument: Argument;
}

/**
 * The result of one step's function, or its refusal. Undefined for a step that was abandoned because another step had
 * refused.
 */
export type StepOutcome = Outcome<Uint8Array> | undefined;

export interface Plan<Argument> {
  /** The name of the transaction's record. */
  readonly name: Uint8Array;
  /** Whether the record's name is derived from an idempotency key, rather than random. */
  readonly isNamed?: boolean;
  /** How long to try to begin an attempt in the transaction's record. By default, until the request's deadline. */
  readonly beginMs?: number | undefined;
  /** A hash of the request, by which a different request with the same idempotency key is detected. */
  readonly request: bigint;
  readonly steps: readonly KeyStep<Argument>[];
  /**
   * Whether this is a reservation: a transaction that only reads and locks its keys, and never commits. It responds
   * while it is still pending, so that the keys stay locked until the client sends its writes.
   */
  readonly isReservation: boolean;
  /** Whether the transaction goes to the front of this node's queues for its keys. */
  readonly isUrgent?: boolean;
  /**
   * This node has a queue for each key, in which its transactions wait for each other instead of competing. These are
   * the steps for whose keys the transaction joins those queues. By default, it joins them for all steps.
   */
  readonly queued?: readonly KeyStep<Argument>[];
  /**
   * Whether an earlier request with the same idempotency key may have committed this transaction. Only the
   * transaction's record can tell whether it did.
   */
  readonly mayHaveCommitted?: boolean;
  /**
   * Set if the client has locked the keys beforehand with a *reservation*, an earlier transaction that only leaves its
   * intents on them. A `Verdict` is an instruction to apply or drop a transaction's intent, and this one says to drop
   * the reservation's. It is sent to each key together with this transaction's own intent, so that one lock replaces
   * the other in a single write.
   */
  readonly verdict: Verdict | undefined;
  /** If the steps' results together exceed this size, no further step begins, and the transaction is refused. */
  readonly resultBytesMax: number;
  /** What the transaction needs to change values of unique indexes. The tables of the DynamoDB API have none. */
  readonly unique?: { readonly values: UniqueValues; readonly writes: () => UniqueWrite["together"] };
  /** Whether the bucket of any of the keys has a change stream. */
  readonly isStreamed?: boolean;
  /**
   * For each key that the transaction writes, the time at which its bucket was last deleted, in milliseconds since the
   * epoch, or 0.
   */
  readonly deletedAtMs?: readonly number[];
  /**
   * A last check before the commit, which is called after the transaction has locked its keys with intents. If it
   * returns a failure, the transaction is aborted with that failure.
   */
  obstacle?(): Failure | undefined;
  /**
   * Whether a failure is a refusal by a step's own function, such as a failed condition, which becomes the
   * transaction's final outcome. Other failures, such as `clock-skew`, only end this attempt.
   */
  isRefusal(failure: Failure): boolean;
  /**
   * Computes the transaction's response from the outcomes of its steps, and whether it may commit. The response is
   * stored in the record, for retries. This is called once for each attempt, before the decision.
   */
  answerOf(outcomes: readonly StepOutcome[]): { readonly answer: Uint8Array; readonly commits: boolean };
}

const MISMATCH = fail(
  "idempotency-mismatch",
  "this idempotency key was used for another transaction in the last ten minutes; give each transaction its own",
);

const PARTLY_DELETED = fail(
  "idempotency-mismatch",
  "this idempotency key was used before some of the transaction's buckets were deleted; send the transaction with a new key",
);

const FORGOTTEN = fail(
  "outcome-unknown",
  "the transaction's record has expired; read its keys to see whether it took effect",
).failure;

const RECORD = "the transaction's record";

/** How an attempt ends: with the response for the client, or with "again" if another attempt must follow. */
type Ending = Outcome<Uint8Array> | "again";

/** The results that the steps of one attempt have produced so far. The arrays are indexed like the steps. */
interface Claims {
  readonly outcomes: StepOutcome[];
  readonly ballots: Ballot[];
  resultBytes: number;
  /** Whether the transaction must be refused, because a step's function has refused, or the results are too large. */
  isRefused: boolean;
  /**
   * The first failure at any key that says nothing about the transaction itself, such as a missed quorum. It ends this
   * attempt without giving the transaction a final outcome, so a retry may still commit. A step that refuses, for
   * example because its condition does not hold, sets `isRefused` instead.
   */
  failure: Failure | undefined;
}

export class TwoPhaseCommit<Argument> {
  /**
   * Whether this or another node may already have sent a commit of the transaction. While it is false, a failure is
   * reported with the effect `none`, and afterwards with `unknown`.
   */
  #mayCommit: boolean;
  #turn: Turn | undefined;
  /** The unique values that the present attempt has locked. */
  readonly #held: HeldValues[] = [];

  /** `done` gets the response that is stored in the transaction's record, which may come from an earlier request. */
  constructor(
    readonly intents: MetIntents,
    readonly plan: Plan<Argument>,
    readonly deadlineAtMs: number,
    readonly done: Reply<Uint8Array>,
  ) {
    this.#mayCommit = plan.mayHaveCommitted === true;
  }

  /**
   * Starts the transaction, after it has waited behind this node's earlier transactions on the same keys.
   *
   * If it has to wait, the transaction's record is read meanwhile. If that shows that this request is a retry of a
   * transaction that has already begun, it stops waiting. So it gets that transaction's outcome, rather than timing out
   * with `transaction-conflict` (I373).
   */
  begin(): void {
    const { name, isReservation, isUrgent = false, steps, queued = steps } = this.plan;
    const wish = { ids: queued.map(({ id }) => id), name, isReservation, isUrgent };
    const skipLine = this.intents.lines.join(wish, this.deadlineAtMs, (turn) => run(this.#run(turn), this.done));
    if (skipLine !== undefined && !isReservation)
      run(this.#hasBegun(), (begun) => begun.ok && begun.value && skipLine());
  }

  *#run(turn: Outcome<Turn>): Task<Outcome<Uint8Array>> {
    if (turn.ok) this.#turn = turn.value;
    else if (this.plan.isReservation) return this.#fail(turn.failure);
    else {
      // The request has failed while it waited behind other transactions on the same keys. But if it is a retry, an
      // earlier request may have begun the transaction, which may still commit. In that case this request must go on
      // and find the outcome.
      const begun = yield* this.#hasBegun();
      if (!begun.ok) return this.#failAtRecord(begun.failure);
      if (!begun.value) {
        this.#mayCommit = false;
        return this.#fail(turn.failure);
      }
    }
    for (;;) {
      const ending = yield* this.#attempt();
      for (const held of this.#held.splice(0)) held.release(false);
      if (ending !== "again") return ending;
    }
  }

  *#attempt(): Task<Ending> {
    const { plan } = this;
    // Store the attempt in the transaction's record before any of its intents is written. Another request that finds
    // such an intent can then always look the attempt up there, and abort it.
    const begun = yield* this.#beginAtRecord();
    if (!begun.ok) return this.#failAtRecord(begun.failure);
    const record = begun.value.record as TransactionRecord;
    // The transaction's record may be from an earlier request with the same idempotency key. The outcome that it stores
    // then applies to this request too, unless buckets to which the transaction wrote have been deleted since. If all
    // of those buckets have been deleted, the transaction runs again as a new one. If only some have, the request is
    // rejected.
    const { version, isChanged } = begun.value;
    const deleted = plan.deletedAtMs?.filter((atMs) => atMs > record.begunAtMs).length ?? 0;
    if (version !== undefined && record.state !== "pending" && deleted > 0)
      return deleted === plan.deletedAtMs?.length ? yield* this.#forget(record, version) : this.#end(PARTLY_DELETED);
    if (record.request !== plan.request) return this.#end(MISMATCH);
    if (record.state !== "pending") return yield* this.#answer(record);
    this.#mayCommit = !isChanged;

    // Phase one: run the transaction's step at each key. A step checks the key's condition, and stores the change as an
    // intent, which keeps other writes away from the key until the transaction is decided.
    const claims = yield* this.#claimAll(record);
    const { outcomes, ballots, isRefused } = claims;
    const failure = claims.failure ?? plan.obstacle?.();
    if (failure !== undefined && !isRefused) return this.#giveUp(record, failure);

    // Phase two: one write to the record decides for all keys at once.
    const { answer, commits } = plan.answerOf(outcomes);
    if (isRefused || !commits) return yield* this.#refuse(record, outcomes, answer);
    if (plan.isReservation) return yield* this.#keep(record, answer);
    this.#mayCommit = true;
    return yield* this.#decide(record, { state: "committed", intents: ballots, answer });
  }

  // ── Reading the transaction's record, and beginning an attempt in it ──

  #readRecord(): Task<Outcome<TransactionRecord | undefined>> {
    return waitFor(RECORD, (done) => this.intents.records.read(this.plan.name, this.deadlineAtMs, done));
  }

  /**
   * Whether an earlier request has already begun this transaction: its record exists, and is pending, committed or
   * refused.
   */
  *#hasBegun(): Task<Outcome<boolean>> {
    const read = yield* this.#readRecord();
    return read.ok ? ok(read.value !== undefined && read.value.state !== "aborted") : read;
  }

  #beginAtRecord(): Task<Outcome<Stepped>> {
    const { name, request, steps, beginMs = Infinity } = this.plan;
    const proposal = { request, keys: steps.map(({ id }) => id) };
    const untilMs = Math.min(this.deadlineAtMs, this.intents.environment.clock.monotonicMs() + beginMs);
    return waitFor(RECORD, (done) => this.intents.records.begin(name, proposal, untilMs, done));
  }

  /**
   * Deletes the record of an earlier transaction with this name, so that the request can run as a new one. All buckets
   * that the earlier transaction wrote have been deleted, and its idempotency key ends with them (I1145). If it still
   * has intents, those are resolved first.
   */
  *#forget(record: TransactionRecord, version: Ballot): Task<Ending> {
    const { records } = this.intents;
    const { name } = this.plan;
    if (record.keys.length > 0) {
      yield* waitFor<boolean>("its earlier intents", (done) => records.finish(name, record, done));
      return this.#again(record);
    }
    const forgotten = yield* waitFor<Outcome<unknown>>(RECORD, (done) =>
      records.forget(name, version, this.deadlineAtMs, done),
    );
    return forgotten.ok ? "again" : this.#failAtRecord(forgotten.failure);
  }

  // ── Phase one: checking each key's condition, and locking the key with an intent ──

  /**
   * Claims all keys of the transaction, normally in parallel. But if the transaction has already met contention, it
   * claims its smallest key first, and only then the others. Transactions over the same keys then compete only for that
   * one. Otherwise each would hold some of the keys, and they would abort each other until none finished in time.
   */
  *#claimAll(record: TransactionRecord): Task<Claims> {
    const { name, steps, resultBytesMax } = this.plan;
    const outcomes: StepOutcome[] = steps.map(() => undefined);
    const claims: Claims = { outcomes, ballots: [], resultBytes: 0, isRefused: false, failure: undefined };
    const isContended = record.attempts > 1 || this.#turn?.hasWaited === true;
    const [least] = isContended ? steps.toSorted((a, b) => compareBytes(a.id, b.id)) : [];
    const seniority = { name, firstAtMs: record.firstAtMs };
    const isWanted = (): boolean => !claims.isRefused && claims.failure === undefined;
    const claim = (step: KeyStep<Argument>): Task<Outcome<Outcome<Claimed>>> =>
      this.#claim(record, step, {
        deadlineAtMs: this.deadlineAtMs,
        isWanted,
        seniority: step === least ? keyless(seniority) : seniority,
      });
    let goesOn = true;
    function* take(step: KeyStep<Argument>, index: number): Task {
      if (!goesOn) return;
      note(claims, index, yield* claim(step), resultBytesMax);
      // After a refusal the other steps still run, so that the response names every condition that fails.
      goesOn &&= claims.resultBytes <= resultBytesMax && (claims.isRefused || claims.failure === undefined);
    }
    if (least !== undefined) yield* take(least, steps.indexOf(least));
    const others = steps.flatMap((step, index) => (step === least ? [] : [take(step, index)]));
    yield* all(others, limits.transactionKeysAtOnceMax);
    return claims;
  }

  /**
   * Runs one step and stores its intent, after waiting for any other transaction that has locked the key. The outer
   * outcome fails if the step could not be run. The inner outcome is the result or refusal of the step's function.
   */
  *#claim(record: TransactionRecord, step: KeyStep<Argument>, waiter: Waiter): Task<Outcome<Outcome<Claimed>>> {
    const { intents, deadlineAtMs } = this;
    const attempt = { name: this.plan.name, begun: record.begun };
    let { verdict } = this.plan;
    let permit: Permit | undefined;
    for (;;) {
      const operation = { function: step.function, argument: { attempt, argument: step.argument, verdict }, permit };
      const outcome = yield* waitFor<Outcome<Answer>>("a key", (done) =>
        intents.records.registers.run(step.id, operation, deadlineAtMs, done),
      );
      if (!outcome.ok) return outcome;
      const answer = outcome.value;
      if (answer.kind === "refused") {
        const refused = { ok: false, failure: answer.failure } as const;
        return this.plan.isRefusal(answer.failure) ? ok(refused) : refused;
      }
      if (answer.kind === "needs-permit") {
        const held = yield* this.#hold({ ...answer, id: step.id, sinceMs: record.firstAtMs, deadlineAtMs });
        if (!held.ok) return held;
        this.#held.push(held.value);
        ({ permit } = held.value);
      } else if (answer.kind === "done") {
        const claimed = decodeClaimed(intents.environment.primitives.text, answer.result);
        if (claimed !== undefined) return ok(ok(claimed));
        // This write to the key has only resolved another transaction's intent, and has not stored this transaction's
        // own. Run the step again.
        verdict = undefined;
      } else {
        // Another transaction's intent has locked the key. Wait for that transaction's outcome, and send it along (as
        // `verdict`) when running this step again, so that the other intent is applied or dropped first.
        const decided = yield* waitFor<Outcome<Verdict>>("another transaction", (done) =>
          intents.waitFor(step.id, answer.seen.content, waiter, done),
        );
        if (!decided.ok) return decided;
        verdict = decided.value;
      }
    }
  }

  *#hold(write: UniqueWrite): Task<Outcome<HeldValues>> {
    const { unique } = this.plan;
    if (unique === undefined) return fail("bad-parameter", "this kind of transaction cannot change unique values");
    return yield* waitFor("unique values", (done) => unique.values.hold({ ...write, together: unique.writes() }, done));
  }

  // ── Phase two: storing the decision in the transaction's record ──

  /**
   * Stores in the transaction's record that it is refused, for example because a condition has failed. The
   * transaction's intents are then removed. A step that has refused, such as the one with the failed condition, has
   * stored no intent. So its key is skipped, unless an earlier attempt may have left an intent there.
   */
  #refuse(pending: TransactionRecord, outcomes: readonly StepOutcome[], answer: Uint8Array): Task<Ending> {
    const keys = pending.keys.filter((_, at) => pending.attempts > 1 || outcomes[at]?.ok !== false);
    return this.#decide({ ...pending, keys }, { state: "refused", intents: [], answer });
  }

  /**
   * Completes a *reservation*: a transaction that reads and locks keys for a client, which sends its writes later. It
   * returns the response, and leaves the attempt pending, so that the keys stay locked.
   *
   * With several keys, the transaction's record is read first. If the attempt has not been aborted, it held all its
   * keys at the same moment, so the values that it read are a consistent snapshot. A single key needs no such check.
   */
  *#keep(pending: TransactionRecord, answer: Uint8Array): Task<Ending> {
    const { name, steps } = this.plan;
    if (steps.length !== 1) {
      const read = yield* this.#readRecord();
      if (!read.ok) return this.#giveUp(pending, read.failure);
      const isPending = isOfAttempt(read.value, { name, begun: pending.begun }) && read.value.state === "pending";
      if (!isPending) return this.#again(pending);
    }
    if (this.#turn?.isReleased() === true) return this.#giveUp(pending, CONFLICT.failure);
    this.#turn?.keep();
    return ok(answer);
  }

  /**
   * Tries to store the decision in the transaction's record. Another node may have decided first, or aborted the
   * attempt, so the result depends on what the record says afterwards.
   */
  *#decide(pending: TransactionRecord, decision: Decision): Task<Ending> {
    const { records, stats } = this.intents;
    const { name } = this.plan;
    const outcome = yield* waitFor<Outcome<Stepped>>(RECORD, (done) =>
      records.decide(name, pending, decision, this.deadlineAtMs, done),
    );
    if (!outcome.ok) return this.#giveUp(pending, outcome.failure);
    const { record, isChanged } = outcome.value;
    if (isChanged) stats[decision.state === "committed" ? "committed" : "refused"]++;
    // If the transaction's record is gone, or belongs to another request by now, it has expired. That means that this
    // node was paused or unreachable for minutes, and it cannot know whether the transaction took effect.
    if (record === undefined || record.request !== pending.request) return this.#fail(FORGOTTEN);
    if (record.state === "committed" || record.state === "refused") {
      // If another node has already finished the attempt, it has resolved the intents, and the transaction's record
      // lists no keys any more. But intents that this node sent may have reached their keys only afterwards. So this
      // node resolves the intents at all the keys again.
      const isLate = isOfAttempt(record, { name, begun: pending.begun }) && record.keys.length === 0;
      return yield* this.#answer(isLate ? { ...record, keys: pending.keys } : record);
    }
    this.#mayCommit = record.state === "pending";
    return this.#again(pending);
  }

  // ── Ending an attempt: with a response, another attempt, or a failure ──

  /**
   * Returns the response of a transaction that has committed or was refused, and resolves its intents in the
   * background. The client need not wait for that, because a request that finds an intent looks the outcome up in the
   * transaction's record.
   */
  *#answer(record: TransactionRecord): Task<Ending> {
    const { records, environment } = this.intents;
    const { name, isStreamed = false } = this.plan;
    this.#turn?.end(record.state === "refused" ? "refused" : "done");
    if (isStreamed && record.state === "committed" && record.keys.length > 0) {
      // If a bucket of the transaction has a change stream, respond only after the intents are resolved. A change
      // enters the stream only then, and a client that has its response may disable the stream at once, which would
      // leave the change out (I477).
      const { clock } = environment;
      yield* first(
        sleep(clock, Math.max(0, this.deadlineAtMs - clock.monotonicMs()), "the deadline"),
        waitFor("its intents", (done) => records.finishOwn(name, record, done)),
      );
    } else records.finishOwn(name, record);
    return ok(record.answer);
  }

  /**
   * Decides whether another attempt follows an aborted one, and gives up if there is no time left. The aborted
   * attempt's intents need no cleanup before a retry: the next attempt takes them over, and any request that finds one
   * earlier may drop it.
   */
  #again(aborted: TransactionRecord): Ending {
    const mayGoOn = this.intents.hasTimeUntil(this.deadlineAtMs) && this.#turn?.isReleased() !== true;
    return mayGoOn ? "again" : this.#giveUp(aborted, CONFLICT.failure);
  }

  #giveUp(record: TransactionRecord, failure: Failure): Outcome<never> {
    this.intents.records.finishOwn(this.plan.name, record);
    return this.#fail(failure);
  }

  /**
   * Fails the transaction because its record could not be read or written. If the transaction has an idempotency key,
   * the record's name is derived from that key alone, so the record may have other owners than the keys that the
   * transaction reads and writes. A `quorum-not-met` message then gets the prefix `AT_RECORD`, which says that the
   * failure concerns the transaction's record.
   */
  #failAtRecord(failure: Failure): Outcome<never> {
    const isElsewhere = this.plan.isNamed === true && failure.code === "quorum-not-met";
    return this.#fail(isElsewhere ? { ...failure, detail: `${AT_RECORD}: ${failure.detail}` } : failure);
  }

  #fail(failure: Failure): Outcome<never> {
    if (failure.code === "transaction-conflict") this.intents.stats.conflicts++;
    return this.#end({ ok: false, failure: { ...failure, effect: this.#mayCommit ? "unknown" : "none" } });
  }

  #end(failed: Outcome<never>): Outcome<never> {
    this.#turn?.end("failed");
    return failed;
  }
}

function note(claims: Claims, index: number, outcome: Outcome<Outcome<Claimed>>, resultBytesMax: number): void {
  if (!outcome.ok) claims.failure ??= outcome.failure;
  else if (!outcome.value.ok) {
    claims.outcomes[index] = outcome.value;
    claims.resultBytes += outcome.value.failure.detail.length;
    claims.isRefused = true;
  } else {
    const { ballot, result } = outcome.value.value;
    claims.outcomes[index] = ok(result);
    claims.ballots[index] = ballot;
    claims.resultBytes += result.length;
    claims.isRefused ||= claims.resultBytes > resultBytesMax;
  }
}
