/**
 * Coordinates one transaction: begins an attempt in its record, claims all keys, and decides. Any number of nodes may do
 * this for the same transaction at once. They share the pending attempt, and all give the answer of its first decision (I373).
 */
import { compareBytes } from "../../base/bytes.js";
import { fail, ok, type Failure, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { AT_RECORD } from "../../base/names.js";
import { all, first, run, sleep, waitFor, type Task } from "../../base/task.js";
import type { Ballot } from "../../consensus/ballot.js";
import type { Answer, RegisterFunction } from "../../consensus/operation.js";
import type { Verdict } from "../../consensus/transactions/intent.js";
import { decodeClaimed, type Claim, type Claimed } from "../../consensus/transactions/key-functions.js";
import { isOfAttempt, keyless, type Decision, type TransactionRecord } from "../../consensus/transactions/record.js";
import type { Reply } from "../api/api.js";
import { CONFLICT, type Turn } from "../updates/key-lines.js";
import { LEFT_MIN_MS, type MetIntents, type Waiter } from "./met-intents.js";
import type { Stepped } from "./records.js";

/** What a transaction does at one key. `function` comes from `claiming`. */
export interface KeyStep<Argument> {
  readonly id: Uint8Array;
  readonly function: RegisterFunction<Claim<Argument>>;
  readonly argument: Argument;
}

/** The result of a step's function, or why it has refused. Undefined for a step that was given up after another one had refused. */
export type StepOutcome = Outcome<Uint8Array> | undefined;

export interface Plan<Argument> {
  /** Of the record. */
  readonly name: Uint8Array;
  /** Whether the name follows from an idempotency key. */
  readonly isNamed?: boolean;
  /** How long its record may take to begin an attempt; by default until the deadline. */
  readonly beginMs?: number | undefined;
  /** A hash of the request. */
  readonly request: bigint;
  readonly steps: readonly KeyStep<Argument>[];
  /** It never commits: it answers while it is pending, so that its keys stay claimed. */
  readonly isReservation: boolean;
  /** It goes to the head of its lines. */
  readonly isUrgent?: boolean;
  /** The steps at whose keys it waits for this node's earlier transactions; by default all. */
  readonly queued?: readonly KeyStep<Argument>[];
  /** Whether an earlier request may have committed it. Only its record can tell. */
  readonly mayHaveCommitted?: boolean;
  /** On the reservation whose keys it takes over. */
  readonly verdict: Verdict | undefined;
  /** When the results are larger, no further step begins, and the transaction is refused. */
  readonly resultBytesMax: number;
  /** Whether a key's bucket has a stream. */
  readonly isStreamed?: boolean;
  /** For each bucket that it writes: when that was last deleted, in milliseconds since the epoch, or 0. */
  readonly deletedAtMs?: readonly number[];
  /** Why it must not be decided after all. It is asked when the keys are claimed. */
  obstacle?(): Failure | undefined;
  /** Whether a step's function has said this. Other failures, such as `clock-skew`, decide nothing. */
  isRefusal(failure: Failure): boolean;
  /** The answer that the record keeps for retries. It is called before each decision. */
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

/** How an attempt ends: with the client's answer, or so that another attempt must follow. */
type Ending = Outcome<Uint8Array> | "again";

/** What the steps of one attempt have given so far, by their index. */
interface Claims {
  readonly outcomes: StepOutcome[];
  readonly ballots: Ballot[];
  resultBytes: number;
  /** A step's function has refused, or the results are too large. */
  isRefused: boolean;
  /** The first failure that decides nothing. */
  failure: Failure | undefined;
}

export class TwoPhaseCommit<Argument> {
  /** Whether a commit may be on its way, from this node or another. Until then a failure has had no effect. */
  #mayCommit: boolean;
  #turn: Turn | undefined;

  /** `done` gets the answer that the record has. */
  constructor(
    readonly intents: MetIntents,
    readonly plan: Plan<Argument>,
    readonly deadlineAtMs: number,
    readonly done: Reply<Uint8Array>,
  ) {
    this.#mayCommit = plan.mayHaveCommitted === true;
  }

  /** A retry of a transaction that has got through neither waits in line nor is told of a conflict there (I373). */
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
      // It has got no turn. But if another request has begun it, that may commit, so this one must find the answer.
      const begun = yield* this.#hasBegun();
      if (!begun.ok) return this.#failAtRecord(begun.failure);
      if (!begun.value) {
        this.#mayCommit = false;
        return this.#fail(turn.failure);
      }
    }
    for (;;) {
      const ending = yield* this.#attempt();
      if (ending !== "again") return ending;
    }
  }

  *#attempt(): Task<Ending> {
    const { plan } = this;
    // The record comes first, so that a request which meets an intent can ask it, and abort the attempt there.
    const begun = yield* this.#beginAtRecord();
    if (!begun.ok) return this.#failAtRecord(begun.failure);
    const record = begun.value.record as TransactionRecord;
    // An earlier request with this name may have left the record. Its decision stands, unless all that it wrote is gone.
    const { version, isChanged } = begun.value;
    const deleted = plan.deletedAtMs?.filter((atMs) => atMs > record.begunAtMs).length ?? 0;
    if (version !== undefined && record.state !== "pending" && deleted > 0)
      return deleted === plan.deletedAtMs?.length ? yield* this.#forget(record, version) : this.#end(PARTLY_DELETED);
    if (record.request !== plan.request) return this.#end(MISMATCH);
    if (record.state !== "pending") return yield* this.#answer(record);
    this.#mayCommit = !isChanged;

    // Phase one: each key checks its step and stores an intent, which keeps other writes away until the decision.
    const claims = yield* this.#claimAll(record);
    const { outcomes, ballots, isRefused } = claims;
    const failure = claims.failure ?? plan.obstacle?.();
    if (failure !== undefined && !isRefused) return this.#giveUp(record, failure);

    // Phase two: one write to the record decides for all keys at once.
    const { answer, commits } = plan.answerOf(outcomes);
    if (isRefused || !commits) return yield* this.#refuse(record, outcomes, answer);
    if (plan.isReservation) return yield* this.#keep(record, answer);
    return yield* this.#commit(record, { state: "committed", intents: ballots, answer });
  }

  // ── The record ──

  #readRecord(): Task<Outcome<TransactionRecord | undefined>> {
    return waitFor(RECORD, (done) => this.intents.records.read(this.plan.name, this.deadlineAtMs, done));
  }

  /** Whether another request has begun an attempt that is pending or answered. */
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

  /** All that the record's transaction has written went with its buckets, and so did its idempotency key (I1145). */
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

  // ── Phase one ──

  /**
   * A transaction claims its keys together. But if it has met others, it claims the least key before the others: transactions over
   * the same keys then meet only at that one. Otherwise each holds some keys, and they abort each other until none ends in time.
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
      // After a refusal the other steps still run, so that the answer names each condition that fails.
      goesOn &&= claims.resultBytes <= resultBytesMax && (claims.isRefused || claims.failure === undefined);
    }
    if (least !== undefined) yield* take(least, steps.indexOf(least));
    const others = steps.flatMap((step, index) => (step === least ? [] : [take(step, index)]));
    yield* all(others, limits.transactionKeysAtOnceMax);
    return claims;
  }

  /** The inner outcome is that of the step's function. */
  *#claim(record: TransactionRecord, step: KeyStep<Argument>, waiter: Waiter): Task<Outcome<Outcome<Claimed>>> {
    const { intents, deadlineAtMs } = this;
    const attempt = { name: this.plan.name, begun: record.begun };
    let { verdict } = this.plan;
    for (;;) {
      const operation = { function: step.function, argument: { attempt, argument: step.argument, verdict } };
      const outcome = yield* waitFor<Outcome<Answer>>("a key", (done) =>
        intents.records.registers.run(step.id, operation, deadlineAtMs, done),
      );
      if (!outcome.ok) return outcome;
      const answer = outcome.value;
      if (answer.kind === "refused") {
        const refused = { ok: false, failure: answer.failure } as const;
        return this.plan.isRefusal(answer.failure) ? ok(refused) : refused;
      }
      if (answer.kind === "done") {
        const claimed = decodeClaimed(intents.environment.primitives.text, answer.result);
        if (claimed !== undefined) return ok(ok(claimed));
        // The round has only resolved the intent that was in the way.
        verdict = undefined;
      } else {
        // Another transaction has the key. The next round brings its decision along.
        const decided = yield* waitFor<Outcome<Verdict>>("another transaction", (done) =>
          intents.waitFor(step.id, answer.seen.content, waiter, done),
        );
        if (!decided.ok) return decided;
        verdict = decided.value;
      }
    }
  }

  // ── Phase two ──

  /** A key whose step has refused needs no cleaning, unless an earlier attempt has left an intent there. */
  #refuse(pending: TransactionRecord, outcomes: readonly StepOutcome[], answer: Uint8Array): Task<Ending> {
    const keys = pending.keys.filter((_, at) => pending.attempts > 1 || outcomes[at]?.ok !== false);
    return this.#decide({ ...pending, keys }, { state: "refused", intents: [], answer });
  }

  /** If the attempt is still pending, it has held all its keys at one moment, so its results show that moment. One key needs no such proof. */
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

  /** A commit between the snapshots of a backup could have intents that the earlier ones lack (I487). */
  *#commit(pending: TransactionRecord, decision: Decision): Task<Ending> {
    const allowed = yield* waitFor<Outcome<() => void>>("a backup", (done) => {
      const giveUp = (failure: Failure): void => done({ ok: false, failure });
      this.intents.records.backupPauses.run((ended) => done(ok(ended)), {
        untilMs: this.deadlineAtMs - LEFT_MIN_MS,
        giveUp,
      });
    });
    if (!allowed.ok) return this.#giveUp(pending, allowed.failure);
    this.#mayCommit = true;
    return yield* this.#decide(pending, decision, allowed.value);
  }

  /** Another node may have decided first, or aborted the attempt. What the record says afterwards counts. */
  *#decide(pending: TransactionRecord, decision: Decision, onStored?: () => void): Task<Ending> {
    const { records, stats } = this.intents;
    const { name } = this.plan;
    const outcome = yield* waitFor<Outcome<Stepped>>(RECORD, (done) =>
      records.decide(name, pending, decision, this.deadlineAtMs, done),
    );
    onStored?.();
    if (!outcome.ok) return this.#giveUp(pending, outcome.failure);
    const { record, isChanged } = outcome.value;
    if (isChanged) stats[decision.state === "committed" ? "committed" : "refused"]++;
    // The record has expired, so this node was away for minutes. It cannot know what has happened.
    if (record === undefined || record.request !== pending.request) return this.#fail(FORGOTTEN);
    if (record.state === "committed" || record.state === "refused") {
      // If another node has finished the attempt, intents of this node may have come after that. None of them is listed.
      const isLate = isOfAttempt(record, { name, begun: pending.begun }) && record.keys.length === 0;
      return yield* this.#answer(isLate ? { ...record, keys: pending.keys } : record);
    }
    this.#mayCommit = record.state === "pending";
    return this.#again(pending);
  }

  // ── Endings ──

  /** The client need not wait for the intents to be resolved: a request that meets one asks the record. */
  *#answer(record: TransactionRecord): Task<Ending> {
    const { records, environment } = this.intents;
    const { name, isStreamed = false } = this.plan;
    this.#turn?.end(record.state === "refused" ? "refused" : "done");
    if (isStreamed && record.state === "committed" && record.keys.length > 0) {
      // But a change is recorded when its intent is resolved, and a client that has its answer may disable the stream at once (I477).
      const { clock } = environment;
      yield* first(
        sleep(clock, Math.max(0, this.deadlineAtMs - clock.monotonicMs()), "the deadline"),
        waitFor("its intents", (done) => records.finishOwn(name, record, done)),
      );
    } else records.finishOwn(name, record);
    return ok(record.answer);
  }

  /** The next attempt takes over the intents of the aborted one, and a request that meets them before may drop them. */
  #again(aborted: TransactionRecord): Ending {
    const mayGoOn = this.intents.hasTimeUntil(this.deadlineAtMs) && this.#turn?.isReleased() !== true;
    return mayGoOn ? "again" : this.#giveUp(aborted, CONFLICT.failure);
  }

  #giveUp(record: TransactionRecord, failure: Failure): Outcome<never> {
    this.intents.records.finishOwn(this.plan.name, record);
    return this.#fail(failure);
  }

  /** Says that the owners which the failure names are not those of a key. */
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
