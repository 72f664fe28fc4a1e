/**
 * A client's copy of the ring: the addresses of each partition's owners, so that requests go directly to a replica
 * (Dynamo §6.4).
 */
import { MalformedError, type Address, type RingTable } from "@kvorum/core/client";
import { isAddress } from "./address.js";

/** One version of the ring. Immutable: a newer ring is a new `RingCache`. */
export class RingCache {
  readonly version: string;
  readonly partitions: number;
  /**
   * The addresses of all members, including those that own no partition: every member accepts any request, and forwards
   * it if necessary. Members whose address is not known yet are missing. A client that connects to a URL gets no
   * addresses.
   */
  readonly members: readonly Address[];
  /** The maximum size of a value in this cluster, in bytes. */
  readonly valueBytesMax: number;
  readonly #owners: readonly (readonly Address[])[];

  /**
   * @throws MalformedError for an invalid table: its number of partitions is not a power of two, or an owner is not a
   * member.
   */
  constructor(table: RingTable) {
    const partitions = table.owners.length;
    if (partitions === 0 || (partitions & (partitions - 1)) !== 0) {
      throw new MalformedError(`a ring of ${partitions} partitions; a power of two was expected`);
    }
    this.version = table.version;
    this.partitions = partitions;
    this.valueBytesMax = table.valueBytesMax;
    this.members = table.members.map((member) => member.address).filter(isAddress);
    this.#owners = table.owners.map((places) => places.map((place) => addressAt(table, place)).filter(isAddress));
  }

  /**
   * Whether the membership has not changed since the bootstrap, so that the cluster has never had a second member. Such
   * a cluster may be an accident: a seed that has lost its disk and has bootstrapped anew (lone-seed.ts). The ring's
   * `version` begins with the number of membership events, and the bootstrap is the first event.
   */
  get isFirst(): boolean {
    return this.version.startsWith("1-");
  }

  /**
   * The addresses of a partition's owners, in the order of the preference list. Owners whose address is not known are
   * left out.
   */
  owners(partition: number): readonly Address[] {
    return this.#owners[partition] ?? [];
  }
}

function addressAt({ members }: RingTable, place: number): Address {
  const member = members[place];
  if (member === undefined) throw new MalformedError(`owner ${place} of ${members.length} members`);
  return member.address;
}
