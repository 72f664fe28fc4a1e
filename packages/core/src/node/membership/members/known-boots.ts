/**
 * Remembers how often the data folders of other members were started. If two starts have the same number but different
 * random bits, there are two copies of one folder (I55, decision 25).
 */
import { equalBytes } from "../../../base/bytes.js";
import { limits } from "../../../base/limits.js";
import type { StartMark, StartAnswer } from "../../../wire/start-messages.js";

export class KnownBoots {
  /** For each instance its last start, preceded by the earlier ones that no member has confirmed. */
  readonly #starts = new Map<number, readonly StartMark[]>();
  /** The marks of each instance's last starts, oldest first. Only the instance itself can check them (start-proof.ts). */
  readonly #marks = new Map<number, readonly Uint8Array[]>();
  /** Instances whose data folder was copied. */
  readonly #copied = new Set<number>();
  readonly #bootOf: (instance: number) => number | undefined;

  /** `bootOf` returns how often an instance was started, as far as gossip knows. */
  constructor(bootOf: (instance: number) => number | undefined) {
    this.#bootOf = bootOf;
  }

  /**
   * Stores the starts that an instance has reported. Since they replace its earlier report, the two are compared first.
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
   * Judges the starts of a node that asks. `later`: this member knows a later start, or one of another copy. `unknown`:
   * it knows no start of this instance.
   */
  judge(instance: number, starts: readonly StartMark[]): StartAnswer {
    const known = this.#bootOf(instance);
    if (known === undefined) return "unknown";
    const last = this.#starts.get(instance)?.at(-1);
    const isCopied = this.#copied.has(instance) || (last !== undefined && isOfCopy(last, starts));
    return isCopied || known > (starts.at(-1)?.boot ?? 0) ? "later" : "fine";
  }
}

/** Same boot number, different random bits: two copies of one data folder. */
function isOfCopy(known: StartMark, starts: readonly StartMark[]): boolean {
  return starts.some(({ boot, start }) => boot === known.boot && start !== known.start);
}
