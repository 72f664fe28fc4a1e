/** Where a client keeps its local copy and its unsent changes (docs/guide/browsers.md#work-offline). */

/**
 * A store belongs to one user. Keys are short, and consist of lowercase letters, digits, `-` and `/`. A write must be whole or absent
 * after a crash. It must be durable when its promise resolves, and absent if that rejects.
 */
export interface OfflineStore {
  /** Resolves with undefined or null if the key has no value. */
  get(key: string): Promise<Uint8Array | null | undefined>;
  put(key: string, bytes: Uint8Array): Promise<unknown>;
  delete(key: string): Promise<unknown>;
  /** All keys that begin with `prefix`, in any order. */
  keys(prefix: string): Promise<readonly string[]>;
}

/** The stores of this package may have a method of this name. A `close` of a program's own store is the program's to call. */
export const RELEASE: unique symbol = Symbol.for("kvorum.offline.release");

export const ENTRIES: unique symbol = Symbol.for("kvorum.offline.entries");

/** A key, and its value unless that is gone. */
export type Entry = readonly [key: string, bytes: Uint8Array | undefined];

export interface OwnStore extends OfflineStore {
  /** All keys that begin with `prefix` and their values, for a store that reads them faster together. */
  [ENTRIES]?(prefix: string): Promise<readonly Entry[]>;
  /** Called when no client of this process uses the store any more. A later call opens it again. */
  [RELEASE]?(): Promise<void>;
}

const METHODS = ["get", "put", "delete", "keys"] as const;

/** Why this cannot be the option `offline`; undefined if it can. */
export function offlineProblem(option: unknown): string | undefined {
  if (typeof option === "string") return option === "" ? "offline is the name of a database, and not empty" : undefined;
  const missing = METHODS.filter((name) => typeof (option as Partial<OfflineStore> | null)?.[name] !== "function");
  if (missing.length === 0) return undefined;
  return `offline is the name of a database in IndexedDB, or a store; this one lacks the methods ${missing.join(", ")}`;
}
