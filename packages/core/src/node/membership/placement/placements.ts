/**
 * Says who owns a partition now (I57). The ring only says who *shall* own it. The partition's *assignment* says who has
 * it, and may still be changing. Reads, writes and repair all use this class.
 */
import { keyIdOfBytes, type KeyId } from "../../../base/key-id.js";
import type { Assignment, AssignmentEpoch } from "../../../ring/assignment.js";
import { fallbacksOf } from "../../../ring/fallbacks.js";
import { placementOf, type Placement } from "../../../ring/placement.js";
import type { Ring } from "../../../ring/ring.js";
import type { Environment } from "../../environment.js";
import type { AssignmentTable } from "./assignment-table.js";
import type { MemberTable } from "../members/member-table.js";

interface KnownPlacement {
  readonly record: Assignment;
  readonly placement: Placement;
  /** Whether this node is an owner. */
  readonly isOwn: boolean;
}

export interface PlacementsOptions {
  readonly environment: Environment;
  readonly table: AssignmentTable;
  readonly memberTable: MemberTable;
  /** The partitions that this instance has merged from every other owner. */
  readonly synced: { has(partition: number): boolean; hasVotes(partition: number): boolean };
}

/** The owners of all partitions. They are computed once for each assignment. */
export class Placements {
  readonly #options: PlacementsOptions;
  #known: (KnownPlacement | undefined)[];
  /**
   * Lets all partitions with equal placements share one object. There are few distinct placements, so the shared
   * objects stay in the CPU's cache.
   */
  readonly #shared = new Map<string, Placement>();
  /**
   * A cache of the partitions that this node owns, with the digest of the assignments from which they were computed.
   */
  #owned: { readonly digest: bigint; readonly partitions: readonly number[] } | undefined;
  /**
   * Whether the data directory may still turn out to be an old copy (boot/clone-check.ts). While this is true, this
   * node assumes that it may lack writes in every partition.
   */
  isFolderInQuestion = false;

  constructor(options: PlacementsOptions) {
    this.#options = options;
    this.#known = nothingKnown(options.table.partitions);
  }

  /** The ring: the owners that each partition shall have. */
  get ring(): Ring {
    return this.#options.memberTable.ring;
  }

  of(partition: number): Placement {
    return this.#knownOf(partition).placement;
  }

  /**
   * The epoch and phase of the partition's assignment. They are sent with each request to a replica, which refuses the
   * request if it has a different epoch (I59).
   */
  epochOf(partition: number): AssignmentEpoch {
    const { epoch, phase } = this.of(partition);
    return { epoch, phase };
  }

  /** Whether this node is an owner of the partition. */
  isOwner(partition: number): boolean {
    return this.#knownOf(partition).isOwn;
  }

  /**
   * The partitions of which this node is an owner, in ascending order. In a large cluster they are only a small part of
   * all partitions.
   */
  get owned(): readonly number[] {
    const { digest, partitions: count } = this.#options.table;
    if (this.#owned?.digest === digest) return this.#owned.partitions;
    const partitions = Array.from({ length: count }, (_, partition) => partition).filter((each) => this.isOwner(each));
    this.#owned = { digest, partitions };
    return partitions;
  }

  /**
   * Chooses a single replica for work on a version that only one replica should do, such as saving an overwritten
   * value. Returns whether that is this node. It is the node that created the version, whose instance id is `instance`,
   * or the partition's first owner if the creator is no longer an owner.
   */
  actsFor(partition: number, instance: number): boolean {
    const { environment, memberTable } = this.#options;
    const { self, identity } = environment;
    if (instance === identity.instance) return true;
    const { all } = this.of(partition);
    return all[0] === self && !all.includes(memberTable.nameOf(instance) ?? "");
  }

  /**
   * Whether this node is an owner, but has not merged the partition from every other owner yet. Keys that it lacks may
   * exist on them (I27).
   */
  isSyncing(partition: number): boolean {
    const isMerged = !this.isFolderInQuestion && this.#options.synced.has(partition);
    return !isMerged && this.isOwner(partition);
  }

  /**
   * Whether this node owns the partition but may have lost consensus votes that it has cast there, as after a start
   * with an empty data directory.
   */
  isEmptied(partition: number): boolean {
    return !this.#options.synced.hasVotes(partition) && this.isOwner(partition);
  }

  /** All members that do not own the partition, in the order in which they serve as fallbacks. */
  fallbacks(partition: number): readonly string[] {
    const { ring } = this;
    const { all } = this.of(partition);
    const target = ring.owners(partition);
    const isAtRest = all.length === target.length && all.every((owner) => target.includes(owner));
    return isAtRest ? ring.fallbacks(partition) : fallbacksOf(partition, all, ring.members);
  }

  /** Computes a key's hash and partition from its id (`bucket/key`). */
  keyOf(id: Uint8Array): KeyId {
    const { primitives, identity } = this.#options.environment;
    return keyIdOfBytes(primitives, identity.partitions, id);
  }

  #knownOf(partition: number): KnownPlacement {
    const record = this.#options.table.record(partition);
    const known = this.#known[partition];
    return known?.record === record ? known : this.#compute(partition, record);
  }

  #compute(partition: number, record: Assignment): KnownPlacement {
    const { memberTable, environment } = this.#options;
    const computed = placementOf(record, memberTable.isCounted);
    const text = JSON.stringify(computed);
    const placement = this.#shared.get(text) ?? computed;
    if (this.#shared.size >= this.#known.length) this.#shared.clear();
    this.#shared.set(text, placement);
    const found = { record, placement, isOwn: placement.all.includes(environment.self) };
    this.#known[partition] = found;
    return found;
  }

  /** Must be called when a member was added or removed. */
  membersChanged(): void {
    this.#owned = undefined;
    this.#known = nothingKnown(this.#options.table.partitions);
  }
}

function nothingKnown(partitions: number): undefined[] {
  return Array.from({ length: partitions }, () => undefined);
}
