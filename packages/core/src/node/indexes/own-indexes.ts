/**
 * Serves index queries from this node's secondary indexes, which cover its own records and are part of its sorted index
 * (decision 72). The results are only possible matches, which the coordinator verifies.
 */
import { partitionOf } from "../../base/key-id.js";
import { run } from "../../base/task.js";
import { BITS_PER_LEVEL } from "../../merkle/prefix.js";
import { Sum } from "../../merkle/sum.js";
import { indexKeyAt, partBytes, partsBytes } from "../../ordering/index-positions.js";
import { partitionOfGroup } from "../../ordering/item-positions.js";
import { concat, spanOf } from "../../ordering/span.js";
import type { Storage } from "../../ports/storage.js";
import type { AskCandidates, CandidatesSaid } from "../../wire/messages.js";
import type { TreeKeeper } from "../anti-entropy/tree-keeper.js";
import type { IndexQuery, OwnIndexEntries } from "../api/ranges.js";
import type { VotingRights } from "../consensus/api.js";
import type { Build } from "../order/builds.js";
import type { ConfiguredIndexes } from "../order/configured-indexes.js";
import type { EntryWriter } from "../order/entry-writer.js";
import type { ExpiredValues } from "../ranges/expired-values.js";
import { boundsOf } from "../ranges/page-intake.js";
import type { Replica } from "../replica/replica.js";
import type { OwnOrder } from "../order/own-order.js";
import { EntryAudit, type EntryAuditParts } from "./entry-audit.js";
import { withoutExpired, type ExpiredCandidatesParts } from "./expired-candidates.js";

export interface OwnIndexesOptions extends EntryAuditParts, Omit<ExpiredCandidatesParts, "placements"> {
  readonly configuredIndexes: Pick<ConfiguredIndexes, "named">;
  readonly order: OwnOrder;
  readonly entries: Pick<EntryWriter, "indexListeners">;
  readonly storage: Storage;
  readonly replica: Pick<Replica, "writer" | "read">;
  readonly votingRights: VotingRights;
  readonly trees: Pick<TreeKeeper, "forest">;
}

/**
 * The level of the Merkle tree at which each node covers one *group*: the keys whose hashes have the same first 16
 * bits, such as all items of one key.
 */
const GROUP_LEVEL = 4;
const ANSWER_BYTES_MAX = 1024 * 1024;
const NOT_BUILT: CandidatesSaid = { kind: "candidates-said", covered: new Uint8Array(), positions: [], more: false };

export class OwnIndexes implements OwnIndexEntries {
  readonly #options: OwnIndexesOptions;
  readonly #audit: EntryAudit;

  constructor(
    options: OwnIndexesOptions,
    private readonly expired: ExpiredValues,
  ) {
    this.#options = options;
    this.#audit = new EntryAudit(options);
  }

  /**
   * Responds with this node's possible matches for an index query. If the index is not built yet, or is unknown here,
   * it waits briefly and tries once more.
   */
  handle(ask: AskCandidates, answer: (said: CandidatesSaid) => void): void {
    if (ask.group !== undefined) return this.#witness(ask, ask.group, answer);
    this.#liveCandidates(ask, (said) => {
      if (said !== NOT_BUILT) answer(said);
      else this.#options.order.waitBriefly(() => this.#liveCandidates(ask, answer));
    });
  }

  lowest(
    from: Pick<IndexQuery, "bucket" | "index" | "equal" | "start">,
    done: (indexKey: readonly string[] | null | undefined) => void,
  ): void {
    const { environment, order } = this.#options;
    const { text } = environment.primitives;
    const build = order.indexOf(from.bucket, from.index);
    if (build === undefined) return done(undefined);
    const bounds = boundsOf(from, (part) => partBytes(text, part));
    const span = spanOf(concat(build.head, partsBytes(text, from.equal)), bounds, false);
    order.read(build, span, 1, (found) =>
      done(found && (found[0] === undefined ? null : indexKeyAt(text, found[0].subarray(build.head.length)))),
    );
  }

  watch(hear: (bucket: string) => void): () => void {
    const { indexListeners } = this.#options.entries;
    indexListeners.add(hear);
    return () => indexListeners.delete(hear);
  }

  get rollbacks(): number {
    return this.#options.replica.writer.rollbacks;
  }

  #witness(ask: AskCandidates, group: number, answer: (said: CandidatesSaid) => void): void {
    const { environment, placements, storage, replica, votingRights } = this.#options;
    const partition = partitionOfGroup(group, environment.identity.partitions);
    const { epoch } = placements.of(partition);
    const { rollbacks } = replica.writer;
    const before = this.#sumOf(partition, group);
    this.#candidates(ask, (said) => {
      if (covers(said, partition) === 0 || !votingRights.mayPromise(partition)) return answer(said);
      const sum = this.#sumOf(partition, group) === before ? before : undefined;
      // For a strongly consistent index query, this response assures the coordinator that the matches just read from
      // this node's index lack no item. Wait for an fsync first. When this node votes for a write that removes an index
      // entry, the entry disappears before the vote is on disk. If a power failure or a full disk then undid the vote,
      // the item would match again, although the response had left it out.
      storage.apply({}, (error) => {
        const stands =
          error === undefined && rollbacks === replica.writer.rollbacks && epoch === placements.of(partition).epoch;
        answer(stands ? { ...said, witness: { epoch, sum } } : said);
      });
    });
  }

  /**
   * The Merkle tree's hash of a group: the keys whose hashes begin with these 16 bits. If the tree is not that deep, it
   * is the hash of the leaf that contains the group. Undefined if the partition has no tree yet.
   */
  #sumOf(partition: number, group: number): bigint | undefined {
    const { forest } = this.#options.trees;
    if (!forest.has(partition)) return undefined;
    const tree = forest.treeOf(partition);
    const sum = new Sum();
    const level = Math.min(GROUP_LEVEL, tree.levelAt({ level: GROUP_LEVEL, path: group }));
    tree.addTo(sum, { level, path: group >>> ((GROUP_LEVEL - level) * BITS_PER_LEVEL) });
    return sum.value;
  }

  #liveCandidates(ask: AskCandidates, done: (said: CandidatesSaid) => void): void {
    const { configuredIndexes } = this.#options;
    const { expired } = this;
    // If the bucket's settings have no indexes, the queried index can only be one of a DynamoDB table, which is defined
    // with the table. Its matches need no check for expiry: a table's records have no expiry time, because the DynamoDB
    // API deletes expired items itself.
    if (configuredIndexes.named(ask.bucket).length === 0) return this.#candidates(ask, done);
    expired.check((isListed) => {
      if (!isListed) return done(NOT_BUILT);
      this.#candidates(ask, (said) => void run(withoutExpired(this.#options, expired, ask.bucket, said), done));
    });
  }

  #candidates(ask: AskCandidates, done: (said: CandidatesSaid) => void): void {
    const { order } = this.#options;
    const build = order.indexOf(ask.bucket, ask.index);
    if (build === undefined) return done(NOT_BUILT);
    const { head } = build;
    const span = { from: concat(head, ask.from), to: concat(head, ask.to), reverse: ask.reverse };
    // The response says for which partitions its matches are complete (`covered`). This node may gain or lose a
    // partition while it reads the index, so it names only those that it has both before and after the read.
    const before = this.#covered(build);
    order.read(build, span, ask.limit + 1, (found) => {
      if (found === undefined) return done(NOT_BUILT);
      let bytes = 0;
      const positions = found
        .filter(({ length }, at) => at === 0 || (at < ask.limit && (bytes += length) < ANSWER_BYTES_MAX))
        .map((entry) => entry.subarray(head.length));
      const covered = this.#covered(build).map((bits, at) => bits & (before[at] as number));
      this.#audit.offer(ask.bucket, build, positions);
      done({ kind: "candidates-said", covered, positions, more: positions.length < found.length });
    });
  }

  #covered(build: Build): Uint8Array {
    const { environment, placements, order } = this.#options;
    const { partitions } = environment.identity;
    const doubted = new Set(order.doubts(build, build.counted).map((hash) => partitionOf(hash, partitions)));
    const covered = new Uint8Array(Math.ceil(partitions / 8));
    for (const partition of placements.owned) {
      if (doubted.has(partition) || placements.isSyncing(partition)) continue;
      if (placements.of(partition).reads.includes(environment.self))
        covered[partition >>> 3] = (covered[partition >>> 3] as number) | (1 << (partition & 7));
    }
    return covered;
  }
}

export function covers({ covered }: CandidatesSaid, partition: number): number {
  return ((covered[partition >>> 3] ?? 0) >>> (partition & 7)) & 1;
}
