/**
 * A cache of what this process knows about causal contexts, such as the versions that a read returned, within one
 * budget of bytes. All clients share it, because a program may read through one and write through another. Contexts of
 * different clusters never collide: each cluster seals them with its own secret, and its ID is part of a register's
 * version.
 *
 * `update` does not depend on this cache, since a running call holds its own read. Data that must be kept for a fixed
 * number of keys, however large their values are, has its own limits elsewhere: a client's own writes, sessions,
 * and rounded numbers.
 */
import { sharedLimits, type MergeRules } from "@kvorum/core/client";
import type { Source } from "../codecs/edits/source.js";
import { withoutReadName } from "../../base/results/read-names.js";
import type { ReadResult } from "../../base/results/read-result.js";

/** What a write needs to know about the read that it is based on. */
export interface Basis {
  readonly read: ReadResult;
  /** The merge rules of the resolver that merged the read's siblings. */
  readonly rules: MergeRules | undefined;
}

/** The kinds of information that can be remembered for a causal context. */
export interface Facts {
  /**
   * The key's versions. `isWider` is set if they come from the response to a write, and include versions of others that
   * the context does not cover.
   */
  readonly state: Basis & { readonly isWider?: boolean };
  /** The value of the write that returned the context. */
  readonly written: Uint8Array;
  /** The stored value, with what a schema has shown the program for it (buckets/sources.ts). */
  readonly source: () => Source;
  /**
   * The result of an update that was never stored, because later updates shared its write. `seen` is that result, and
   * `written` the value that was stored (documents/drafts.ts).
   */
  readonly draft: { readonly seen: Uint8Array; readonly written: Uint8Array; readonly rules: MergeRules };
}

type SizedFacts = { [F in keyof Facts]?: { readonly value: Facts[F]; readonly bytes: number } };

/** The approximate memory overhead of one remembered entry, in addition to its bytes. */
const FACT_BYTES = 512;

/**
 * One part of the cache's budget, with two generations of entries. When the young generation has filled half of that
 * part, it becomes the old one, and the previous old one is dropped as a whole.
 */
class Share {
  young = new Map<string, SizedFacts>();
  old = new Map<string, SizedFacts>();
  #bytes = 0;

  constructor(readonly part: number) {}

  /**
   * Remembers `value` for a context, and counts `bytes` against the budget. If the value is a view of a larger buffer,
   * the caller must copy it first.
   */
  remember<F extends keyof Facts>(context: string, fact: F, value: Facts[F], bytes: number): void {
    if (this.#bytes * 2 >= this.part * sharedLimits.clientMemoryBytes) {
      this.old = this.young;
      this.young = new Map();
      this.#bytes = 0;
    }
    let entry = this.young.get(context);
    if (entry === undefined) this.young.set(context, (entry = {}));
    this.#bytes += bytes - (entry[fact]?.bytes ?? -FACT_BYTES);
    entry[fact] = { value, bytes } as SizedFacts[F];
  }
}

/**
 * The three parts of the cache, whose entries evict only each other. So no number of reads evicts a write. And neither
 * reads nor writes evict a `draft`, which could not be fetched from the cluster again.
 */
export const ofReads = new Share(0.5);
export const ofWrites = new Share(0.3);
export const ofEdits = new Share(0.2);
const shares = [ofReads, ofWrites, ofEdits];

/** Drops what is remembered for a context. The simulator's clients share one process, and use this to act as separate ones. */
export function forgetContext(context: string): void {
  for (const { young, old } of shares) {
    young.delete(withoutReadName(context));
    old.delete(withoutReadName(context));
  }
}

/**
 * Looks up what is remembered for a context. With `isFresh`, it ignores the old generation, so that a caller can tell
 * whether to remember an entry again before it is evicted.
 */
export function recall<F extends keyof Facts>(
  context: string | null | undefined,
  fact: F,
  isFresh = false,
): Facts[F] | undefined {
  if (!context) return undefined;
  for (const { young, old } of shares) {
    const known = young.get(context)?.[fact] ?? (isFresh ? undefined : old.get(context)?.[fact]);
    if (known !== undefined) return known.value as Facts[F];
  }
  return undefined;
}
