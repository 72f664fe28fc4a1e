/**
 * The addresses of the cluster from which this one was restored (I1553). The original may still run there, so a
 * restored member does not dial them.
 */
import { Reader, Writer } from "../../../base/bytes.js";
import { limits } from "../../../base/limits.js";
import type { Primitives } from "../../../base/primitives.js";
import { seal, unseal } from "../../../base/sealed.js";
import type { Address } from "../../../ports/network.js";
import type { MetaWrite, ReadOutcome, Storage } from "../../../ports/storage.js";
import { fields, list, string, u48, uvarint, type ValueOf } from "../../../wire/fields.js";
import type { MemberTable } from "./member-table.js";

export const addressesMetaName = "addresses";

const addressRecord = fields({
  /**
   * All members' addresses, as this node knew them when it last started at a new address.
   *
   * A new address can mean that the data directory was copied to another machine. If that copy is later restored as a
   * new cluster, it must avoid the addresses of the cluster from which it was taken. A restore normally finds those in
   * the directory's gossiped facts. But copies that have run at new addresses have published those instead, so the
   * earlier addresses are saved here.
   */
  former: list(string),
  /**
   * The members of the cluster from which this one was restored, with their addresses. Empty unless the data directory
   * was restored as a new cluster.
   *
   * A restored member keeps its instance id, but the restore raises its count of starts by a large step. So a start
   * with a number from `restoredFrom` on is one of the restored member, and a lower one is of the original.
   */
  original: list(fields({ instance: u48, address: string, restoredFrom: uvarint })),
});
export type AddressRecord = ValueOf<typeof addressRecord>;

export function encodeAddresses(primitives: Primitives, record: AddressRecord): MetaWrite {
  const writer = new Writer(primitives.text);
  addressRecord.write(writer, record);
  return { name: addressesMetaName, value: seal(primitives, addressesMetaName, writer.take()) };
}

/**
 * Decodes the stored addresses of the cluster from whose backup this one was restored. That original cluster may still
 * be running, so this node avoids connecting to them. Returns empty lists if the record is missing or damaged. This
 * node may then connect to the original cluster, which refuses its connections.
 */
export function decodeAddresses(primitives: Primitives, outcome: ReadOutcome): AddressRecord {
  const bytes = outcome.kind === "found" ? unseal(primitives, addressesMetaName, outcome.value) : undefined;
  return bytes === undefined ? { former: [], original: [] } : addressRecord.read(new Reader(primitives.text, bytes));
}

export interface OriginalAddressesOptions {
  readonly primitives: Primitives;
  readonly storage: Storage;
  readonly record: AddressRecord;
  readonly instance: number;
  readonly seeds: readonly Address[];
  readonly memberTable: () => MemberTable;
}

export class OriginalAddresses {
  readonly #options: OriginalAddressesOptions;
  readonly #suspects: ReadonlySet<Address>;
  #own: Address | undefined;

  constructor(options: OriginalAddressesOptions) {
    const { former, original } = options.record;
    this.#options = options;
    this.#suspects = new Set(original.length === 0 ? [] : [...former, ...original.map(({ address }) => address)]);
  }

  /**
   * Called with this node's address before it sends anything. If the address has changed since the last start, this
   * data directory may have been copied from a cluster that is still running. The members' addresses known so far are
   * then stored (as `former`). If the directory is later restored as a new cluster, the node avoids those addresses, so
   * that it does not disturb the cluster from which it was copied. A directory that was already restored keeps the
   * addresses that the restore has stored.
   */
  noteStartAt(address: Address): void {
    const { primitives, storage, record, instance } = this.#options;
    const memberTable = this.#options.memberTable();
    this.#own = address;
    const last = memberTable.addressOfInstance(instance)?.address;
    if (last === undefined || last === address || record.original.length > 0) return;
    const known = memberTable.places().flatMap((place) => place.address ?? []);
    const former = [...new Set([...known, ...record.former])].slice(0, limits.formerAddressesMax);
    storage.apply({ meta: [encodeAddresses(primitives, { former, original: [] })] }, () => {});
  }

  /**
   * Whether this node must not connect to the address, because the cluster from which its own was restored may still be
   * running there. The exception is one of its seeds, if all its seeds are addresses of that original cluster. The
   * other members may then have been restored at those addresses, and could not be found otherwise.
   */
  isAvoided(address: Address): boolean {
    if (!this.mayBeOriginal(address)) return false;
    const { seeds } = this.#options;
    return !(seeds.includes(address) && seeds.every((seed) => this.mayBeOriginal(seed) || this.#isReused(seed)));
  }

  /**
   * For a cluster that was restored from a backup of another one, the *original*. Returns whether `address` is this
   * node's own, but belonged to a different member in the original, as can happen with containers.
   *
   * A restored node avoids the original's addresses, unless it has no other seeds. If its own address is among its
   * seeds and was reused in this way, it counts as one of the original's. The node then does connect to its other
   * seeds, whose addresses the restored members have probably taken over too.
   */
  #isReused(address: Address): boolean {
    const { record, instance } = this.#options;
    return (
      address === this.#own &&
      record.original.some((member) => member.address === address && member.instance !== instance)
    );
  }

  mayBeOriginal(address: Address): boolean {
    if (address === this.#own || !this.#suspects.has(address)) return false;
    const { record, instance: own } = this.#options;
    const memberTable = this.#options.memberTable();
    const before = new Map(record.original.map((member) => [member.instance, member]));
    // This cluster was restored from a backup. If this node has the same address as before the restore, the cluster was
    // restored in place. The other members' addresses from before the restore then belong to the restored cluster too.
    const isInPlace = this.#own === before.get(own)?.address;
    if (isInPlace && record.original.some((member) => member.address === address)) return false;
    return !memberTable.members().some(({ instance }) => {
      const fact = memberTable.addressOfInstance(instance);
      return fact?.address === address && (fact.starts.at(-1)?.boot ?? 0) >= (before.get(instance)?.restoredFrom ?? 0);
    });
  }
}
