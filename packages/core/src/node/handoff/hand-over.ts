/** Sends this node's state of a key to an owner. A node that is no owner sends its receipts first (I590). */
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { Message } from "../../wire/messages.js";
import type { Placements } from "../membership/placements.js";
import type { JournalCopies } from "../receipts/journal-copies.js";
import type { Peers } from "../rpc/peers.js";

export interface HandOverParts {
  readonly peers: Peers;
  readonly placements: Placements;
  readonly journalCopies: JournalCopies;
}

/** `done` is told whether the owner has the state on its disk. */
export function handOver(
  { peers, placements, journalCopies }: HandOverParts,
  to: string,
  key: KeyId,
  body: Uint8Array,
  done: (isKept: boolean) => void,
): void {
  const { epoch, phase } = placements.of(key.partition);
  const message: Message = { kind: "store", id: key.id, body, complete: false, epoch, phase };
  const store = (): unknown =>
    peers.askWithin(to, message, limits.handoffTimeoutMs, (reply) => {
      // If the partition has begun to change owners in the meantime, the new owners may not get this state.
      const isAtRest = placements.of(key.partition).epoch === epoch;
      // An owner answers so when it has stored a stray (requests/stray-fence.ts).
      const isStray = reply.kind === "failed" && reply.failure.code === "kind-fixed";
      done((isStray || (reply.kind === "stored" && reply.status === "durable")) && isAtRest);
    });
  if (placements.isOwner(key.partition)) store();
  else journalCopies.send(to, key.partition, (isCopied) => (isCopied ? store() : done(false)));
}
