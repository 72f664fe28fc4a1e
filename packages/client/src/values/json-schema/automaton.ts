/**
 * Matches a regular expression in time that is linear in the text (decision 126). It follows all paths of the
 * expression's automaton at once, and caches each set of states with its transitions, as RE2's lazy DFA does.
 */

/**
 * Counts work, in abstract steps, against the budget for validating one value against a JSON Schema. It throws once the
 * budget is used up, so that no schema or value can keep a node busy for long.
 */
export type Spend = (steps: number) => void;

/** The text that is being matched. */
export interface Subject {
  readonly text: string;
  readonly spend: Spend;
  /** For each lookaround that has been needed so far, a 1 at the positions where its expression matches. */
  tables?: Map<Automaton, Uint8Array>;
}

/** A condition on a position, such as `$` or a lookahead. */
export type Assertion = (subject: Subject, at: number) => boolean;

export type State = { id?: number; seenAt?: number } & (
  | { readonly kind: "end" }
  | { readonly kind: "fork"; readonly next: State[] }
  | { readonly kind: "character"; readonly takes: (code: number) => boolean; readonly next: State }
  | { readonly kind: "assertion"; readonly holds: Assertion; readonly next: State }
);

/** The states that are reached from `entries` without reading a character, given the `answers` of some assertions. */
interface StateSet {
  readonly entries: readonly State[];
  readonly answers: ReadonlyMap<Assertion, boolean>;
  /** An assertion that must be answered before the set is complete. */
  readonly question: Assertion | undefined;
  readonly readers: readonly Extract<State, { kind: "character" }>[];
  readonly isMatch: boolean;
  ifHolds: StateSet | undefined;
  ifNot: StateSet | undefined;
  /** The set that follows each character. */
  after: Map<number, StateSet> | undefined;
}

export interface Scan {
  readonly isUnicode: boolean;
  /** Whether the text is read from its end, by an automaton of the reversed expression. */
  readonly isBackward: boolean;
  /** Whether a match may begin at any position, and not only at the first. */
  readonly beginsAnywhere: boolean;
}

/** The sizes of what is cached, and their limit for all automata together, in words of memory. */
const WORDS = { set: 64, transition: 8, max: 2_000_000 };
/** Following a cached transition costs `cached`. Building a set costs `built`, and a step for each of its states. */
const STEPS = { cached: 0.5, built: 4 };
const NO_ANSWERS: ReadonlyMap<Assertion, boolean> = /* @__PURE__ */ new Map();

let caches = /* @__PURE__ */ new WeakMap<Automaton, Map<string, StateSet>>();
let cachedWords = 0;

function countCached(words: number): void {
  if ((cachedWords += words) <= WORDS.max) return;
  caches = new WeakMap();
  cachedWords = 0;
}

/**
 * Some texts lead to ever new sets, and caching those costs more than it saves. So after many misses in one text, only
 * a few in each hundred are cached. That suffices to find back to sets that do repeat.
 */
function isWorthCaching(misses: number): boolean {
  return misses < 2_000 || misses % 100 < 4;
}

export class Automaton {
  readonly #start: State;
  readonly #scan: Scan;
  #ids = 0;
  /** Numbers the walks through the states. A walk marks a state with its number, so no mark needs to be cleared. */
  #walk = 0;

  constructor(start: State, scan: Scan) {
    this.#start = start;
    this.#scan = scan;
  }

  /** Whether the expression matches. With `ends`, it instead marks there all positions at which a match ends. */
  matches(subject: Subject, ends?: Uint8Array): boolean {
    const { text, spend } = subject;
    const { isUnicode, isBackward } = this.#scan;
    const last = isBackward ? 0 : text.length;
    let set = caches.get(this)?.get("start") ?? this.#cached("start", [this.#start], spend);
    let misses = 0;
    for (let at = text.length - last; set.entries.length > 0;) {
      while (set.question !== undefined) set = this.#answered(set, set.question(subject, at), spend);
      if (set.isMatch) {
        if (ends === undefined) return true;
        ends[at] = 1;
      }
      if (at === last) break;
      const pair = isUnicode ? (text.codePointAt(isBackward ? at - 2 : at) ?? 0) : 0;
      const code = pair > 0xffff ? pair : text.charCodeAt(isBackward ? at - 1 : at);
      at += (code > 0xffff ? 2 : 1) * (isBackward ? -1 : 1);
      spend(STEPS.cached);
      set = set.after?.get(code) ?? this.#after(set, code, spend, isWorthCaching(misses++));
    }
    return false;
  }

  /** Whether a match ends at `at`. One pass over the text answers that for all positions. */
  endsAt(subject: Subject, at: number): boolean {
    let ends = (subject.tables ??= new Map()).get(this);
    if (ends === undefined) {
      subject.spend(STEPS.built);
      ends = new Uint8Array(subject.text.length + 1);
      this.matches(subject, ends);
      subject.tables.set(this, ends);
    }
    return ends[at] === 1;
  }

  #answered(set: StateSet, holds: boolean, spend: Spend): StateSet {
    spend(STEPS.cached);
    const known = holds ? set.ifHolds : set.ifNot;
    if (known !== undefined) return known;
    const next = this.#setOf(set.entries, new Map(set.answers).set(set.question as Assertion, holds), spend);
    return holds ? (set.ifHolds = next) : (set.ifNot = next);
  }

  #after(set: StateSet, code: number, spend: Spend, isCached: boolean): StateSet {
    const walk = ++this.#walk;
    const entries = this.#scan.beginsAnywhere ? [this.#start] : [];
    for (const { takes, next } of set.readers) {
      if (next.seenAt === walk || !takes(code)) continue;
      next.seenAt = walk;
      entries.push(next);
    }
    spend(STEPS.built + set.readers.length);
    if (!isCached) return this.#setOf(entries, NO_ANSWERS, spend);
    const ids = Uint32Array.from(entries.map((state) => (state.id ??= this.#ids++)));
    const name = ids.sort().join();
    const next = caches.get(this)?.get(name) ?? this.#cached(name, entries, spend);
    (set.after ??= new Map()).set(code, next);
    countCached(WORDS.transition);
    return next;
  }

  #cached(name: string, entries: readonly State[], spend: Spend): StateSet {
    const set = this.#setOf(entries, NO_ANSWERS, spend);
    caches.set(this, (caches.get(this) ?? new Map<string, StateSet>()).set(name, set));
    return set;
  }

  #setOf(entries: readonly State[], answers: StateSet["answers"], spend: Spend): StateSet {
    const walk = ++this.#walk;
    const due = [...entries];
    const readers = [];
    let question: Assertion | undefined;
    let isMatch = false;
    let steps = STEPS.built + answers.size;
    for (let state = due.pop(); state !== undefined && question === undefined; state = due.pop(), steps++) {
      if (state.seenAt === walk) continue;
      state.seenAt = walk;
      if (state.kind === "end") isMatch = true;
      else if (state.kind === "fork") due.push(...state.next);
      else if (state.kind === "character") readers.push(state);
      else if (!answers.has(state.holds)) question = state.holds;
      else if (answers.get(state.holds) === true) due.push(state.next);
    }
    spend(steps + due.length);
    countCached(WORDS.set + 2 * entries.length + readers.length + 4 * answers.size);
    return { entries, answers, question, readers, isMatch, ifHolds: undefined, ifNot: undefined, after: undefined };
  }
}
