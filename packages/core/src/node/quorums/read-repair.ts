/** Read repair (Dynamo §4.5): sends the merged state of a key to a member whose copy was older. */
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { CopyNotes } from "../../replication/copy-notes.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { Peers } from "../rpc/peers.js";

export interface ReadRepairOptions {
  readonly self: string;
  readonly peers: Peers;
  readonly placements: Placements;
  readonly replica: Replica;
  readonly states: States;
  readonly notes: Pick<CopyNotes, "use">;
}

export class ReadRepair {
  readonly #options: ReadRepairOptions;
  /** How many read repairs this node has made since its start, of other members' records and of its own. */
  count = 0;

  constructor(options: ReadRepairOptions) {
    this.#options = options;
  }

  /**
   * Sends the state to the member `name`, or merges it into this node's own record. `complete` says that the state
   * contains the copies of all owners: a member whose record was damaged can then trust the record again.
   */
  repair(name: string, key: KeyId, body: Uint8Array, complete: boolean): void {
    const { self, peers, placements, replica, states } = this.#options;
    this.count++;
    if (name === self) return replica.merge(key, states.parse(body), complete, () => {});
    this.#options.notes.use(key.partition);
    const { epoch, phase } = placements.epochOf(key.partition);
    const message = { kind: "store", id: key.id, body, complete, epoch, phase } as const;
    // The member's reply is ignored. It is awaited all the same, because until it comes the repair counts as in flight,
    // which keeps tombstones from being removed too early.
    peers.askWithin(name, message, limits.repairAnswerMs, () => {});
  }
}
