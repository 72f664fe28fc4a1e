/** Reads and stores this member's copies of keys on behalf of a link or a subscription, one batch at a time. */
import { all, wait, type Task } from "../../base/task.js";
import type { KeyId } from "../../base/key-id.js";
import type { ArrivalRules } from "../../links/arrival.js";
import { isReadOnlyCaller } from "../../links/link.js";
import { isHiddenBy, replacingReaped } from "../../links/reaped-elsewhere.js";
import type { Storage, StorageError } from "../../ports/storage.js";
import type { AskCopies, OfLink, ShownCopy, StoreCopies } from "../../wire/link-messages.js";
import type { Message } from "../../wire/messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { Fence } from "../membership/placement/fence.js";
import type { Placements } from "../membership/placement/placements.js";
import { recordOf, type Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { Parsed, States } from "../replica/states.js";
import { DISK_FULL, NOT_AGREED } from "./feed-service.js";
import type { LinkedBuckets } from "./linked-buckets.js";

export interface CopyServiceOptions {
  readonly storage: Storage;
  readonly placements: Placements;
  readonly fence: Fence;
  readonly replica: Replica;
  readonly states: States;
  readonly arrivalRules: ArrivalRules;
  readonly linked: LinkedBuckets;
}

/** A subscription only stores states that it has read in this cluster, so the members need not agree on any terms. */
export const FOR_SUBSCRIPTION: OfLink = { link: "", shape: 0n };
export const NO_STATE = new Uint8Array();
const MOVED = "disagrees about the key's replicas";
const UNREAPED = "has not yet garbage-collected an earlier delete of the key";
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

export class CopyService {
  constructor(readonly options: CopyServiceOptions) {}

  *show(ask: AskCopies): Task<Message> {
    const { storage, replica, linked } = this.options;
    if (ask.link !== FOR_SUBSCRIPTION.link && linked.agreedOn(ask) === undefined) return NOT_AGREED;
    const { rollbacks } = replica.writer;
    const room = { bytes: ask.bytesMax };
    const reads = ask.keys.map((asked) => this.#read(asked, room));
    const copies = yield* all(reads, READS_AT_ONCE);
    const said = { kind: "link-copies-said", copies } as const;
    if (copies.every(({ bytes }) => bytes === 0)) return said;
    // The reads above may have returned writes that are not fsynced yet, and no state may leave this site before it is
    // on disk. So wait for an empty write, which completes after all earlier ones. Then check that no write was undone
    // meanwhile because the disk refused it.
    const error = yield* wait<StorageError | undefined>((done) => storage.apply({}, done));
    return error === undefined && replica.writer.rollbacks === rollbacks ? said : DISK_FULL;
  }

  *store(ask: StoreCopies, from: string): Task<Message> {
    const link = this.options.linked.agreedOn(ask);
    if (ask.link !== FOR_SUBSCRIPTION.link && link === undefined) return NOT_AGREED;
    const merges = ask.states.map((sent) => this.#merge(sent, from, link !== undefined && isReadOnlyCaller(link)));
    return { kind: "link-stored", problems: yield* all(merges) };
  }

  /**
   * Reads this member's copy of one key, for the member that holds a link's connection. The result has only the digest,
   * without the state, if that member already has the state. The same holds if the state is larger than `room`, the
   * bytes that are left in the response.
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
   * Merges a state from the other site into this member's copy. Returns a description of the problem, or "" once the
   * state is on disk. A tombstone is stored even if the key is absent here, because an older state may still be on its
   * way from a third site.
   */
  *#merge(sent: StoreCopies["states"][number], from: string, isReadOnly: boolean): Task<string> {
    const { placements, fence, replica, states, arrivalRules } = this.options;
    const key = placements.keyOf(sent.id);
    const received = states.receive(sent.body);
    if (received === undefined) return PROBLEMS.refused;
    const arrived = isReadOnly ? yield* this.#pastReaped(key, received) : received;
    if (!fence.admits(key.partition, sent, from)) return MOVED;
    if (arrived === undefined) return UNREAPED;
    // If this member is the key's only owner, only the other site's state can repair a damaged record. So that state is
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

  /**
   * For the calling site of a read-only link. The other site may have deleted a key, reaped its tombstone, and written
   * the key again, while this site still has the tombstone. The new value would then look concurrent with that delete.
   * So this adjusts the arrived state to replace such tombstones (reaped-elsewhere.ts).
   *
   * Returns undefined if a merge would still let a local tombstone win over the arrived value. The state is then
   * refused until that tombstone has been reaped here too.
   */
  *#pastReaped(key: KeyId, arrived: Parsed): Task<Parsed | undefined> {
    const { replica, states, linked } = this.options;
    const held = states.stateOf(recordOf(yield* wait<Held>((done) => replica.read(key, done))));
    const nowMs = linked.environment.clock.wallMs();
    const state = replacingReaped(arrived.state, held, nowMs);
    if (isHiddenBy(held, state, linked.buckets.modeOf(key.id), nowMs)) return undefined;
    return state === arrived.state ? arrived : { state, body: states.encode(state) };
  }
}
