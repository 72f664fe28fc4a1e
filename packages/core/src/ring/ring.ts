/**
 * The ring: key → partition → preference list, a pure function of the membership log (Dynamo §4.2, §4.3, and strategy 3
 * of §6.2).
 */
import { assert } from "../base/assert.js";
import { fallbacksOf } from "./fallbacks.js";
import type { Member } from "./members.js";
import { Members } from "./members.js";
import type { MembershipEvent } from "./membership-log.js";
import { canonicalText, compareEvents, orderEvents } from "./membership-log.js";
import { rebalance } from "./rebalance.js";
import type { Table } from "./table.js";
import { EMPTY_TABLE, hashText } from "./table.js";

/** The settings of the ring that are fixed when a cluster is bootstrapped. */
export interface RingConfig {
  /** The number of partitions (Q in the paper): a power of two from 64 to 65,536. */
  readonly partitions: number;
  /** The replication factor N: how many members own each partition, if the cluster has that many. */
  readonly replicas: number;
}

export const PARTITIONS_MIN = 64;
export const PARTITIONS_MAX = 65_536;
export const PARTITIONS_DEFAULT = 256;
export const REPLICAS_DEFAULT = 3;

/** How many partitions' fallback lists a ring caches. */
const FALLBACKS_KEPT_MAX = 1024;

/** The result of replaying membership events: the members, and the table of each partition's owners. */
interface Fold {
  readonly members: Members;
  readonly table: Table;
  /**
   * The members, and the table of each partition's owners, from before the last membership event that moved partitions,
   * if that event was a member's `leaving`. Cancelling the leave restores this table, so that the partitions return to
   * their former owners.
   */
  readonly beforeLeave?: Pick<Fold, "members" | "table"> | undefined;
}

/** The target ring of one membership log: which members should own each partition. Immutable; equal logs give equal rings. */
export class Ring {
  /**
   * Identifies the membership log together with the numbers of partitions and replicas, so rings with equal versions
   * are equal. The text has no spaces, so that people can compare it in messages.
   */
  readonly version: string;
  /** All members, including those that are leaving, sorted by name. */
  readonly members: readonly Member[];
  readonly #owners: (readonly string[] | undefined)[];
  readonly #fallbacks = new Map<number, readonly string[]>();

  /** Do not call this directly. {@link foldRing} computes a ring from the membership log. */
  constructor(
    readonly config: RingConfig,
    /** The events of the membership log, in the order in which they were replayed. */
    readonly events: readonly MembershipEvent[],
    /** The members and the table of owners that result from replaying all events. */
    readonly state: Fold,
  ) {
    this.version = versionOf(config, events);
    this.members = state.members.list;
    this.#owners = Array.from({ length: config.partitions }, () => undefined);
  }

  get partitions(): number {
    return this.config.partitions;
  }

  get replicas(): number {
    return this.config.replicas;
  }

  /** The owners of a partition in order: min(N, members that are not leaving) distinct names. Empty while there is no member. */
  owners(partition: number): readonly string[] {
    const known = this.#owners[partition];
    if (known !== undefined) return known;
    assert(partition >= 0 && partition < this.partitions, "a partition of this ring");
    const { members, width, owners: numbers } = this.state.table;
    const ownNumbers = numbers.subarray(partition * width, (partition + 1) * width);
    const owners = Array.from(ownNumbers, (number) => members[number]?.name as string);
    this.#owners[partition] = owners;
    return owners;
  }

  /** All members that do not own the partition, in the order in which they serve as its fallbacks. */
  fallbacks(partition: number): readonly string[] {
    const known = this.#fallbacks.get(partition);
    if (known !== undefined) return known;
    const fallbacks = fallbacksOf(partition, this.owners(partition), this.members);
    if (this.#fallbacks.size >= FALLBACKS_KEPT_MAX) this.#fallbacks.clear();
    this.#fallbacks.set(partition, fallbacks);
    return fallbacks;
  }

  /** The N members that store the partition's keys: the paper's preference list without its fallbacks. */
  preferenceList(partition: number): readonly string[] {
    return this.owners(partition);
  }

  /** The member's share of all replicas, from 0 to 1; 0 for a name that holds none. */
  ownership(name: string): number {
    const { members, owners } = this.state.table;
    const number = members.findIndex((member) => member.name === name);
    if (number < 0) return 0;
    return owners.reduce((held, owner) => held + Number(owner === number), 0) / owners.length;
  }
}

/**
 * Whether the number of partitions is a power of two within its limits, and the number of replicas a whole number from
 * 1.
 */
export function isRingConfig({ partitions, replicas }: RingConfig): boolean {
  const isPowerOfTwo = Number.isInteger(Math.log2(partitions));
  const isWithin = partitions >= PARTITIONS_MIN && partitions <= PARTITIONS_MAX;
  return isPowerOfTwo && isWithin && Number.isInteger(replicas) && replicas >= 1;
}

/**
 * Computes the ring by replaying a membership log. The order and repetition of the events do not matter.
 *
 * `previous`, an earlier ring of the same cluster, only saves work: if its events are a prefix of this log, only the
 * remaining events are replayed.
 */
export function foldRing(events: Iterable<MembershipEvent>, config: RingConfig, previous?: Ring): Ring {
  const { partitions, replicas } = config;
  assert(isRingConfig(config), "a ring has a valid number of partitions and replicas");
  const ordered = orderEvents(events);
  const start = previous !== undefined && continues(previous, ordered, config) ? previous : undefined;
  const fold = ordered
    .slice(start?.events.length ?? 0)
    .reduce(
      (before, event) => folded(before, event, config),
      start?.state ?? { members: new Members(), table: EMPTY_TABLE },
    );
  return new Ring({ partitions, replicas }, ordered, fold);
}

function folded(before: Fold, event: MembershipEvent, { partitions, replicas }: RingConfig): Fold {
  const members = before.members.after(event);
  if (!changesPlacement(before.members, members)) return { ...before, members };
  const { beforeLeave } = before;
  if (event.kind === "staying" && beforeLeave !== undefined && !changesPlacement(beforeLeave.members, members))
    return { members, table: beforeLeave.table };
  const table = rebalance(before.table, members.placed, partitions, replicas);
  if (event.kind !== "leaving") return { members, table };
  return { members, table, beforeLeave: { members: before.members, table: before.table } };
}

function continues(previous: Ring, ordered: readonly MembershipEvent[], config: RingConfig): boolean {
  if (previous.partitions !== config.partitions || previous.replicas !== config.replicas) return false;
  if (previous.events.length > ordered.length) return false;
  return previous.events.every((event, i) => compareEvents(event, ordered[i] as MembershipEvent) === 0);
}

/** Whether an event changed which members hold data, or their zones or weights. */
function changesPlacement(before: Members, after: Members): boolean {
  if (before === after) return false;
  const text = (members: Members): string =>
    JSON.stringify(members.placed.map(({ name, zone, weight }) => [name, zone, weight]));
  return text(before) !== text(after);
}

/**
 * The text that identifies a ring: the number of membership events, the last one's timestamp, and a hash of all events
 * and the ring's settings.
 */
function versionOf(config: RingConfig, events: readonly MembershipEvent[]): string {
  let low = config.partitions;
  let high = config.replicas;
  for (const event of events) {
    const text = canonicalText(event);
    low = hashText(text, low);
    high = hashText(text, high ^ 0x9e3779b9);
  }
  const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, "0");
  return `${hex(events.length, 1)}-${hex(events.at(-1)?.stamp ?? 0, 1)}-${hex(high, 8)}${hex(low, 8)}`;
}
