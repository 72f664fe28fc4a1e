/**
 * Operations on transaction records, the hidden registers that store each transaction's state and outcome. Any node can
 * begin, decide and finish an attempt of a transaction, even one that another node coordinates.
 */
import { equalBytes } from "../../base/bytes.js";
import { ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { Primitives } from "../../base/primitives.js";
import type { Ballot } from "../../consensus/ballot.js";
import { WRITE } from "../../consensus/functions.js";
import type { Answer, Seen } from "../../consensus/operation.js";
import { TRANSACTION_NAME_BYTES, type Attempt, type Verdict } from "../../consensus/transactions/intent.js";
import { RESOLVE } from "../../consensus/transactions/key-functions.js";
import { BEGIN, DECIDE, FINISH, REOPEN, SHOW } from "../../consensus/transactions/record-functions.js";
import { recordIdOf } from "../../consensus/transactions/record-id.js";
import { ABORTED, decodeRecord, isOfAttempt, recordIn } from "../../consensus/transactions/record.js";
import type { Decision, Proposal, TransactionRecord } from "../../consensus/transactions/record.js";
import type { Clock } from "../../ports/clock.js";
import type { Reply } from "../api/api.js";
import type { RegisterAccess } from "../consensus/api.js";
import { eachOf } from "./each-of.js";

/**
 * The result of an operation on a transaction's record: the record afterwards, and whether the operation changed it.
 */
export interface Stepped {
  readonly record: TransactionRecord | undefined;
  readonly isChanged: boolean;
  /**
   * The version of the register that stores the transaction's record. It is set only if the operation, such as
   * beginning or deciding an attempt, left the record unchanged, because only then does the response include the
   * register's state.
   */
  readonly version?: Ballot;
}

export class Records {
  /**
   * How many transaction attempts that this node has coordinated are still resolving their intents in the background. A
   * graceful stop waits briefly for them.
   */
  finishing = 0;

  constructor(
    readonly registers: RegisterAccess,
    readonly primitives: Primitives,
    readonly clock: Clock,
  ) {
    registers.define(SHOW);
    registers.define(BEGIN);
    registers.define(DECIDE);
    registers.define(FINISH);
    registers.define(REOPEN);
    registers.define(RESOLVE);
  }

  /** The name of the transaction whose record has this id. */
  nameIn(id: Uint8Array): Uint8Array {
    const hex = this.primitives.text.decode(id, id.length - 2 * TRANSACTION_NAME_BYTES, id.length);
    return Uint8Array.from(hex.match(/../g) ?? [], (byte) => Number.parseInt(byte, 16));
  }

  read(name: Uint8Array, deadlineAtMs: number, done: Reply<TransactionRecord | undefined>): void {
    const id = this.#idOf(name);
    this.registers.read(id, deadlineAtMs, (read) => {
      if (read.ok) return done(ok(recordIn(this.primitives.text, read.value.content)));
      if (read.failure.code !== "clock-skew") return done(read);
      this.registers.run(id, { function: SHOW, argument: undefined }, deadlineAtMs, (outcome) => {
        const shown = this.#stepped(outcome, (result) => decodeRecord(this.primitives.text, result));
        done(shown.ok ? ok(shown.value.record) : shown);
      });
    });
  }

  begin(name: Uint8Array, proposal: Proposal, deadlineAtMs: number, done: Reply<Stepped>): void {
    this.registers.run(this.#idOf(name), { function: BEGIN, argument: proposal }, deadlineAtMs, (outcome) =>
      done(this.#stepped(outcome, (result) => decodeRecord(this.primitives.text, result))),
    );
  }

  /**
   * Stores the outcome of an attempt in the transaction's record, unless another decision came first. `pending` is the
   * undecided record as the caller knows it, which identifies the attempt.
   */
  decide(
    name: Uint8Array,
    pending: TransactionRecord,
    decision: Decision,
    deadlineAtMs: number,
    done: Reply<Stepped>,
  ): void {
    const argument = { attempt: { name, begun: pending.begun }, decision };
    this.registers.run(this.#idOf(name), { function: DECIDE, argument }, deadlineAtMs, (outcome) =>
      done(this.#stepped(outcome, () => ({ ...pending, ...decision }))),
    );
  }

  reopen(name: Uint8Array, answer: Uint8Array, deadlineAtMs: number, done: Reply<unknown>): void {
    this.registers.run(this.#idOf(name), { function: REOPEN, argument: answer }, deadlineAtMs, done);
  }

  /**
   * Deletes a finished transaction's record, so that its name can be used again. Nothing happens if the record's
   * register no longer has this `version`.
   */
  forget(name: Uint8Array, version: Ballot, deadlineAtMs: number, done: Reply<unknown>): void {
    const argument = { condition: { match: [version], noneMatch: undefined }, value: undefined };
    this.registers.run(this.#idOf(name), { function: WRITE, argument }, deadlineAtMs, done);
  }

  resolve(id: Uint8Array, verdict: Verdict, deadlineAtMs: number, done: Reply<unknown>): void {
    this.registers.run(id, { function: RESOLVE, argument: verdict }, deadlineAtMs, done);
  }

  /**
   * Completes a transaction attempt in the background. It aborts the attempt if that is still pending, resolves its
   * intents at `record.keys`, and, if it committed, marks the record as finished. Whatever fails here is picked up
   * later by the periodic search for intents (I374).
   *
   * `onResolved` is called when every key has been tried, before the record is marked.
   */
  finish(
    name: Uint8Array,
    record: TransactionRecord,
    done: (isFinished: boolean) => void,
    onResolved?: () => void,
  ): void {
    const deadlineAtMs = this.clock.monotonicMs() + limits.requestTimeoutMs;
    const attempt: Attempt = { name, begun: record.begun };
    if (record.state === "pending") {
      return this.decide(name, record, ABORTED, deadlineAtMs, (outcome) => {
        const decided = outcome.ok ? outcome.value.record : undefined;
        if (!isOfAttempt(decided, attempt)) return done(false);
        this.finish(name, decided.state === "committed" ? decided : { ...decided, keys: record.keys }, done);
      });
    }
    if (record.keys.length === 0) return done(false);
    let isResolved = true;
    const resolveKey = (id: Uint8Array, index: number, ended: (goesOn: boolean) => void): void =>
      this.resolve(id, { attempt, applies: record.intents[index] }, deadlineAtMs, (outcome) => {
        isResolved &&= outcome.ok;
        ended(true);
      });
    eachOf(record.keys, resolveKey, () => {
      onResolved?.();
      if (record.state !== "committed") done(true);
      else if (isResolved) this.#noteFinished(attempt, done);
      else done(false);
    });
  }

  /**
   * Marks a committed transaction's record as finished, after all its intents have been resolved. That removes the list
   * of the transaction's keys from the record.
   */
  #noteFinished(attempt: Attempt, done: (isFinished: boolean) => void): void {
    const deadlineAtMs = this.clock.monotonicMs() + limits.requestTimeoutMs;
    this.registers.run(this.#idOf(attempt.name), { function: FINISH, argument: attempt }, deadlineAtMs, (noted) =>
      done(noted.ok),
    );
  }

  finishOwn(name: Uint8Array, record: TransactionRecord, onResolved?: () => void): void {
    this.finishing++;
    this.finish(name, record, () => this.finishing--, onResolved);
  }

  /**
   * Ends a reservation, a pending transaction that only locks keys for a client, so that the requests which wait for
   * those keys can continue. `takenOver` lists the keys at which the client's commit has already replaced the
   * reservation's intents.
   */
  release(name: Uint8Array, takenOver: readonly Uint8Array[]): void {
    this.read(name, this.clock.monotonicMs() + limits.requestTimeoutMs, (read) => {
      if (!read.ok || read.value === undefined) return;
      const keys = read.value.keys.filter((key) => !takenOver.some((id) => equalBytes(id, key)));
      this.finishOwn(name, { ...read.value, keys });
    });
  }

  #stepped(outcome: Outcome<Answer>, changed: (result: Uint8Array) => TransactionRecord): Outcome<Stepped> {
    if (!outcome.ok) return outcome;
    const answer = outcome.value;
    if (answer.kind === "refused") return { ok: false, failure: answer.failure };
    if (answer.kind === "done") return ok({ record: changed(answer.result), isChanged: true });
    const { content } = answer.seen as Seen;
    return ok({ record: recordIn(this.primitives.text, content), isChanged: false, version: content.version });
  }

  #idOf(name: Uint8Array): Uint8Array {
    return recordIdOf(this.primitives, name);
  }
}
