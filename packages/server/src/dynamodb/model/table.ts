/**
 * A table's definition: all that a node must know to serve it. It is plain JSON, and is replaced whole by each change.
 */
import type { KeySchema } from "./values/keys.js";

export interface Table {
  readonly name: string;
  /** The table's ID, a UUID. A table that is created again under the same name has another ID and another bucket. */
  readonly id: string;
  /** The bucket that holds the table's items. It is *ordered*: the items under one key are sorted by a sort key. */
  readonly bucket: string;
  readonly createdAtMs: number;
  /**
   * The definition's version number. It rises with each change, and also from one table to the next of the same name.
   */
  readonly revision: number;
  /**
   * Whether the table is eventually consistent, and so accepts writes during a network partition. Otherwise the reads
   * and writes of each item are linearizable. This never changes.
   */
  readonly isAvailable: boolean;
  /** The primary key: one hash attribute, and at most one range attribute. */
  readonly key: KeySchema;
  readonly localIndexes: readonly Index[];
  readonly globalIndexes: readonly GlobalIndex[];
  /** The name of the attribute that holds an item's expiry time, in seconds since the epoch. Absent if TTL is off. */
  readonly ttlAttribute?: string | undefined;
  /** The table's streams, oldest first. Only the last one can be enabled. */
  readonly streams: readonly Stream[];
  readonly isProtected: boolean;
  /**
   * Set if a request has asked for encryption at rest: the KMS key that it named, or else the alias of Amazon's default
   * key. Kvorum encrypts nothing with it. It only reports it back, and only if the operator has declared that the disks
   * are encrypted (tables/provisions.ts).
   */
  readonly encryptionKey?: string | undefined;
  /**
   * The recovery period in days, if a request has switched on point-in-time recovery. Kvorum takes no backups because
   * of it. It only reports it back, and only if the operator has declared that backups are scheduled
   * (tables/provisions.ts).
   */
  readonly recoveryDays?: number | undefined;
  /**
   * The table's throughput settings. Like the billing and class fields after it, they are only stored and reported back
   * to clients. Nothing is throttled or billed.
   */
  readonly capacity: Capacity;
  /** When the table was created with on-demand billing (`PAY_PER_REQUEST`), or last switched to it. */
  readonly onDemandAtMs?: number | undefined;
  readonly tableClass?: string | undefined;
  /** When an update last set `tableClass`. */
  readonly classAtMs?: number | undefined;
}

export interface Index {
  readonly name: string;
  /**
   * The key attributes as the index's `KeySchema` declares them. For a local index, the hash attribute is the table's.
   * The table's other key attributes, which each entry of an index also has, are not added here.
   */
  readonly key: KeySchema;
  readonly projection: Projection;
}

export interface GlobalIndex extends Index {
  /**
   * The ID under which nodes store the index. It differs from that of every earlier index of the table, so that an
   * index which is created again under the same name does not get the entries of the old one.
   */
  readonly id: string;
  /**
   * For an index that was added to an existing table, `CREATING` until enough members have indexed the table's items to
   * serve queries.
   */
  readonly status: "CREATING" | "ACTIVE";
  readonly capacity: Capacity;
}

export const projectionTypes = ["ALL", "INCLUDE", "KEYS_ONLY"] as const;

export interface Projection {
  readonly type: (typeof projectionTypes)[number];
  /** The attributes that `INCLUDE` projects in addition to the keys. Empty for the other types. */
  readonly attributes: readonly string[];
}

export const streamViewTypes = ["NEW_IMAGE", "OLD_IMAGE", "NEW_AND_OLD_IMAGES", "KEYS_ONLY"] as const;

export interface Stream {
  /**
   * The stream's name, which is the time of its creation, such as `2026-12-26T13:14:00.123`. It is unique in the table.
   */
  readonly label: string;
  readonly viewType: (typeof streamViewTypes)[number];
  readonly createdAtMs: number;
  readonly disabledAtMs?: number | undefined;
}

export interface Units {
  readonly read?: number | undefined;
  readonly write?: number | undefined;
}

export interface Capacity {
  /** The provisioned throughput; absent if the table is billed per request. */
  readonly provisioned?: Units | undefined;
  readonly onDemand?: Units | undefined;
  readonly warm?: Units | undefined;
}

/** The tag that makes a new table eventually consistent, if its value is `available`. */
export const WRITES_TAG = "kvorum:writes";

export function indexNamed(table: Table, name: string): Index | GlobalIndex | undefined {
  const isIt = (index: Index): boolean => index.name === name;
  return table.globalIndexes.find(isIt) ?? table.localIndexes.find(isIt);
}

export function isGlobal(index: Index): index is GlobalIndex {
  return "status" in index;
}

/** The stream that records the table's changes now; undefined if none is enabled. */
export function enabledStream({ streams }: Table): Stream | undefined {
  const last = streams.at(-1);
  return last?.disabledAtMs === undefined ? last : undefined;
}
