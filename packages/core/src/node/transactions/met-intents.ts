/** What reads, writes, other transactions and the background do when they meet an intent. Only its transaction's record can tell what it means. */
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
  /** Without it, the waiter aborts no transaction that is alive. */
  readonly seniority?: Seniority;
  /** False once its transaction cannot commit any more. */
  readonly isWanted?: () => boolean;
}

/** A waiter asks the record again after a random pause, which doubles up to the second. */
const PAUSE_FIRST_MS = 2;
const PAUSE_MAX_MS = 40;
/** With less time left, a waiter gives up, so that its client is told of the conflict and not of a timeout. */
export const LEFT_MIN_MS = 100;
/** How many intents the background resolves at once. The next search finds the others again. */
const TIDYING_MAX = 256;

export class MetIntents implements Intents {
  readonly lines: KeyLines;
  #tidying = 0;
  /** Gets the key of a register that has a mark. */
  onMark: (key: string) => void = () => {};

  constructor(
    readonly environment: Environment,
    readonly records: Records,
    readonly stats: TransactionStats,
  ) {
    this.lines = new KeyLines(environment.clock, environment.primitives, stats);
  }

  /** Until the commit a reader gets the old value, and then the new one (I372). It waits only if that has expired. */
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
      // Only a round may delete it, and none does while the intent is there.
      this.waitFor(id, seen.content, { deadlineAtMs }, (decided) =>
        decided.ok ? this.records.resolve(id, decided.value, deadlineAtMs, readAgain) : done(decided),
      );
    });
  }

  /** A linearizable read of the committed content. */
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
      // The write follows at once, and so is next in the key's queue. After a round of its own, a transaction would have come between.
      this.records.resolve(id, decided.value, deadlineAtMs, () => {});
      done(ok(undefined));
    });
  }

  /** Waits until the intent's attempt is decided. Aborts it if the waiter is older, or if its coordinator seems dead. Failures have no effect. */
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
      // An attempt may have waited long for this key. Its coordinator was alive when it got it.
      const aliveAtMs = Math.max(record.begunAtMs, stampMs(intent.stamp));
      const ageMs = Math.max(clock.monotonicMs() - sinceMs, clock.wallMs() - aliveAtMs);
      if (ageMs >= patienceMsOf(record)) return abort(record, "takeovers");
      // Not at the first look: most transactions end sooner than an abort would.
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

  /** For each register with an intent that the background has read: a record that is not finished, a mark, or a key. */
  tidy(id: Uint8Array, content: Content): void {
    const marked = this.#markedKeyOf(id);
    if (marked !== undefined) return this.onMark(marked);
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
    // In both directions, so that a clock that was wrong cannot keep a record for long.
    if (record === undefined || Math.abs(clock.wallMs() - record.begunAtMs) < limits.transactionPatienceMaxMs)
      return done();
    this.records.finish(name, record, (isFinished) => {
      if (isFinished) this.stats.takeovers++;
      done();
    });
  }

  /** The key of a register that has marks (consensus/marks.ts) instead of intents; undefined for any other. */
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
