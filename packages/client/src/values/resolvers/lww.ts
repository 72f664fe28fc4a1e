/**
 * The resolver that keeps the newest value, and a warning for programs that use it on a bucket for which the cluster
 * keeps siblings.
 */
import { compareAge, type Sibling as StoredSibling } from "@kvorum/core/client";
import { warn } from "#platform";
import { Conflicted } from "../merging/conflicted.js";
import type { Transport } from "../../port/transport.js";
import { newest, type AnyResolver } from "./resolver.js";

/**
 * The resolver that keeps the newest sibling. All buckets share this one function, so that the client can recognize it
 * by identity, and decode only the newest sibling.
 */
export const lastWriteWins: AnyResolver = (siblings) => {
  const versions = Conflicted.of(siblings)?.versionsOf(siblings).versions;
  return ((versions && siblings[placeOfNewest(versions)]) ?? newest(siblings)).value;
};

/**
 * Returns the index of the newest version, by the same order that the cluster uses. In that order, a write that has
 * changed only the expiry (a touch) counts as being as old as the write that set the value.
 */
export function placeOfNewest(versions: readonly StoredSibling[]): number {
  return versions.indexOf(versions.reduce((best, version) => (compareAge(best, version) < 0 ? version : best)));
}

/**
 * Warns a program that reads a bucket with the resolver {@link lastWriteWins} although the cluster keeps siblings for
 * that bucket. The siblings can then accumulate, and are sent with every read, although only the newest is used. Each
 * bucket is checked once.
 */
export class LwwAdvice {
  readonly #asked = new Set<string>();

  /**
   * `transport` is used to request a bucket's settings. It should not report that request on the `diagnostics_channel`
   * on which a program can trace its requests, because the program has not made it.
   */
  constructor(readonly transport: Pick<Transport, "bucketConfig">) {}

  /**
   * Suppresses, for this bucket, the warning that it is read with last-write-wins although the cluster keeps siblings.
   * This is for callers whose writes replace the siblings that they have read, so that none accumulate.
   */
  waive(bucket: string): void {
    this.#asked.add(bucket);
  }

  /**
   * Requests the bucket's settings in the background, once, and warns if the cluster keeps siblings for it. This method
   * is called for each read that finds a value, if its resolver is the built-in last-write-wins, which uses only the
   * newest sibling. If the request fails, the next read repeats it.
   */
  check(bucket: string): void {
    if (this.#asked.has(bucket)) return;
    this.#asked.add(bucket);
    this.transport.bucketConfig(bucket, {}).then(
      ({ conflicts }) => conflicts === "lww" || warn("KVORUM_LWW_IN_CLIENT", textFor(bucket)),
      () => this.#asked.delete(bucket),
    );
  }
}

function textFor(bucket: string): string {
  const setting = `kv.configure(${JSON.stringify(bucket)}, { conflicts: "lww" })`;
  return `the bucket ${bucket} is read with resolvers.lww(), but the cluster keeps siblings for it (conflicts: "siblings"). To let the cluster keep only the newest value: ${setting}`;
}

/**
 * Like {@link lastWriteWins}, except that a key has no value if a delete was concurrent with a write of it. A resolver
 * is not given the deletes, so this function cannot do that itself: `Versions.resolvedOf` recognizes it by identity,
 * and checks for them.
 */
export const deleteWins: typeof lastWriteWins = (...given) => lastWriteWins(...given);
