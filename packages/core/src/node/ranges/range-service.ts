/**
 * Serves another node's request for part of a range query, scan or list. For each partition, this owner responds with
 * the items that it has in the span, or says that it may lack some (I414).
 */
import { BucketNames, isRegister, sortStartOf } from "../../base/key-id.js";
import { groupOfHash, groupsOf, partOfHash } from "../../ordering/item-positions.js";
import { EMPTY_PAGE, type PackedPage } from "../../ordering/owner-page.js";
import type { AskPage, PartSaid, RangeSaid } from "../../wire/messages.js";
import type { VotingRights } from "../consensus/api.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Fence } from "../membership/placement/fence.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import { PageWriter, type PageWriterParts } from "./page-writer.js";

export interface RangeServiceParts extends PageWriterParts {
  readonly fence: Fence;
  readonly votingRights: VotingRights;
  readonly buckets: Pick<Buckets, "isStray" | "isDropped">;
  readonly stats: Pick<PartitionStats, "mayHave">;
}

type Part = AskPage["parts"][number];

const NO_ITEMS = saidOf(EMPTY_PAGE);
const UNKNOWN: PartSaid = { status: "unknown" };
const SORTING: PartSaid = { status: "sorting" };

export class RangeService {
  readonly #names: BucketNames;

  constructor(readonly parts: RangeServiceParts) {
    this.#names = new BucketNames(parts.environment.primitives);
  }

  handle(ask: AskPage, answer: (said: RangeSaid) => void): void {
    const { order, expired } = this.parts;
    const say = (parts: readonly PartSaid[]): void => answer({ kind: "range-said", parts });
    const read = (): void => expired.check((isListed) => this.#read(ask, isListed && order.base.isBuilt, say));
    if (!isInOrder(ask)) say(ask.parts.map(() => UNKNOWN));
    // A request for specific items does not need the sorted index.
    else if (ask.kind === "items") this.#read(ask, true, say);
    else read();
  }

  #read(ask: AskPage, hasOrder: boolean, say: (parts: readonly PartSaid[]) => void): void {
    const counted = this.#names.countedAs(ask.prefix);
    const bucket = new Set([counted]);
    const doubted = this.#doubted(ask, counted);
    const known = ask.parts.map((part) => {
      const refusal = this.#refusal(ask, part) ?? (doubted.has(part.partition) ? UNKNOWN : undefined);
      return refusal ?? (this.parts.stats.mayHave(part.partition, bucket) ? undefined : NO_ITEMS);
    });
    const served = ask.parts.filter((_, at) => known[at] === undefined);
    const end = (pages: readonly PackedPage[] | undefined): void => {
      if (pages === undefined) return say(known.map((each) => each ?? SORTING));
      const said: PartSaid[] = [];
      let next = 0;
      for (const part of ask.parts) {
        const page = known[said.length] ?? pages[next++];
        if (page === undefined) break;
        // Check again whether this node may serve the partition. During the read, it may have moved to another owner,
        // and its records here may have been deleted.
        said.push("status" in page ? page : (this.#refusal(ask, part) ?? saidOf(page)));
      }
      say(said);
    };
    if (hasOrder && served.length > 0) new PageWriter(this.parts, ask, served).write(end);
    else end(undefined);
  }

  /**
   * The partitions in which this node might miss items of the requested range. A record that was damaged when the
   * sorted index was built has no entries in it, so these are the partitions in which the range may contain such a
   * record.
   */
  #doubted(ask: AskPage, counted: string): Set<number> {
    const { environment, order } = this.parts;
    const { first, last } = groupsOf(ask);
    const hashes = order.doubts(order.base, counted);
    const inSpan = hashes.filter((hash) => groupOfHash(hash) >= first && groupOfHash(hash) <= last);
    return new Set(inSpan.map((hash) => partOfHash(hash, environment.identity.partitions)));
  }

  #refusal({ prefix }: AskPage, part: Part): PartSaid | undefined {
    const { placements, fence, votingRights, buckets } = this.parts;
    const { partition } = part;
    if (!fence.serves(partition, part)) return { status: "fenced", records: fence.refusal(partition).records };
    const isWhole = isRegister(prefix) ? votingRights.mayPromise(partition) : !placements.isSyncing(partition);
    const isOutdated = buckets.isStray(prefix) || buckets.isDropped(prefix);
    return isWhole && placements.isOwner(partition) && !isOutdated ? undefined : UNKNOWN;
  }
}

/**
 * Whether an owner can serve this request with a single pass over its sorted index. A scan may ask for several
 * partitions at once, and must list them in ascending order. Reading backward is allowed only for the items of a single
 * key.
 */
function isInOrder({ kind, reverse, prefix, parts }: AskPage): boolean {
  if (reverse) return kind === "range" && sortStartOf(prefix) > 0 && parts.length === 1;
  return parts.every(({ partition }, at) => at === 0 || partition > (parts[at - 1] as Part).partition);
}

function saidOf({ entries, states, cut }: PackedPage): PartSaid {
  return { status: "ok", entries, states, cut };
}
