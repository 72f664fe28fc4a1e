/**
 * Keeps the results of costly merges, so that the readers of one state merge it only once (decision 117, I2525 to I2527).
 *
 * A result is found by a digest of the merge's whole input, and never by the key's name. A merge is pure, so nothing has
 * to be invalidated. After a write, a delete, an expiry or a change of the rules, a reader has another input, and cannot
 * reach the old result.
 */
import { weightOfVersions } from "./computation.js";
import type { Computation, MergeCache, MergeInput, Primitives } from "./primitives.js";

/** A lighter merge takes too little time to be worth its digest, its copies and its memory. */
const WEIGHT_MIN = 2048;
/** Estimates of the memory of an object or an array, of each of its parts, and of an entry with its digest. */
const BYTES = { object: 64, part: 16, entry: 256 } as const;
const HASH_KEY = /* @__PURE__ */ new Uint8Array(16);

export class KeptMerges implements MergeCache {
  /** By their digests, the least recently used first. */
  readonly #kept = new Map<string, KeptMerge>();
  #bytes = 0;

  /** `computations` are those whose results are kept. Each must take a {@link MergeInput}. */
  constructor(
    private readonly hashing: Pick<Primitives, "text" | "keyedHash">,
    private readonly bytesMax: number,
    private readonly computations: readonly Computation<never, unknown>[] = [],
  ) {}

  get bytes(): number {
    return this.#bytes;
  }

  covers(computation: Computation<never, unknown>): boolean {
    return this.computations.includes(computation);
  }

  merged<Input extends MergeInput, Result>(name: string, input: Input, merge: (input: Input) => Result): Result {
    const digest = this.digestOf(name, input);
    if (digest === undefined) return merge(input);
    const known = this.find(digest);
    if (known !== undefined) return known.copyFor(input) as Result;
    const result = merge(input);
    this.keep(digest, new KeptMerge(result, input));
    return result;
  }

  /**
   * Undefined if the merge is too cheap to keep. The hash is a cryptographic one, because a writer who could make two
   * inputs collide would be shown another key's value.
   */
  digestOf(name: string, input: MergeInput): string | undefined {
    if (input.versions.length < 2 || weightOfVersions(input.versions) < WEIGHT_MIN) return undefined;
    const described = this.#describe([name, input]);
    const room = new Uint8Array(described.length * 3);
    return this.#hash(room.subarray(0, this.hashing.text.encodeInto(described, room, 0)));
  }

  find(digest: string): KeptMerge | undefined {
    const kept = this.#kept.get(digest);
    if (kept === undefined) return undefined;
    this.#kept.delete(digest);
    this.#kept.set(digest, kept);
    return kept;
  }

  keep(digest: string, merge: KeptMerge): void {
    if (merge.bytes > this.bytesMax || this.#kept.has(digest)) return;
    this.#kept.set(digest, merge);
    this.#bytes += merge.bytes;
    for (const [oldest, { bytes }] of this.#kept) {
      if (this.#bytes <= this.bytesMax) return;
      this.#kept.delete(oldest);
      this.#bytes -= bytes;
    }
  }

  clear(): void {
    this.#kept.clear();
    this.#bytes = 0;
  }

  /** A text that differs for any two inputs. It has all of their fields, so a new field cannot be forgotten here. */
  #describe(part: unknown): string {
    if (typeof part === "string") return JSON.stringify(part);
    if (typeof part !== "object" || part === null) return `${typeof part} ${String(part)}`;
    if (part instanceof Uint8Array) return `<${this.#hash(part)}>`;
    if (Array.isArray(part)) return `[${part.map((each) => this.#describe(each)).join()}]`;
    return `{${this.#describe(Object.entries(part))}}`;
  }

  #hash(bytes: Uint8Array): string {
    return this.hashing.keyedHash(HASH_KEY, bytes).join();
  }
}

/**
 * A result that belongs to no reader. Each reader gets a copy, which it may change.
 *
 * A merge may return the very array that holds one version's value, and callers recognize that version by it. So such an
 * array is not copied: each reader gets the value of its own version in that place.
 */
export class KeptMerge {
  /** An estimate of its memory. */
  readonly bytes: number;
  readonly #result: unknown;
  /** For each version, the object that stands for its value in `#result`. */
  readonly #placeholders: readonly object[];

  constructor(result: unknown, { versions }: MergeInput) {
    this.#placeholders = versions.map(() => ({}));
    const copier = new Copier(versions.map(({ value }, at) => [value, this.#placeholders[at] as object]));
    this.#result = copier.copy(result);
    this.bytes = BYTES.entry + copier.bytes;
  }

  copyFor({ versions }: MergeInput): unknown {
    return new Copier(versions.map(({ value }, at) => [this.#placeholders[at] as object, value])).copy(this.#result);
  }
}

/** Copies plain data deeply, and estimates its memory. `structuredClone` would lose the class of an exact number. */
class Copier {
  bytes = 0;
  /** The copy of each object. Conflicting values share parts with the merged value, and their copies do so too. */
  readonly #copies: Map<object, unknown>;

  constructor(replacements: readonly (readonly [object, object])[]) {
    this.#copies = new Map(replacements);
  }

  copy(part: unknown): unknown {
    this.bytes += BYTES.part + (typeof part === "string" ? 2 * part.length : 0);
    if (typeof part !== "object" || part === null) return part;
    const copy = this.#copies.get(part) ?? this.#copyObject(part);
    this.#copies.set(part, copy);
    return copy;
  }

  #copyObject(part: object): unknown {
    this.bytes += BYTES.object;
    if (part instanceof Uint8Array) {
      this.bytes += part.length;
      // The method `slice` of Node's `Buffer` would not copy.
      return Uint8Array.prototype.slice.call(part);
    }
    if (Array.isArray(part)) return part.map((each) => this.copy(each));
    // Unlike an assignment, `fromEntries` also takes a member that is named `__proto__`.
    const copy = Object.fromEntries(Object.entries(part).map(([name, each]) => [name, this.copy(each)]));
    return Object.setPrototypeOf(copy, Object.getPrototypeOf(part) as object | null);
  }
}
