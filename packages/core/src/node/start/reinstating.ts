/**
 * Implements `kvorum reinstate`: allows a member to start from this data directory, although it may be an old copy
 * (decisions 25 and 103). The node continues as the same member, with all its records. But because those may be out of
 * date, it creates dots only with new actors.
 */
import type { Primitives } from "../../base/primitives.js";
import { run, wait, type Task } from "../../base/task.js";
import type { Losses, MetaWrite, Storage, StorageError } from "../../ports/storage.js";
import { decodeDisowned, decodeIdentity, disownedMetaName, identityMetaName } from "../api/identity.js";
import { encodeOwnTicks, ownTicksMetaName, witnessedRemovals } from "../boot/tick-records.js";
import { FORGET_FEED_HISTORY } from "../links/feed-service.js";
import { UNCOUNTED_LOSS } from "../feeds/feed-losses.js";
import { SyncedPartitions } from "../rebalancing/synced-partitions.js";
import { bootMetaName, decodeBoot, encodeBoot } from "../replica/actors.js";
import { checkpointRemovals, readMeta, write, type Folder } from "./folder.js";
import { higherPromises } from "./restoring.js";

export interface Reinstated {
  readonly name: string;
  /**
   * Why the node had been forbidden to start from this data directory, such as that it was found to be an old copy. If
   * it had not been forbidden, the text says so.
   */
  readonly reason: string;
}

type Result = Reinstated | StorageError | "fine" | "unreadable";

/**
 * Allows a member to start from a data directory that may be an old copy. On success, `done` gets the member's name and
 * the reason why it had been forbidden to start. It gets `fine` if no member has used the directory yet, so that there
 * is nothing to allow, and `unreadable` if the directory's identity or count of starts cannot be read.
 *
 * `wallMs` is the current time in milliseconds. The directory's count of starts jumps to that time, converted to
 * seconds. So if several copies of a directory are reinstated, the last one has the highest count, and the other
 * members accept that one.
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

/**
 * The metadata writes that reinstate a data directory which other members have refused as an old copy. It is known to
 * lack data, so the node neither votes nor reports a key as absent until it has merged every partition from the others.
 */
function afterRefusal(primitives: Primitives, partitions: number): MetaWrite[] {
  return [
    { name: disownedMetaName, value: undefined },
    { name: ownTicksMetaName, value: undefined },
    new SyncedPartitions().encode(primitives, partitions),
  ];
}

/**
 * Returns the metadata writes by which an operator declares, before the node is started, that its data directory may be
 * an old copy and should be used anyway (`kvorum reinstate`). This is for a cluster in which all members are restored
 * from disk snapshots.
 *
 * Members detect an old copy by *ticks*, a counter that each node advances as it writes, and that other members
 * remember. These writes delete the ticks that this node remembers of the others. So if all members are reinstated,
 * none objects to another, and they continue as after a power failure (I1531).
 *
 * The writes also reset this node's own ticks. A member that was not reinstated still remembers a higher one, which
 * shows this node that the others may have data that it lacks. The node then merges every partition from them before it
 * votes (I1532).
 */
function* withAllOthers({ primitives, storage }: Folder, lastBoot: number, counted: number): Task<MetaWrite[]> {
  const ticks = [0, lastBoot, counted].map((boot) => ({ boot, tick: 0 }));
  return [encodeOwnTicks(primitives, ticks), ...(yield* witnessedRemovals(storage))];
}
