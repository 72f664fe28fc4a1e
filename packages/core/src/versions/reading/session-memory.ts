/**
 * Session guarantees: read your writes, and monotonic reads (I75; Terry et al. 1994). A session remembers, for each key
 * it used, the version vector of everything it has seen. A read that covers less must be repeated with more replicas.
 */
import { sharedLimits } from "../../base/limits.js";
import { VersionVector } from "../version-vector.js";

/**
 * A set of writes of one key, as a version vector: those that one response reflects, or all that a client's session has
 * seen so far.
 */
export interface Knowledge {
  readonly vector: VersionVector;
  /**
   * Whether some of the writes that `vector` covers, which a client has read or made, were read from or written to
   * fallbacks. The primary replicas may not have those writes yet.
   */
  readonly byFallbacks: boolean;
}

/**
 * What a client's session does with a read's result, after comparing it with the writes of the key that it had seen
 * before:
 *
 * - `shows-enough`: the result reflects all those writes, so return it.
 * - `knows-less`: the result lacks some of them, so repeat the read with all primary replicas.
 * - `was-reaped`: the result lacks some although all primary replicas have responded, so these versions were deleted
 *   and garbage collected. Return the result, and forget the key.
 */
export type ReadVerdict = "shows-enough" | "knows-less" | "was-reaped";

const NOTHING: Knowledge = { vector: VersionVector.EMPTY, byFallbacks: false };

export class SessionMemory {
  /** What the session has seen of each key, by `bucket/key`, least recently used first. */
  readonly #known = new Map<string, Knowledge>();

  constructor(readonly keysMax: number = sharedLimits.clientSessionKeysMax) {}

  /** The number of remembered keys. */
  get size(): number {
    return this.#known.size;
  }

  /**
   * What the session has seen of a key. Call this when a read starts, because the read is not required to reflect
   * writes that finish while it runs.
   */
  known(name: string): Knowledge {
    return this.#known.get(name) ?? NOTHING;
  }

  /**
   * Compares a read's result (`read`) with the writes of the key that the client's session had seen before (`known`).
   *
   * `ofAll` says that all primary replicas have responded to this read, and no fallback. A write that was once stored
   * on a primary stays covered by its version vector, even when overwritten, until the key is deleted and garbage
   * collected. So if all primaries lack a write that the session has seen, that must have happened. This does not
   * follow if `known` or `read` involved fallbacks, because the write may still be on a fallback that has not handed it
   * over.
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

/**
 * Combines the writes of a key that the session had seen with those that a new response reflects. `byFallbacks` says
 * that some of these writes may be only on fallbacks. It is cleared once a response from primary replicas covers all of
 * them.
 */
function joined(before: Knowledge, news: Knowledge): Knowledge {
  const isAll = news.vector.dominates(before.vector);
  const isNothingNew = before.vector.dominates(news.vector);
  if (isAll && isNothingNew) return { vector: before.vector, byFallbacks: before.byFallbacks && news.byFallbacks };
  if (isAll) return news;
  if (isNothingNew) return before;
  return { vector: before.vector.union(news.vector), byFallbacks: before.byFallbacks || news.byFallbacks };
}
