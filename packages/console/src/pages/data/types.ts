/** The documents about buckets and keys. */
import type { BucketConfig, BucketCount, ContentKind } from "@kvorum/core";

export type { BucketChange, BucketConfig } from "@kvorum/core";

export type Bucket = BucketCount & Pick<BucketConfig, "consistency">;

export interface KeyPage {
  readonly keys: readonly string[];
  readonly cursor: string | null;
}

export interface Preview {
  readonly key: string;
  /** Versions with a value. */
  readonly siblings: number;
  readonly newest?: Pick<Version, "contentType" | "timestamp" | "expires"> & {
    readonly kind: ContentKind;
    readonly text: string;
    readonly bytes: number;
  };
  /** Why the key could not be read. */
  readonly problem?: string;
}

export interface Version {
  readonly value: string;
  readonly encoding: "utf8" | "base64";
  readonly contentType: string;
  readonly dot: string;
  readonly timestamp: number;
  /** Milliseconds since the epoch; undefined for a value that stays. */
  readonly expires?: number;
  readonly origin: { readonly node: string; readonly writer?: string };
}

export interface StoredKey {
  readonly bucket: string;
  readonly key: string;
  /** Null for a key that was never written, and in a consistent bucket. */
  readonly context: string | null;
  /** Of the value in a consistent bucket. */
  readonly version?: string | undefined;
  readonly siblings: readonly Version[];
}
