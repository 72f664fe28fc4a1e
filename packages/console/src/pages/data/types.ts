/** The documents about buckets and keys. */

export interface Bucket {
  readonly name: string;
  /** Live keys. */
  readonly keys: number;
}

/** A number of replicas, or `one`, `quorum`, `all`. */
export type Quorum = number | string;

export interface BucketConfig {
  readonly n: number;
  readonly r: Quorum;
  readonly w: Quorum;
  readonly conflicts: "siblings" | "lww";
  /** Seconds; undefined: values stay. */
  readonly ttl?: number;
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
  /** Null for a key that was never written. */
  readonly context: string | null;
  readonly siblings: readonly Version[];
}
