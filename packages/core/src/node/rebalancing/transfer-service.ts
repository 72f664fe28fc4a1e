/**
 * The sending side of a transfer. A node that copies a partition from this node first asks for the hashes and digests
 * in the store's index, page by page, and then for the states that it lacks. This class serves both requests.
 *
 * It also reports the amount of data in each partition, and tells a node that wants to delete its copies of keys
 * whether this node has the same states.
 */
import type { Scope } from "../../base/scope.js";
import { all, run, wait, type Task } from "../../base/task.js";
import { HASH_MAX, type IndexEntry, type ReadOutcome, type Storage, type StoredRecord } from "../../ports/storage.js";
import type { Message, MessageOf } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Fence } from "../membership/placement/fence.js";
import type { Placements } from "../membership/placement/placements.js";
import { scanStep, type Scan } from "../replica/scan-step.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";
import { weighPartitions } from "./weights.js";

/**
 * Before another node deletes its copies of keys, it asks whether this node has the same states. This many records are
 * read concurrently to check that. The limit bounds memory: the asking node sizes its request by its own copies, and
 * this node's records may be much larger.
 */
const READS_AT_ONCE = 16;

type PartitionRequest = MessageOf<"index" | "pull" | "verify">;

export interface TransferServiceOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly placements: Placements;
  readonly fence: Fence;
  readonly replica: Replica;
  readonly stats: PartitionStats;
}

export class TransferService {
  readonly #options: TransferServiceOptions;
  readonly #scope: Scope;

  constructor(options: TransferServiceOptions, scope: Scope) {
    this.#options = options;
    this.#scope = scope;
  }

  /**
   * Handles a request from another member. A `weigh` request, which asks for the amount of data in each partition, uses
   * timers. So its task runs in `#scope`, which cancels it when the node stops. The other requests end after a few
   * reads, and need no cancelling.
   */
  handle(request: PartitionRequest | MessageOf<"weigh">, answer: (reply: Message) => void): void {
    if (request.kind !== "weigh") run(this.#fenced(request), answer);
    else this.#scope.start(weighPartitions(this.#options), (partitions) => answer({ kind: "weighed", partitions }));
  }

  /**
   * Serves a request only if it has the same epoch of the partition's assignment as this node. Otherwise the asking
   * node might treat this node as an owner although it has deleted its copies, or still lacks some. The epoch may
   * change during the reads, so it is checked before and after them.
   */
  *#fenced(request: PartitionRequest): Task<Message> {
    const { fence } = this.#options;
    const { partition } = request;
    const serves = (): boolean => fence.serves(partition, request);
    if (!serves()) return fence.refusal(partition);
    const reply = yield* this.#serve(request);
    return serves() ? reply : fence.refusal(partition);
  }

  #serve(request: PartitionRequest): Task<Message> {
    if (request.kind === "index") return this.#index(request);
    return request.kind === "pull" ? this.#pull(request) : this.#verify(request);
  }

  *#index({ partition, fromHash, limit }: MessageOf<"index">): Task<Message> {
    const { storage, stats } = this.#options;
    const entries: { hash: bigint; digest: bigint }[] = [];
    const scan: Scan<IndexEntry> = (visit, done) => storage.scanIndex(partition, fromHash, HASH_MAX, visit, done);
    const next = yield* wait<bigint | undefined>((done) =>
      scanStep(scan, ({ hash, digest }) => entries.push({ hash, digest }), done, { records: limit, bytes: Infinity }),
    );
    const total = Math.max(entries.length, stats.recordsIn(partition));
    return { kind: "indexed", entries, more: next !== undefined, total };
  }

  /**
   * Returns the states with these hashes. Damaged records are left out: the other node also merges from the other
   * owners, and one of them has the state.
   */
  *#pull({ partition, hashes, bytesMax }: MessageOf<"pull">): Task<Message> {
    const { replica } = this.#options;
    const states: { id: Uint8Array; body: Uint8Array }[] = [];
    let bytes = 0;
    const take = (record: StoredRecord): boolean => {
      const local = replica.decode(record);
      // Damaged records are not sent. Nor is a tombstone that is flagged `reaped`: it is about to be removed from all
      // owners, so no new copy of it may be made.
      if (local === undefined || local.reaped === true) return true;
      states.push({ id: record.key, body: local.body });
      bytes += record.key.length + local.body.length;
      return true;
    };
    for (const hash of hashes) {
      if (bytes >= bytesMax) return { kind: "pulled", states, more: true };
      yield* wait((done) => replica.scan(partition, hash, hash, take, done));
    }
    return { kind: "pulled", states, more: false };
  }

  /**
   * Tells for each of another node's copies whether this node has the same state on disk. It reads the files
   * themselves, because the index and the cache would still show a record that was damaged after it was written (I615).
   */
  *#verify({ partition, records }: MessageOf<"verify">): Task<Message> {
    const { storage, placements, replica } = this.#options;
    const { rollbacks } = replica.writer;
    const isHeld = ({ id, digest }: (typeof records)[number]): Task<boolean> =>
      wait((done) => {
        const place = { partition, hash: placements.keyOf(id).hash, key: id };
        const take = (read: ReadOutcome): void =>
          done(read.kind === "found" && replica.decode({ ...place, value: read.value })?.digest === digest);
        storage.get(place, take, true);
      });
    const held = yield* all(records.map(isHeld), READS_AT_ONCE);
    // The records that were just read may not be on disk yet, and a full disk may still roll them back. Batches become
    // durable in order, so waiting for an empty batch waits for the fsync of those records.
    const error = yield* wait((done) => storage.apply({}, done));
    const isDurable = error === undefined && replica.writer.rollbacks === rollbacks;
    return { kind: "verify-reply", held: isDurable ? held : [] };
  }
}
