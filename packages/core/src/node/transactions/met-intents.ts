/**
 * Handles reads, writes, transactions and background jobs that find an *intent* on a key: a transaction's pending
 * write, which also locks the key. The intent does not say whether its transaction has committed, so they must look
 * that up in the transaction's record.
 */
import { ok } from "../../base/failure.js";
import { stampMs } from "../../base/hlc.js";
import { namesOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import { compareBallots } from "../../consensus/ballot.js";
import type { Seen } from "../../consensus/operation.js";
import { hasExpired, type Content } from "../../consensus/register.js";
import { decodeIntent, seenResolved, type Intent, type Verdict } from "../../consensus/transactions/intent.js";
import { isRecordId } from "../../consensus/transactions/record-id.js";
import { ABORTED, fateOf, isSenior, keyless, patienceMsOf, recordIn } from "../../consensus/transactions/record.js";
import type { Fate, Seniority, TransactionRecord } from "../../consensus/transactions/record.js";
import type { Reply } from "../api/api.js";
import type { TransactionStats } from "../api/transaction-stats.js";
import type { Intents } from "../consensus/api.js";
import type { Environment } from "../environment.js";
import { CONFLICT, KeyLines } from "../updates/key-lines.js";
import type { Records } from "./records.js";

/** A write or a transaction that needs a key which has an intent. */
export interface Waiter {
  readonly deadlineAtMs: number;
  /**
   * When the waiting write or transaction first began. If it is older than the transaction whose intent is in its way,
   * it may abort that one (the *wound-wait* rule, which prevents deadlocks). If this is absent, it aborts only
   * transactions whose coordinator seems dead.
   */
  readonly seniority?: Seniority;
  /** Returns false once the waiter's own transaction can no longer commit, so that it need not keep waiting. */
  readonly isWanted?: () => boolean;
}

/**
 * A waiter polls the blocking transaction's record. The random pause between two polls starts at up to
 * `PAUSE_FIRST_MS`, and doubles until it reaches `PAUSE_MAX_MS`.
 */
const PAUSE_FIRST_MS = 2;
const PAUSE_MAX_MS = 40;
/**
 * A request that waits for a key which another transaction has locked gives up when less than this time is left until
 * its deadline, so that its client gets `transaction-conflict` rather than a timeout.
 */
const LEFT_MIN_MS = 100;
/**
 * The most intents that background work resolves concurrently. It skips any further ones, and finds them again at its
 * next check.
 */
const TIDYING_MAX = 256;

export class MetIntents implements Intents {
  readonly lines: KeyLines;
  #tidying = 0;
  /**
   * A task of several steps, such as creating a DynamoDB table, can flag its register in the system bucket as
   * unfinished, by writing it with the function `WRITE_MARKED` (consensus/marks.ts). Background work calls the
   * watcher of its key's prefix with the rest of the key, so that the task can be completed even if the node that began
   * it has died.
   */
  readonly markWatchers = new Map<string, (name: string) => void>();

  constructor(
    readonly environment: Environment,
    readonly records: Records,
    readonly stats: TransactionStats,
  ) {
    this.lines = new KeyLines(environment.clock, environment.primitives, stats);
  }

  /**
   * Returns what a reader sees of a register that may have an intent: the old value until the transaction has
   * committed, and the new value afterwards (I372).
   *
   * The reader does not wait for the transaction, unless the value to be shown has expired. An expired value may be
   * reported as absent only after consensus has deleted it, which cannot happen while the intent locks the key.
   */
  view(id: Uint8Array, seen: Seen, deadlineAtMs: number, done: Reply<Seen>): void {
    if (seen.content.intent === undefined || this.#markedKeyOf(id) !== undefined) return done(ok(seen));
    const intent = this.#intentIn(seen.content) as Intent;
    const readAgain: Reply<unknown> = (outcome) => (outcome.ok ? this.read(id, deadlineAtMs, done) : done(outcome));
    this.records.read(intent.attempt.name, deadlineAtMs, (read) => {
      if (!read.ok) return done(read);
      const fate = fateOf(read.value, id, intent);
      const verdict = verdictOf(fate, intent);
      if (fate === "over") return this.#dropIfStill(id, intent, deadlineAtMs, done);
      const shown = seenResolved(seen, intent, verdict.applies);
      if (!hasExpired(shown.content, this.environment.clock.wallMs())) return done(ok(shown));
      // The value has expired. It may be reported as absent only after a consensus round has deleted it, and no round
      // does that while the intent is there. So wait for the transaction, resolve the intent, and read again.
      this.waitFor(id, seen.content, { deadlineAtMs }, (decided) =>
        decided.ok ? this.records.resolve(id, decided.value, deadlineAtMs, readAgain) : done(decided),
      );
    });
  }

  /**
   * Reads a register linearizably, and returns its committed content: an intent counts only if its transaction has
   * committed.
   */
  read(id: Uint8Array, deadlineAtMs: number, done: Reply<Seen>): void {
    this.records.registers.read(id, deadlineAtMs, (read) =>
      read.ok ? this.view(id, read.value, deadlineAtMs, done) : done(read),
    );
  }

  #dropIfStill(id: Uint8Array, intent: Intent, deadlineAtMs: number, done: Reply<Seen>): void {
    this.records.registers.read(id, deadlineAtMs, (read) => {
      if (!read.ok) return done(read);
      const now = this.#intentIn(read.value.content);
      if (now === undefined || compareBallots(now.ballot, intent.ballot) !== 0)
        return this.view(id, read.value, deadlineAtMs, done);
      this.records.resolve(id, verdictOf("over", intent), deadlineAtMs, (dropped) =>
        dropped.ok ? this.read(id, deadlineAtMs, done) : done(dropped),
      );
    });
  }

  clear(id: Uint8Array, { content }: Seen, sinceMs: number, deadlineAtMs: number, done: Reply<void>): void {
    this.waitFor(id, content, { deadlineAtMs, seniority: keyless({ name: id, firstAtMs: sinceMs }) }, (decided) => {
      if (!decided.ok && decided.failure.code === "transaction-conflict") this.stats.conflicts++;
      if (!decided.ok) return done(decided);
      // Do not wait until the intent is resolved. The caller repeats its write at once, which puts it directly behind
      // the resolution in the key's queue. If it waited, another transaction could lock the key in between.
      this.records.resolve(id, decided.value, deadlineAtMs, () => {});
      done(ok(undefined));
    });
  }

  /**
   * Waits until the transaction attempt that wrote the intent has committed or aborted, and passes that outcome to
   * `done`. It aborts the attempt if the waiter is older (wound-wait), or if the attempt's coordinator seems dead. A
   * failure is always reported with the effect `none`.
   */
  waitFor(id: Uint8Array, content: Content, waiter: Waiter, done: Reply<Verdict>): void {
    const { clock, rng } = this.environment;
    const { deadlineAtMs, seniority, isWanted } = waiter;
    const intent = this.#intentIn(content) as Intent;
    const { name } = intent.attempt;
    const sinceMs = clock.monotonicMs();
    let looks = 0;
    const look = (): void => this.records.read(name, deadlineAtMs, judge);
    const judge: Reply<TransactionRecord | undefined> = (read) => {
      if (!read.ok) return done({ ok: false, failure: { ...read.failure, effect: "none" } });
      const record = read.value;
      const fate = fateOf(record, id, intent);
      if (fate !== "pending" || record === undefined) return done(ok(verdictOf(fate, intent)));
      if (isWanted?.() === false) return done(CONFLICT);
      // Abort the transaction that holds the key if its coordinator has been silent for too long, and so seems dead.
      // Count from the later of the attempt's start and the writing of this intent: the attempt may have waited long
      // for this key, but its coordinator was still alive when it wrote the intent.
      const aliveAtMs = Math.max(record.begunAtMs, stampMs(intent.stamp));
      const ageMs = Math.max(clock.monotonicMs() - sinceMs, clock.wallMs() - aliveAtMs);
      if (ageMs >= patienceMsOf(record)) return abort(record, "takeovers");
      // If the waiting request is older than the transaction that holds the key, it aborts that transaction
      // (wound-wait). But it does not do so the first time that it looks at the transaction's record, because most
      // transactions finish sooner than an abort would.
      const isOlder = seniority !== undefined && isSenior(seniority, { firstAtMs: record.firstAtMs, name });
      if (isOlder && looks > 0) return abort(record, "wounds");
      if (!this.hasTimeUntil(deadlineAtMs)) return done(CONFLICT);
      if (looks === 0) this.stats.waits++;
      clock.after(Math.min(PAUSE_MAX_MS, PAUSE_FIRST_MS * 2 ** looks++) * (0.5 + rng.float() / 2), look);
    };
    const abort = (record: TransactionRecord, why: "takeovers" | "wounds"): void =>
      this.records.decide(name, record, ABORTED, deadlineAtMs, (outcome) => {
        if (outcome.ok && outcome.value.isChanged) this.stats[why]++;
        judge(outcome.ok ? ok(outcome.value.record) : outcome);
      });
    look();
  }

  hasTimeUntil(deadlineAtMs: number): boolean {
    return deadlineAtMs - this.environment.clock.monotonicMs() >= LEFT_MIN_MS;
  }

  /**
   * Background work calls this for each register that it finds with the field `intent` set. That field has three uses:
   *
   * - In a transaction's record, it says that the transaction is unfinished. If the transaction is old enough, this
   *   node finishes it.
   * - In another register of the system bucket, it is a flag that says that a task of several steps, such as creating a
   *   DynamoDB table, is unfinished. The register's key is passed to one of the `markWatchers`, which completes the task.
   * - In an ordinary key, it is a transaction's intent. It is resolved if that transaction is decided.
   */
  tidy(id: Uint8Array, content: Content): void {
    const marked = this.#markedKeyOf(id);
    if (marked !== undefined) {
      for (const [prefix, watcher] of this.markWatchers)
        if (marked.startsWith(prefix)) watcher(marked.slice(prefix.length));
      return;
    }
    if (this.#tidying >= TIDYING_MAX) return;
    const { clock, primitives } = this.environment;
    this.#tidying++;
    const done = (): void => void this.#tidying--;
    if (namesOf(primitives, id).bucket === SYSTEM_BUCKET) return this.#takeOver(this.records.nameIn(id), content, done);
    const intent = this.#intentIn(content) as Intent;
    const deadlineAtMs = clock.monotonicMs() + limits.requestTimeoutMs;
    this.records.read(intent.attempt.name, deadlineAtMs, (read) => {
      const fate = read.ok ? fateOf(read.value, id, intent) : "pending";
      if (fate === "pending") done();
      else this.records.resolve(id, verdictOf(fate, intent), deadlineAtMs, done);
    });
  }

  #takeOver(name: Uint8Array, content: Content, done: () => void): void {
    const { clock, primitives } = this.environment;
    const record = recordIn(primitives.text, content);
    // Do not finish a transaction that began recently: its coordinator is probably still at work. The age is an
    // absolute value, so that a transaction's record which a wrong clock has dated far in the future does not count as
    // recent.
    if (record === undefined || Math.abs(clock.wallMs() - record.begunAtMs) < limits.transactionPatienceMaxMs)
      return done();
    this.records.finish(name, record, (isFinished) => {
      if (isFinished) this.stats.takeovers++;
      done();
    });
  }

  /**
   * Returns the register's key if it is a system register other than a transaction's record, and otherwise undefined.
   * In such a register, the `intent` field holds no intent, but a flag for unfinished work (consensus/marks.ts).
   */
  #markedKeyOf(id: Uint8Array): string | undefined {
    const { primitives } = this.environment;
    const { bucket, key } = namesOf(primitives, id);
    return bucket === SYSTEM_BUCKET && !isRecordId(primitives, id) ? key : undefined;
  }

  #intentIn({ intent }: Content): Intent | undefined {
    return intent && decodeIntent(this.environment.primitives.text, intent);
  }
}

function verdictOf(fate: Fate, { attempt, ballot }: Intent): Verdict {
  return { attempt, applies: fate === "applied" ? ballot : undefined };
}
