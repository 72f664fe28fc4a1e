/**
 * The workloads: which operations they consist of, and the keys and values of the records. A, B, C and F are YCSB's
 * core workloads; W is our own.
 */
import { Rng } from "@kvorum/core";
import { ScrambledZipfian } from "./zipfian.js";

export type WorkloadName = "a" | "b" | "c" | "f" | "w";
/**
 * The kinds of operation. `update` writes a whole value without reading first, as in YCSB. In a bucket that keeps
 * siblings, that adds one instead of replacing the value. `modify` reads the value first, and writes with the causal
 * context of that read.
 */
export type Op = "read" | "update" | "modify";

interface Mix {
  readonly reads: number;
  /** How the workload writes: `update` overwrites a value without reading it, and `modify` reads it first. */
  readonly writes: "update" | "modify";
}

const mixes: Readonly<Record<WorkloadName, Mix>> = {
  a: { reads: 0.5, writes: "update" },
  b: { reads: 0.95, writes: "update" },
  c: { reads: 1, writes: "update" },
  f: { reads: 0.5, writes: "modify" },
  w: { reads: 0, writes: "update" },
};

export const workloadNames: readonly WorkloadName[] = ["a", "b", "c", "f", "w"];

export function recordKey(number: number): string {
  return `user${number}`;
}

/**
 * Chooses operations and keys at random. The same seed gives the same sequence, so that two systems can be compared
 * under the same work.
 */
export class Workload {
  readonly #mix: Mix;
  readonly #ops: Rng;
  readonly #keys: ScrambledZipfian;

  constructor(
    readonly name: WorkloadName,
    records: number,
    seed: number,
  ) {
    const rng = new Rng(seed);
    this.#mix = mixes[name];
    this.#ops = rng.fork("operations");
    this.#keys = new ScrambledZipfian(records, rng.fork("keys"));
  }

  nextOp(): Op {
    return this.#ops.float() < this.#mix.reads ? "read" : this.#mix.writes;
  }

  nextKey(): string {
    return recordKey(this.#keys.next());
  }
}

/**
 * Supplies varying values of one size. Each is a slice of the same random block, from a random offset, so that creating
 * one costs almost nothing.
 */
export class ValueSource {
  readonly #block: Uint8Array;
  readonly #rng: Rng;

  constructor(
    readonly valueBytes: number,
    seed: number,
  ) {
    this.#rng = new Rng(seed).fork("values");
    this.#block = new Uint8Array(valueBytes + 64 * 1024);
    for (let at = 0; at < this.#block.length; at++) this.#block[at] = this.#rng.u32() & 0xff;
  }

  next(): Uint8Array {
    const at = this.#rng.below(this.#block.length - this.valueBytes + 1);
    return this.#block.subarray(at, at + this.valueBytes);
  }
}
