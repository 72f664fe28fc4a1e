/** The owners of all partitions as one array of small numbers, and a working copy of it in which replicas are moved. */
import { assert } from "../base/assert.js";
import type { PlacedMember, Targets } from "./targets.js";

/**
 * A table of owners is an array with one *slot* for each replica of each partition, which names the member that holds
 * the replica. This value marks a slot without a member. Such slots occur while a table is being computed, but never in
 * a finished one.
 */
export const VACANT = 0xffff;

/** The owners of every partition. Slot `partition * width + i` holds the i-th owner, as an index into `members`. */
export interface Table {
  readonly members: readonly PlacedMember[];
  readonly width: number;
  readonly owners: Uint16Array;
}

export const EMPTY_TABLE: Table = { members: [], width: 0, owners: new Uint16Array(0) };

/**
 * A mutable table of owners, in which the next ring is computed. It starts with those owners of the previous table that
 * are still members. It also remembers the previous owners, because a replica needs a data transfer only if its member
 * did not own the partition before.
 */
export class Worktable {
  readonly width: number;
  readonly owners: Uint16Array;
  /** By partition: 1 if its owners were changed. */
  readonly touched: Uint8Array;
  /** By member: how many replicas it holds. */
  readonly load: Int32Array;
  /**
   * For each member, the partitions that it owns. Nothing is ever removed from these lists, so one may include
   * partitions that the computation of this ring has since moved to another member. Balancing moves the first suitable
   * partition of a list, so the order decides the resulting ring. That order is deterministic, so all nodes compute the
   * same ring.
   */
  readonly partitionsOf: readonly number[][];
  readonly #before: Uint16Array;
  readonly #beforeWidth: number;
  /** Reused by `countZones`. */
  readonly #zoneCount: Int32Array;

  constructor(
    readonly members: readonly PlacedMember[],
    readonly partitions: number,
    readonly targets: Targets,
    before: Table,
  ) {
    assert(members.length < VACANT, "members fit 16 bits");
    this.width = targets.width;
    this.owners = new Uint16Array(partitions * this.width).fill(VACANT);
    this.touched = new Uint8Array(partitions);
    this.load = new Int32Array(members.length);
    this.partitionsOf = members.map(() => []);
    this.#zoneCount = new Int32Array(targets.zones.length);
    this.#beforeWidth = before.width;
    this.#before = renumber(before, members);
    for (const partition of scatteredPartitions(partitions, members)) this.#copyOwners(partition);
  }

  /**
   * Copies the partition's previous owners that are still members into this table, each at its previous place in the
   * preference list. If partitions have fewer owners from now on, the remaining owners move up into the places of
   * departed ones.
   */
  #copyOwners(partition: number): void {
    const from = partition * this.#beforeWidth;
    const closing = this.#beforeWidth > this.width;
    let slot = partition * this.width;
    for (let i = 0; i < this.#beforeWidth; i++) {
      const member = this.#before[from + i] as number;
      if (member !== VACANT) this.assign(slot, member);
      if (member !== VACANT || !closing) slot++;
    }
    this.touched[partition] = 0;
  }

  /**
   * Makes `member` the owner in one *slot*, a place in a partition's preference list, instead of the present owner.
   * `slot` is the partition's number times `width`, plus the place. The member must not own that partition yet.
   */
  assign(slot: number, member: number): void {
    const partition = Math.floor(slot / this.width);
    const previous = this.owners[slot] as number;
    if (previous !== VACANT) this.load[previous] = (this.load[previous] as number) - 1;
    this.owners[slot] = member;
    this.load[member] = (this.load[member] as number) + 1;
    this.touched[partition] = 1;
    this.partitionsOf[member]?.push(partition);
  }

  /**
   * The index in `owners`, the flat array of all partitions' owners, at which `member` is listed for `partition`. It is
   * -1 if the member does not own that partition.
   */
  slotOf(partition: number, member: number): number {
    const start = partition * this.width;
    for (let slot = start; slot < start + this.width; slot++) if (this.owners[slot] === member) return slot;
    return -1;
  }

  ownedBefore(partition: number, member: number): boolean {
    const start = partition * this.#beforeWidth;
    for (let slot = start; slot < start + this.#beforeWidth; slot++) if (this.#before[slot] === member) return true;
    return false;
  }

  /** The number of the partition's owners in each zone. The array is reused by the next call. */
  countZones(partition: number): Int32Array {
    this.#zoneCount.fill(0);
    const start = partition * this.width;
    for (let slot = start; slot < start + this.width; slot++) {
      const member = this.owners[slot] as number;
      if (member === VACANT) continue;
      const zone = this.targets.zoneOf[member] as number;
      this.#zoneCount[zone] = (this.#zoneCount[zone] as number) + 1;
    }
    return this.#zoneCount;
  }

  /**
   * Whether each zone still has an allowed number of the partition's replicas if an owner in `leavingZone` is replaced
   * by a member in `enteringZone`.
   */
  mayReplace(partition: number, leavingZone: number, enteringZone: number): boolean {
    if (leavingZone === enteringZone) return true;
    const bounds = this.targets.zones;
    const most = bounds[enteringZone]?.most as number;
    const least = bounds[leavingZone]?.least as number;
    let entering = 0;
    let leaving = 0;
    const start = partition * this.width;
    for (let slot = start; slot < start + this.width; slot++) {
      const zone = this.targets.zoneOf[this.owners[slot] as number];
      if (zone === enteringZone) entering++;
      else if (zone === leavingZone) leaving++;
    }
    return entering < most && leaving > least;
  }

  finish(): Table {
    return { members: this.members, width: this.width, owners: this.owners };
  }
}

/**
 * `before` is the table of each partition's owners from before a change of the membership, and names them by indexes
 * into its own list of members. This translates them into indexes into the new list `members`. An owner that is no
 * longer a member becomes {@link VACANT}.
 */
function renumber(before: Table, members: readonly PlacedMember[]): Uint16Array {
  const numbers = new Map(members.map((member, number) => [member.name, number]));
  const renumbered = before.members.map((member) => numbers.get(member.name) ?? VACANT);
  return before.owners.map((slot) => renumbered[slot] as number);
}

/**
 * All partitions, in the order in which balancing considers them for a move to another member. The order depends on the
 * membership. With one fixed order the same partitions would move at every change, and the same members would always
 * share partitions.
 *
 * It counts in steps of an odd number (`stride`), modulo the number of partitions. That is a power of two, so each
 * partition comes up exactly once.
 */
function* scatteredPartitions(partitions: number, members: readonly PlacedMember[]): Generator<number> {
  let seed = 0x811c9dc5;
  for (const { name, zone, weight } of members) seed = hashText(`${name}\n${zone}\n${weight}\n`, seed);
  const stride = (seed >>> 8) | 1;
  for (let i = 0, partition = seed; i < partitions; i++, partition += stride)
    yield (partition >>> 0) & (partitions - 1);
}

/**
 * A 32-bit hash: FNV-1a over UTF-16 code units, followed by {@link stir}. It serves only to spread load. Keys are
 * hashed with another function.
 */
export function hashText(text: string, seed: number): number {
  let hash = seed;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return stir(hash);
}

/** The finaliser of MurmurHash3: every bit of `value` reaches every bit of the result. */
export function stir(value: number): number {
  let hash = value;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
