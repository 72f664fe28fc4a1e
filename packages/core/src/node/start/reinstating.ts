/**
 * Allows a data folder to be used again that was refused as a copy (decision 25), or because facts may be lost. The node
 * continues as the same member with all its records. But since these may be old, it creates dots only with new actors, and proves no key absent
 * before it has merged every partition from the other owners.
 */
import type { Primitives } from "../../base/primitives.js";
import { run, wait, type Task } from "../../base/task.js";
import type { Losses, Storage, StorageError } from "../../ports/storage.js";
import { decodeDisowned, decodeIdentity, disownedMetaName, identityMetaName } from "../api/identity.js";
import { ownTicksMetaName } from "../boot/tick-records.js";
import { FORGET_FEED_HISTORY } from "../links/feed-service.js";
import { UNCOUNTED_LOSS } from "../links/link-losses.js";
import { SyncedPartitions } from "../rebalancing/synced-partitions.js";
import { bootMetaName, decodeBoot, encodeBoot } from "../replica/actors.js";
import { checkpointRemovals, readMeta, write, type Folder } from "./folder.js";

export interface Reinstated {
  readonly name: string;
  /** Why the folder was refused. */
  readonly reason: string;
}

type Result = Reinstated | StorageError | "fine" | "unreadable";

/**
 * `wallMs` is the current time. The number of starts continues from its seconds. So if several copies of a folder are
 * reinstated, the other members accept the last one. Returns `fine` if the folder was not refused.
 */
export function reinstate(
  primitives: Primitives,
  storage: Storage,
  wallMs: number,
  done: (result: Result) => void,
): void {
  run(allowAgain({ primitives, storage }, wallMs), done);
}

function* allowAgain(folder: Folder, wallMs: number): Task<Result> {
  const { primitives } = folder;
  const losses = yield* wait<Losses>((done) => folder.storage.losses(done));
  const disowned = yield* readMeta(folder, disownedMetaName, decodeDisowned);
  const reason = disowned ?? (losses.facts ? "a part of the store is lost" : undefined);
  if (reason === undefined) return "fine";
  const identity = yield* readMeta(folder, identityMetaName, decodeIdentity);
  const boot = yield* readMeta(folder, bootMetaName, decodeBoot);
  if (typeof identity !== "object" || typeof boot !== "object") return "unreadable";
  const counted = Math.max(boot.boot + 1, Math.floor(wallMs / 1_000));
  const meta = [
    { name: disownedMetaName, value: undefined },
    { name: ownTicksMetaName, value: undefined },
    encodeBoot(primitives, { ...boot, boot: counted, clean: false, unproven: [] }),
    new SyncedPartitions().encode(primitives, identity.partitions),
    ...(yield* checkpointRemovals(folder)),
    FORGET_FEED_HISTORY,
    UNCOUNTED_LOSS,
  ];
  return (yield* write(folder, losses.facts ? { meta, heard: true } : { meta })) ?? { name: identity.name, reason };
}
