/**
 * An offline store in IndexedDB. Calls that are made together share a transaction, because a transaction costs far more
 * than a request.
 */
import { wakeAfter } from "../waits/time.js";
import { ENTRIES, RELEASE, type OwnStore } from "./store.js";

/** The parts of IndexedDB that are used here. The client is compiled without the types of the DOM. */
interface Request<T> {
  readonly result: T;
  readonly error: Error | null;
  onsuccess: (() => void) | null;
  onerror: (() => void) | null;
  onupgradeneeded?: () => void;
}

interface ObjectStore {
  get(key: string): Request<Uint8Array | undefined>;
  put(value: Uint8Array, key: string): Request<unknown>;
  delete(key: string): Request<unknown>;
  getAll(range: unknown): Request<Uint8Array[]>;
  getAllKeys(range: unknown): Request<string[]>;
}

interface Transaction {
  readonly error: Error | null;
  oncomplete: (() => void) | null;
  onabort: (() => void) | null;
  objectStore(name: string): ObjectStore;
}

interface Database {
  onclose: (() => void) | null;
  onversionchange: (() => void) | null;
  createObjectStore(name: string): unknown;
  transaction(name: string, mode: Mode, options: { readonly durability: "strict" }): Transaction;
  close(): void;
}

type Mode = "readonly" | "readwrite";
type Batch = { readonly records: ObjectStore; readonly ended: Promise<void> };

const scope = globalThis as unknown as {
  readonly indexedDB: { open(name: string, version: number): Request<Database> };
  readonly IDBKeyRange: { bound(lower: string, upper: string): unknown };
};

const RECORDS = "kvorum";
/** The timeout for opening the database, because some browsers never respond. The editors then continue in memory. */
const OPEN_MS = 10_000;

export function indexedDbStore(name: string): OwnStore {
  let opening: Promise<Database> | undefined;
  const batches = new Map<Mode, Batch>();

  const forget = (database: Database): void => {
    opening = undefined;
    database.close();
  };

  async function run<T>(mode: Mode, ask: (records: ObjectStore) => Request<T>): Promise<T> {
    const database = await (opening ??= opened(name, forget)).catch((error: unknown) => {
      opening = undefined;
      throw error;
    });
    let batch = batches.get(mode);
    if (batch === undefined) {
      batches.set(mode, (batch = batchOf(database, mode)));
      queueMicrotask(() => batches.delete(mode));
    }
    const request = ask(batch.records);
    await batch.ended;
    return request.result;
  }

  const keys = (prefix: string): Promise<string[]> => run("readonly", (records) => records.getAllKeys(rangeOf(prefix)));
  return {
    get: (key) => run("readonly", (records) => records.get(key)),
    put: (key, bytes) => run("readwrite", (records) => records.put(bytes, key)),
    delete: (key) => run("readwrite", (records) => records.delete(key)),
    keys,
    async [ENTRIES](prefix) {
      // Both requests share a transaction, so their results match.
      const [names, values] = await Promise.all([
        keys(prefix),
        run("readonly", (records) => records.getAll(rangeOf(prefix))),
      ]);
      return names.map((key, at) => [key, values[at]]);
    },
    [RELEASE]: async () => opening?.then(forget, () => {}),
  };
}

function rangeOf(prefix: string): unknown {
  return scope.IDBKeyRange.bound(prefix, `${prefix}~`);
}

function opened(name: string, forget: (database: Database) => void): Promise<Database> {
  return new Promise((resolve, reject) => {
    const request = scope.indexedDB.open(name, 1);
    const cancel = wakeAfter(OPEN_MS, () => reject(new Error("IndexedDB does not open")));
    request.onupgradeneeded = () => void request.result.createObjectStore(RECORDS);
    request.onerror = () => {
      cancel();
      reject(request.error);
    };
    request.onsuccess = () => {
      const database = request.result;
      cancel();
      // The browser has evicted the data, or another tab is deleting the database. The next call opens it again.
      database.onclose = database.onversionchange = () => forget(database);
      resolve(database);
    };
  });
}

/**
 * Starts a transaction with strict durability. A save is sent only after its record is written. Without `strict`, a
 * power failure could undo that write, and the save would be sent again as a new one.
 */
function batchOf(database: Database, mode: Mode): Batch {
  const transaction = database.transaction(RECORDS, mode, { durability: "strict" });
  const ended = new Promise<void>((resolve, reject) => {
    transaction.oncomplete = () => resolve();
    transaction.onabort = () => reject(transaction.error ?? new Error("IndexedDB has aborted a transaction"));
  });
  ended.catch(() => {});
  return { records: transaction.objectStore(RECORDS), ended };
}
