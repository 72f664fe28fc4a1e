/**
 * Evens out the load: moves replicas until every member holds close to its ideal number, with as few moves as possible
 * (Dynamo §6.2, strategy 3).
 */
import { PathSearch, highest } from "./path.js";
import type { Worktable } from "./table.js";
import { fairLeast, fairMost } from "./targets.js";

/**
 * Moves replicas in the table of owners until every member has its ideal number of them, rounded down or up, with few
 * data transfers.
 *
 * `hasChanged` says that this table has already given some replicas to new owners. Those replicas must be copied
 * anyway, so giving one of them to yet another member costs no further transfer. Only `moveAlongPaths` takes that into
 * account. It searches for chains of moves, in which a gives a replica to b, and b gives another to c. If nothing has
 * changed yet, every move costs one transfer, so the faster greedy method (`moveDirectly`) runs first.
 */
export function balanceLoads(table: Worktable, hasChanged: boolean): void {
  const balance = new Balance(table);
  if (!hasChanged) balance.moveDirectly();
  balance.moveAlongPaths();
}

class Balance {
  readonly #count: number;
  readonly #least: readonly number[];
  readonly #most: readonly number[];

  constructor(readonly table: Worktable) {
    this.#count = table.members.length;
    this.#least = table.targets.ideal.map(fairLeast);
    this.#most = table.targets.ideal.map(fairMost);
  }

  #excess(member: number): number {
    return (this.table.load[member] as number) - (this.table.targets.ideal[member] as number);
  }

  readonly #mayGive = (member: number): boolean =>
    (this.table.load[member] as number) > (this.#least[member] as number);
  readonly #mayTake = (member: number): boolean => (this.table.load[member] as number) < (this.#most[member] as number);
  readonly #mustGive = (member: number): boolean =>
    (this.table.load[member] as number) > (this.#most[member] as number);
  readonly #mustTake = (member: number): boolean =>
    (this.table.load[member] as number) < (this.#least[member] as number);

  /**
   * Evens out the members' numbers of replicas by handing replicas straight from overloaded to underloaded members. A
   * member cannot take a replica if it owns that partition already, or if that would upset the spread over zones. So
   * some imbalance may remain, which `moveAlongPaths` removes by way of further members.
   */
  moveDirectly(): void {
    for (let taker = 0; taker < this.#count; taker++) {
      const progress = new Int32Array(this.#count);
      while (this.#mustTake(taker) && this.#takeOne(taker, progress));
    }
    for (let giver = 0; giver < this.#count; giver++) {
      const progress = new Int32Array(this.#count);
      while (this.#mustGive(giver) && this.#giveOne(giver, progress));
    }
  }

  /**
   * Moves one replica to the member `taker`, from the most overloaded member that has a replica which `taker` may hold.
   * Returns false if no member has one.
   *
   * `progress` records, for each giving member, how many of its partitions earlier calls have examined, or -1 for all.
   * These partitions are skipped, because one that could not move to `taker` then cannot move later either.
   */
  #takeOne(taker: number, progress: Int32Array): boolean {
    const isOpen = (m: number): boolean => m !== taker && this.#mayGive(m) && (progress[m] as number) >= 0;
    for (;;) {
      const giver = highest(this.#count, (m) => (isOpen(m) ? this.#excess(m) : -Infinity));
      if (giver === undefined) return false;
      progress[giver] = this.#moveOne(giver, taker, progress[giver] as number);
      if ((progress[giver] as number) > 0) return true;
    }
  }

  /**
   * Moves one replica from `giver` to the most underloaded member that may take it. Returns false if none may.
   *
   * `progress` records, for each taking member, how many of the giver's partitions earlier calls have examined, or -1
   * for all.
   */
  #giveOne(giver: number, progress: Int32Array): boolean {
    const isOpen = (m: number): boolean => m !== giver && this.#mayTake(m) && (progress[m] as number) >= 0;
    for (;;) {
      const taker = highest(this.#count, (m) => (isOpen(m) ? -this.#excess(m) : -Infinity));
      if (taker === undefined) return false;
      progress[taker] = this.#moveOne(giver, taker, progress[taker] as number);
      if ((progress[taker] as number) > 0) return true;
    }
  }

  /**
   * Moves one replica from the member `giver` to the member `taker`. It picks the first of the giver's partitions that
   * the taker does not own yet, and whose replicas stay evenly spread over zones. The search starts at index `from` of
   * the giver's partitions. Returns the index at which to continue, or -1 if no partition can move.
   */
  #moveOne(giver: number, taker: number, from: number): number {
    const { partitionsOf, targets } = this.table;
    const held = partitionsOf[giver] as readonly number[];
    for (let i = from; i < held.length; i++) {
      const partition = held[i] as number;
      const slot = this.table.slotOf(partition, giver);
      if (slot < 0 || this.table.slotOf(partition, taker) >= 0) continue;
      if (!this.table.mayReplace(partition, targets.zoneOf[giver] as number, targets.zoneOf[taker] as number)) continue;
      this.table.assign(slot, taker);
      return i + 1;
    }
    return -1;
  }

  /**
   * Moves replicas along chains of members (a gives one to b, b gives one to c), choosing the chain that needs the
   * fewest data transfers. Chains from an overloaded to an underloaded member go first, because they fix both ends.
   */
  moveAlongPaths(): void {
    while (this.#shift(this.#mustGive, this.#mustTake));
    while (this.#shift(this.#mustGive, this.#mayTake));
    while (this.#shift(this.#mayGive, this.#mustTake));
  }

  /**
   * Leaves a member that `isSource` selects with one replica fewer, and a member that `isSink` selects with one more.
   * This may take a chain of moves (a gives a replica to b, and b gives another to c), and the chain with the fewest
   * data transfers is chosen. Returns false if there are no such members, or no chain between them.
   */
  #shift(isSource: (m: number) => boolean, isSink: (m: number) => boolean): boolean {
    const members = Array.from(this.#least.keys());
    if (!members.some(isSink)) return false;
    const sources = members.filter(isSource);
    if (sources.length === 0) return false;
    sources.sort((a, b) => this.#excess(b) - this.#excess(a) || a - b);
    const search = new PathSearch(this.#count, 0);
    const path = search.find(sources, isSink, (giver) => this.#offerSteps(giver, search));
    for (const { giver, taker, partition } of path ?? []) this.table.assign(this.table.slotOf(partition, giver), taker);
    return path !== undefined;
  }

  /**
   * Reports to `search`, which looks for the cheapest chain of replica moves, every possible move of a replica from the
   * member `giver` to another member. A move costs 1 if it adds a data transfer. It costs 0 if `giver` has only got the
   * replica in this computation, so that it must be copied anyway, or if the receiver owned the partition before, and
   * so has its data.
   */
  #offerSteps(giver: number, search: PathSearch): void {
    const { table } = this;
    const { zoneOf, zones } = table.targets;
    const giverZone = zoneOf[giver] as number;
    for (const partition of table.partitionsOf[giver] as readonly number[]) {
      if (search.isDone) return;
      const untouched = table.touched[partition] === 0;
      // This loop lists the replicas that the member `giver` could hand to others, for a search for the chain of such
      // moves with the fewest data transfers. Skip a partition that `giver` no longer holds.
      //
      // Also skip a partition whose owners are unchanged, if the search has already found some chain to every member.
      // Only its present owners have that partition's data, so moving its replica always costs a transfer. The search
      // extends the cheapest chains first, so no chain that it has found costs more than the one to `giver` plus one
      // transfer. The move therefore cannot improve on any of them.
      if ((untouched && search.unreached === 0) || table.slotOf(partition, giver) < 0) continue;
      const counts = table.countZones(partition);
      const giverIsNew = !untouched && !table.ownedBefore(partition, giver);
      const mayLeave = (counts[giverZone] as number) > (zones[giverZone]?.least as number);
      for (let taker = 0; taker < this.#count; taker++) {
        if (!search.wants(taker, 0) || table.slotOf(partition, taker) >= 0) continue;
        const zone = zoneOf[taker] as number;
        const fits = zone === giverZone || (mayLeave && (counts[zone] as number) < (zones[zone]?.most as number));
        const isFree = giverIsNew || (!untouched && table.ownedBefore(partition, taker));
        if (fits) search.offer({ giver, taker, partition }, isFree ? 0 : 1);
      }
    }
  }
}
