/**
 * The replica's side of the fast path. Handles the messages in which a coordinator combines the calls of several
 * requests (wire/shared/shared-messages.ts). A read's request for a key's digest gets the response "unknown" unless the
 * record is in memory. The new states that writes send are merged in the same way as if each had come in a `store`
 * message of its own.
 */
import { isAbsent } from "../../ports/storage.js";
import { digestIn } from "../../replication/record.js";
import type { Message } from "../../wire/messages.js";
import type { DigestSaid, KeyAsked, SharedRequest, StateGiven } from "../../wire/shared/shared-messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { Fence } from "../membership/placement/fence.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";

const UNKNOWN: DigestSaid = { status: "unknown", digest: 0n };
const ABSENT: DigestSaid = { status: "absent", digest: 0n };

export interface SharedServiceOptions {
  readonly placements: Placements;
  readonly fence: Fence;
  readonly replica: Replica;
  readonly states: States;
}

export class SharedService {
  readonly #options: SharedServiceOptions;
  /** The member that most recently asked this node for the digests of keys' states, for its reads on the fast path. */
  lastReader: string | undefined;

  constructor(options: SharedServiceOptions) {
    this.#options = options;
  }

  handle(request: SharedRequest, from: string, answer: (message: Message) => void): void {
    if (request.kind === "stores") return this.#store(request.states, from, answer);
    this.lastReader = from;
    answer({ kind: "digests-said", digests: request.keys.map((asked) => this.#digestOf(asked)) });
  }

  #digestOf(asked: KeyAsked): DigestSaid {
    const { placements, fence, replica } = this.#options;
    const key = placements.keyOf(asked.id);
    const isServed = placements.isOwner(key.partition) && fence.serves(key.partition, asked);
    const record = isServed ? replica.glance(key) : undefined;
    if (record === undefined) return UNKNOWN;
    return isAbsent(record) ? ABSENT : { status: "state", digest: digestIn(record) };
  }

  /**
   * Merges and stores the states, and sends one reply for all of them. Waiting for all costs no time, because they
   * share an fsync.
   */
  #store(states: readonly StateGiven[], from: string, answer: (message: Message) => void): void {
    const statuses: StoredStatus[] = new Array<StoredStatus>(states.length).fill("refused");
    let left = states.length;
    for (let i = 0; i < states.length; i++) {
      this.#merge(states[i] as StateGiven, from, (status) => {
        statuses[i] = status;
        if (--left === 0) answer({ kind: "stores-said", statuses });
      });
    }
  }

  #merge(given: StateGiven, from: string, done: (status: StoredStatus) => void): void {
    const { placements, fence, replica, states } = this.#options;
    const key = placements.keyOf(given.id);
    const arrived = fence.admits(key.partition, given, from) ? states.receive(given.body) : undefined;
    if (arrived === undefined) done("refused");
    else replica.merge(key, arrived, false, (status) => done(fence.serves(key.partition, given) ? status : "refused"));
  }
}
