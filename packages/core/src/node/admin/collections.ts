/**
 * Finds the keys of ordered buckets that have the most items on this node, for the operator's report of risks (`GET
 * /v1/risk`, I405).
 *
 * The node does not count the items of each key, only those of each *hash group*: the keys whose hashes share their
 * first 16 bits. So this takes the groups with the most items, and reads the sorted index to find out to which keys
 * those items belong.
 */
import { startsWith } from "../../base/bytes.js";
import { countedAs, idPrefixOf, isOrderedKind, namesOf, sortStartOf } from "../../base/key-id.js";
import { wait, type Task } from "../../base/task.js";
import { ItemSpace } from "../../ordering/item-entries.js";
import { behindKey, groupOfHash, idAt, partOfHash, spanOfPart } from "../../ordering/item-positions.js";
import { cutBehind, restOf, type Span } from "../../ordering/span.js";
import { COLLECTIONS_NAMED, type CollectionSize } from "../../replication/risk.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Placements } from "../membership/placement/placements.js";
import type { OwnOrder } from "../order/own-order.js";
import type { PartitionStats } from "../replica/partition-stats.js";

export interface CollectionsOptions {
  readonly environment: Environment;
  readonly placements: Pick<Placements, "isOwner">;
  readonly buckets: Pick<Buckets, "kinds">;
  readonly stats: Pick<PartitionStats, "fullestBlocks" | "mayHave" | "hidden">;
  readonly order: Pick<OwnOrder, "base" | "read">;
}

const ENTRIES_AT_ONCE = 1_024;
/**
 * The most items of one key that are counted in the sorted index. The size of a larger key is estimated from a counter
 * that the node keeps for all keys with the same first 16 bits of the hash: the keys that have reached this limit share
 * the uncounted rest of that total equally.
 */
const COUNTED_MAX = 4_096;
/**
 * The number of items of each key is cached, for groups of keys whose hashes share their first 16 bits. A group's keys
 * are counted again only when its total number of items has changed by at least this fraction.
 */
const CHANGE_MIN = 1 / 256;

/**
 * The cached sizes of the keys whose hashes share their first 16 bits. `items` is how many items those keys have
 * together, and `collections` says how many each key has.
 */
interface Group {
  readonly items: number;
  readonly collections: readonly CollectionSize[];
}

interface Tally {
  /** The key's ID, without a sort key. */
  readonly id: Uint8Array;
  items: number;
  isCut: boolean;
}

export class Collections {
  readonly #options: CollectionsOptions;
  /**
   * The key sizes that the last call of `largest` found, for each group of keys whose hashes share their first 16 bits,
   * keyed by the group's lowest hash. They are cached because the console asks for the largest keys every few seconds.
   */
  #groups = new Map<bigint, Group>();

  constructor(options: CollectionsOptions) {
    this.#options = options;
  }

  *largest(): Task<CollectionSize[]> {
    const { stats, placements } = this.#options;
    const blocks = stats.fullestBlocks((partition) => placements.isOwner(partition), 2 * COLLECTIONS_NAMED);
    const groups = new Map<bigint, Group>();
    for (const { hash, items } of blocks) {
      const known = this.#groups.get(hash);
      if (known !== undefined && Math.abs(known.items - items) < items * CHANGE_MIN) groups.set(hash, known);
      else {
        const tallies = yield* this.#tally(hash);
        if (tallies !== undefined) groups.set(hash, { items, collections: this.#sizes(tallies, items) });
      }
    }
    this.#groups = groups;
    const all = [...groups.values()].flatMap(({ collections }) => collections);
    const shown = all.filter(({ bucket }) => !stats.hidden.has(bucket));
    return shown.sort((a, b) => b.items - a.items).slice(0, COLLECTIONS_NAMED);
  }

  /**
   * Estimates the number of items of each key, from `tallies`, its entries as counted in the sorted index. `total` is
   * the number of live items that all these keys have together. Keys whose counting was stopped early share the
   * uncounted rest of that total. The index may still list deleted or expired items, so no key is credited with more
   * than `total`.
   */
  #sizes(tallies: readonly Tally[], total: number): CollectionSize[] {
    const uncounted = Math.max(0, total - tallies.reduce((sum, { items }) => sum + items, 0));
    const share = Math.round(uncounted / tallies.filter(({ isCut }) => isCut).length);
    return tallies.map(({ id, items, isCut }) => {
      const { bucket, key } = namesOf(this.#options.environment.primitives, id);
      return { bucket, key, items: Math.min(total, items + (isCut ? share : 0)) };
    });
  }

  /**
   * Counts the items of each key in the hash group that begins at `hash`, by reading the sorted index. Returns
   * undefined while that index is being built.
   */
  *#tally(hash: bigint): Task<Tally[] | undefined> {
    const { environment, buckets, stats, order } = this.#options;
    const partition = partOfHash(hash, environment.identity.partitions);
    const unread: [ItemSpace, Span][] = [...buckets.kinds]
      .filter(([bucket, kind]) => isOrderedKind(kind) && stats.mayHave(partition, new Set([countedAs(bucket, kind)])))
      .map(([bucket, kind]) => idPrefixOf(environment.primitives, bucket, "", kind))
      .map((prefix) => [new ItemSpace(prefix), spanOfPart(groupOfHash(hash))]);
    const tallies: Tally[] = [];
    for (let next; (next = unread.pop());) {
      const [space, span] = next;
      const entries = yield* wait<readonly Uint8Array[] | undefined>((done) =>
        order.read(order.base, space.entriesIn(span), ENTRIES_AT_ONCE, done),
      );
      if (entries === undefined) return undefined;
      const positions = entries.map((entry) => space.positionOf(entry));
      for (const position of positions) count(tallies, idAt(position));
      const last = positions[ENTRIES_AT_ONCE - 1];
      const tally = tallies.at(-1);
      if (last === undefined || tally === undefined) continue;
      tally.isCut = tally.items >= COUNTED_MAX;
      unread.push([space, restOf(span, tally.isCut ? behindKey(last) : cutBehind(span, last))]);
    }
    return tallies;
  }
}

function count(tallies: Tally[], id: Uint8Array): void {
  const last = tallies.at(-1);
  if (last !== undefined && startsWith(id, last.id)) last.items++;
  else tallies.push({ id: id.slice(0, sortStartOf(id)), items: 1, isCut: false });
}
