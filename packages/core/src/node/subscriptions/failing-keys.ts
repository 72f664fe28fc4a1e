/**
 * A leader's knowledge of the keys that fail: which to list for operators, and in which order to hand keys out.
 *
 * A key whose lease has ended without a report is a *suspect*, because it may have crashed its worker. Suspects come
 * after the other keys, and in ever smaller groups, until only the guilty ones are left (I2751).
 */
import { namesOf } from "../../base/key-id.js";
import { plainText } from "../../base/plain-text.js";
import type { Primitives } from "../../base/primitives.js";
import { isFailing, type Backlog, type BatchRule, type WaitingKey } from "../../feeds/backlog.js";
import type { Failures } from "../../wire/leader-messages.js";
import type { FailingKey } from "../../wire/subscription-messages.js";
import { subscriptionLimits } from "../api/subscriptions.js";
import { errorText, hasErrorText, HANDLER_FAILED, ON_EARLIER_STATE, textOfKey } from "./error-texts.js";

/** What the leader knows of the worker that asks for changes. */
export interface Asker {
  readonly isBusy: boolean;
  /** Whether it has recently got a suspect, and is still working on that. */
  readonly hasSuspect: boolean;
}

const SILENT = "its worker has stopped reporting";
/** While the workers are never idle, suspects wait this long for their turn. */
export const PATIENCE_MS = subscriptionLimits.leaseMs;
/** A worker gets at most this part of the suspects at once. */
const GROUPS = 32;

export function isSuspect({ problem }: WaitingKey): boolean {
  return problem === SILENT;
}

export class FailingKeys {
  /** What the last leader has listed, until the feeds have brought those keys again. */
  readonly #inherited: Map<string, FailingKey>;
  /** For each key with a handler's error, the digests of the feed entries that the handler's change has covered. */
  readonly #failedOn = new WeakMap<WaitingKey, readonly bigint[]>();
  #passedOverAtMs: number | undefined;
  #askedAtMs = 0;
  hasSuspects = false;

  constructor(
    readonly primitives: Primitives,
    readonly backlog: Backlog,
    listed: Failures,
  ) {
    const withoutText = listed.keys.map((each) => (hasErrorText(each) ? { ...each, problem: HANDLER_FAILED } : each));
    this.#inherited = new Map(withoutText.map((each) => [textOfKey(each), each]));
    backlog.onAdded = (key) => this.#inherit(key);
  }

  #inherit(key: WaitingKey): void {
    const text = this.#inherited.size === 0 ? "" : textOfKey(namesOf(this.primitives, key.id));
    const known = this.#inherited.get(text);
    if (known === undefined) return;
    this.#inherited.delete(text);
    key.failures = known.failures;
    key.problem = known.problem;
    this.hasSuspects ||= isSuspect(key);
  }

  /** Gives back a key whose lease has ended without a report. */
  lapsed(key: WaitingKey, nowMs: number): void {
    // The other keys get their turn, also if many crash a worker. And while no worker asks, no suspect is passed over.
    if (isSuspect(key) || nowMs - this.#askedAtMs >= PATIENCE_MS) this.#passedOverAtMs = undefined;
    this.backlog.retry(key, nowMs, SILENT);
    this.hasSuspects = true;
  }

  /** Notes a handler's error. `includes` are the identities of the copies in its change. */
  failed(key: WaitingKey, error: string, includes: readonly bigint[]): void {
    key.problem = errorText(plainText(error));
    this.#failedOn.set(key, [...includes, ...key.namings.map(({ digest }) => digest)]);
  }

  /** Takes the next keys for a worker. `isRead` says that the feeds have no further keys for now. */
  take(nowMs: number, rule: BatchRule, asker: Asker, isRead: boolean): WaitingKey[] {
    this.#askedAtMs = nowMs;
    if (!this.hasSuspects) return this.backlog.take(nowMs, rule);
    const isOverdue = nowMs - (this.#passedOverAtMs ??= nowMs) >= PATIENCE_MS && !asker.hasSuspect;
    const overdue = isOverdue ? this.#takeSuspects(nowMs, rule) : [];
    if (overdue.length > 0) return overdue;
    const others = this.backlog.take(nowMs, { ...rule, only: (key) => !isSuspect(key) });
    return others.length > 0 || asker.isBusy || !isRead ? others : this.#takeSuspects(nowMs, rule);
  }

  #takeSuspects(nowMs: number, rule: BatchRule): WaitingKey[] {
    const suspects = this.backlog.keys.filter((key) => isSuspect(key) && this.backlog.find(key.id) === key);
    const fewest = Math.min(...suspects.map(({ failures, dueMs }) => (dueMs <= nowMs ? failures : Infinity)));
    const keys = Math.min(rule.keys ?? Infinity, Math.max(1, Math.floor(suspects.length / GROUPS ** fewest)));
    return this.backlog.take(nowMs, { ...rule, keys, only: (key) => isSuspect(key) && key.failures === fewest });
  }

  /** The keys that have failed most often come first. */
  list(isRead: boolean): Failures {
    if (isRead) this.#inherited.clear();
    const failing = this.backlog.keys
      .filter((key) => isFailing(key) || isSuspect(key) || key.problem.startsWith(HANDLER_FAILED))
      .sort((a, b) => b.failures - a.failures || (a.name < b.name ? -1 : 1));
    this.hasSuspects = failing.some(isSuspect);
    if (!this.hasSuspects) this.#passedOverAtMs = undefined;
    const shown = failing.slice(0, subscriptionLimits.failingShown).map((key) => this.#shown(key));
    const keys = [...this.#inherited.values(), ...shown].slice(0, subscriptionLimits.failingShown);
    return { count: failing.length + this.#inherited.size, keys };
  }

  #shown(waiting: WaitingKey): FailingKey {
    const { key, sort } = namesOf(this.primitives, waiting.id);
    const failedOn = this.#failedOn.get(waiting) ?? [];
    // While the key is leased, its further feed entries wait in another object.
    const namings = [...waiting.namings, ...(this.backlog.find(waiting.id)?.namings ?? [])];
    if (hasErrorText(waiting) && namings.some(({ digest }) => !failedOn.includes(digest)))
      waiting.problem = ON_EARLIER_STATE;
    return { key, sort, failures: waiting.failures, problem: waiting.problem };
  }
}
