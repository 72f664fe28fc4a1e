/** A table's definition: all that a node must know to serve it. It is plain JSON, and is replaced whole by each change. */
import type { KeySchema } from "./values/keys.js";

export interface Table {
  readonly name: string;
  /** A UUID. A table that is created again under the same name has another id and another bucket. */
  readonly id: string;
  /** The ordered bucket that holds its items. */
  readonly bucket: string;
  readonly createdAtMs: number;
  /** Rises with each change, also from one table to the next of the same name. */
  readonly revision: number;
  /** Whether writes are taken in a split, instead of being linearizable. It never changes. */
  readonly isAvailable: boolean;
  /** One hash attribute, and at most one range attribute. */
  readonly key: KeySchema;
  readonly localIndexes: readonly Index[];
  readonly globalIndexes: readonly GlobalIndex[];
  /** The attribute that says when an item expires. */
  readonly ttlAttribute?: string | undefined;
  /** The oldest first. Only the last one can be enabled. */
  readonly streams: readonly Stream[];
  readonly isProtected: boolean;
  /** Set if encryption was asked for: the KMS key as it was named. It encrypts nothing (tables/provisions.ts). */
  readonly encryptionKey?: string | undefined;
  /** Set if point-in-time recovery is switched on. */
  readonly recoveryDays?: number | undefined;
  /** The rest is only repeated to clients: nothing is throttled or billed. */
  readonly capacity: Capacity;
  /** When it last began to be paid per request. */
  readonly onDemandAtMs?: number | undefined;
  readonly tableClass?: string | undefined;
  /** When an update last set the class. */
  readonly classAtMs?: number | undefined;
}

export interface Index {
  readonly name: string;
  /** The index's own key attributes, without those of the table. */
  readonly key: KeySchema;
  readonly projection: Projection;
}

export interface GlobalIndex extends Index {
  /** Differs from that of each earlier index of the table, also of the same name. */
  readonly id: string;
  /** `CREATING` until the items from before its creation are in it. */
  readonly status: "CREATING" | "ACTIVE";
  readonly capacity: Capacity;
}

export const projectionTypes = ["ALL", "INCLUDE", "KEYS_ONLY"] as const;

export interface Projection {
  readonly type: (typeof projectionTypes)[number];
  /** What `INCLUDE` holds beside the keys. Empty for the other types. */
  readonly attributes: readonly string[];
}

export const streamViewTypes = ["NEW_IMAGE", "OLD_IMAGE", "NEW_AND_OLD_IMAGES", "KEYS_ONLY"] as const;

export interface Stream {
  /** The time of its creation, such as `2026-12-26T13:14:00.123`. It is unique in the table. */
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
  /** Absent if the table is paid per request. */
  readonly provisioned?: Units | undefined;
  readonly onDemand?: Units | undefined;
  readonly warm?: Units | undefined;
}

/** The tag that makes a new table available, with the value `available`. */
export const WRITES_TAG = "kvorum:writes";

export function indexNamed(table: Table, name: string): Index | GlobalIndex | undefined {
  const isIt = (index: Index): boolean => index.name === name;
  return table.globalIndexes.find(isIt) ?? table.localIndexes.find(isIt);
}

export function isGlobal(index: Index): index is GlobalIndex {
  return "status" in index;
}

/** The stream that records the table's changes now. */
export function enabledStream({ streams }: Table): Stream | undefined {
  const last = streams.at(-1);
  return last?.disabledAtMs === undefined ? last : undefined;
}
