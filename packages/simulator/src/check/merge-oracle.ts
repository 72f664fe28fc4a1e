/** Judges the merges of one key by the full history of its paths (I272). Its writers decide every question that they read. */
import type { Merge } from "@kvorum/core";
import { leavesOf } from "../workload/documents.js";
import { type Change, has, isWithin, PathHistory, valuesOf, type Writes } from "./path-history.js";

const COUNTER = "/count";
const NEWEST = "/seen";
const MAX = "/best";

const hasRule = (path: string): boolean => path === MAX || path === NEWEST || isWithin(path, "/tags");

export class MergeOracle {
  /** Merges of several versions, those among them that asked a question without need, and those that knew the ancestor. */
  readonly counts = { merges: 0, needless: 0, ancestors: 0 };
  /** For each write, itself and all that it has seen. */
  readonly #pasts: Writes[] = [];
  readonly #added: number[] = [];
  readonly #history = new PathHistory();
  /** Paths about which the oracle can say no more, because a merge has used the property's exception there. */
  readonly #excused = new Set<string>();

  constructor(
    private readonly report: (invariant: string, what: string) => void,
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
    const [before, after] = [leavesOf(merge?.value), leavesOf(document)];
    const open = merge?.open.filter(({ order }) => order === undefined) ?? [];
    for (const path of new Set([...this.#history.paths, ...after.keys()])) {
      const isDecided = open.some((each) => isWithin(path, each.path)) && this.#history.heads(path, past).length > 0;
      if (!isDecided && before.get(path) === after.get(path)) continue;
      this.#history.add(path, { write, seen: past, value: after.get(path) });
    }
    if (open.some(({ path }) => path === COUNTER)) this.#excused.add(COUNTER);
    this.#added.push(Number(after.get(COUNTER)) - Number(before.get(COUNTER) ?? 0));
  }

  /** Checks the merge of the writes `read`. */
  judge(read: readonly number[], merge: Merge): void {
    if (read.length < 2) return;
    const past = this.#pastOf(read);
    const leaves = leavesOf(merge.value);
    for (const path of this.#history.paths) {
      const isOpen = merge.open.some((open) => open.order === undefined && isWithin(path, open.path));
      if (this.#isExcused(path)) continue;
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
    const sum = this.#sumOf(this.#pastOf(read));
    if (value === sum || (value === undefined && !this.isTyped)) return;
    this.report("a-sum-is-exact", `the merge of ${read.join()} has the sum ${String(value)} instead of ${sum}`);
  }

  #judgePath(read: readonly number[], path: string, value: unknown): void {
    const heads = this.#history.heads(path, this.#pastOf(read));
    const lost = heads.filter((head) => head.value !== value);
    if (lost.length === 0 && (heads.length > 0 || value === undefined)) return;
    if (this.#isRuled(path, heads, value, read)) return;
    const counted = heads.filter((head) => head.value === value || !this.#restores(read, path, head));
    const isRestRight = counted.every((head) => head.value === value) || this.#isRuled(path, counted, value, read);
    if (counted.length < heads.length && isRestRight) return void this.#excused.add(path);
    const wanted = heads.map((head) => `${String(head.value)} by ${head.write}`).join(", ");
    this.report("no-change-is-lost", `the merge of ${read.join()} has ${String(value)} at ${path}, after ${wanted}`);
  }

  #isRuled(path: string, heads: readonly Change[], value: unknown, read: readonly number[]): boolean {
    if (heads.length < 2) return false;
    // Only by `newest` can a removal win.
    if (!hasRule(path) || (value === undefined && path !== NEWEST)) return false;
    // A version that holds the result of a rule has forgotten the losers. It still holds the winner if that is replaced.
    const isRuledAgain = read.some((write) => this.#history.heads(path, this.#pastOf([write])).length > 1);
    if (isRuledAgain) return valuesOf(this.#history.of(path)).has(value);
    return path === MAX ? value === Math.max(...heads.map((head) => Number(head.value))) : valuesOf(heads).has(value);
  }

  /** The exception: a change that restored the value of a common ancestor may count as none. */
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
      const isRight = path === COUNTER ? (value ?? 0) === this.#sumOf(common) : this.#couldHold(path, common, value);
      if (isRight || this.#isExcused(path) || (hasRule(path) && this.#history.heads(path, common).length > 1)) continue;
      this.report("an-ancestor-is-right", `the ancestor of ${read.join()} has ${String(value)} at ${path}`);
    }
  }

  #isConflict(outer: string, past: Writes): boolean {
    const isExcused = this.#history.paths.some((path) => isWithin(path, outer) && this.#isExcused(path));
    return isExcused || this.#history.isConflict(outer, past);
  }

  #couldHold(path: string, past: Writes, value: unknown): boolean {
    const heads = this.#history.heads(path, past);
    return heads.length === 0 ? value === undefined : valuesOf(heads).has(value);
  }

  #isExcused(path: string): boolean {
    return [...this.#excused].some((excused) => isWithin(path, excused));
  }

  #sumOf(past: Writes): number {
    return this.#added.reduce((sum, added, write) => sum + (has(past, write) ? added : 0), 0);
  }

  #pastOf(writes: readonly number[]): Writes {
    return writes.reduce((past, write) => past | (this.#pasts[write] as Writes), 0n);
  }
}
