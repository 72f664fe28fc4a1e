/**
 * Answers a node that merges a partition from this one: with pages of the index, with states by their hashes, and with
 * the amount of data in each partition. It also confirms copies to a node that wants to delete its own.
 */
import { HASH_MAX, type IndexEntry, type ReadOutcome, type Storage } from "../../ports/storage.js";
import type { Message, MessageOf } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Fence } from "../membership/fence.js";
import type { Placements } from "../membership/placements.js";
import { scanStep, type Scan } from "../replica/paced-scan.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";
import { weighPartitions } from "./weights.js";

/** This node's records may be much larger than those that the asker has counted. */
const READS_AT_ONCE = 16;

type Answer = (message: Message) => void;

export type TransferRequest = MessageOf<"index" | "pull" | "verify" | "weigh">;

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

  constructor(options: TransferServiceOptions) {
    this.#options = options;
  }

  handle(request: TransferRequest, answer: Answer): void {
    switch (request.kind) {
      case "index":
        return this.#fenced(request, answer, (served) => this.#index(request, served));
      case "pull":
        return this.#fenced(request, answer, (served) => this.#pull(request, served));
      case "verify":
        return this.#fenced(request, answer, (served) => this.#verify(request, served));
      case "weigh":
        return weighPartitions(this.#options, (partitions) => answer({ kind: "weighed", partitions }));
    }
  }

  /** With another epoch, the asker may take this node for an owner though it has deleted its copies, or still lacks some. */
  #fenced(request: MessageOf<"index" | "pull" | "verify">, answer: Answer, serve: (answer: Answer) => void): void {
    const { environment, fence } = this.#options;
    const { partition } = request;
    if (environment.injectedBugs.has("index-without-epoch")) return serve(answer);
    if (!fence.serves(partition, request)) return answer(fence.refusal(partition));
    serve((reply) => answer(fence.serves(partition, request) ? reply : fence.refusal(partition)));
  }

  #index({ partition, fromHash, limit }: MessageOf<"index">, answer: Answer): void {
    const { storage, stats } = this.#options;
    const entries: { hash: bigint; digest: bigint }[] = [];
    const scan: Scan<IndexEntry> = (visit, done) => storage.scanIndex(partition, fromHash, HASH_MAX, visit, done);
    const end = (next: bigint | undefined): void => {
      const more = next !== undefined;
      const total = Math.max(entries.length, stats.recordsIn(partition));
      answer({ kind: "indexed", entries, more, total, remembered: [] });
    };
    scanStep(scan, ({ hash, digest }) => entries.push({ hash, digest }), end, { records: limit, bytes: Infinity });
  }

  /** Reads the files, because the index and the cache still show a record that was damaged after its transfer (I615). */
  #verify({ partition, records }: MessageOf<"verify">, answer: Answer): void {
    const { environment, storage, placements, replica } = this.#options;
    const held = records.map(() => false);
    const { setbacks } = replica.writer;
    // What was read may not be flushed yet, and a full disk may undo it. An empty batch becomes durable after it.
    const finish = (): void =>
      storage.apply({}, (error) => {
        const isDurable = error === undefined && replica.writer.setbacks === setbacks;
        answer({ kind: "verify-reply", held: isDurable ? held : [] });
      });
    let [begun, readers] = [0, READS_AT_ONCE];
    const next = (): void => {
      const at = begun++;
      const asked = records[at];
      if (asked === undefined) return --readers === 0 ? finish() : undefined;
      const place = { partition, hash: placements.keyOf(asked.id).hash, key: asked.id };
      const take = (read: ReadOutcome): void => {
        held[at] = read.kind === "found" && replica.decode({ ...place, value: read.value })?.digest === asked.digest;
        next();
      };
      storage.get(place, take, !environment.injectedBugs.has("copy-verified-in-cache"));
    };
    for (let reader = 0; reader < READS_AT_ONCE; reader++) next();
  }

  /**
   * Returns the states with these hashes. Damaged records are left out: the other node also merges from the other
   * owners, and one of them has the state.
   */
  #pull({ partition, hashes, bytesMax }: MessageOf<"pull">, answer: Answer): void {
    const { replica } = this.#options;
    const states: { id: Uint8Array; body: Uint8Array }[] = [];
    let bytes = 0;
    const next = (at: number): void => {
      const hash = hashes[at];
      if (hash === undefined) return answer({ kind: "pulled", states, more: false });
      if (bytes >= bytesMax) return answer({ kind: "pulled", states, more: true });
      replica.scan(
        partition,
        hash,
        hash,
        (record) => {
          const local = replica.decode(record);
          // This record is about to be removed with proof that no older copy exists, so no new copies of it may be
          // made.
          if (local === undefined || local.reaped === true) return true;
          states.push({ id: record.key, body: local.body });
          bytes += record.key.length + local.body.length;
          return true;
        },
        () => next(at + 1),
      );
    };
    next(0);
  }
}
