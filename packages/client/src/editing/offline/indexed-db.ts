/**
 * An offline store in IndexedDB. Calls that are made together share a transaction, because a transaction costs far more
 * than a request.
 */
import { openDB, type IDBPDatabase, type IDBPTransaction } from "idb";
import { wakeAfter } from "../../base/waits/time.js";
import { ENTRIES, RELEASE, type OwnStore, ON_CLEARED } from "../../base/offline-store.js";

type Schema = { kvorum: { key: string; value: Uint8Array } };
type Database = IDBPDatabase<Schema>;
type Mode = "readonly" | "readwrite";
type Transaction<M extends Mode> = IDBPTransaction<Schema, ["kvorum"], M>;

/** A global of browsers. It is declared here because the client is compiled without the types of the DOM. */
declare const IDBKeyRange: { bound(lower: string, upper: string): never };

const RECORDS = "kvorum";
/**
 * The timeout in milliseconds for opening the IndexedDB database, because some browsers never respond. The editors then
 * report the error and keep working, with their unsaved changes only in memory.
 */
const OPEN_MS = 10_000;
/**
 * How long to wait, in milliseconds, before the database is opened again after the browser has closed it to clear its
 * data. Chromium closes the connections before it removes the data, and fails or ignores an `open` in between.
 */
const CLEARING_MS = 250;

export function indexedDbStore(name: string): OwnStore {
  let opening: Promise<Database> | undefined;
  const shared = new Map<Mode, unknown>();

  let clearing = Promise.resolve();
  let onCleared = (): void => {};

  /** Closes the database. The next call on the store opens it again. */
  const close = async (): Promise<void> => {
    const database = opening;
    opening = undefined;
    await database?.then((each) => each.close()).catch(() => {});
  };

  /**
   * Called when the browser has evicted the database, or another tab is deleting it. It closes the connection, delays
   * the next opening, and tells the clients that their data is gone.
   */
  const lost = (): void => {
    void close();
    clearing = new Promise((resolve) => wakeAfter(CLEARING_MS, resolve));
    onCleared();
  };

  async function run<M extends Mode, T>(mode: M, ask: (records: Transaction<M>["store"]) => Promise<T>): Promise<T> {
    const database = await (opening ??= clearing.then(() => opened(name, lost))).catch((error: unknown) => {
      opening = undefined;
      throw error;
    });
    if (!shared.has(mode)) {
      // An editor notes a save in this store before it sends the save to the cluster. Without `strict`, a power failure
      // could undo that note, and the changes would be sent again under a new idempotency key.
      shared.set(mode, database.transaction(RECORDS, mode, { durability: "strict" }));
      queueMicrotask(() => shared.delete(mode));
    }
    const { store, done } = shared.get(mode) as Transaction<M>;
    const [result] = await Promise.all([ask(store), done]);
    return result;
  }

  const rangeOf = (prefix: string): never => IDBKeyRange.bound(prefix, `${prefix}~`);
  const keys = (prefix: string): Promise<string[]> => run("readonly", (records) => records.getAllKeys(rangeOf(prefix)));
  return {
    get: (key) => run("readonly", (records) => records.get(key)),
    put: (key, bytes) => run("readwrite", (records) => records.put(bytes, key)),
    delete: (key) => run("readwrite", (records) => records.delete(key)),
    keys,
    async [ENTRIES](prefix) {
      // Both requests share a transaction, so the lists of keys and of values match position by position.
      const [names, values] = await Promise.all([
        keys(prefix),
        run("readonly", (records) => records.getAll(rangeOf(prefix))),
      ]);
      return names.map((key, at) => [key, values[at]]);
    },
    [ON_CLEARED]: (listener) => void (onCleared = listener),
    [RELEASE]: close,
  };
}

function opened(name: string, onEnd: () => void): Promise<Database> {
  return new Promise((resolve, reject) => {
    const cancel = wakeAfter(OPEN_MS, () => reject(new Error("IndexedDB does not open")));
    const upgrade = (database: Database): void => void database.createObjectStore(RECORDS);
    openDB<Schema>(name, 1, { upgrade, blocking: onEnd, terminated: onEnd }).then(resolve, reject).finally(cancel);
  });
}
