/**
 * Allows a data folder to be used again that was refused as a copy (decision 25). The node continues as the same member
 * with all its records. But since these may be old, it creates dots only with new actors, and proves no key absent
 * before it has merged every partition from the other owners.
 */
import type { Primitives } from "../../base/primitives.js";
import type { Storage, StorageError } from "../../ports/storage.js";
import { decodeDisowned, decodeIdentity, disownedMetaName, identityMetaName } from "../api/identity.js";
import { FORGET_FEED_HISTORY } from "../links/feed-service.js";
import { UNCOUNTED_LOSS } from "../links/link-losses.js";
import { Checkpoints } from "../rebalancing/checkpoints.js";
import { SyncedPartitions } from "../rebalancing/synced-partitions.js";
import { bootMetaName, decodeBoot, encodeBoot } from "../replica/actors.js";

export interface Reinstated {
  readonly name: string;
  /** Why the folder was refused. */
  readonly reason: string;
}

/**
 * `wallMs` is the current time. The number of starts continues from its seconds. So if several copies of a folder are
 * reinstated, the other members accept the last one. Returns `fine` if the folder was not refused.
 */
export function reinstate(
  primitives: Primitives,
  storage: Storage,
  wallMs: number,
  done: (result: Reinstated | StorageError | "fine" | "unreadable") => void,
): void {
  storage.getMeta(disownedMetaName, (disowned) => {
    const reason = decodeDisowned(primitives, disowned);
    if (reason === undefined) return done("fine");
    storage.getMeta(identityMetaName, (identityOutcome) => {
      const identity = decodeIdentity(primitives, identityOutcome);
      storage.getMeta(bootMetaName, (bootOutcome) => {
        const boot = decodeBoot(primitives, bootOutcome);
        if (identity === undefined || identity === "damaged" || boot === undefined || boot === "damaged")
          return done("unreadable");
        Checkpoints.removals(storage, (removals) => {
          const counted = Math.max(boot.boot + 1, Math.floor(wallMs / 1_000));
          const meta = [
            { name: disownedMetaName, value: undefined },
            encodeBoot(primitives, { ...boot, boot: counted, clean: false, unproven: [] }),
            new SyncedPartitions().encode(primitives, identity.partitions),
            ...removals,
            FORGET_FEED_HISTORY,
            UNCOUNTED_LOSS,
          ];
          storage.apply({ meta }, (error) => done(error ?? { name: identity.name, reason }));
        });
      });
    });
  });
}
