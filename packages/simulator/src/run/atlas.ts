/**
 * Decides which faults are allowed now (named after TigerBeetle's fault atlas). A write on a quorum of disks survives the loss of any one disk, but
 * not of two. So at most one copy of anything may be lost or damaged at a time, and the next only after it is repaired. Then every lost write is a
 * bug.
 */
import { decodeRecord, type KeyId, type Node } from "@kvorum/core";
import type { SimulatedWorld } from "../world/simulated-world.js";

export class Atlas {
  /** Members whose disk was wiped and that have not received all their data again. */
  readonly #wiped = new Set<string>();
  /** Damaged records and their member, by `member bucket/key`. */
  readonly #damaged = new Map<string, { readonly node: string; readonly key: KeyId }>();

  /** The member whose log has a flipped bit. Its node may refuse the folder at any start from now on, and then everything on it is lost. */
  #fragile: string | undefined;
  #losses = 0;
  #isLastTaken = false;
  /** Whether two disks were lost at once. Writes may have had fewer owners since then. */
  #hasShrunk = false;

  constructor(
    readonly world: SimulatedWorld,
    /** The smallest number of disks on which an acknowledged write of this run may be. */
    readonly leastCopies: number,
    /** Whether some of these copies may be on fallbacks. A lost copy on a fallback is not restored. */
    readonly sloppy = false,
  ) {}

  /** While hints are pending, it is not known where the copies are. So the first loss of such a run is also its last. */
  #mayLose(): boolean {
    return !this.sloppy || (!this.#isLastTaken && (this.#losses === 0 || !this.#isOwing()));
  }

  #isOwing(): boolean {
    return this.world.standing.some((name) => this.world.node(name)?.owesCopies ?? true);
  }

  #lost(): void {
    this.#losses++;
    if (this.#isOwing()) this.#isLastTaken = true;
  }

  /** Whether this member may lose its disk: all other copies of its data must be intact. */
  mayWipe(name: string): boolean {
    this.#forgetMended();
    const othersDamaged = this.#damaged.values().some(({ node }) => node !== name);
    return this.#maySpare(name) && this.#wiped.size === 0 && !othersDamaged && this.#mayLose();
  }

  /** Whether two members may lose their disks at once: every acknowledged write must be on three owners. */
  mayWipeTwo(): boolean {
    this.#forgetMended();
    const { standing, shape } = this.world;
    const hasAllOwners = standing.length >= shape.replicas && !standing.some((name) => this.world.isLeaving(name));
    const isIntact = this.#wiped.size === 0 && this.#damaged.size === 0 && this.#fragile === undefined;
    return this.leastCopies >= 3 && !this.sloppy && hasAllOwners && isIntact && !this.#hasShrunk;
  }

  #maySpare(name: string): boolean {
    return this.leastCopies >= 2 && (this.#fragile ?? name) === name && !this.#isOnlyOwner(name);
  }

  /** Whether a partition has no owner but this one, because the others have left. */
  #isOnlyOwner(name: string): boolean {
    const nodes = this.world.standing.flatMap((member) => this.world.node(member) ?? []);
    for (let partition = 0; partition < this.world.shape.partitions; partition++) {
      const ownersAt = (node: Node): readonly string[] => node.placement(partition).all;
      const hasOther = nodes.some((node) => ownersAt(node).some((owner) => owner !== name));
      if (!hasOther && nodes.some((node) => ownersAt(node).length > 0)) return true;
    }
    return false;
  }

  mayDamage(name: string, key: KeyId): boolean {
    this.#forgetMended();
    const isElsewhere = this.world.names.some((other) => other !== name && this.#isDamaged(other, key));
    const isAloneInDoubt = this.world.shape.engine !== "log" || this.mayWipe(name);
    return this.#maySpare(name) && this.#wiped.size === 0 && !isElsewhere && isAloneInDoubt && this.#mayLose();
  }

  wiped(name: string): void {
    this.#lost();
    this.#wiped.add(name);
    this.#hasShrunk ||= this.#wiped.size > 1;
    if (this.#fragile === name) this.#fragile = undefined;
    for (const [id, { node }] of this.#damaged) if (node === name) this.#damaged.delete(id);
  }

  damaged(node: string, key: KeyId): void {
    this.#lost();
    this.#damaged.set(`${node} ${key.hash}`, { node, key });
    if (this.world.shape.engine === "log") this.#fragile = node;
  }

  #forgetMended(): void {
    for (const name of this.#wiped) if (this.#isWhole(name)) this.#wiped.delete(name);
    for (const [id, { node, key }] of this.#damaged) if (!this.#isDamaged(node, key)) this.#damaged.delete(id);
  }

  #isWhole(name: string): boolean {
    // After a removal, its data is safe again once the others have copied it.
    if (!this.world.standing.includes(name)) return this.world.settled;
    const node = this.world.node(name);
    if (node === undefined) return false;
    for (let partition = 0; partition < this.world.shape.partitions; partition++) {
      if (node.isSyncing(partition)) return false;
    }
    // What is repaired in memory but not flushed is lost with the next power cut.
    return this.world.member(name).disk.unflushedBatches === 0;
  }

  /** Whether a read finds the record damaged, or would after a power cut. */
  #isDamaged(name: string, key: KeyId): boolean {
    const { disk } = this.world.member(name);
    const address = { partition: key.partition, hash: key.hash, key: key.id };
    for (const bytes of [disk.proven.get(address), disk.visible.get(address)]) {
      if (bytes === undefined) continue;
      const record = decodeRecord(this.world.primitives, key.hash, bytes);
      if (record === undefined || record.incomplete) return true;
    }
    return false;
  }
}
