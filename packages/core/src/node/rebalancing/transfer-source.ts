/**
 * Merges one partition from one member. It compares the member's index, page by page, with what is held here, and fetches only the states
 * that differ. So merging a partition from every owner costs little more than moving its data once (decision 19).
 */
import { partitionOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { HASH_MAX, type Storage } from "../../ports/storage.js";
import type { Message, MessageOf } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Fence } from "../membership/fence.js";
import type { Placements } from "../membership/placements.js";
import type { JournalCopies } from "../receipts/journal-copies.js";
import { excerptOfRemembered } from "../receipts/release-0.2/recall.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { Budget } from "../rpc/budget.js";
import type { NoReply } from "../rpc/calls.js";
import type { Peers } from "../rpc/peers.js";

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

export interface TransferOrder {
  readonly partition: number;
  readonly from: string;
  /** All keys below this hash were merged before. */
  readonly fromHash: bigint;
  /** Called when a page is merged and on disk. All keys below `nextHash` are then merged. */
  readonly onPage: (nextHash: bigint) => void;
  /** If the partition's receipts are wanted too. */
  readonly journalCopies?: JournalCopies;
  readonly onEnd: (isMerged: boolean) => void;
}

export class TransferSource {
  /** The number of keys that were compared, out of `total`. */
  done = 0;
  total = 0;
  /** The number of fetched states that are on disk. */
  keysMoved = 0;
  /** All keys below this hash were merged. */
  fromHash: bigint;
  readonly #parts: TransferSourceParts;
  readonly #order: TransferOrder;
  #stopped = false;
  #cancel: (() => void) | undefined;

  constructor(parts: TransferSourceParts, order: TransferOrder) {
    this.#parts = parts;
    this.#order = order;
    this.fromHash = order.fromHash;
  }

  get partition(): number {
    return this.#order.partition;
  }

  get from(): string {
    return this.#order.from;
  }

  run(): void {
    const { partition, fromHash } = this;
    const { epoch } = this.#parts.placements.of(partition);
    this.#ask({ kind: "index", partition, epoch, fromHash, limit: limits.indexEntriesMax }, (reply) => {
      if (reply.kind !== "indexed" || !this.#isNext(reply)) return this.#end(false);
      this.#parts.fence.vouch(partition, this.from);
      this.total = Math.max(reply.total, this.done + reply.entries.length);
      this.#spend(reply.entries.length * ENTRY_BYTES, () => this.#compare(reply));
    });
  }

  /**
   * The answer does not name its partition, and this node may only ask for keys that belong there. A page that goes back
   * would make it ask forever.
   */
  #isNext({ entries }: Page): boolean {
    const { partitions } = this.#parts.environment.identity;
    return entries.every(({ hash }) => hash >= this.fromHash && partitionOf(hash, partitions) === this.partition);
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel?.();
  }

  /** Finds the keys of a page that this node lacks, or has in another state. */
  #compare(page: Page): void {
    const last = page.entries.at(-1)?.hash;
    const toHash = page.more && last !== undefined ? last : HASH_MAX;
    // A damaged record keeps its digest in the index, and is repaired later from the other owners. A partition's only owner has none, so it fetches all.
    const isOnlyOwner = this.#parts.placements.ring.owners(this.partition).length === 1;
    const held = new Map<bigint, bigint>();
    this.#parts.storage.scanIndex(
      this.partition,
      this.fromHash,
      toHash,
      ({ hash, digest }) => {
        // Two keys have the same hash but different digests. 0 equals neither digest, so both are fetched.
        held.set(hash, held.has(hash) ? 0n : digest);
        return true;
      },
      () => {
        const wanted = new Set<bigint>();
        const seen = new Set<bigint>();
        for (const { hash, digest } of page.entries) {
          if (isOnlyOwner || seen.has(hash) || held.get(hash) !== digest || digest === 0n) wanted.add(hash);
          seen.add(hash);
        }
        this.#fetch(page, toHash, [...wanted]);
      },
    );
  }

  #fetch(page: Page, toHash: bigint, wanted: readonly bigint[]): void {
    if (this.#stopped) return;
    if (wanted.length === 0) return this.#pageDone(page, toHash);
    const hashes = wanted.slice(0, HASHES_AT_ONCE);
    const { epoch } = this.#parts.placements.of(this.partition);
    const pull: Message = { kind: "pull", partition: this.partition, epoch, hashes, bytesMax: PULL_BYTES_MAX };
    this.#ask(pull, (reply) => {
      if (reply.kind !== "pulled") return this.#end(false);
      const last = reply.states.at(-1);
      const taken = last === undefined || !reply.more ? hashes.at(-1) : this.#parts.placements.keyOf(last.id).hash;
      const rest = wanted.filter((hash) => hash > (taken as bigint));
      if (rest.length === wanted.length) return this.#end(false);
      let bytes = 0;
      for (const { body } of reply.states) bytes += body.length;
      this.#spend(bytes, () => this.#merge(reply.states, () => this.#fetch(page, toHash, rest)));
    });
  }

  #merge(arrived: MessageOf<"pulled">["states"], done: () => void): void {
    const { placements, replica, states } = this.#parts;
    let waiting = 1;
    let hasFailed = false;
    const one = (): void => {
      if (--waiting > 0 || this.#stopped) return;
      if (hasFailed) this.#end(false);
      else done();
    };
    for (const { id, body } of arrived) {
      const key = placements.keyOf(id);
      const state = states.receive(body);
      if (key.partition !== this.partition || state === undefined) continue;
      waiting++;
      replica.merge(key, state, false, (status) => {
        if (status === "durable") this.keysMoved++;
        else hasFailed = true;
        one();
      });
    }
    one();
  }

  #pageDone(page: Page, toHash: bigint): void {
    this.done += page.entries.length;
    if (!page.more) return this.#copyReceipts(page);
    this.fromHash = toHash + 1n;
    this.#order.onPage(this.fromHash);
    this.run();
  }

  /** Without them, a new owner would take a late retry, or the second dot of a replaced write, for a new write. */
  #copyReceipts({ entries, remembered }: Page): void {
    const { environment } = this.#parts;
    const { journalCopies } = this.#order;
    const end = (isCopied: boolean): void => this.#end(isCopied);
    if (journalCopies === undefined || (entries.length === 0 && this.fromHash === 0n)) end(true);
    else if (remembered.length === 0) journalCopies.pull(this.from, this.partition, end);
    else journalCopies.add(this.partition, excerptOfRemembered(remembered, environment.clock.wallMs()), end);
  }

  #end(isMerged: boolean): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#order.onEnd(isMerged);
  }

  #spend(bytes: number, go: () => void): void {
    this.#cancel = this.#parts.budget.spend("transfers", bytes, () => {
      if (!this.#stopped) go();
    });
  }

  #ask(message: Message, take: (reply: Message | NoReply) => void): void {
    if (this.#stopped) return;
    this.#parts.peers.askWithin(this.from, message, ANSWER_TIMEOUT_MS, (reply) => {
      if (this.#stopped) return;
      if (reply.kind === "fenced") this.#parts.fence.reconcile(this.from, this.partition, reply, () => take(reply));
      else take(reply);
    });
  }
}
