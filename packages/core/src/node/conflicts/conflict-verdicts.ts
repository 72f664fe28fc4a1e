/**
 * Remembers which of this node's keys with siblings have a conflict that a person must resolve, and which merge by
 * themselves (I640). That depends on the bucket's rules and takes a merge, so writes do not work it out. A request to
 * list the keys with conflicts merges some keys itself, and leaves the others to a sweep in the background.
 */
import { compute, NOT_COMPUTED } from "../../base/computation.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { first, sleep, waitFor, type Task } from "../../base/task.js";
import { withReleases } from "../../merging/record/release-0.2.js";
import type { MergeRules } from "../../merging/values/rules.js";
import { bytesOfText } from "../../merging/record/contents.js";
import { WAITING_SINCE } from "../../merging/read/waiting.js";
import { conflictAt, openIn, openKinds, openSpan, type Conflict, type Open } from "../../ordering/open-entries.js";
import { recordOf } from "../replica/held.js";
import { Pacing } from "../replica/pacing.js";
import type { ConflictParts } from "./collaborators.js";

/**
 * Whether a key with siblings has a conflict that a person must resolve. If it has, this is the time since which it
 * has, in milliseconds since the epoch. It is null if the siblings merge without a conflict, and undefined if that is
 * not known yet.
 */
export type Verdict = number | null | undefined;

/**
 * A key with siblings: its raw entry in the sorted index (in the space `open`), that entry decoded, and a summary of
 * its conflict.
 */
export interface Disputed {
  readonly entry: Uint8Array;
  readonly open: Open;
  readonly conflict: Conflict;
}

/**
 * A request to list conflicts merges keys' siblings, to see which keys really conflict. This is how many such merges,
 * and how much time, the request may still spend.
 */
interface Budget {
  merges: number;
  ms: number;
}

const LIST_BUDGET: Readonly<Budget> = { merges: 512, ms: 400 };
/**
 * The loop that merges keys' siblings, to see which keys really conflict, pauses after this many merges or
 * milliseconds, so that requests can run. When it runs in the background, it pauses for `REST_FACTOR` times as long as
 * it has worked.
 */
const TURN = { merges: 32, ms: 4 };
const REST_FACTOR = 3;
/**
 * The node caches whether a key's siblings merge without a conflict, but only once all its versions are at least this
 * old. The cache is keyed by the key's entry in the sorted index, which identifies versions only by the millisecond in
 * which they were written. A further write in the same millisecond could leave that entry unchanged, and the cached
 * result would then be used for different values.
 */
const SETTLED_MS = 100;
const NO_RULES: MergeRules = {};

export class ConflictVerdicts {
  /**
   * A cache of whether keys with siblings have a conflict: the time since which they have, or null if their siblings
   * merge. It is keyed by a hash of the bucket's merge rules and of the entry that lists the key's versions in the
   * sorted index. After a write or a change of rules that hash differs, so nothing has to be invalidated.
   */
  #known = new Map<number, number | null>();
  /**
   * A background pass (`#sweep`) visits all keys with siblings. While it runs, this collects the cached verdicts
   * (whether a key's siblings conflict) that are still in use. At the end of the pass, it replaces the cache `#known`,
   * which drops the outdated verdicts.
   */
  #kept: Map<number, number | null> | undefined;
  #sweptSize = 0;
  readonly #seeds = new WeakMap<MergeRules, bigint>();
  readonly #pacing: Pacing;

  constructor(
    readonly node: ConflictParts,
    private readonly scope: Scope,
  ) {
    this.#pacing = new Pacing(node.clock);
  }

  /**
   * Returns a function for one request that lists conflicts. Given keys with siblings, the function finds out for each
   * whether the siblings merge or conflict. All its calls share one budget of merges and time.
   */
  forList(): (keys: readonly Disputed[]) => Task<readonly Verdict[]> {
    const budget = { ...LIST_BUDGET };
    return (keys) => this.#judge(keys, budget);
  }

  *#judge(keys: readonly Disputed[], budget: Budget): Task<readonly Verdict[]> {
    const { clock } = this.node;
    const verdicts = keys.map((each) => this.#recall(each));
    if (!verdicts.includes(undefined)) return verdicts;
    const begunMs = clock.monotonicMs();
    // Merge the keys for which it is not known yet whether their siblings conflict. The request to list conflicts stops
    // waiting when its time budget is used up, because a large value may wait long for a worker. That merge goes on,
    // and its result is cached for the next request.
    if (budget.ms > 0 && budget.merges > 0)
      yield* first(
        sleep(clock, budget.ms, "the merges of a list"),
        this.#fill(keys, verdicts, 0, () => budget.merges-- > 0),
      );
    budget.ms -= clock.monotonicMs() - begunMs;
    const hasManyUnused = this.#known.size > 2 * (this.#sweptSize + LIST_BUDGET.merges);
    if ((verdicts.includes(undefined) || hasManyUnused) && this.#kept === undefined) this.scope.start(this.#sweep());
    return verdicts;
  }

  /**
   * A background pass over all keys with siblings that this node owns. It finds out and caches for each whether its
   * siblings merge or conflict, and drops the cached results for conflicts that have ended.
   */
  *#sweep(): Task {
    const { order, placements, clock } = this.node;
    const kept = (this.#kept = new Map<number, number | null>());
    yield* this.#pacing.rest(SETTLED_MS, "the latest writes to settle");
    const walk = this.#pacing.inOrder(openSpan(openKinds.conflict), (span, most, read) =>
      order.read(order.base, span, most, read),
    );
    for (let step; (step = yield* walk.next());) {
      const nowMs = clock.wallMs();
      const all = step.entries.map((entry) => disputedIn(entry, nowMs));
      const keys = all.filter(({ open, conflict }) => conflict.live > 1 && placements.isOwner(open.partition));
      const verdicts = keys.map((each) => this.#recall(each));
      yield* this.#fill(keys, verdicts, REST_FACTOR, () => this.#known.size < limits.conflictVerdictsMax);
    }
    this.#known = kept;
    this.#kept = undefined;
    this.#sweptSize = kept.size;
  }

  /**
   * `verdicts` says for each of `keys` whether its siblings conflict. This fills in the missing ones by merging those
   * keys' siblings, one key after the other, for as long as `mayMerge` allows.
   */
  *#fill(keys: readonly Disputed[], verdicts: Verdict[], restFactor: number, mayMerge: () => boolean): Task {
    const { clock } = this.node;
    let merges = 0;
    let begunMs = clock.monotonicMs();
    for (const [at, key] of keys.entries()) {
      if (verdicts[at] !== undefined) continue;
      if (!mayMerge()) return;
      verdicts[at] = yield* waitFor<Verdict>("a merge", (done) => this.#merge(key, done));
      const tookMs = clock.monotonicMs() - begunMs;
      if (++merges < TURN.merges && tookMs < TURN.ms) continue;
      yield* this.#pacing.rest(Math.ceil(restFactor * Math.max(1, tookMs)), "the end of a pause between merges");
      merges = 0;
      begunMs = clock.monotonicMs();
    }
  }

  #recall(key: Disputed): Verdict {
    // If a value is concurrent with a delete, a person must always resolve that conflict: no merge can decide between
    // the two.
    if (key.conflict.deleted) return key.conflict.sinceMs;
    const tag = this.#tagOf(key);
    const verdict = this.#known.get(tag);
    if (verdict !== undefined) this.#kept?.set(tag, verdict);
    return verdict;
  }

  /**
   * Merges one key's siblings to find out whether they conflict. The result is cached even if the request that wanted
   * it has stopped waiting.
   */
  #merge(disputed: Disputed, done: (verdict: Verdict) => void): void {
    const { primitives, placements, replica, states, clock, entryCheck, releases } = this.node;
    const { entry, open, conflict } = disputed;
    const key = placements.keyOf(open.id);
    const isSettled = open.versions.every(({ writtenAtMs }) => Math.abs(clock.wallMs() - writtenAtMs) >= SETTLED_MS);
    replica.read(key, (held) => {
      const versions = withReleases(
        states.live(states.stateOf(recordOf(held)), clock.wallMs()),
        releases.timeOfRelease02,
      );
      if (versions.length < 2) {
        entryCheck.suspect(key, entry);
        return done(null);
      }
      const tag = this.#tagOf(disputed);
      compute(primitives, WAITING_SINCE, { versions, rules: this.#rulesOf(open) }, (since) => {
        if (!since.ok && since.failure.code === NOT_COMPUTED.code) return done(undefined);
        // If merging the siblings has failed, for example because they are too large, the key counts as a conflict that
        // a person must resolve.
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

  /**
   * The hash under which it is cached whether this key's siblings conflict. It changes with the key's versions, with
   * the bucket's merge rules, and when a version expires.
   */
  #tagOf({ entry, open, conflict }: Disputed): number {
    const { primitives } = this.node;
    const rules = this.#rulesOf(open);
    const seed = this.#seeds.getOrInsertComputed(rules, () =>
      primitives.hash64(bytesOfText(JSON.stringify(rules), primitives.text)),
    );
    return Number(primitives.hash64(entry, seed) >> 12n) + conflict.live;
  }
}

export function disputedIn(entry: Uint8Array, nowMs: number): Disputed {
  const open = openIn(entry);
  return { entry, open, conflict: conflictAt(open.versions, nowMs) };
}
