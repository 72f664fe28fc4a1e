/** Reads a span of items, partition after partition, each from a quorum of its owners (I410). */
import { equalBytes } from "../../base/bytes.js";
import { isRegister } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { repeat } from "../../base/repeat.js";
import { groupsOf, idAt, keyAt, partitionOfGroup, spanOfPart, isUnder } from "../../ordering/item-positions.js";
import { mergePages, type PageEntry } from "../../ordering/owner-page.js";
import type { Got } from "../../wire/messages.js";
import type { Membership } from "../membership/membership.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";
import { ONE_VALUE } from "../replica/states.js";
import type { Coordinator } from "../requests/coordinator.js";
import { Item } from "./item.js";
import { PageCalls, type Asking, type PageCallsParts } from "./page-calls.js";
import type { PageRead, Source } from "./page-read.js";

export interface WalkParts extends PageCallsParts {
  readonly membership: Pick<Membership, "seemsAlive" | "clockDoubt">;
  readonly deleted: Pick<DeletedBuckets, "remainsOf">;
  readonly coordinator: Pick<Coordinator, "gotOf">;
}

/**
 * A scan asks the owners for several partitions at once. It starts with a few (`first`), whose results show how many
 * partitions it takes to fill a page, and never asks for more than `max`.
 */
const PARTITIONS_AT_ONCE = { first: 4, max: 1_024 };
const SPARE_MAX = 1_024;

export class Walk implements Source<PageEntry> {
  protected partitionsMax = PARTITIONS_AT_ONCE.max;
  #partitionsDone = 0;
  /**
   * How many owners have listed the items of the partition that this query is processing now. An item on which they all
   * agree is reported as read from that many replicas.
   */
  #agreeing = 0;

  constructor(
    readonly parts: WalkParts,
    readonly read: PageRead,
  ) {}

  run(): void {
    const { parts, read } = this;
    const next = (): void => {
      if (read.answerIfDone()) return;
      // Start the next round from a timer. A round that asks only this node completes synchronously, and must not keep
      // other requests from running.
      this.#round(() => void (read.answerIfDone() || parts.environment.clock.after(0, next)));
    };
    next();
  }

  #round(done: () => void): void {
    const { parts, read } = this;
    const { identity } = parts.environment;
    const { span, order } = read;
    const { prefix } = order;
    const { reverse } = span;
    const asking = this.asking();
    const partitions = this.#nextPartitions();
    const calls = new PageCalls(parts, read, asking, partitions);
    const end = (): void => {
      calls.end();
      done();
    };
    let index = 0;
    calls.start();
    repeat((again) =>
      calls.take(index, (outcome) => {
        if (!outcome.ok) read.fail(outcome);
        if (!outcome.ok || outcome.value === "moved") return end();
        const pages = outcome.value;
        const { candidates, cut } = mergePages(span, pages, isRegister(prefix));
        const whole = spanOfPart(partitions[index] as number, identity.partitions);
        this.#agreeing = pages.length;
        const membersThatNamed = (position: Uint8Array): string[] =>
          pages
            .filter(({ entries }) => entries.some((entry) => equalBytes(entry.position, position)))
            .map(({ member }) => member);
        read.take(
          { candidates, cut: cut ?? (reverse ? whole.from : whole.to), membersThatNamed },
          this,
          (areAllTaken) => {
            if (!areAllTaken || cut !== undefined) return end();
            this.#partitionsDone++;
            if (++index < partitions.length) again();
            else end();
          },
        );
      }),
    );
  }

  /**
   * Builds the next request to the owners: for the part of the range that is still to be read, and for as many items as
   * the page still needs. It is called again for each round of requests.
   */
  protected asking(): Asking {
    const { span, order, wanted, wantedBytes, misses } = this.read;
    const { from, to, reverse } = span;
    const limit = Math.min(limits.listLimitMax, wanted + Math.min(SPARE_MAX, misses));
    return { ask: { kind: "range", from, to, reverse, limit, prefix: order.prefix, bytesMax: wantedBytes } };
  }

  /**
   * The partitions to ask for in the next round: as many as will probably fill the page. Asking for more costs little,
   * because each member reads at most one page of items, however many partitions it is asked for.
   */
  #nextPartitions(): number[] {
    const { read } = this;
    const { partitions } = this.parts.environment.identity;
    const groups = groupsOf(read.span);
    const first = partitionOfGroup(groups.first, partitions);
    const last = partitionOfGroup(groups.last, partitions);
    const needed = Math.ceil((2 * read.wanted * this.#partitionsDone) / Math.max(0.125, read.count));
    const length = Math.min(last - first + 1, this.partitionsMax, Math.max(PARTITIONS_AT_ONCE.first, needed));
    return Array.from({ length }, (_, at) => first + at);
  }

  idOf({ position }: PageEntry): Uint8Array {
    return idAt(position);
  }

  known(entry: PageEntry): Item | null | undefined {
    return agreedItem(this.parts, this.read, entry, this.#agreeing);
  }

  confirms(): boolean {
    return true;
  }
}

/**
 * Builds a result of a range query or scan from what the owners have listed for one key, without reading that key. The
 * `PageEntry` comes from merging the owners' responses, and has a state only if they agree on it. `agreeing` is the
 * number of those owners. Returns null if the key has no visible value, and undefined if only an individual read of the
 * key can tell.
 */
export function agreedItem(
  parts: WalkParts,
  read: PageRead,
  { position, state, digest }: PageEntry,
  agreeing: number,
): Item | null | undefined {
  const { environment, states, deleted, membership, coordinator } = parts;
  const { primitives, identity, clock } = environment;
  const id = idAt(position);
  if (state === undefined) return isUnder(id, read.order.prefix) ? undefined : null;
  if (deleted.remainsOf(id, state) !== state) return undefined;
  const got = (): Got =>
    coordinator.gotOf(keyAt(primitives, identity.partitions, position), { body: state, digest }, agreeing);
  if (states.outline(state) === ONE_VALUE) return new Item(states, id, state, got);
  // Normally this node's clock decides whether the item's values have expired. While the members' clocks disagree,
  // return undefined instead, so that the key is read like a GET, which takes the disagreement into account. Do that
  // also for a register whose value has expired, because the read deletes that value through consensus.
  if (membership.clockDoubt !== undefined) return undefined;
  if (states.liveCount(state, clock.wallMs()) === 0) return isRegister(id) ? undefined : null;
  return Item.of(states, id, got());
}
