/** Sends this node's state of a key to an owner. A node that is no owner sends its receipts first (I590). */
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

/** `kept`: the owner has the state on its disk. `full`: it has no room for the state, or has not taken the receipts. */
export type HandedOver = "kept" | "full" | "failed";

/** Gives true if the owner has the state on its disk. */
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
  // If the partition has begun to change owners in the meantime, the new owners may not get this state.
  if (placements.of(key.partition).epoch !== epoch) return "failed";
  // An owner answers so when it has stored a stray (plans/stray-fence.ts).
  const isStray = reply.kind === "failed" && reply.failure.code === "kind-fixed";
  const status = reply.kind === "stored" ? reply.status : undefined;
  return isStray || status === "durable" ? "kept" : status === "full" ? "full" : "failed";
}
