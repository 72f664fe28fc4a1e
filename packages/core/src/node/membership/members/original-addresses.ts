/**
 * The addresses of the cluster from which this one was restored (I1553). The original may still run there, so a restored
 * member does not dial them.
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
  /** Where the members were before this node's moves. A copy that has run by itself knows its original only from these. */
  former: list(string),
  /** Empty unless the folder was restored. Starts of an instance from `restoredFrom` on belong to the restored cluster. */
  original: list(fields({ instance: u48, address: string, restoredFrom: uvarint })),
});
export type AddressRecord = ValueOf<typeof addressRecord>;

export function encodeAddresses(primitives: Primitives, record: AddressRecord): MetaWrite {
  const writer = new Writer(primitives.text);
  addressRecord.write(writer, record);
  return { name: addressesMetaName, value: seal(primitives, addressesMetaName, writer.take()) };
}

/** Empty if the record is missing or damaged. The original then refuses the greetings of this node. */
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

  /** To be called before this start sends anything. A restored folder keeps the record that its restore has written. */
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

  /** If a node has no other seeds, it dials these: the other members may have been restored there. */
  isAvoided(address: Address): boolean {
    if (!this.mayBeOriginal(address)) return false;
    const { seeds } = this.#options;
    return !(seeds.includes(address) && seeds.every((seed) => this.mayBeOriginal(seed) || this.#isReused(seed)));
  }

  /** Whether this node has the address that another member had, as containers do. The other seeds are then likely to be members too. */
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
    // A member that runs at its last address has taken the place of the folder that it was made from, and so have the others.
    const isInPlace = this.#own === before.get(own)?.address;
    if (isInPlace && record.original.some((member) => member.address === address)) return false;
    return !memberTable.members().some(({ instance }) => {
      const fact = memberTable.addressOfInstance(instance);
      return fact?.address === address && (fact.starts.at(-1)?.boot ?? 0) >= (before.get(instance)?.restoredFrom ?? 0);
    });
  }
}
