/**
 * Coordinates one transaction: begins an attempt in its record, claims all keys, and decides. Any number of nodes may do
 * this for the same transaction at once. They share the pending attempt, and all give the answer of its first decision (I373).
 */
import { compareBytes } from "../../base/bytes.js";
import { fail, ok, type Failure, type Outcome } from "../../base/failure.js";
import { AT_RECORD } from "../../base/names.js";
import type { Ballot } from "../../consensus/ballot.js";
import type { RegisterFunction } from "../../consensus/operation.js";
import type { Verdict } from "../../consensus/transactions/intent.js";
import { decodeClaimed, type Claim, type Claimed } from "../../consensus/transactions/key-functions.js";
import { isOfAttempt, keyless, type Decision, type TransactionRecord } from "../../consensus/transactions/record.js";
import type { Reply } from "../api/api.js";
import { eachOf } from "./each-of.js";
import { CONFLICT, type Turn } from "../requests/key-lines.js";
import { LEFT_MIN_MS, type MetIntents, type Waiter } from "./met-intents.js";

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
    const skipLine = this.intents.lines.join(wish, this.deadlineAtMs, (turn) => {
      if (!turn.ok) return isReservation ? this.#fail(turn.failure) : this.#endWithoutTurn(turn.failure);
      this.#turn = turn.value;
      this.#attempt();
    });
    if (skipLine !== undefined && !isReservation) this.#hasBegun((begun) => begun.ok && begun.value && skipLine());
  }

  #endWithoutTurn(failure: Failure): void {
    this.#hasBegun((begun) => {
      if (!begun.ok) return this.#failAtRecord(begun.failure);
      if (begun.value) return this.#attempt();
      this.#mayCommit = false;
      this.#fail(failure);
    });
  }

  /** Whether another request has begun an attempt that is pending or answered. */
  #hasBegun(done: Reply<boolean>): void {
    this.intents.records.read(this.plan.name, this.deadlineAtMs, (read) =>
      done(read.ok ? ok(read.value !== undefined && read.value.state !== "aborted") : read),
    );
  }

  #attempt(): void {
    const { name, request, steps, beginMs = Infinity, deletedAtMs = [] } = this.plan;
    const proposal = { request, keys: steps.map(({ id }) => id) };
    const untilMs = Math.min(this.deadlineAtMs, this.intents.environment.clock.monotonicMs() + beginMs);
    this.intents.records.begin(name, proposal, untilMs, (outcome) => {
      if (!outcome.ok) return this.#failAtRecord(outcome.failure);
      const record = outcome.value.record as TransactionRecord;
      const { version } = outcome.value;
      const deleted = deletedAtMs.filter((atMs) => atMs > record.begunAtMs).length;
      if (version !== undefined && record.state !== "pending" && deleted > 0)
        return deleted < deletedAtMs.length ? this.#end(PARTLY_DELETED) : this.#beginAnew(record, version);
      if (record.request !== request) return this.#end(MISMATCH);
      if (record.state !== "pending") return this.#answer(record);
      this.#mayCommit = !outcome.value.isChanged;
      this.#claimAll(record);
    });
  }

  /** All that the record's transaction has written went with its buckets, and so did its idempotency key (I1145). */
  #beginAnew(record: TransactionRecord, version: Ballot): void {
    const { records } = this.intents;
    const { name } = this.plan;
    if (record.keys.length > 0) return records.finish(name, record, () => this.#again(record));
    records.forget(name, version, this.deadlineAtMs, (outcome) =>
      outcome.ok ? this.#attempt() : this.#failAtRecord(outcome.failure),
    );
  }

  #claimAll(record: TransactionRecord): void {
    const { steps, resultBytesMax } = this.plan;
    const outcomes: StepOutcome[] = steps.map(() => undefined);
    const ballots: Ballot[] = [];
    let resultBytes = 0;
    let isRefused = false;
    let failure: Failure | undefined;
    const isWanted = (): boolean => !isRefused && failure === undefined;
    const isContended = record.attempts > 1 || this.#turn?.hasWaited === true;
    const [first] = isContended ? steps.toSorted((a, b) => compareBytes(a.id, b.id)) : [];
    const seniority = { name: this.plan.name, firstAtMs: record.firstAtMs };
    const waiterAt = (step: KeyStep<Argument>): Waiter => ({
      deadlineAtMs: this.deadlineAtMs,
      isWanted,
      seniority: step === first ? keyless(seniority) : seniority,
    });
    const claim = (step: KeyStep<Argument>, index: number, ended: (goesOn: boolean) => void): void =>
      this.#claim(record, step, waiterAt(step), this.plan.verdict, (outcome) => {
        if (!outcome.ok) failure ??= outcome.failure;
        else if (!outcome.value.ok) {
          [isRefused, outcomes[index]] = [true, outcome.value];
          resultBytes += outcome.value.failure.detail.length;
        } else {
          const { ballot, result } = outcome.value.value;
          [ballots[index], outcomes[index]] = [ballot, ok(result)];
          resultBytes += result.length;
          isRefused ||= resultBytes > resultBytesMax;
        }
        // After a refusal the other steps still run, so that the answer names each condition that fails.
        ended(resultBytes <= resultBytesMax && (isRefused || failure === undefined));
      });
    beginningWith(first, steps, claim, () => {
      failure ??= this.plan.obstacle?.();
      if (failure !== undefined && !isRefused) return this.#giveUp(record, failure);
      const { answer, commits } = this.plan.answerOf(outcomes);
      const isCommit = commits && !isRefused;
      if (!isCommit) this.#refuse(record, outcomes, answer);
      else if (this.plan.isReservation) this.#keep(record, answer);
      else this.#commit(record, { state: "committed", intents: ballots, answer });
    });
  }

  /** The inner outcome is that of the step's function. */
  #claim(
    record: TransactionRecord,
    step: KeyStep<Argument>,
    waiter: Waiter,
    verdict: Verdict | undefined,
    done: Reply<Outcome<Claimed>>,
  ): void {
    const { intents, deadlineAtMs } = this;
    const { name } = this.plan;
    const argument = { attempt: { name, begun: record.begun }, argument: step.argument, verdict };
    intents.records.registers.run(step.id, { function: step.function, argument }, deadlineAtMs, (outcome) => {
      if (!outcome.ok) return done(outcome);
      const answer = outcome.value;
      if (answer.kind === "done") {
        const claimed = decodeClaimed(intents.environment.primitives.text, answer.result);
        return claimed === undefined ? this.#claim(record, step, waiter, undefined, done) : done(ok(ok(claimed)));
      }
      if (answer.kind === "refused") {
        const refused = { ok: false, failure: answer.failure } as const;
        return done(this.plan.isRefusal(answer.failure) ? ok(refused) : refused);
      }
      intents.waitFor(step.id, answer.seen.content, waiter, (decided) =>
        decided.ok ? this.#claim(record, step, waiter, decided.value, done) : done(decided),
      );
    });
  }

  /** A key whose step has refused needs no cleaning, unless an earlier attempt has left an intent there. */
  #refuse(pending: TransactionRecord, outcomes: readonly StepOutcome[], answer: Uint8Array): void {
    const keys = pending.keys.filter((_, at) => pending.attempts > 1 || outcomes[at]?.ok !== false);
    this.#decide({ ...pending, keys }, { state: "refused", intents: [], answer });
  }

  /** If the attempt is still pending, it has held all its keys at one moment, so its results show that moment. One key needs no such proof. */
  #keep(pending: TransactionRecord, answer: Uint8Array): void {
    const { name, steps } = this.plan;
    const kept = (): void => {
      if (this.#turn?.isReleased() === true) return this.#giveUp(pending, CONFLICT.failure);
      this.#turn?.keep();
      this.done(ok(answer));
    };
    if (steps.length === 1) return kept();
    this.intents.records.read(name, this.deadlineAtMs, (read) => {
      if (!read.ok) return this.#giveUp(pending, read.failure);
      if (isOfAttempt(read.value, { name, begun: pending.begun }) && read.value.state === "pending") kept();
      else this.#again(pending);
    });
  }

  /** A commit between the snapshots of a backup could have intents that the earlier ones lack (I487). */
  #commit(pending: TransactionRecord, decision: Decision): void {
    const giveUp = (failure: Failure): void => this.#giveUp(pending, failure);
    const patience = { untilMs: this.deadlineAtMs - LEFT_MIN_MS, giveUp };
    this.intents.records.backupPauses.run((ended) => this.#decide(pending, decision, ended), patience);
  }

  #decide(pending: TransactionRecord, decision: Decision, ended?: () => void): void {
    const { records, stats } = this.intents;
    const { name } = this.plan;
    this.#mayCommit ||= decision.state === "committed";
    records.decide(name, pending, decision, this.deadlineAtMs, (outcome) => {
      ended?.();
      if (!outcome.ok) return this.#giveUp(pending, outcome.failure);
      const { record, isChanged } = outcome.value;
      if (isChanged) stats[decision.state === "committed" ? "committed" : "refused"]++;
      // The record has expired, so this node was away for minutes. It cannot know what has happened.
      if (record === undefined || record.request !== pending.request) return this.#fail(FORGOTTEN);
      if (record.state === "committed" || record.state === "refused") {
        // If another node has finished the attempt, intents of this node may have come after that. None of them is listed.
        const isLate = isOfAttempt(record, { name, begun: pending.begun }) && record.keys.length === 0;
        return this.#answer(isLate ? { ...record, keys: pending.keys } : record);
      }
      this.#mayCommit = record.state === "pending";
      this.#again(pending);
    });
  }

  /** The next attempt takes over the intents of the aborted one, and a request that meets them before may drop them. */
  #again(aborted: TransactionRecord): void {
    if (this.intents.hasTimeUntil(this.deadlineAtMs) && this.#turn?.isReleased() !== true) this.#attempt();
    else this.#giveUp(aborted, CONFLICT.failure);
  }

  /** The client need not wait for the intents to be resolved: a request that meets one asks the record. */
  #answer(record: TransactionRecord): void {
    this.#turn?.end(record.state === "refused" ? "refused" : "done");
    const isUnrecorded = this.plan.isStreamed === true && record.state === "committed" && record.keys.length > 0;
    if (isUnrecorded) return this.#answerWhenResolved(record);
    this.intents.records.finishOwn(this.plan.name, record);
    this.done(ok(record.answer));
  }

  /** A change is recorded when its intent is resolved. A client that has its answer may disable the stream at once (I477). */
  #answerWhenResolved(record: TransactionRecord): void {
    const { clock } = this.intents.environment;
    let isAnswered = false;
    const answer = (): void => {
      if (isAnswered) return;
      isAnswered = true;
      cancel();
      this.done(ok(record.answer));
    };
    const cancel = clock.after(Math.max(0, this.deadlineAtMs - clock.monotonicMs()), answer);
    this.intents.records.finishOwn(this.plan.name, record, answer);
  }

  #giveUp(record: TransactionRecord, failure: Failure): void {
    this.intents.records.finishOwn(this.plan.name, record);
    this.#fail(failure);
  }

  /** Says that the owners which the failure names are not those of a key. */
  #failAtRecord(failure: Failure): void {
    const isElsewhere = this.plan.isNamed === true && failure.code === "quorum-not-met";
    this.#fail(isElsewhere ? { ...failure, detail: `${AT_RECORD}: ${failure.detail}` } : failure);
  }

  #fail(failure: Failure): void {
    if (failure.code === "transaction-conflict") this.intents.stats.conflicts++;
    this.#end({ ok: false, failure: { ...failure, effect: this.#mayCommit ? "unknown" : "none" } });
  }

  #end(failed: Outcome<never>): void {
    this.#turn?.end("failed");
    this.done(failed);
  }
}

/**
 * A transaction claims its keys together. But if it has met others, it claims the `least` key before the others: transactions over
 * the same keys then meet only at that one. Otherwise each holds some keys, and they abort each other until none ends in time.
 */
function beginningWith<Step>(
  least: Step | undefined,
  steps: readonly Step[],
  claim: (step: Step, index: number, ended: (goesOn: boolean) => void) => void,
  done: () => void,
): void {
  if (least === undefined) return eachOf(steps, claim, done);
  const claimOther: typeof claim = (step, index, ended) => (step === least ? ended(true) : claim(step, index, ended));
  claim(least, steps.indexOf(least), (goesOn) => (goesOn ? eachOf(steps, claimOther, done) : done()));
}
