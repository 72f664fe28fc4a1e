/** Judges the merges of one key by the full history of its paths (I272). Its writers decide every question that they read. */
import type { Merge } from "@kvorum/core";
import type { Excuse, Report } from "../excuses.js";
import { leavesOf } from "../workload/documents.js";
import { type Change, has, isWithin, PathHistory, valuesOf, type Writes } from "./path-history.js";
import { SumHistory } from "./sum-history.js";

const COUNTER = "/count";
const NEWEST = "/seen";
const MAX = "/best";

const hasRule = (path: string): boolean => path === MAX || path === NEWEST || isWithin(path, "/tags");

/** Only by `newest` can a removal win. */
function mayBeRuled(path: string, heads: readonly Change[], value: unknown): boolean {
  return heads.length >= 2 && hasRule(path) && (value !== undefined || path === NEWEST);
}

function isRuled(path: string, heads: readonly Change[], value: unknown): boolean {
  if (!mayBeRuled(path, heads, value)) return false;
  return path === MAX ? value === Math.max(...heads.map((head) => Number(head.value))) : valuesOf(heads).has(value);
}

export class MergeOracle {
  /** Merges of several versions, those among them that asked a question without need, and those that knew the ancestor. */
  readonly counts = { merges: 0, needless: 0, ancestors: 0 };
  /** For each write, itself and all that it has seen. */
  readonly #pasts: Writes[] = [];
  /** For each write, the paths of the value that it was shown, and of its document. */
  readonly #paths: { readonly before: readonly string[]; readonly after: readonly string[] }[] = [];
  readonly #sum = new SumHistory();
  readonly #history = new PathHistory();
  /** Paths at which the history no longer tells what a merge must show, because an exception has applied there. */
  readonly #excused = new Map<string, Excuse>();

  constructor(
    private readonly report: Report,
    /** Whether every write has a record. Then no sum may be open. */
    private readonly isTyped: boolean,
  ) {}

  /** The number that the next write gets. */
  get next(): number {
    return this.#pasts.length;
  }

  /** Notes a write whose writer had read the writes `read`, and was shown `merge`. A decision is a change. */
  wrote(read: readonly number[], merge: Merge | undefined, document: unknown): void {
    const write = this.next;
    const past = this.#pastOf(read);
    this.#pasts.push(past | (1n << BigInt(write)));
    const before = leavesOf(merge?.value);
    const after = leavesOf(document);
    this.#paths.push({ before: [...before.keys()], after: [...after.keys()] });
    const open = merge?.open.filter(({ order }) => order === undefined) ?? [];
    for (const path of new Set([...this.#history.paths, ...after.keys()])) {
      const isDecided = open.some((each) => isWithin(path, each.path)) && this.#history.heads(path, past).length > 0;
      if (!isDecided && before.get(path) === after.get(path)) continue;
      this.#history.add(path, { write, seen: past, value: after.get(path) });
    }
    const isSet = open.some(({ path }) => path === COUNTER);
    this.#sum.wrote(past, Number(before.get(COUNTER) ?? 0), Number(after.get(COUNTER)), isSet);
  }

  /** Checks the merge of the writes `read`. */
  judge(read: readonly number[], merge: Merge): void {
    if (read.length < 2) return;
    const past = this.#pastOf(read);
    const leaves = leavesOf(merge.value);
    for (const path of this.#history.paths) {
      const isOpen = merge.open.some((open) => open.order === undefined && isWithin(path, open.path));
      if (path === COUNTER) this.#judgeSum(read, isOpen ? undefined : leaves.get(path));
      else if (!isOpen) this.#judgePath(read, path, leaves.get(path));
    }
    const ancestor = merge.ancestor();
    if (ancestor !== undefined) this.#judgeAncestor(read, leavesOf(ancestor.value));
    this.counts.merges++;
    if (ancestor !== undefined) this.counts.ancestors++;
    if (merge.open.some(({ path }) => !this.#isConflict(path, past))) this.counts.needless++;
  }

  #judgeSum(read: readonly number[], value: unknown): void {
    const past = this.#pastOf(read);
    const sum = this.#sum.of(past);
    if (value === sum) return;
    const excuse = value === undefined ? !this.isTyped && "sum-in-conflict" : this.#sum.excuseFor(past);
    this.report("a-sum-is-exact", `the merge of ${read.join()} has the sum ${String(value)} instead of ${sum}`, excuse);
  }

  #judgePath(read: readonly number[], path: string, value: unknown): void {
    const heads = this.#history.heads(path, this.#pastOf(read));
    const lost = heads.filter((head) => head.value !== value);
    if (lost.length === 0 && (heads.length > 0 || value === undefined)) return;
    if (isRuled(path, heads, value)) return;
    let excuse = this.#excuseAt(path) || (this.#isRuledAgain(path, heads, value, read) && "rule-forgets-losers");
    if (excuse === false && this.#isRightWithoutRestored(path, heads, value, read))
      this.#excused.set(path, (excuse = "value-restored"));
    const wanted = heads.map((head) => `${String(head.value)} by ${head.write}`).join(", ");
    const what = `the merge of ${read.join()} has ${String(value)} at ${path}, after ${wanted}`;
    this.report("no-change-is-lost", what, excuse);
  }

  /** A version that holds the result of a rule has forgotten the losers. It still holds the winner if that is replaced. */
  #isRuledAgain(path: string, heads: readonly Change[], value: unknown, read: readonly number[]): boolean {
    if (!mayBeRuled(path, heads, value) || !valuesOf(this.#history.of(path)).has(value)) return false;
    return read.some((write) => this.#history.heads(path, this.#pastOf([write])).length > 1);
  }

  #isRightWithoutRestored(path: string, heads: readonly Change[], value: unknown, read: readonly number[]): boolean {
    const counted = heads.filter((head) => head.value === value || !this.#restores(read, path, head));
    if (counted.length === heads.length) return false;
    if (counted.every((head) => head.value === value)) return true;
    return isRuled(path, counted, value) || this.#isRuledAgain(path, counted, value, read);
  }

  /** A change that restored the value of a common ancestor may count as none. */
  #restores(read: readonly number[], path: string, head: Change): boolean {
    const pasts = read.map((write) => this.#pastOf([write]));
    return pasts.some((own) =>
      pasts.some(
        (other) => has(own, head.write) && !has(other, head.write) && this.#couldHold(path, own & other, head.value),
      ),
    );
  }

  #judgeAncestor(read: readonly number[], leaves: ReadonlyMap<string, unknown>): void {
    const common = read.slice(0, 2).reduce((both, write) => both & this.#pastOf([write]), -1n);
    for (const path of new Set([...this.#history.paths, ...leaves.keys()])) {
      const value = leaves.get(path);
      const isRight = path === COUNTER ? (value ?? 0) === this.#sum.of(common) : this.#couldHold(path, common, value);
      if (isRight) continue;
      const wasRuled = hasRule(path) && this.#history.heads(path, common).length > 1;
      const excuse =
        path === COUNTER ? this.#sum.excuseFor(common) : this.#excuseAt(path) || (wasRuled && "rule-forgets-losers");
      this.report("an-ancestor-is-right", `the ancestor of ${read.join()} has ${String(value)} at ${path}`, excuse);
    }
  }

  #isConflict(outer: string, past: Writes): boolean {
    const isExcused = this.#history.paths.some((path) => isWithin(path, outer) && this.#excuseAt(path) !== false);
    return isExcused || this.#history.isConflict(outer, past) || this.#hasChangedPredecessor(outer, past);
  }

  /** Whether a write has changed the object at this path, while concurrent ones have removed it and created it again. */
  #hasChangedPredecessor(object: string, past: Writes): boolean {
    const hasObject = (write: number, when: "before" | "after"): boolean =>
      this.#paths[write]?.[when].some((path) => path !== object && isWithin(path, object)) === true;
    const sees = (write: number, other: number): boolean => has(this.#pastOf([write]), other);
    const writes = [...this.#pasts.keys()].filter((write) => has(past, write));
    const removals = writes.filter((write) => hasObject(write, "before") && !hasObject(write, "after"));
    const creations = writes.filter(
      (write) => !hasObject(write, "before") && hasObject(write, "after") && removals.some((each) => sees(write, each)),
    );
    return this.#history.paths
      .filter((path) => isWithin(path, object))
      .flatMap((path) => this.#history.of(path))
      .filter(({ write }) => has(past, write) && hasObject(write, "before") && hasObject(write, "after"))
      .some(({ write }) => creations.some((each) => !sees(write, each) && !sees(each, write)));
  }

  #couldHold(path: string, past: Writes, value: unknown): boolean {
    const heads = this.#history.heads(path, past);
    return heads.length === 0 ? value === undefined : valuesOf(heads).has(value);
  }

  #excuseAt(path: string): Excuse {
    return this.#excused.entries().find(([outer]) => isWithin(path, outer))?.[1] ?? false;
  }

  #pastOf(writes: readonly number[]): Writes {
    return writes.reduce((past, write) => past | (this.#pasts[write] as Writes), 0n);
  }
}
