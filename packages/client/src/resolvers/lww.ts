/**
 * The resolver that keeps the newest value, and the warning to a program that uses it where the cluster keeps siblings.
 */
import { compareAge, type Sibling as StoredSibling } from "@kvorum/core/client";
import { warn } from "#platform";
import { Conflicted } from "../merging/conflicted.js";
import type { Transport } from "../transports/transport.js";
import { newest, type AnyResolver } from "./resolver.js";

/** One function for all buckets, so that it can be recognised. */
export const lastWriteWins: AnyResolver = (siblings) => {
  const versions = Conflicted.of(siblings)?.versionsOf(siblings).versions;
  return ((versions && siblings[placeOfNewest(versions)]) ?? newest(siblings)).value;
};

/** In the cluster's order, in which a touch is as old as the value that it repeats. */
export function placeOfNewest(versions: readonly StoredSibling[]): number {
  return versions.indexOf(versions.reduce((best, version) => (compareAge(best, version) < 0 ? version : best)));
}

/**
 * Checks once for each bucket that is read with {@link lastWriteWins} whether the cluster keeps siblings there. If so,
 * they accumulate and are sent with every read, although only one of them counts.
 */
export class LwwAdvice {
  readonly #asked = new Set<string>();

  /** `transport` must not report its requests to the program, which did not make this one. */
  constructor(readonly transport: Pick<Transport, "bucketConfig">) {}

  /** Gives no advice on this bucket. */
  waive(bucket: string): void {
    this.#asked.add(bucket);
  }

  /** Returns at once. A question that fails is asked again at the next read. */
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
