/**
 * Answers combined calls of a coordinator (wire/shared/shared-messages.ts). Digests are answered only if the record is
 * in memory. States are merged like those of a single `store` message.
 */
import { digestIn } from "../../replication/record.js";
import { fence } from "../../ring/assignment.js";
import type { Message } from "../../wire/messages.js";
import type { DigestSaid, KeyAsked, SharedRequest, StateGiven } from "../../wire/shared/shared-messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { AssignmentTable } from "../membership/assignment-table.js";
import type { Placements } from "../membership/placements.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";

const UNKNOWN: DigestSaid = { status: "unknown", digest: 0n };
const ABSENT: DigestSaid = { status: "absent", digest: 0n };

export interface SharedServiceOptions {
  readonly placements: Placements;
  readonly assignments: AssignmentTable;
  readonly replica: Replica;
  readonly states: States;
}

export class SharedService {
  readonly #options: SharedServiceOptions;
  /** The member that has last asked for digests. */
  lastReader: string | undefined;

  constructor(options: SharedServiceOptions) {
    this.#options = options;
  }

  handle(request: SharedRequest, from: string, answer: (message: Message) => void): void {
    if (request.kind === "stores") return this.#store(request.states, answer);
    this.lastReader = from;
    answer({ kind: "digests-said", digests: request.keys.map((asked) => this.#digestOf(asked)) });
  }

  #digestOf(asked: KeyAsked): DigestSaid {
    const { placements, replica } = this.#options;
    const key = placements.keyOf(asked.id);
    const record = this.#serves(key.partition, asked) ? replica.glance(key) : undefined;
    if (record === undefined) return UNKNOWN;
    return record === "absent" ? ABSENT : { status: "state", digest: digestIn(record) };
  }

  /** All states are flushed together, so one reply for all costs no time. */
  #store(states: readonly StateGiven[], answer: (message: Message) => void): void {
    const statuses: StoredStatus[] = states.map(() => "refused");
    let left = states.length;
    for (let i = 0; i < states.length; i++) {
      this.#merge(states[i] as StateGiven, (status) => {
        statuses[i] = status;
        if (--left === 0) answer({ kind: "stores-said", statuses });
      });
    }
  }

  #merge(given: StateGiven, done: (status: StoredStatus) => void): void {
    const { placements, replica, states } = this.#options;
    const key = placements.keyOf(given.id);
    const arrived = this.#serves(key.partition, given) ? states.receive(given.body) : undefined;
    if (arrived === undefined) done("refused");
    else replica.merge(key, arrived, false, done);
  }

  /**
   * Whether this node owns the partition, and its assignment is close enough to the sender's that their quorums overlap
   * (I59).
   */
  #serves(partition: number, by: KeyAsked): boolean {
    const { placements, assignments } = this.#options;
    return placements.isOwner(partition) && fence(assignments.record(partition), by) === "serve";
  }
}
