/**
 * A cache of what this process knows about causal contexts, such as the versions that a read returned. Its size is
 * limited in bytes. All clients share it, because a program may read through one and write through another. Contexts of
 * different clusters never collide, because each cluster signs its contexts with its own secret. The version of a
 * strongly consistent key, which serves as its context here, includes the cluster's ID.
 *
 * Entries may be evicted at any time. That does not affect a running `update`, which holds its own read. Other data is
 * kept outside this cache, so that large values cannot evict it: the contexts of a client's own writes and of sessions,
 * and the stored digits of numbers that a read has rounded.
 */
import { sharedLimits, type MergeRules } from "@kvorum/core/client";
import type { Source } from "../codecs/edits/source.js";
import { withoutReadName } from "../../base/results/read-names.js";
import type { ReadResult } from "../../base/results/read-result.js";

/** What a write needs to know about the read that it is based on, in order to compute its change record. */
export interface Basis {
  readonly read: ReadResult;
  /**
   * The merge rules that the program has given to the read's resolver, as in `threeWay({ rules })`, if any. They apply
   * in addition to those of the bucket, and replace the bucket's rule for the same path.
   */
  readonly rules: MergeRules | undefined;
}

/** The kinds of information that this process can cache for a causal context, for a later write with that context. */
export interface Facts {
  /**
   * The key's versions, as the response with this context returned them. `isWider` is set if that was the response to a
   * write, and includes versions of other writers that the context does not cover. The client cannot compute a change
   * record from such a state, because the writer has not seen those versions.
   */
  readonly state: Basis & { readonly isWider?: boolean };
  /**
   * The encoded value that was stored by the write which returned this context. A further edit with this context starts
   * from that value.
   */
  readonly written: Uint8Array;
  /**
   * Returns the stored value or siblings that were read with this context, and the schema's output for them if it is
   * known (calls/sources.ts). A put through a schema with this context uses them to keep the stored parts that the
   * program has not changed.
   */
  readonly source: () => Source;
  /**
   * For an update whose result was never stored, because it was combined with later updates into one write: `seen` is
   * the result that the update returned, and `written` the value that was stored (kinds/documents/drafts.ts). A put
   * with this context applies its differences from `seen` to `written`, so that it does not undo the later updates.
   */
  readonly draft: { readonly seen: Uint8Array; readonly written: Uint8Array; readonly rules: MergeRules };
}

type SizedFacts = { [F in keyof Facts]?: { readonly value: Facts[F]; readonly bytes: number } };

/** The approximate memory, in bytes, that one cache entry takes in addition to the size that its caller reports. */
const FACT_BYTES = 512;

/**
 * One section of the process's cache of reads and writes, whose keys are causal contexts. The section may use about the
 * fraction `part` of the cache's bytes. It has two generations of entries. When the young generation has filled half of
 * the section, it becomes the old one, and the previous old one is dropped as a whole.
 */
class Share {
  young = new Map<string, SizedFacts>();
  old = new Map<string, SizedFacts>();
  #bytes = 0;

  constructor(readonly part: number) {}

  /**
   * Caches `value` for a causal context. `fact` says what kind of information it is, such as the versions that a read
   * returned, and `bytes` is its size, which counts against the limit of this section of the cache. If the value is a
   * view of a larger buffer, the caller must copy it first, or the cache would keep that whole buffer in memory without
   * counting it.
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
 * The three sections of the cache of what this process knows about causal contexts. `ofReads` is for reads, and
 * `ofWrites` for writes. `ofEdits` is for the result of an update that was never stored, because later updates shared
 * its write (a `draft`). An entry evicts only entries of its own section. So no number of reads evicts a write, and
 * neither reads nor writes evict a `draft`, which could not be fetched from the cluster again.
 */
export const ofReads = new Share(0.5);
export const ofWrites = new Share(0.3);
export const ofEdits = new Share(0.2);
const shares = [ofReads, ofWrites, ofEdits];

/**
 * Drops what this process has cached for a causal context, such as the versions that its read returned. The simulator's
 * clients share one process and its cache, and use this to act like separate processes.
 */
export function forgetContext(context: string): void {
  for (const { young, old } of shares) {
    young.delete(withoutReadName(context));
    old.delete(withoutReadName(context));
  }
}

/**
 * Looks up the information of the kind `fact` that is cached for a causal context. With `isFresh`, it ignores the
 * cache's old generation, which is evicted next, so that a caller can tell whether it should cache the entry again.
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
