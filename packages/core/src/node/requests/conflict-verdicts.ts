/**
 * Remembers which of this node's keys with siblings wait for a decision (I640). That depends on the bucket's rules and takes
 * a merge, so no write works it out. A list merges some keys itself, and leaves the others to a sweep in the background.
 */
import { compute, NOT_COMPUTED } from "../../base/computation.js";
import { limits } from "../../base/limits.js";
import { withReleases } from "../../merging/release-0.2.js";
import type { MergeRules } from "../../merging/rules.js";
import { bytesOfText } from "../../merging/values.js";
import { WAITING_SINCE } from "../../merging/waiting.js";
import { conflictAt, openIn, openKinds, openSpan, type Conflict, type Open } from "../../ordering/open-entries.js";
import { live } from "../../versions/key-state.js";
import { recordOf } from "../replica/held.js";
import { PacedScan, type EntryWalk } from "../replica/paced-scan.js";
import type { ServiceParts } from "./collaborators.js";

/** Since when a key waits, in milliseconds since the epoch; null if it merges; undefined if that is not known yet. */
export type Verdict = number | null | undefined;

/** An entry of the space `open`, and what it says. */
export interface Disputed {
  readonly entry: Uint8Array;
  readonly open: Open;
  readonly conflict: Conflict;
}

/** What is left of the work that one list may cause. */
interface Budget {
  merges: number;
  ms: number;
}

const LIST_BUDGET: Readonly<Budget> = { merges: 512, ms: 400 };
/** Merging pauses after this much. A sweep then rests for `REST_FACTOR` times as long as it has worked. */
const TURN = { merges: 32, ms: 4 };
const REST_FACTOR = 3;
/** An entry names versions by their milliseconds, so one that is younger than this may yet stand for another state. */
const SETTLED_MS = 100;
const NO_RULES: MergeRules = {};

export class ConflictVerdicts {
  /** By a hash of the entry and the rules, so a write or a new rule needs no notice. */
  #known = new Map<number, number | null>();
  /** During a sweep: the verdicts that are still in use. They replace the others at its end. */
  #kept: Map<number, number | null> | undefined;
  #sweptSize = 0;
  readonly #seeds = new WeakMap<MergeRules, bigint>();
  readonly #scan: PacedScan;

  constructor(readonly node: ServiceParts) {
    this.#scan = new PacedScan(node.clock);
  }

  stop(): void {
    this.#scan.stop();
  }

  /** Returns the function that gives one list its verdicts, a step at a time. */
  forList(): (keys: readonly Disputed[], done: (verdicts: readonly Verdict[]) => void) => void {
    const budget = { ...LIST_BUDGET };
    const { clock } = this.node;
    return (keys, done) => {
      const verdicts = keys.map((each) => this.#recall(each));
      if (!verdicts.includes(undefined)) return done(verdicts);
      const begunMs = clock.monotonicMs();
      let isOver = false;
      const end = (): void => {
        if (isOver) return;
        isOver = true;
        budget.ms -= clock.monotonicMs() - begunMs;
        if (verdicts.includes(undefined) || this.#known.size > 2 * (this.#sweptSize + LIST_BUDGET.merges))
          this.#sweep();
        done(verdicts);
      };
      if (budget.ms <= 0 || budget.merges <= 0) return end();
      // A large value may wait long for a worker. Its verdict then serves the next list.
      const cancel = clock.after(budget.ms, end);
      this.#fill(keys, verdicts, { rest: 0, mayMerge: () => !isOver && budget.merges-- > 0 }, () => {
        cancel();
        end();
      });
    };
  }

  #sweep(): void {
    if (this.#kept !== undefined) return;
    const { order, placements, clock } = this.node;
    const kept = (this.#kept = new Map<number, number | null>());
    const pace = { rest: REST_FACTOR, mayMerge: () => this.#known.size < limits.conflictVerdictsMax };
    const walk: EntryWalk = {
      span: openSpan(openKinds.conflict),
      range: (span, most, read) => order.read(order.base, span, most, read),
      onStep: (goOn, entries) => {
        const nowMs = clock.wallMs();
        const all = entries.map((entry) => disputedIn(entry, nowMs));
        const keys = all.filter(({ open, conflict }) => conflict.live > 1 && placements.isOwner(open.partition));
        const verdicts = keys.map((each) => this.#recall(each));
        this.#fill(keys, verdicts, pace, goOn);
      },
    };
    this.#scan.after(SETTLED_MS, () =>
      this.#scan.inOrder(walk, () => {
        [this.#known, this.#kept, this.#sweptSize] = [kept, undefined, kept.size];
      }),
    );
  }

  /** Merges the keys that have no verdict, one after the other. */
  #fill(
    keys: readonly Disputed[],
    verdicts: Verdict[],
    { rest, mayMerge }: { readonly rest: number; readonly mayMerge: () => boolean },
    done: () => void,
  ): void {
    const { clock } = this.node;
    const next = (from: number, merges = 1, begunMs = clock.monotonicMs()): void => {
      const at = verdicts.indexOf(undefined, from);
      if (at < 0 || !mayMerge()) return done();
      this.#merge(keys[at] as Disputed, (verdict) => {
        verdicts[at] = verdict;
        const tookMs = clock.monotonicMs() - begunMs;
        if (merges < TURN.merges && tookMs < TURN.ms) next(at + 1, merges + 1, begunMs);
        else this.#scan.after(Math.ceil(rest * Math.max(1, tookMs)), () => next(at + 1));
      });
    };
    next(0);
  }

  #recall(key: Disputed): Verdict {
    // No merge decides between a change and a delete.
    if (key.conflict.deleted) return key.conflict.sinceMs;
    const tag = this.#tagOf(key);
    const verdict = this.#known.get(tag);
    if (verdict !== undefined) this.#kept?.set(tag, verdict);
    return verdict;
  }

  #merge(disputed: Disputed, done: (verdict: Verdict) => void): void {
    const { primitives, placements, replica, states, clock, entryCheck, releases } = this.node;
    const { entry, open, conflict } = disputed;
    const key = placements.keyOf(open.id);
    const isSettled = open.versions.every(({ writtenAtMs }) => Math.abs(clock.wallMs() - writtenAtMs) >= SETTLED_MS);
    replica.read(key, (held) => {
      const versions = withReleases(live(states.stateOf(recordOf(held)), clock.wallMs()), releases.timeOfRelease02);
      if (versions.length < 2) {
        entryCheck.suspect(key, entry);
        return done(null);
      }
      const tag = this.#tagOf(disputed);
      compute(primitives, WAITING_SINCE, { versions, rules: this.#rulesOf(open) }, (since) => {
        if (!since.ok && since.failure.code === NOT_COMPUTED.code) return done(undefined);
        // Only a person can decide what is too large for a merge.
        const sinceMs = since.ok ? since.value : conflict.sinceMs;
        const verdict = sinceMs === null ? null : Math.min(sinceMs, conflict.sinceMs);
        if (isSettled && this.#known.size < limits.conflictVerdictsMax) {
          this.#known.set(tag, verdict);
          this.#kept?.set(tag, verdict);
        }
        done(verdict);
      });
    });
  }

  #rulesOf({ id }: Open): MergeRules {
    return this.node.buckets.configOf(id).merge ?? NO_RULES;
  }

  /** It also changes when a version expires. */
  #tagOf({ entry, open, conflict }: Disputed): number {
    const { primitives } = this.node;
    const rules = this.#rulesOf(open);
    let seed = this.#seeds.get(rules);
    if (seed === undefined)
      this.#seeds.set(rules, (seed = primitives.hash64(bytesOfText(JSON.stringify(rules), primitives.text))));
    return Number(primitives.hash64(entry, seed) >> 12n) + conflict.live;
  }
}

export function disputedIn(entry: Uint8Array, nowMs: number): Disputed {
  const open = openIn(entry);
  return { entry, open, conflict: conflictAt(open.versions, nowMs) };
}
