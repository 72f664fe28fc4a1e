/**
 * Remembers how often the data directories of other members were started. Each start has a number and a random id. If
 * two starts of a member have the same number but different ids, they ran on two copies of its directory (I55, decision
 * 25).
 */
import { equalBytes } from "../../../base/bytes.js";
import { limits } from "../../../base/limits.js";
import type { StartMark, StartAnswer } from "../../../wire/start-messages.js";

export class KnownBoots {
  /**
   * For each instance, the starts that it last reported, oldest first: any earlier starts that the cluster had not
   * confirmed, and then its latest one.
   */
  readonly #starts = new Map<number, readonly StartMark[]>();
  /**
   * The signed records of each instance's latest starts, oldest first. Only the instance itself has the key to verify
   * them (start-proof.ts).
   */
  readonly #marks = new Map<number, readonly Uint8Array[]>();
  /** The instance ids of the members that are known to have been started on two copies of their data directory. */
  readonly #copied = new Set<number>();
  readonly #bootOf: (instance: number) => number | undefined;

  /** `bootOf` returns how often an instance was started, as far as gossip knows. */
  constructor(bootOf: (instance: number) => number | undefined) {
    this.#bootOf = bootOf;
  }

  /**
   * Stores the starts that an instance has reported, in place of its previous report. If the two reports have different
   * starts with the same number, the instance's data directory is noted as copied.
   */
  heard(instance: number, starts: readonly StartMark[]): void {
    const last = this.#starts.get(instance)?.at(-1);
    if (last !== undefined && isOfCopy(last, starts)) this.#copied.add(instance);
    this.#starts.set(instance, starts);
  }

  heardMark(instance: number, mark: Uint8Array): void {
    const marks = this.marksOf(instance);
    if (!marks.some((known) => equalBytes(known, mark)))
      this.#marks.set(instance, [...marks, mark].slice(-limits.startsMax));
  }

  marksOf(instance: number): readonly Uint8Array[] {
    return this.#marks.get(instance) ?? [];
  }

  /**
   * Tells whether a starting member runs on an old copy of its data directory. `starts` has the numbers and random ids
   * of its latest starts, as it reports them. The results are:
   *
   * - `later`: it does, because this node knows a start of it with a higher number, or one from another copy.
   * - `fine`: nothing suggests that.
   * - `unknown`: this node knows no start of that member.
   */
  judge(instance: number, starts: readonly StartMark[]): StartAnswer {
    const known = this.#bootOf(instance);
    if (known === undefined) return "unknown";
    const last = this.#starts.get(instance)?.at(-1);
    const isCopied = this.#copied.has(instance) || (last !== undefined && isOfCopy(last, starts));
    return isCopied || known > (starts.at(-1)?.boot ?? 0) ? "later" : "fine";
  }
}

/**
 * Whether one of `starts` has the same number as `known` but a different random id. The two starts must then have run
 * on different copies of one data directory.
 */
function isOfCopy(known: StartMark, starts: readonly StartMark[]): boolean {
  return starts.some(({ boot, start }) => boot === known.boot && start !== known.start);
}
