/**
 * Declares that a member goes on from this data folder, which may be an old copy (decisions 25 and 103). The node
 * continues as the same member with all its records. But since these may be old, it creates dots only with new actors.
 */
import type { Primitives } from "../../base/primitives.js";
import { run, wait, type Task } from "../../base/task.js";
import type { Losses, MetaWrite, Storage, StorageError } from "../../ports/storage.js";
import { decodeDisowned, decodeIdentity, disownedMetaName, identityMetaName } from "../api/identity.js";
import { encodeOwnTicks, ownTicksMetaName, witnessedRemovals } from "../boot/tick-records.js";
import { FORGET_FEED_HISTORY } from "../links/feed-service.js";
import { UNCOUNTED_LOSS } from "../links/link-losses.js";
import { SyncedPartitions } from "../rebalancing/synced-partitions.js";
import { bootMetaName, decodeBoot, encodeBoot } from "../replica/actors.js";
import { checkpointRemovals, readMeta, write, type Folder } from "./folder.js";
import { higherPromises } from "./restoring.js";

export interface Reinstated {
  readonly name: string;
  /** Why the folder was refused, or that it was not. */
  readonly reason: string;
}

type Result = Reinstated | StorageError | "fine" | "unreadable";

/**
 * `wallMs` is the current time. The number of starts continues from its seconds. So if several copies of a folder are
 * reinstated, the other members accept the last one. Returns `fine` if no member has used the folder yet.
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
  const refusal = disowned ?? (losses.facts ? "a part of the store is lost" : undefined);
  const identity = yield* readMeta(folder, identityMetaName, decodeIdentity);
  const boot = yield* readMeta(folder, bootMetaName, decodeBoot);
  if (refusal === undefined && identity === undefined && boot === undefined) return "fine";
  if (typeof identity !== "object" || typeof boot !== "object") return "unreadable";
  const counted = Math.max(boot.boot + 1, Math.floor(wallMs / 1_000));
  const meta = [
    encodeBoot(primitives, { ...boot, boot: counted, clean: false, unproven: [] }),
    ...(refusal === undefined
      ? [...(yield* withAllOthers(folder, boot.boot, counted)), ...(yield* higherPromises(folder, identity, wallMs))]
      : afterRefusal(primitives, identity.partitions)),
    ...(yield* checkpointRemovals(folder)),
    FORGET_FEED_HISTORY,
    UNCOUNTED_LOSS,
  ];
  const error = yield* write(folder, losses.facts ? { meta, heard: true } : { meta });
  return error ?? { name: identity.name, reason: refusal ?? "declared before any refusal" };
}

/** The folder is known to lack something. So the node neither votes nor proves a key absent before it has merged every partition. */
function afterRefusal(primitives: Primitives, partitions: number): MetaWrite[] {
  return [
    { name: disownedMetaName, value: undefined },
    { name: ownTicksMetaName, value: undefined },
    new SyncedPartitions().encode(primitives, partitions),
  ];
}

/**
 * Members that were all reinstated have no marks of each other, and go on as after a power cut (I1531). Any mark of an
 * earlier start is ahead of the ticks written here. So a member that was not reinstated makes this node merge every
 * partition before it votes (I1532).
 */
function* withAllOthers({ primitives, storage }: Folder, lastBoot: number, counted: number): Task<MetaWrite[]> {
  const ticks = [0, lastBoot, counted].map((boot) => ({ boot, tick: 0 }));
  return [encodeOwnTicks(primitives, ticks), ...(yield* witnessedRemovals(storage))];
}
