/**
 * Remembers the writes for which other members have lately asked this replica for deduplication records. A member asks
 * just before it applies a document's update that came over HTTP with an idempotency key. So if that member fails
 * before it has sent the new version, the other replicas still know that it may have applied the update (decision 106).
 *
 * Updates over HTTP need this because their caller may not say whether a request is a first attempt or a retry.
 */
import type { KeyId } from "../../base/key-id.js";
import type { Primitives } from "../../base/primitives.js";

/**
 * A member asks the replicas for a write's deduplication records just before it applies the write. This is how many
 * such requests a replica remembers for each asking member. The last ones of a member that has failed matter most,
 * because they name writes that it may have applied but not replicated. Each member has its own ring buffer, so that
 * those are not overwritten while it is down.
 */
const SEARCHES_KEPT = 1_024;

interface Ring {
  readonly names: BigUint64Array;
  next: number;
}

export class RecentSearches {
  readonly #rings = new Map<string, Ring>();

  constructor(private readonly primitives: Pick<Primitives, "hash64">) {}

  note(member: string, key: KeyId, operationIds: readonly Uint8Array[]): void {
    const ring = this.#rings.getOrInsertComputed(member, () => ({ names: new BigUint64Array(SEARCHES_KEPT), next: 0 }));
    for (const id of operationIds) {
      ring.names[ring.next] = this.primitives.hash64(id, key.hash);
      ring.next = (ring.next + 1) % SEARCHES_KEPT;
    }
  }

  has(key: KeyId, operationId: Uint8Array): boolean {
    const name = this.primitives.hash64(operationId, key.hash);
    for (const { names } of this.#rings.values()) if (names.includes(name)) return true;
    return false;
  }
}
