/** The documents about buckets and keys. */
import type { BucketChange, BucketConfig as Settings, BucketCount, ContentKind, IndexSetting } from "@kvorum/core";
import type { MergeRule, MergeView } from "@kvorum/core/checks";
import type { KeyName } from "../../data/names.js";
import type { Table } from "./tables/types.js";

export type { BucketChange } from "@kvorum/core";

/** A rule or an index that is null is removed. */
export type BucketPatch = Omit<BucketChange, "merge" | "indexes"> & {
  readonly merge?: Readonly<Record<string, MergeRule | null>>;
  readonly indexes?: Readonly<Record<string, IndexSetting | null>> | null | undefined;
};

export type BucketConfig = Settings & { readonly table?: Table };

export interface Bucket extends BucketCount, Pick<Settings, "consistency" | "ordered"> {
  /** The name of the DynamoDB table whose items it holds. */
  readonly table?: string;
}

/** A row of a list. `isCollection`: it stands for all items of a key. */
export type Listed = KeyName & { readonly isCollection?: boolean | undefined };

/** An item, as a range or a list with values has it. */
export interface ListedItem {
  readonly key: string;
  readonly sort: string;
  readonly siblings: readonly Version[];
  /** Of several versions in an available table: the item that SDKs see, or null if they see none. */
  readonly merged?: object | null;
}

export interface Page<T> {
  readonly rows: readonly T[];
  readonly cursor: string | null;
}

export interface KeyPage {
  readonly keys: readonly string[];
  readonly cursor: string | null;
}

export interface Preview {
  /** Versions with a value. */
  readonly siblings: number;
  /** Of a collection: its first items, and whether there are more. */
  readonly items?: { readonly names: readonly KeyName[]; readonly hasMore: boolean };
  readonly newest?: Pick<Version, "contentType" | "timestamp" | "expires"> & {
    readonly kind: ContentKind;
    readonly text: string;
    readonly bytes: number;
  };
  /** Of several versions: what programs read, and what their merge leaves open. */
  readonly merged?: Preview["newest"];
  readonly questions?: number;
  /** Why the key could not be read. */
  readonly problem?: string;
}

export interface Version {
  readonly value: string;
  readonly encoding: "utf8" | "base64";
  readonly contentType: string;
  readonly dot: string;
  /** Only the inbox lists such versions. */
  readonly deleted?: boolean;
  readonly timestamp: number;
  /** Milliseconds since the epoch; undefined for a value that stays. */
  readonly expires?: number;
  readonly origin: { readonly node: string; readonly site?: string; readonly writer?: string };
}

export interface StoredKey extends KeyName {
  /** Null for a key that was never written, and in a consistent bucket. */
  readonly context: string | null;
  /** Of the value in a consistent bucket. */
  readonly version?: string | undefined;
  readonly siblings: readonly Version[];
  /** The inbox tells the rest. */
  readonly state?: string;
  readonly merge?: MergeView | null;
  readonly mayConfigure?: boolean;
  readonly reading?: Partial<Pick<Version, "value" | "encoding">> & {
    readonly contentType: string;
    readonly isDocument: boolean;
    readonly questions: number;
  };
}
