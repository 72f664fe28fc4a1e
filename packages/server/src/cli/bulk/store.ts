/** Where `import` stores keys and `export` reads them: the members themselves (member-store.ts), or one node over HTTP (http-store.ts). */
import type { KvorumApi, SiblingView } from "../api.js";
import type { ImportEntry } from "./entry.js";
import { HttpStore } from "./http-store.js";
import { MemberStore } from "./member-store.js";
import { refuseOtherCluster } from "./same-cluster.js";

export interface Gathering {
  /** Takes a value, or returns false if it must be written alone. */
  take(entry: ImportEntry, blind: boolean): boolean;
  /** Waits until further values may be taken. */
  settled(): Promise<void>;
  /** Waits until all values have ended. */
  end(): Promise<void>;
}

/** What an export writes of a version. */
export type StoredValue = Pick<SiblingView, "value" | "encoding" | "contentType" | "expires">;

/** `only`: the key's only value; undefined if the key must be read to know. */
export interface ListedKey {
  readonly key: string;
  readonly only: StoredValue | undefined;
}

export interface BulkStore {
  /** How many keys to write or read at the same time, if the user does not say. */
  readonly width: number;
  /** Attempts after the first, for all writes together. */
  readonly retries: number;
  /**
   * Gathers small new values, to write many at once. Undefined if this store writes each key alone. `onEnd` is called once for each value; `error`: why it
   * was not stored.
   */
  gather(onEnd: (entry: ImportEntry, error: unknown) => void): Gathering | undefined;
  /** Stores one key; its versions get the same context, which makes them siblings. `blind`: existing values remain as siblings; else it replaces those that a quorum has. */
  write(entry: ImportEntry, blind: boolean): Promise<void>;
  /** All keys with this prefix, page by page. */
  list(prefix: string | undefined): AsyncIterable<readonly ListedKey[]>;
  /** All siblings of a key. */
  read(key: string): Promise<readonly SiblingView[]>;
  close(): Promise<void>;
}

/**
 * Runs `work` with the store of a bucket, and closes it. The members' peer ports cost a fraction of HTTP. They are used
 * if they can be reached from here, which a proxy or a container may prevent.
 */
export async function withStore<T>(api: KvorumApi, bucket: string, work: (store: BulkStore) => Promise<T>): Promise<T> {
  // Undefined if the token may not see the members.
  const view = await api.cluster().catch(() => undefined);
  const store = (view && (await MemberStore.open(api, bucket, view))) ?? new HttpStore(api, bucket, view?.cluster);
  try {
    return await work(store);
  } finally {
    await store.close();
    // This replaces the result and other errors: what the earlier cluster has acknowledged may be gone.
    await refuseOtherCluster(api, view?.cluster);
  }
}
