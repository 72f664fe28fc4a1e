/** Reads and stores this member's copies of keys on behalf of a follower, one batch at a time. */
import type { KeyId } from "../../base/key-id.js";
import type { Scope } from "../../base/scope.js";
import { all, wait, type Task } from "../../base/task.js";
import type { AskCopies, ShownCopy, StoreCopies } from "../../wire/link-messages.js";
import type { Message } from "../../wire/messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { Fence } from "../membership/placement/fence.js";
import type { Placements } from "../membership/placement/placements.js";
import { recordOf, type Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { Parsed, States } from "../replica/states.js";
import { DISK_FULL, type Answer } from "./member-calls.js";
import { beforeRead, type DiskParts } from "./on-disk.js";

export interface OwnCopiesOptions extends DiskParts {
  readonly scope: Scope;
  readonly placements: Placements;
  readonly fence: Fence;
  readonly replica: Replica;
  readonly states: States;
  /** Says why a merged state is too large to be stored, if it is. */
  readonly arrivalRules: { growthProblem(held: Uint8Array, merged: Uint8Array): string | undefined };
}

export type CopyRequest = AskCopies | StoreCopies;

/** Returns the state to merge in place of the one that has arrived, or a text that says why there is none. */
export type Adjust = (key: KeyId, arrived: Parsed) => Task<Parsed | string>;

export const NO_STATE = new Uint8Array();
const MOVED = "disagrees about the key's replicas";
const PROBLEMS = {
  durable: "",
  full: "has a full disk, or no memory for a new key",
  failed: "can't write to its disk",
  refused: "refuses the state",
};
/**
 * The maximum number of concurrent reads for one batch. It is limited because each read may load a large record into
 * memory.
 */
const READS_AT_ONCE = 16;

export class OwnCopies {
  constructor(readonly options: OwnCopiesOptions) {}

  handle(request: CopyRequest, from: string, answer: Answer, adjust?: Adjust): void {
    const task = request.kind === "link-copies" ? this.#show(request) : this.#store(request, from, adjust);
    this.options.scope.start(task, answer);
  }

  *#show(ask: AskCopies): Task<Message> {
    const untilOnDisk = beforeRead(this.options);
    const room = { bytes: ask.bytesMax };
    const reads = ask.keys.map((asked) => this.#read(asked, room));
    const copies = yield* all(reads, READS_AT_ONCE);
    const isSafe = copies.every(({ bytes }) => bytes === 0) || (yield* untilOnDisk());
    return isSafe ? { kind: "link-copies-said", copies } : DISK_FULL;
  }

  *#store(ask: StoreCopies, from: string, adjust: Adjust | undefined): Task<Message> {
    return { kind: "link-stored", problems: yield* all(ask.states.map((sent) => this.#merge(sent, from, adjust))) };
  }

  /**
   * Reads this member's copy of one key. The result has only the digest, without the state, if the asking member
   * already has the state. The same holds if the state is larger than `room`, the bytes that are left in the response.
   */
  *#read(asked: AskCopies["keys"][number], room: { bytes: number }): Task<ShownCopy> {
    const { placements, fence, replica } = this.options;
    const key = placements.keyOf(asked.id);
    const isOwner = (): boolean => placements.isOwner(key.partition) && fence.serves(key.partition, asked);
    const wasOwner = isOwner();
    const held = yield* wait<Held>((done) => replica.read(key, done));
    const { body = NO_STATE, digest = 0n } = recordOf(held) ?? {};
    const isSent = digest !== asked.unless && body.length <= room.bytes;
    if (isSent) room.bytes -= body.length;
    const status = wasOwner && isOwner() ? held.kind : "unknown";
    return { status, digest, bytes: body.length, body: isSent ? body : NO_STATE };
  }

  /**
   * Merges a state into this member's copy. Returns a description of the problem, or "" once the
   * state is on disk. A tombstone is stored even if the key is absent here, because an older state may still be on its
   * way from another site.
   */
  *#merge(sent: StoreCopies["states"][number], from: string, adjust: Adjust | undefined): Task<string> {
    const { placements, fence, replica, states, arrivalRules } = this.options;
    const key = placements.keyOf(sent.id);
    const received = states.receive(sent.body);
    if (received === undefined) return PROBLEMS.refused;
    const arrived = adjust === undefined ? received : yield* adjust(key, received);
    if (!fence.admits(key.partition, sent, from)) return MOVED;
    if (typeof arrived === "string") return arrived;
    // If this member is the key's only owner, only a linked site's state can repair a damaged record. So that state is
    // trusted to contain all writes of the key, and merging it ends the record's damage (I662).
    const isComplete = placements.of(key.partition).all.length === 1;
    let problem: string | undefined;
    const status = yield* wait<StoredStatus>((done) =>
      replica.merge(key, arrived, isComplete, done, undefined, {
        mayGrow: (held, merged) => (problem = arrivalRules.growthProblem(held, merged)) === undefined,
      }),
    );
    if (!fence.serves(key.partition, sent)) return MOVED;
    return problem ? `says that ${problem}` : PROBLEMS[status];
  }
}
