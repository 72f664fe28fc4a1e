/**
 * Decides whether this node may delete its copies of keys that it does not own (I614, decision 83). Each owner that
 * seems alive compares the copies' digests with its own records, and is sent the states that it cannot confirm. A copy
 * may be deleted when a majority of the owners has it.
 */
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { all, wait, type Task } from "../../base/task.js";
import { majority } from "../../quorum/needed.js";
import { STABLE } from "../../ring/assignment.js";
import type { Environment } from "../environment.js";
import { sendToOwner, type HandOverParts } from "../handoff/hand-over.js";
import type { Fence } from "../membership/placement/fence.js";
import type { Membership } from "../membership/membership.js";
import { recordOf, type Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { Budget } from "../rpc/budget.js";
import { ask, spend } from "../rpc/waits.js";
import { reconcile } from "./transfer-source.js";

export interface ForeignCopy {
  readonly key: KeyId;
  readonly digest: bigint;
  readonly bytes: number;
}

export interface CopyCheckOptions extends HandOverParts {
  readonly environment: Environment;
  readonly replica: Replica;
  readonly membership: Membership;
  readonly fence: Fence;
  readonly budget: Budget;
}

type Copies = readonly ForeignCopy[];

export class CopyCheck {
  readonly #options: CopyCheckOptions;

  constructor(options: CopyCheckOptions) {
    this.#options = options;
  }

  /**
   * Whether the partition's copies can be offered to its owners now: the owners are not changing, and a majority of
   * them is up. This node must also know that its data directory is not an old copy. Otherwise it could send values
   * whose tombstones have already been reaped.
   */
  isPossible(partition: number): boolean {
    const { placements } = this.#options;
    if (placements.isFolderInQuestion || placements.of(partition).phase !== STABLE) return false;
    return this.#alive(partition).length >= this.#needed(partition);
  }

  /**
   * Returns those of the `copies` that a majority of the owners has on disk. They may be deleted, as long as neither
   * they nor the partition's assignment have changed since.
   */
  *run(partition: number, copies: Copies): Task<ReadonlySet<ForeignCopy>> {
    if (!this.isPossible(partition)) return new Set();
    const needed = this.#needed(partition);
    const heldByOwners = yield* all(this.#alive(partition).map((owner) => this.#offer(owner, partition, copies)));
    return new Set(copies.filter((copy) => heldByOwners.filter((held) => held.has(copy)).length >= needed));
  }

  #alive(partition: number): readonly string[] {
    const { placements, membership } = this.#options;
    return placements.of(partition).all.filter((owner) => membership.seemsAlive(owner));
  }

  /**
   * How many owners must have a copy before this node may delete it: a majority. Owners that were removed from the
   * cluster still count towards the total until they are replaced, so that a removal does not make a single disk
   * enough.
   */
  #needed(partition: number): number {
    const { placements } = this.#options;
    return majority(placements.of(partition).named.reads.length);
  }

  /**
   * `copies` are this node's records of keys that it does not own, and wants to delete. Asks one of the keys' owners
   * which of these states it has, and sends it the others. Returns the copies that the owner has on disk afterwards.
   */
  *#offer(owner: string, partition: number, copies: Copies): Task<ReadonlySet<ForeignCopy>> {
    const { budget } = this.#options;
    const isConfirmed = yield* this.#verify(owner, partition, copies);
    if (isConfirmed === undefined) return new Set();
    const held = new Set(copies.filter((_, at) => isConfirmed[at] === true));
    const lacking = copies.filter((copy) => !held.has(copy));
    if (lacking.length === 0) return held;
    yield* spend(budget, "transfers", bytesOf(lacking));
    const isStored = yield* all(lacking.map((copy) => this.#send(owner, copy)));
    return new Set([...held, ...lacking.filter((_, at) => isStored[at])]);
  }

  /**
   * `copies` are this node's records of keys that it does not own. Asks one of the keys' owners, and returns for each
   * copy whether that owner has the same state on disk. Returns undefined if the owner refuses the request or does not
   * respond.
   */
  *#verify(owner: string, partition: number, copies: Copies): Task<readonly boolean[] | undefined> {
    const { peers, placements, fence } = this.#options;
    const records = copies.map(({ key, digest }) => ({ id: key.id, digest }));
    for (let mayRepeat = true; ; mayRepeat = false) {
      const { epoch } = placements.of(partition);
      const reply = yield* ask(peers, owner, { kind: "verify", partition, epoch, records }, limits.handoffTimeoutMs);
      if (reply.kind !== "fenced" || !mayRepeat) return reply.kind === "verify-reply" ? reply.held : undefined;
      // The owner has refused the request because it has a different epoch of the partition's assignment. For example,
      // it may not have learned yet that a change of owners has ended. Bring both nodes to the newer assignment, and
      // ask once more.
      yield* reconcile(fence, owner, partition, reply);
    }
  }

  /**
   * Sends a copy to an owner, and returns whether the owner has stored it. A copy that has changed since it was found
   * is not sent.
   */
  *#send(owner: string, { key, digest }: ForeignCopy): Task<boolean> {
    const record = recordOf(yield* wait<Held>((done) => this.#options.replica.read(key, done)));
    return record?.digest === digest && (yield* sendToOwner(this.#options, owner, key, record.body));
  }
}

export function bytesOf(copies: Copies): number {
  return copies.reduce((sum, { bytes }) => sum + bytes, 0);
}
