/**
 * Sends this node's state of a key to one of its owners. If this node is not an owner itself, it first sends the
 * partition's deduplication records, so that the owner can recognize retries of the state's writes (I590).
 */
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { Task } from "../../base/task.js";
import type { Message } from "../../wire/messages.js";
import type { Placements } from "../membership/placement/placements.js";
import type { JournalCopies } from "../receipts/journal-copies.js";
import type { Peers } from "../rpc/peers.js";
import { ask } from "../rpc/waits.js";

export interface HandOverParts {
  readonly peers: Peers;
  readonly placements: Placements;
  readonly journalCopies: JournalCopies;
}

/**
 * The result of sending a key's state to an owner. A sender that is not an owner itself first sends its deduplication
 * records of the partition, so that the owner can recognize retries.
 *
 * - `kept`: the owner has the state on its disk.
 * - `full`: the owner has no room for the state. This is also the result if it has not stored those deduplication
 *   records, for whatever reason.
 * - `failed`: any other failure.
 */
export type HandedOver = "kept" | "full" | "failed";

/** Sends a key's state to the owner `to`, and returns true if the owner has it on its disk. */
export function* sendToOwner(parts: HandOverParts, to: string, key: KeyId, body: Uint8Array): Task<boolean> {
  return (yield* handOver(parts, to, key, body)) === "kept";
}

export function* handOver(
  { peers, placements, journalCopies }: HandOverParts,
  to: string,
  key: KeyId,
  body: Uint8Array,
): Task<HandedOver> {
  const { epoch, phase } = placements.of(key.partition);
  if (!placements.isOwner(key.partition) && !(yield* journalCopies.send(to, key.partition))) return "full";
  const message: Message = { kind: "store", id: key.id, body, complete: false, epoch, phase };
  const reply = yield* ask(peers, to, message, limits.handoffTimeoutMs);
  // If the partition has begun to change owners during the call, `to` may have received the state too late to pass it
  // on to the new owners. So the delivery does not count.
  if (placements.of(key.partition).epoch !== epoch) return "failed";
  // An owner responds with `kind-fixed` after storing a *stray*: a key that was written as a plain one by a member that
  // did not yet know that the bucket is consistent or ordered (plans/stray-fence.ts). The state has arrived, so this
  // counts as success.
  const isStray = reply.kind === "failed" && reply.failure.code === "kind-fixed";
  const status = reply.kind === "stored" ? reply.status : undefined;
  return isStray || status === "durable" ? "kept" : status === "full" ? "full" : "failed";
}
