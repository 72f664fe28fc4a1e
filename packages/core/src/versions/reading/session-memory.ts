/**
 * Session guarantees: read your writes, and monotonic reads (I75; Terry et al. 1994). A session remembers, for each key
 * it used, the version vector of everything it has seen. A read that covers less must be repeated with more replicas.
 */
import { sharedLimits } from "../../base/limits.js";
import { VersionVector } from "../version-vector.js";

/** What an answer, or the session, has seen of a key. */
export interface Knowledge {
  readonly vector: VersionVector;
  /** Part of it was read from or written to fallbacks, so the primaries may not have it yet. */
  readonly byFallbacks: boolean;
}

/**
 * `shows-enough`: return the result. `knows-less`: repeat the read with all primaries. `was-reaped`: all primaries have
 * answered, so the versions that they lack were deleted and reaped; return the result and forget the key.
 */
export type ReadVerdict = "shows-enough" | "knows-less" | "was-reaped";

const NOTHING: Knowledge = { vector: VersionVector.EMPTY, byFallbacks: false };

export class SessionMemory {
  /** By `bucket/key`, least recently used first. */
  readonly #known = new Map<string, Knowledge>();

  constructor(readonly keysMax: number = sharedLimits.clientSessionKeysMax) {}

  /** The number of remembered keys. */
  get size(): number {
    return this.#known.size;
  }

  /** What the session has seen of a key. Call this when a read starts: it need not include writes that finish while it runs. */
  known(name: string): Knowledge {
    return this.#known.get(name) ?? NOTHING;
  }

  /**
   * Compares a read's result with what the session had seen before.
   *
   * `ofAll`: all primaries have answered, and no fallback. Together they know every write acknowledged by primaries,
   * unless it was reaped. Writes that only fallbacks have must be handed over first.
   */
  judge(known: Knowledge, read: Knowledge, ofAll: boolean): ReadVerdict {
    if (read.vector.dominates(known.vector)) return "shows-enough";
    return ofAll && !known.byFallbacks && !read.byFallbacks ? "was-reaped" : "knows-less";
  }

  learn(name: string, news: Knowledge): void {
    const known = joined(this.known(name), news);
    this.#known.delete(name);
    this.#known.set(name, known);
    if (this.#known.size <= this.keysMax) return;
    for (const oldest of this.#known.keys()) {
      this.#known.delete(oldest);
      return;
    }
  }

  forget(name: string): void {
    this.#known.delete(name);
  }
}

/** Combines two observations. What primaries have confirmed no longer depends on fallbacks. */
function joined(before: Knowledge, news: Knowledge): Knowledge {
  const isAll = news.vector.dominates(before.vector);
  const isNothingNew = before.vector.dominates(news.vector);
  if (isAll && isNothingNew) return { vector: before.vector, byFallbacks: before.byFallbacks && news.byFallbacks };
  if (isAll) return news;
  if (isNothingNew) return before;
  return { vector: before.vector.union(news.vector), byFallbacks: before.byFallbacks || news.byFallbacks };
}
