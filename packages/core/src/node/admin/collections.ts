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
 * To report the keys of ordered buckets that have the most items, their items are counted in the sorted index. Counting
 * stops at this many items of one key.
 *
 * The number for a larger key is estimated. The node keeps one count of items for all keys whose hashes share their
 * first 16 bits. Whatever part of that count was not found in the index is divided equally among the keys that have
 * reached this limit.
 */
const COUNTED_MAX = 4_096;
/**
 * To find the keys of ordered buckets that have the most items, this file counts their items in the sorted index, and
 * caches the result. As a cheap sign of change, it uses a count that the node keeps anyway: that of the items of all
 * keys whose hashes share their first 16 bits. Such a group of keys is counted again only when that count has changed
 * by at least this fraction.
 */
const CHANGE_MIN = 1 / 256;

/**
 * The cached numbers of items for the keys of ordered buckets whose hashes share their first 16 bits. `items` is how
 * many those keys have together, and `collections` says how many each key has.
 */
interface Group {
  readonly items: number;
  readonly collections: readonly CollectionSize[];
}

interface Tally {
  /** The ID, without a sort key, of the key in an ordered bucket whose items are being counted. */
  readonly id: Uint8Array;
  items: number;
  isCut: boolean;
}

export class Collections {
  readonly #options: CollectionsOptions;
  /**
   * How many items each key has, as the last call of `largest` found it. The numbers are stored in groups of keys whose
   * hashes share their first 16 bits, under the group's lowest hash. They are cached because the console asks for the
   * largest keys every few seconds.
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
   * In an ordered bucket, a key holds many items, each under its own sort key. The node keeps no running count for each
   * key, only one for each group of keys whose hashes share their first 16 bits. This estimates how many items each key
   * of one such group has. `total` is the group's running count of live items, and `tallies` has each key's items as
   * just counted in the sorted index.
   *
   * To save time, the count of a very large key stops at `COUNTED_MAX`. Such keys share the uncounted rest of `total`.
   * The index may still list deleted or expired items, so no key is credited with more than `total`.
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
   * Counts the items of each key in an ordered bucket whose hash has the same first 16 bits as `hash`, by reading the
   * sorted index. Returns undefined while that index is being built.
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
