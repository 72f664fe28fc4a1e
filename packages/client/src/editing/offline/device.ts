/**
 * A client's access to its offline store. It tracks which cluster and user the data belongs to, limits concurrent
 * calls, and gives their errors the code `storage-failed`.
 */
import { randomUUID } from "#platform";
import type { Tokens } from "../../connection/tokens.js";
import { KvorumError, reasonOf } from "../../base/errors.js";
import type { ReadResult } from "../../base/results/read-result.js";
import type { Transport } from "../../port/transport.js";
import { now } from "../../base/waits/time.js";
import { type Locks } from "./locks.js";
import { OWNER_KEY, Records, TRUST_KEYS, type Owner, type Unsent, DATA_KEYS } from "./records.js";
import { ENTRIES, type Entry, type OfflineStore, type OwnStore } from "../../base/offline-store.js";
import { DISPUTED } from "../editor-device.js";
import { Texts } from "./texts.js";
import { UserStores } from "./user-stores.js";
import { SharedStore, type Listener, type StoreEvent } from "./shared-store.js";

/**
 * The least time, in milliseconds, before failed calls on the offline store are retried. It is counted from the first
 * failure since the last retry, and all calls that have failed by then are retried together.
 */
const RETRY_MS = 5_000;
const NO_LOCKS = "this page has no Web Locks, without which two tabs could send one change twice: serve it over HTTPS";

export class Device {
  readonly records: Records;
  readonly texts = new Texts();
  /**
   * Counts the calls of `erase`, which removes the user's data from the offline store, as at sign-out. An editor notes
   * this number when it is opened, and writes nothing more to that store once the number has changed.
   */
  generation = 0;
  /**
   * Counts how often the offline store has been cleared from outside, for example by the browser. A writer compares the
   * count before and after its write, to find out whether what it wrote may be gone.
   */
  clears = 0;
  /**
   * Called when another client of the same offline store erases this user's data, or asks for unsent changes to be
   * discarded. The function must not reject.
   */
  onRequest: (event: Exclude<StoreEvent, { kind: "cleared" }>) => Promise<void> = async () => {};
  /**
   * The cluster and the user that the offline store's data belongs to. They are read from that store at first, and
   * updated when this client reaches the cluster. So even during an outage, an editor can note who has made its
   * changes, and which cluster a new document is meant for.
   */
  owner: Owner = {};
  /**
   * Set once a grant has shown that the client has opened another user's data. Its editors then show only this error,
   * and neither store nor send anything.
   */
  closure: KvorumError | undefined;
  readonly #onClosure = new Set<() => void>();
  readonly #shared: SharedStore;
  readonly #rewrites = new Set<() => void>();
  /**
   * Set once another client, such as another tab, has begun to erase this user's data. This client then writes no more
   * of that data to the offline store.
   */
  #isSignedOut = false;
  /**
   * When this client's last write to the offline store ended (`Date.now()`). If that is not before another client began
   * to erase the user's data, the erase may have missed the write, so `signOut` removes the data again.
   */
  #wroteAtMs = 0;
  readonly #users: UserStores | undefined;
  #storedOwner: Owner | undefined;
  #storingOwner: Promise<void> | undefined;
  #trust: Promise<string> | undefined;
  /**
   * For each document state that has not come from this client's own requests, such as a cached one from the offline
   * store, the ID of the cluster that it belongs to. An editor compares that ID with the cluster that the client
   * reaches now, so that it does not silently save changes that were made for another cluster.
   */
  readonly #clusters = new WeakMap<ReadResult, string | undefined>();
  readonly #running = new Set<Promise<unknown>>();
  readonly #waiting: (() => void)[] = [];
  #calls = 0;
  readonly #retries = new Set<() => void>();
  #failedMs = 0;

  readonly #hear: Listener = async (event) => {
    if (event.kind === "cleared") return this.#noteCleared();
    if (event.part === (await this.#part().catch(() => undefined))) await this.onRequest(event);
  };

  constructor(
    option: string | OfflineStore,
    readonly transport: Transport,
    tokens?: Tokens,
  ) {
    this.#shared = SharedStore.of(option);
    this.#shared.join(this.#hear);
    this.records = new Records(transport.primitives);
    this.#users = tokens && new UserStores(this.#shared.store, tokens, this);
  }

  /**
   * Reads which cluster and user the offline store belongs to. It never rejects: if the store fails, the editors' own
   * calls on it fail too, and they report the error.
   */
  async open(): Promise<void> {
    try {
      const bytes = await this.get(OWNER_KEY);
      // `owner` is the cluster and the user that the offline data belongs to. Keep it if it is already known from the
      // cluster, whose response may have come while the read above was waiting for the client's first token.
      if (bytes !== undefined && this.owner.cluster === undefined)
        this.owner = this.#storedOwner = this.records.owner(bytes);
    } catch {
      // The entry that names the store's cluster and user is not essential, because each entry of unsent changes names
      // them too.
    }
  }

  /**
   * Whether an editor may still write to the offline store, which it may not once the user's data has been erased. The
   * argument is the value that the field `generation` had when the editor was opened.
   */
  mayWrite(generation: number): boolean {
    return generation === this.generation && !this.#isSignedOut && this.closure === undefined;
  }

  closeTo(user: string): void {
    const why = `this client started without a grant and opened the data of ${JSON.stringify(user)}, but another user is signed in`;
    this.closure = new KvorumError("unauthorized", `${why}: close it, and connect again`);
    for (const listener of this.#onClosure) listener();
  }

  /** Calls `listener` when {@link closure} is set. The returned function ends that. */
  onClosure(listener: () => void): () => void {
    this.#onClosure.add(listener);
    return () => void this.#onClosure.delete(listener);
  }

  /** The ID to store with changes that are made while the client's user is only assumed (user-stores.ts). */
  assumption(): Promise<string | undefined> {
    return this.#call(async () => this.#users?.assumption());
  }

  /**
   * The cluster for which these unsent changes were made. If someone else may have made them, it is `DISPUTED`, so that
   * they wait for `saveAgain` like changes for another cluster.
   */
  async clusterFor({ cluster, assumption }: Pick<Unsent, "cluster" | "assumption">): Promise<string | undefined> {
    const isRefuted = assumption !== undefined && (await this.#call(async () => this.#users?.isRefuted(assumption)));
    return isRefuted ? DISPUTED : cluster;
  }

  /**
   * Calls `rewrite` each time the offline store has been cleared from outside, for example by the browser, so that the
   * caller can write its data again. The returned function ends these calls.
   */
  onCleared(rewrite: () => void): () => void {
    this.#rewrites.add(rewrite);
    return () => void this.#rewrites.delete(rewrite);
  }

  /**
   * Call it when the cluster has responded. The client then knows the cluster's ID and its own user, and notes them as
   * those that the offline store's data belongs to (`owner`).
   */
  noteReached(): void {
    const { cluster, user = null } = this.transport;
    if (cluster !== this.owner.cluster || user !== this.owner.user) this.owner = { cluster, user };
  }

  /**
   * Notes that the document's state `read` belongs to the cluster with the ID `cluster`, and returns it. Call it for a
   * state that has not come from this client's own requests, such as a cached one. If the client now reaches another
   * cluster, an editor saves changes to that state only after the program has called `saveAgain`.
   */
  restored(read: ReadResult, cluster: string | undefined): ReadResult {
    this.#clusters.set(read, cluster);
    return read;
  }

  /**
   * The ID of the cluster that the document's state `read` came from. An editor compares it with the cluster that the
   * client reaches now, to recognize changes that were made for another one. Undefined if it is unknown, as for a
   * document that the user created before any client of this offline store had reached a cluster.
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
    if (this.#shared.store[ENTRIES] !== undefined) return this.#call(async (store) => store[ENTRIES]?.(prefix) ?? []);
    return Promise.all((await this.keys(prefix)).map((key) => this.entry(key)));
  }

  async entry(key: string): Promise<Entry> {
    return [key, await this.get(key)];
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    const { generation } = this;
    while (this.#storedOwner !== this.owner && this.mayWrite(generation))
      await (this.#storingOwner ??= this.#storeOwner());
    if (this.mayWrite(generation)) await this.#write(key, bytes);
  }

  async delete(key: string): Promise<void> {
    await this.#call((store) => store.delete(key));
  }

  /**
   * False in a page that lacks the browser's Web Locks API because it is not a secure context: it was loaded neither
   * over HTTPS nor from localhost. Every call on the offline store fails there, because two tabs could otherwise send
   * the same change.
   */
  get isUsable(): boolean {
    return this.#shared.locks !== undefined;
  }

  /**
   * The locks that let only one tab at a time send an entry of unsent changes.
   * @throws KvorumError in a page that is not a secure context, and so lacks the browser's Web Locks API.
   */
  get locks(): Locks {
    return this.#shared.locks ?? refuse(new Error(NO_LOCKS));
  }

  /**
   * Returns the offline store's *trust key*, and creates one if there is none. That is the key of a marker entry, which
   * each entry of unsent changes names. If rewriting such an entry fails, the marker is deleted, which works even in a
   * full store. The entries that name it then count as possibly out of date, so that after a reload their changes are
   * sent only if the document has had no write since, or if applying them twice is harmless (keeper.ts).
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

  /**
   * Registers a function that repeats a failed call on the offline store. {@link retry} runs it once, after a pause.
   */
  retryLater(retry: () => void): void {
    if (this.#retries.size === 0) this.#failedMs = now();
    this.#retries.add(retry);
  }

  /**
   * Retries the failed calls on the offline store, by running the functions from {@link retryLater}, if `RETRY_MS` has
   * passed since the first of them was registered. The watch of each editor calls this before every request. A timer is
   * not used, because it would keep a process alive whose editors are all closed.
   */
  retry(): void {
    if (now() - this.#failedMs < RETRY_MS) return;
    const retries = [...this.#retries];
    this.#retries.clear();
    for (const retry of retries) retry();
  }

  /** Registers work in progress, so that {@link settled} waits for it before the offline store is erased or closed. */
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

  /** Removes this user's data from the offline store, and tells the store's other clients to stop writing that data. */
  async erase(): Promise<void> {
    const atMs = Date.now();
    this.generation++;
    // A page that is not a secure context has no Web Locks and cannot use the offline store, so it has nothing to
    // erase.
    if (!this.isUsable) return;
    await this.#shared.tell({ kind: "erasing", part: await this.#part(), atMs }, this.#hear);
    await this.settled();
    await this.#removeAll();
  }

  /**
   * Stops this client's writes to the offline store, because another client has begun to {@link erase} the user's data
   * at `atMs` (a value of `Date.now()`). That erase may miss the writes of this client that ended later, so if there
   * are any, this client removes the data again.
   */
  async signOut(atMs: number): Promise<void> {
    this.#isSignedOut = true;
    await this.settled();
    if (this.#wroteAtMs < atMs) return;
    await this.#removeAll();
    await this.#shared.tell({ kind: "cleared" }, this.#hear);
  }

  /** Asks the other clients of the offline store to discard the unsent changes whose keys in it begin with `prefix`. */
  async askToDiscard(prefix: string): Promise<void> {
    await this.#shared.tell({ kind: "discard", part: await this.#part(), prefix }, this.#hear);
  }

  close(): Promise<void> {
    return this.#shared.leave(this.#hear);
  }

  async #part(): Promise<string> {
    await this.#call(async () => {});
    return this.#users?.prefix ?? "";
  }

  #noteCleared(): void {
    this.clears++;
    this.#trust = this.#storedOwner = undefined;
    for (const rewrite of this.#rewrites) rewrite();
    if (!this.#isSignedOut) void this.track(this.#call(async () => this.#users?.remember())).catch(() => {});
  }

  async #removeAll(): Promise<void> {
    this.#trust = this.#storedOwner = undefined;
    for (const prefix of DATA_KEYS) await Promise.all((await this.keys(prefix)).map((key) => this.delete(key)));
    await this.#call(async () => this.#users?.forget());
  }

  async #storeOwner(): Promise<void> {
    const { owner, clears } = this;
    try {
      await this.#write(OWNER_KEY, this.records.ofOwner(owner));
      if (clears === this.clears) this.#storedOwner = owner;
    } finally {
      this.#storingOwner = undefined;
    }
  }

  async #write(key: string, bytes: Uint8Array): Promise<void> {
    await this.#call((store) => store.put(key, bytes));
    this.#wroteAtMs = Date.now();
  }

  async #call<T>(call: (store: OwnStore) => Promise<T>): Promise<T> {
    const { store, callsMax, locks } = this.#shared;
    if (locks === undefined) refuse(new Error(NO_LOCKS));
    if (this.#calls++ >= callsMax) await new Promise<void>((go) => this.#waiting.push(go));
    try {
      return await call(this.#users === undefined ? store : await this.#users.own());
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
    `the offline store has the data of ${owner}: sign in as that user again, or erase the store`,
  );
}
