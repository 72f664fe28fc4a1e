/**
 * A client's access to its offline store. It tracks which cluster and user the data belongs to, limits concurrent
 * calls, and gives their errors the code `storage-failed`.
 */
import { randomUUID } from "#platform";
import { KvorumError, reasonOf, ValidationError } from "../errors.js";
import type { ReadResult } from "../results/read-result.js";
import type { Transport } from "../transports/transport.js";
import { now } from "../waits/time.js";
import { indexedDbStore } from "./indexed-db.js";
import { ProcessLocks, webLocks, type Locks } from "./locks.js";
import { ALL_KEYS, OWNER_KEY, Records, TRUST_KEYS, type Owner } from "./records.js";
import { ENTRIES, RELEASE, type Entry, type OfflineStore, type OwnStore } from "./store.js";

/** What is shared by all clients of a process that have the same value for the option `offline`. */
interface Shared {
  readonly store: OwnStore;
  /** The locks on records of unsent changes. Undefined in a page that has no Web Locks. */
  readonly locks: Locks | undefined;
  readonly callsMax: number;
  clients: number;
}

/**
 * The most concurrent calls on a store that the program passes in, since a file store opens a file for each call.
 * IndexedDB has no limit, because it is fastest if it gets all calls at once.
 */
const CALLS_MAX = 32;
/** The least time before a failed write to the store is retried. */
const RETRY_MS = 5_000;
const NO_LOCKS = "this page has no Web Locks, without which two tabs could send one change twice: serve it over HTTPS";

const byName = new Map<string, Shared>();
const byStore = new WeakMap<OfflineStore, Shared>();

/**
 * Finds or creates the shared state for a value of the option `offline`.
 * @throws ValidationError if the option is a database name, and the runtime has no IndexedDB.
 */
function sharedFor(option: string | OfflineStore): Shared {
  const isPage = "document" in globalThis || "WorkerGlobalScope" in globalThis;
  if (typeof option === "string" && !isPage && !("indexedDB" in globalThis))
    throw new ValidationError(
      "bad-parameter",
      "a name for offline needs IndexedDB, which this runtime lacks: pass a store, such as fileStore(directory)",
    );
  const known = typeof option === "string" ? byName.get(option) : byStore.get(option);
  if (known !== undefined) return known;
  const isInsecure = (globalThis as { readonly isSecureContext?: boolean }).isSecureContext === false;
  const locks = (isPage ? webLocks() : undefined) ?? (isInsecure ? undefined : new ProcessLocks());
  const shared =
    typeof option === "string"
      ? { store: indexedDbStore(option), locks, callsMax: Infinity, clients: 0 }
      : { store: option, locks, callsMax: CALLS_MAX, clients: 0 };
  if (typeof option === "string") byName.set(option, shared);
  else byStore.set(option, shared);
  return shared;
}

export class Device {
  readonly records: Records;
  /**
   * Counts the calls of `erase`. An editor that was opened in an earlier generation writes nothing more to the store.
   */
  generation = 0;
  /**
   * The cluster and the user that the data belongs to. It is read from the store at first, and updated when this client
   * reaches the cluster.
   */
  owner: Owner = {};
  readonly #shared: Shared;
  #storedOwner: Owner | undefined;
  #storingOwner: Promise<void> | undefined;
  #trust: Promise<string> | undefined;
  /** For each state that was loaded from the store, the ID of the cluster that it was originally read from. */
  readonly #clusters = new WeakMap<ReadResult, string | undefined>();
  readonly #running = new Set<Promise<unknown>>();
  readonly #waiting: (() => void)[] = [];
  #calls = 0;
  readonly #retries = new Set<() => void>();
  #failedMs = 0;

  constructor(
    option: string | OfflineStore,
    readonly transport: Transport,
  ) {
    this.#shared = sharedFor(option);
    this.#shared.clients++;
    this.records = new Records(transport.primitives);
  }

  /**
   * Reads which cluster and user the store belongs to. It never rejects, because the editors report a store that fails.
   */
  async open(): Promise<void> {
    try {
      const bytes = await this.get(OWNER_KEY);
      if (bytes !== undefined) this.owner = this.#storedOwner = this.records.owner(bytes);
    } catch {
      // Nothing is lost without this entry, because each record of unsent changes also names its cluster and user.
    }
  }

  /**
   * Call it when the cluster has responded. The client then knows the cluster's ID and its own user, and updates
   * `owner`.
   */
  noteReached(): void {
    const { cluster, user = null } = this.transport;
    if (cluster !== this.owner.cluster || user !== this.owner.user) this.owner = { cluster, user };
  }

  /**
   * Notes that `read` was loaded from the store, and originally came from `cluster`, which may not be the one that this
   * client reaches.
   */
  restored(read: ReadResult, cluster: string | undefined): ReadResult {
    this.#clusters.set(read, cluster);
    return read;
  }

  /**
   * The ID of the cluster that a state came from. Undefined for a document that was created before any client of this
   * store had reached a cluster.
   */
  clusterOf(read: ReadResult): string | undefined {
    return this.#clusters.has(read) ? this.#clusters.get(read) : this.transport.cluster;
  }

  async get(key: string): Promise<Uint8Array | undefined> {
    return (await this.#call((store) => store.get(key))) ?? undefined;
  }

  keys(prefix: string): Promise<readonly string[]> {
    return this.#call((store) => store.keys(prefix));
  }

  async entries(prefix: string): Promise<readonly Entry[]> {
    const together = this.#shared.store[ENTRIES];
    if (together !== undefined) return this.#call(() => together(prefix));
    return Promise.all((await this.keys(prefix)).map((key) => this.entry(key)));
  }

  async entry(key: string): Promise<Entry> {
    return [key, await this.get(key)];
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    const { generation } = this;
    while (this.#storedOwner !== this.owner) await (this.#storingOwner ??= this.#storeOwner());
    if (generation === this.generation) await this.#call((store) => store.put(key, bytes));
  }

  async delete(key: string): Promise<void> {
    await this.#call((store) => store.delete(key));
  }

  /** @throws KvorumError in a page without Web Locks. */
  get locks(): Locks {
    return this.#shared.locks ?? refuse(new Error(NO_LOCKS));
  }

  /**
   * Returns the store's trust key, and creates one if there is none. Records of unsent changes name this key, and count
   * as up to date only while it exists (keeper.ts).
   */
  trust(): Promise<string> {
    const found = async (): Promise<string> => {
      const [known] = await this.keys(TRUST_KEYS);
      const key = known ?? TRUST_KEYS + randomUUID();
      if (known === undefined) await this.put(key, this.records.ofOwner({}));
      return key;
    };
    return (this.#trust ??= found().catch((error: unknown) => {
      this.#trust = undefined;
      throw error;
    }));
  }

  async distrust(key: string): Promise<void> {
    await this.delete(key);
    this.#trust = undefined;
  }

  /** Registers a function to call later, after a call on the store has failed. {@link retry} calls it. */
  retryLater(retry: () => void): void {
    if (this.#retries.size === 0) this.#failedMs = now();
    this.#retries.add(retry);
  }

  /**
   * Runs the functions from {@link retryLater}, if `RETRY_MS` has passed. Each watch calls this before a request. A
   * timer is not used, because it would keep a process alive whose editors are all closed.
   */
  retry(): void {
    if (now() - this.#failedMs < RETRY_MS) return;
    const retries = [...this.#retries];
    this.#retries.clear();
    for (const retry of retries) retry();
  }

  /** Registers work in progress, so that {@link settled} waits for it before the store is erased or closed. */
  track<T>(work: Promise<T>): Promise<T> {
    const ended: Promise<unknown> = work.then(
      () => this.#running.delete(ended),
      () => this.#running.delete(ended),
    );
    this.#running.add(ended);
    return work;
  }

  async settled(): Promise<void> {
    while (this.#running.size > 0) await Promise.all(this.#running);
  }

  async erase(): Promise<void> {
    this.generation++;
    await this.settled();
    this.#trust = this.#storedOwner = undefined;
    await Promise.all((await this.keys(ALL_KEYS)).map((key) => this.delete(key)));
  }

  async close(): Promise<void> {
    if (--this.#shared.clients === 0) await this.#shared.store[RELEASE]?.().catch(() => {});
  }

  async #storeOwner(): Promise<void> {
    const { owner } = this;
    try {
      await this.#call((store) => store.put(OWNER_KEY, this.records.ofOwner(owner)));
      this.#storedOwner = owner;
    } finally {
      this.#storingOwner = undefined;
    }
  }

  async #call<T>(call: (store: OwnStore) => Promise<T>): Promise<T> {
    const { store, callsMax, locks } = this.#shared;
    if (locks === undefined) refuse(new Error(NO_LOCKS));
    if (this.#calls++ >= callsMax) await new Promise<void>((go) => this.#waiting.push(go));
    try {
      return await call(store);
    } catch (cause) {
      return refuse(cause);
    } finally {
      this.#calls--;
      this.#waiting.shift()?.();
    }
  }
}

function refuse(cause: unknown): never {
  // Browsers report a full store by the error's name, and often give no message.
  const why = (cause as Error | undefined)?.name === "QuotaExceededError" ? "it is full" : reasonOf(cause);
  throw new KvorumError("storage-failed", `the offline store on this device has failed: ${why}`, { cause });
}

/**
 * The error for unsent changes that belong to `user`, who is not the client's current user. Null stands for a client
 * without a grant.
 */
export function otherUserError(user: string | null): KvorumError {
  const owner = user === null ? "a client without a grant" : `the user ${JSON.stringify(user)}`;
  return new KvorumError(
    "unauthorized",
    `the offline store has the data of ${owner}: give each user a store of their own`,
  );
}
