/**
 * An offline store, with what all its clients have in common: its locks, and a way to tell each other what has
 * happened.
 */
import { ValidationError } from "../../base/errors.js";
import { ON_CLEARED, RELEASE, type OfflineStore, type OwnStore } from "../../base/offline-store.js";
import { indexedDbStore } from "./indexed-db.js";
import { ProcessLocks, webLocks, type Locks } from "./locks.js";

/**
 * What one client of an offline store tells the others. `part` says which user's data the event concerns: it is the
 * prefix of that user's keys in the store (user-stores.ts).
 */
export type StoreEvent =
  /**
   * The store has lost entries, for example because the browser has cleared it. Open editors must write theirs again.
   */
  | { readonly kind: "cleared" }
  /** A client has begun to erase its user's data. `atMs` is when it began, as a value of `Date.now()`. */
  | { readonly kind: "erasing"; readonly part: string; readonly atMs: number }
  /** The user discards the unsent changes whose keys in the store begin with `prefix`. */
  | { readonly kind: "discard"; readonly part: string; readonly prefix: string };

/** A client's handler for the events of its offline store. It must not reject. */
export type Listener = (event: StoreEvent) => Promise<void>;

/**
 * The limit on concurrent calls if the program supplies its own offline store, because a store such as `fileStore`
 * opens a file for each call. The built-in IndexedDB store has no limit, because its concurrent calls share one
 * transaction.
 */
const CALLS_MAX = 32;

/** The clients of one process share an offline store if they have the same value for the option `offline`. */
const byName = new Map<string, SharedStore>();
const byStore = new WeakMap<OfflineStore, SharedStore>();

export class SharedStore {
  readonly store: OwnStore;
  /**
   * The locks that let only one client at a time send an entry of unsent changes. They are the browser's Web Locks if a
   * page has them, and otherwise cover only the clients of this process. Undefined in a page that lacks Web Locks
   * because it is not a secure context.
   */
  readonly locks: Locks | undefined;
  readonly callsMax: number;
  readonly #clients = new Set<Listener>();
  /** Reaches the other tabs that use the same database. */
  #channel: InstanceType<typeof BroadcastChannel> | undefined;

  private constructor(
    private readonly option: string | OfflineStore,
    private readonly isPage: boolean,
  ) {
    const isInsecure = (globalThis as { readonly isSecureContext?: boolean }).isSecureContext === false;
    this.locks = (isPage ? webLocks() : undefined) ?? (isInsecure ? undefined : new ProcessLocks());
    this.store = typeof option === "string" ? indexedDbStore(option) : option;
    this.callsMax = typeof option === "string" ? Infinity : CALLS_MAX;
    this.store[ON_CLEARED]?.(() => void this.#tellHere({ kind: "cleared" }));
  }

  /**
   * Returns the one `SharedStore` of this process for the given value of the client's option `offline`: the name of an
   * IndexedDB database, or the program's own store.
   * @throws ValidationError if the option is a database name, and the runtime has no IndexedDB and is neither a web
   * page nor a web worker.
   */
  static of(option: string | OfflineStore): SharedStore {
    const isPage = "document" in globalThis || "WorkerGlobalScope" in globalThis;
    if (typeof option === "string" && !isPage && !("indexedDB" in globalThis))
      throw new ValidationError(
        "bad-parameter",
        "a name for offline needs IndexedDB, which this runtime lacks: pass a store, such as fileStore(directory)",
      );
    const shared =
      (typeof option === "string" ? byName.get(option) : byStore.get(option)) ?? new SharedStore(option, isPage);
    if (typeof option === "string") byName.set(option, shared);
    else byStore.set(option, shared);
    return shared;
  }

  join(client: Listener): void {
    this.#clients.add(client);
    if (typeof this.option !== "string" || !this.isPage || this.#channel !== undefined) return;
    this.#channel = new BroadcastChannel(`kvorum/${this.option}`);
    this.#channel.addEventListener(
      "message",
      (event) => void this.#tellHere((event as MessageEvent).data as StoreEvent),
    );
  }

  async leave(client: Listener): Promise<void> {
    if (!this.#clients.delete(client) || this.#clients.size > 0) return;
    this.#channel?.close();
    this.#channel = undefined;
    await this.store[RELEASE]?.().catch(() => {});
  }

  /**
   * Passes `event` to all clients of this store except `from`. It waits until those in this process have handled it,
   * but not for other tabs.
   */
  tell(event: StoreEvent, from: Listener): Promise<void> {
    this.#channel?.postMessage(event);
    return this.#tellHere(event, from);
  }

  async #tellHere(event: StoreEvent, from?: Listener): Promise<void> {
    await Promise.all([...this.#clients].filter((client) => client !== from).map((client) => client(event)));
  }
}
