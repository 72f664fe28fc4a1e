/** The interface to the device's storage that a client needs in order to work offline (docs/guide/offline.md). */

/**
 * A key-value store on the device, in which a client with the option `offline` keeps its local copy of documents and
 * its unsent changes. Keys are short, begin with `kvorum`, and consist of lowercase letters, digits, `-` and `/`.
 *
 * A write must be atomic, also in a crash. It must be durable when its promise resolves, and must have had no effect if
 * the promise rejects. Nothing else may change these keys while a client is open.
 */
export interface OfflineStore {
  /** Resolves with undefined or null if the key has no value. */
  get(key: string): Promise<Uint8Array | null | undefined>;
  put(key: string, bytes: Uint8Array): Promise<unknown>;
  delete(key: string): Promise<unknown>;
  /** All keys that begin with `prefix`, in any order. */
  keys(prefix: string): Promise<readonly string[]>;
}

/**
 * The name of an optional method by which the client closes the offline stores that this package provides. It is a
 * symbol and not `close`, so that the client never calls such a method on a store that the program has written.
 */
export const RELEASE: unique symbol = Symbol.for("kvorum.offline.release");

export const ON_CLEARED: unique symbol = Symbol.for("kvorum.offline.on-cleared");

export const ENTRIES: unique symbol = Symbol.for("kvorum.offline.entries");

/**
 * A key of an offline store, with its value. The value is undefined if the key has none, for example because it was
 * deleted after it was listed.
 */
export type Entry = readonly [key: string, bytes: Uint8Array | undefined];

export interface OwnStore extends OfflineStore {
  /**
   * Returns all keys that begin with `prefix`, with their values. A store implements it if that is faster than one
   * `get` for each key.
   */
  [ENTRIES]?(prefix: string): Promise<readonly Entry[]>;
  /**
   * Registers a `listener` that is called when all keys have been removed from outside the client, as a browser may do
   * if it runs short of space.
   */
  [ON_CLEARED]?(listener: () => void): void;
  /**
   * Closes the store. This is called when no client of this process uses the store any more. A later call of any other
   * method opens the store again.
   */
  [RELEASE]?(): Promise<void>;
}

const METHODS = ["get", "put", "delete", "keys"] as const;

/**
 * Checks that the option `offline` is a non-empty name, or an object with the methods of an `OfflineStore`. Returns
 * what is wrong with it, or undefined if it is valid.
 */
export function offlineProblem(option: unknown): string | undefined {
  if (typeof option === "string") return option === "" ? "offline is the name of a database, and not empty" : undefined;
  const missing = METHODS.filter((name) => typeof (option as Partial<OfflineStore> | null)?.[name] !== "function");
  if (missing.length === 0) return undefined;
  return `offline is the name of a database in IndexedDB, or a store; this one lacks the methods ${missing.join(", ")}`;
}
