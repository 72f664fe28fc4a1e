/** Sends this node's state of a key to an owner. A node that is no owner sends its receipts first (I590). */
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { waitFor, type Task } from "../../base/task.js";
import type { Message } from "../../wire/messages.js";
import type { Placements } from "../membership/placements.js";
import type { JournalCopies } from "../receipts/journal-copies.js";
import type { Peers } from "../rpc/peers.js";
import { ask } from "../rpc/waits.js";

export interface HandOverParts {
  readonly peers: Peers;
  readonly placements: Placements;
  readonly journalCopies: JournalCopies;
}

/** Gives true if the owner has the state on its disk. */
export function* sendToOwner(
  { peers, placements, journalCopies }: HandOverParts,
  to: string,
  key: KeyId,
  body: Uint8Array,
): Task<boolean> {
  const { epoch, phase } = placements.of(key.partition);
  if (!placements.isOwner(key.partition)) {
    const what = `${to} to store the deduplication records`;
    if (!(yield* waitFor<boolean>(what, (done) => journalCopies.send(to, key.partition, done)))) return false;
  }
  const message: Message = { kind: "store", id: key.id, body, complete: false, epoch, phase };
  const reply = yield* ask(peers, to, message, limits.handoffTimeoutMs);
  // If the partition has begun to change owners in the meantime, the new owners may not get this state.
  if (placements.of(key.partition).epoch !== epoch) return false;
  // An owner answers so when it has stored a stray (requests/stray-fence.ts).
  const isStray = reply.kind === "failed" && reply.failure.code === "kind-fixed";
  return isStray || (reply.kind === "stored" && reply.status === "durable");
}
