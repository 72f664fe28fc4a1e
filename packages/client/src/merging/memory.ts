/**
 * What this process knows about contexts, within one budget of bytes. All clients share it, because a program may read through one and
 * write through another. Clusters cannot be confused: each seals its contexts with its own secret, and its id is part of a register's version.
 *
 * No update depends on it, since a running call holds its own read. What must be kept for a number of keys, however large their values are,
 * is counted elsewhere: own writes, sessions, rounded numbers, and how often a context was taken.
 */
import { sharedLimits, type MergeRules } from "@kvorum/core/client";
import type { Source } from "../codecs/edits/source.js";
import type { ReadResult } from "../results/read-result.js";

/** A read, as a write that follows it needs it. */
export interface Basis {
  readonly read: ReadResult;
  /** Those of the resolver that merged it. */
  readonly rules: MergeRules | undefined;
}

/** What a context may stand for. */
export interface Facts {
  /** The key's versions. `isWider`: after a write, they include some that its context does not cover. */
  readonly state: Basis & { readonly isWider?: boolean };
  /** The value of the write that gave the context. */
  readonly written: Uint8Array;
  /** What a schema has shown to the program (buckets/sources.ts). */
  readonly source: () => Source;
  /** A value that was never stored, because later updates shared its write (documents/drafts.ts). */
  readonly draft: { readonly seen: Uint8Array; readonly written: Uint8Array; readonly rules: MergeRules };
  /** The last save with the context (saves.ts). */
  readonly save: {
    readonly bytes: Uint8Array;
    /** What the context stood for at the first save. */
    readonly start: { readonly basis: Basis | undefined; readonly written: Uint8Array | undefined };
    /** The context that replaces it. If it has failed, that of the save before it. */
    readonly answer: Promise<string | undefined>;
    /** Whether it replaces the save before it. Then all further ones do too. */
    readonly isForm: Promise<boolean> | undefined;
  };
}

type SizedFacts = { [F in keyof Facts]?: { readonly value: Facts[F]; readonly bytes: number } };

/** About what a fact takes beside its bytes. */
const FACT_BYTES = 512;

/** When the young generation has half of the share, it replaces the old one, which is forgotten as a whole. */
class Share {
  young = new Map<string, SizedFacts>();
  old = new Map<string, SizedFacts>();
  #bytes = 0;

  constructor(readonly part: number) {}

  /** The caller copies what is part of a larger buffer. */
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
 * Facts push out only those of their own share. So no number of reads makes the process forget a write, and no number of either makes it
 * forget a draft or a save, which the cluster could not tell it again.
 */
export const ofReads = new Share(0.5);
export const ofWrites = new Share(0.3);
export const ofEdits = new Share(0.2);
const shares = [ofReads, ofWrites, ofEdits];

/** `isFresh`: only a fact that would not gain by being remembered again. */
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
