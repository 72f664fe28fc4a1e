/**
 * The writes for which other members have lately asked this replica for deduplication records. A member asks directly
 * before it applies an update from HTTP. So if it fails before it has sent the new version, the other replicas still
 * know that it may have applied that update (decision 106).
 */
import type { KeyId } from "../../base/key-id.js";
import type { Primitives } from "../../base/primitives.js";

/**
 * How many searches are remembered for each member. Each member has its own ring buffer, so the last searches of a
 * member that has failed are not overwritten while it is down.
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
    const ring = this.#rings.get(member) ?? { names: new BigUint64Array(SEARCHES_KEPT), next: 0 };
    this.#rings.set(member, ring);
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
