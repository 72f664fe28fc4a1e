/**
 * Merges one partition from one member. It compares that member's index, page by page, with this node's, and fetches
 * only the states that differ. So merging a partition from every owner costs little more than moving its data once
 * (decision 18).
 */
import { partitionOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { noteFailure, wait, waitFor, type Task } from "../../base/task.js";
import { HASH_MAX, type IndexEntry, type Storage } from "../../ports/storage.js";
import type { Message, MessageOf } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Fence } from "../membership/placement/fence.js";
import type { Placements } from "../membership/placement/placements.js";
import type { JournalCopies } from "../receipts/journal-copies.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { Budget } from "../rpc/budget.js";
import type { NoReply } from "../rpc/calls.js";
import type { Peers } from "../rpc/peers.js";
import { ask, spend } from "../rpc/waits.js";

const ENTRY_BYTES = 16;
const HASHES_AT_ONCE = 1_024;
const PULL_BYTES_MAX = 256 * 1024;
const ANSWER_TIMEOUT_MS = 5_000;

type Page = MessageOf<"indexed">;

export interface TransferSourceParts {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly peers: Peers;
  readonly placements: Placements;
  readonly fence: Fence;
  readonly replica: Replica;
  readonly states: States;
  readonly budget: Budget;
}

export interface TransferOptions {
  /** If this is set, the partition's deduplication records are copied too, after its states. */
  readonly journalCopies?: JournalCopies;
  /**
   * The source lists the hashes and digests of the partition's keys in pages. This is called when all keys of one such
   * page have been compared, those that differ have been fetched and stored, and `fromHash` has advanced past the page.
   */
  readonly onPage?: () => void;
  /** Called for each key's state that the transfer has fetched, once it is on this node's disk. */
  readonly onState?: () => void;
}

export class TransferSource {
  /**
   * The progress of the transfer: `done` is the number of the sending member's keys that were compared with this node's
   * so far, out of `total`.
   */
  done = 0;
  total = 0;
  /** All keys below this hash were merged. */
  fromHash = 0n;

  constructor(
    private readonly parts: TransferSourceParts,
    readonly partition: number,
    readonly from: string,
    private readonly options: TransferOptions = {},
  ) {}

  /**
   * Runs the transfer, and returns whether the whole partition was merged. After a failure, calling it again continues
   * after the last merged page.
   */
  *run(): Task<boolean> {
    const { placements, fence, budget } = this.parts;
    const { partition } = this;
    for (;;) {
      const { fromHash } = this;
      const { epoch } = placements.of(partition);
      const page = yield* this.#ask({ kind: "index", partition, epoch, fromHash, limit: limits.indexEntriesMax });
      if (page.kind !== "indexed") return yield* this.#fail(`no index (${page.kind})`);
      if (!this.#isNext(page)) return yield* this.#fail("its index lists keys that were not asked for");
      fence.vouch(partition, this.from);
      this.total = Math.max(page.total, this.done + page.entries.length);
      yield* spend(budget, "transfers", page.entries.length * ENTRY_BYTES);

      const toHash = (page.more ? page.entries.at(-1)?.hash : undefined) ?? HASH_MAX;
      const differing = yield* this.#compare(page, toHash);
      if (!(yield* this.#fetch(differing))) return false;
      this.done += page.entries.length;
      if (!page.more) return (yield* this.#copyReceipts(page)) || (yield* this.#fail("its receipts were not copied"));
      this.fromHash = toHash + 1n;
      this.options.onPage?.();
    }
  }

  /**
   * Validates a page of the source's index: all its hashes must be in this partition, and not below `fromHash`. This
   * node may only request keys of the partition, and a page that goes backwards would make it ask forever.
   */
  #isNext({ entries }: Page): boolean {
    const { partitions } = this.parts.environment.identity;
    return entries.every(({ hash }) => hash >= this.fromHash && partitionOf(hash, partitions) === this.partition);
  }

  /** Returns the hashes of the page's keys that this node lacks, or has in another state. */
  *#compare(page: Page, toHash: bigint): Task<bigint[]> {
    const { placements, storage } = this.parts;
    // Normally only keys whose digests differ are fetched. A damaged record keeps its digest in the store's index, so
    // it is not fetched, but repaired later from the other owners. If this node will be the partition's only owner, no
    // such repair is possible, so it fetches all records.
    const isOnlyOwner = placements.ring.owners(this.partition).length === 1;
    const held = new Map<bigint, bigint>();
    const note = ({ hash, digest }: IndexEntry): boolean => {
      // If two of this node's keys have the same hash, it is unclear which of their digests to compare with the sending
      // member's. 0 matches no digest, so both keys are fetched.
      held.set(hash, held.has(hash) ? 0n : digest);
      return true;
    };
    yield* wait((done) => storage.scanIndex(this.partition, this.fromHash, toHash, note, done));
    const wanted = new Set<bigint>();
    const seen = new Set<bigint>();
    for (const { hash, digest } of page.entries) {
      if (isOnlyOwner || seen.has(hash) || held.get(hash) !== digest || digest === 0n) wanted.add(hash);
      seen.add(hash);
    }
    return [...wanted];
  }

  /**
   * Pulls and merges the states with these hashes. The source ends a reply at `PULL_BYTES_MAX`, so this may take
   * several.
   */
  *#fetch(differing: readonly bigint[]): Task<boolean> {
    const { placements, budget } = this.parts;
    const { partition } = this;
    for (let wanted = differing; wanted.length > 0;) {
      const hashes = wanted.slice(0, HASHES_AT_ONCE);
      const { epoch } = placements.of(partition);
      const reply = yield* this.#ask({ kind: "pull", partition, epoch, hashes, bytesMax: PULL_BYTES_MAX });
      if (reply.kind !== "pulled") return yield* this.#fail(`no states (${reply.kind})`);
      const last = reply.states.at(-1);
      const taken = last === undefined || !reply.more ? hashes.at(-1) : placements.keyOf(last.id).hash;
      const rest = wanted.filter((hash) => hash > (taken as bigint));
      if (rest.length === wanted.length) return yield* this.#fail("it sent states that were not asked for");
      const bytes = reply.states.reduce((sum, { body }) => sum + body.length, 0);
      yield* spend(budget, "transfers", bytes);
      const isStored = yield* wait<boolean>((done) => this.#merge(reply.states, done));
      if (!isStored) return yield* this.#fail("this node could not store the states");
      wanted = rest;
    }
    return true;
  }

  /**
   * Merges the fetched states, and tells `done` whether all are on disk. A reply has up to a thousand states, so they
   * are merged concurrently, without a task for each.
   */
  #merge(arrived: MessageOf<"pulled">["states"], done: (isStored: boolean) => void): void {
    const { placements, replica, states } = this.parts;
    let waiting = 1;
    let isStored = true;
    const end = (): void => void (--waiting === 0 && done(isStored));
    for (const { id, body } of arrived) {
      const key = placements.keyOf(id);
      const state = states.receive(body);
      if (key.partition !== this.partition || state === undefined) continue;
      waiting++;
      replica.merge(key, state, false, (status) => {
        if (status === "durable") this.options.onState?.();
        else isStored = false;
        end();
      });
    }
    end();
  }

  /**
   * Copies the partition's deduplication records from the source, and returns whether that succeeded. Without them, a
   * new owner would mistake a late retry, or the duplicate version that a retry has left, for a new write.
   */
  *#copyReceipts({ entries }: Page): Task<boolean> {
    const { journalCopies } = this.options;
    if (journalCopies === undefined || (entries.length === 0 && this.fromHash === 0n)) return true;
    return yield* journalCopies.pull(this.from, this.partition);
  }

  /**
   * Sends a request to the source. If the source refuses it because its assignment differs, the two nodes first agree
   * on the newer assignment, so that the next attempt can succeed.
   */
  *#ask(message: Message): Task<Message | NoReply> {
    const { peers, fence } = this.parts;
    const reply = yield* ask(peers, this.from, message, ANSWER_TIMEOUT_MS);
    if (reply.kind === "fenced") yield* reconcile(fence, this.from, this.partition, reply);
    return reply;
  }

  *#fail(reason: string): Task<false> {
    yield* noteFailure(`partition ${this.partition} from ${this.from}: ${reason}`);
    return false;
  }
}

/**
 * Use this when `member` has refused a request about `partition` because it has another epoch of that partition's
 * assignment than this node. Waits until the two nodes have exchanged their assignments, so that both have the newer
 * one.
 */
export function reconcile(
  fence: Fence,
  member: string,
  partition: number,
  refusal: MessageOf<"fenced">,
): Task<boolean> {
  const what = `an exchange of assignments with ${member}`;
  return waitFor(what, (done) => fence.reconcile(member, partition, refusal, done));
}
