/** Makes each member the first owner of its fair share of partitions, because coordinators prefer the first owner (Dynamo §5). */
import { PathSearch } from "./path.js";
import type { Worktable } from "./table.js";
import { fairLeast, fairMost } from "./targets.js";

/**
 * Reorders the owners within each partition's preference list, which moves no data, until each member comes first in
 * its fair share of the lists. That share is the member's ideal number of replicas divided by `width` (the replicas per
 * partition), rounded down or up.
 *
 * This always succeeds. If fractions were allowed, making each owner first in 1/`width` of each of its partitions would
 * give every member exactly its share. By the integrality theorem for network flows, a solution in whole numbers then
 * exists too, and augmenting paths find it.
 */
export function balanceFirstOwners(table: Worktable): void {
  const firsts = new FirstOwners(table);
  while (firsts.relieve());
  while (firsts.provide());
}

class FirstOwners {
  readonly #count: number;
  /** By member, the partitions where it is the first owner. May contain partitions where it no longer is. */
  readonly #leads: number[][];
  readonly #leadCount: Int32Array;
  readonly #least: readonly number[];
  readonly #most: readonly number[];

  constructor(readonly table: Worktable) {
    const { ideal } = table.targets;
    this.#count = table.members.length;
    this.#leadCount = new Int32Array(this.#count);
    this.#leads = table.members.map(() => []);
    this.#least = ideal.map((replicas) => fairLeast(replicas / table.width));
    this.#most = ideal.map((replicas) => fairMost(replicas / table.width));
    for (let partition = 0; partition < table.partitions; partition++)
      this.#note(partition, this.#firstOf(partition), 1);
  }

  #firstOf(partition: number): number {
    return this.table.owners[partition * this.table.width] as number;
  }

  #note(partition: number, member: number, change: 1 | -1): void {
    this.#leadCount[member] = (this.#leadCount[member] as number) + change;
    if (change === 1) this.#leads[member]?.push(partition);
  }

  readonly #isBelow = (limits: readonly number[]) => (m: number) =>
    (this.#leadCount[m] as number) < (limits[m] as number);
  readonly #isAbove = (limits: readonly number[]) => (m: number) =>
    (this.#leadCount[m] as number) > (limits[m] as number);

  /**
   * Takes a member that comes first in too many preference lists, and makes it first in one fewer. It swaps places with
   * another owner, which may in turn pass on the first place of another partition. Returns false if no member is first
   * too often, or no such chain of swaps ends at a member that may be first once more.
   */
  relieve(): boolean {
    return this.#shift(this.#isAbove(this.#most), this.#isBelow(this.#most));
  }

  /**
   * Finds a member that comes first in too few preference lists, and makes it first in one more, by swapping it with
   * that list's first owner. If that owner would then be first too rarely, it takes the first place of another list in
   * turn, and so on, until the chain reaches a member that is first more often than its minimum. Returns false if no
   * member is first too rarely, or if there is no such chain.
   */
  provide(): boolean {
    return this.#shift(this.#isAbove(this.#least), this.#isBelow(this.#least));
  }

  #shift(isSource: (m: number) => boolean, isSink: (m: number) => boolean): boolean {
    const members = Array.from(this.#least.keys());
    if (!members.some(isSink)) return false;
    const search = new PathSearch(this.#count, 1);
    const path = search.find(members.filter(isSource), isSink, (giver) => this.#offerSteps(giver, search));
    for (const { partition, giver, taker } of path ?? []) {
      const { owners, width } = this.table;
      owners[this.table.slotOf(partition, taker)] = giver;
      owners[partition * width] = taker;
      this.#note(partition, giver, -1);
      this.#note(partition, taker, 1);
    }
    return path !== undefined;
  }

  #offerSteps(giver: number, search: PathSearch): void {
    const { owners, width } = this.table;
    for (const partition of this.#leads[giver] as readonly number[]) {
      if (search.isDone || search.unreached === 0) return;
      if (this.#firstOf(partition) !== giver) continue;
      for (let slot = partition * width + 1; slot < (partition + 1) * width; slot++) {
        search.offer({ giver, taker: owners[slot] as number, partition }, 1);
      }
    }
  }
}
