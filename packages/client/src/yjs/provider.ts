/// <reference lib="esnext.disposable" preserve="true" />
/** Keeps a Y.Doc and its stored updates in step, through any outage, until it is destroyed. */
import { KvorumError, type Kvorum } from "@kvorum/client";
import { warn } from "#platform";
import { Awareness } from "y-protocols/awareness";
import type * as Y from "yjs";
import { Chore, codeOf, isTemporary, type ChorePlan } from "./chore.js";
import type { Entries } from "./items.js";
import { PRESENCE, Presence } from "./presence.js";
import { checkDoc, StoredDoc } from "./stored-doc.js";
import { applyAll, heldBackIn, merged, missingIn } from "./updates.js";

export type ProviderStatus = "connecting" | "connected" | "disconnected";

/** The events of a provider, with their listeners. */
export interface ProviderEvents {
  status: (event: { status: ProviderStatus }) => void;
  /** `synced` has changed. */
  sync: (isSynced: boolean) => void;
  /** The same as `sync`, as in y-websocket. */
  synced: (isSynced: boolean) => void;
  /** An invalid item, or a failure that waiting does not fix, such as a missing permission. The provider keeps trying. Without a listener, it prints a warning. */
  error: (error: Error) => void;
}

export interface ProviderOptions {
  /** An awareness that the program already has. The provider does not destroy it. */
  readonly awareness?: Awareness | undefined;
}

/** A promise of `whenSynced`, `flush` or `destroy`. It is called after each success and failure, and removes itself. */
type Waiter = (error?: Error) => void;

/** In a page. */
const page = globalThis as Partial<Pick<EventTarget, "addEventListener" | "removeEventListener">>;

/** Stores a Yjs document under one key of an ordered bucket, and shares its changes and cursors with all who have it open (docs/guide/yjs.md). */
export class KvorumProvider implements AsyncDisposable {
  readonly doc: Y.Doc;
  /** The names and cursors of all users who have the document open. Pass it to the editor's binding. */
  readonly awareness: Awareness;
  readonly #ownsAwareness: boolean;
  readonly #stored: StoredDoc;
  readonly #presence: Presence;
  readonly #chores: Record<"follow" | "send" | "publish" | "compact", Chore>;
  readonly #ended = new AbortController();
  readonly #listeners = new Map<keyof ProviderEvents, Map<(value: never) => void, { isOnce: boolean }>>();
  readonly #waiters = new Set<Waiter>();
  #status: ProviderStatus = "disconnected";
  /** The stored updates, as far as the watch has reported them. Undefined while the provider is not synced. */
  #entries: Entries | undefined;
  #hasLoaded = false;
  /** The local updates that are not known to be stored, oldest first. `#sending` stores the first `count` of them. */
  readonly #unsent: Uint8Array[] = [];
  #sending: { readonly count: number; readonly write: () => Promise<void> } | undefined;
  #sentCount = 0;
  #destroyed: Promise<void> | undefined;

  /** Starts to load the document. An empty bucket is made ordered, if the token may configure it. */
  constructor(kv: Kvorum<boolean>, bucket: string, key: string, doc: Y.Doc, options: ProviderOptions = {}) {
    checkDoc(doc);
    this.doc = doc;
    this.#stored = new StoredDoc(kv, bucket, key, (error) => this.#emit("error", error));
    this.#ownsAwareness = options.awareness === undefined;
    this.awareness = options.awareness ?? new Awareness(doc);
    this.#presence = new Presence(this.awareness, this.#stored.items, this.#stored.invalid);
    const { signal } = this.#ended;
    const chore = (name: string, work: ChorePlan["work"], delayMs: () => number, retryMaxMs: number): Chore =>
      new Chore({ work, delayMs, retryMaxMs, signal, onFailure: (error, isNew) => this.#failed(name, error, isNew) });
    this.#chores = {
      follow: chore(
        "follow",
        () => this.#follow(),
        () => 0,
        4_000,
      ),
      send: chore(
        "send",
        () => this.#send(),
        () => 40,
        10_000,
      ),
      publish: chore(
        "publish",
        () => this.#publish(),
        () => 100,
        60_000,
      ),
      // At a random time, so that the typists of one document seldom compact at once.
      compact: chore(
        "compact",
        () => this.#compact(),
        () => 500 + 1_000 * Math.random(),
        300_000,
      ),
    };
    this.#unsent.push(...heldBackIn(doc));
    doc.on("update", this.#onUpdate);
    doc.on("afterTransaction", this.#onTransaction);
    doc.on("destroy", this.#onDocDestroyed);
    this.awareness.on("update", this.#onAwareness);
    page.addEventListener?.("pagehide", this.#onPageHide);
    this.#chores.follow.ask();
  }

  /** As in the last `status` event. */
  get status(): ProviderStatus {
    return this.#status;
  }

  /** Whether the stored updates are applied, and new ones arrive. It is false during an outage. */
  get synced(): boolean {
    return this.#entries !== undefined;
  }

  /** Resolves once the stored updates have been applied for the first time. It waits through an outage, and rejects with an error that waiting does not fix. */
  get whenSynced(): Promise<void> {
    return this.#until(() => this.#hasLoaded, true);
  }

  /** Vue wraps only plain objects in a proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return "KvorumProvider";
  }

  on<Name extends keyof ProviderEvents>(name: Name, listener: ProviderEvents[Name]): void {
    this.#listeners.set(name, (this.#listeners.get(name) ?? new Map()).set(listener, { isOnce: false }));
  }

  once<Name extends keyof ProviderEvents>(name: Name, listener: ProviderEvents[Name]): void {
    this.#listeners.set(name, (this.#listeners.get(name) ?? new Map()).set(listener, { isOnce: true }));
  }

  off<Name extends keyof ProviderEvents>(name: Name, listener: ProviderEvents[Name]): void {
    this.#listeners.get(name)?.delete(listener);
  }

  /**
   * Resolves when all changes that the document has now are stored. It waits through an outage. It rejects with an error that waiting does not fix,
   * and the provider still keeps the changes.
   */
  flush(): Promise<void> {
    return this.#flush(true);
  }

  /**
   * Stores the remaining changes, removes the user's cursor, and stops. It does not wait through an outage: if an attempt fails, it stops
   * all the same and rejects. The changes are then only in the Y.Doc, and a new provider for it stores them.
   */
  destroy(): Promise<void> {
    if (this.#destroyed === undefined) {
      this.#destroyed = this.#destroy();
      // Cleanup functions do not await it.
      this.#destroyed.catch(() => {});
    }
    return this.#destroyed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.destroy();
  }

  async #destroy(): Promise<void> {
    this.#detach();
    const { publish, compact } = this.#chores;
    const leaving = this.synced ? publish.hurry().then(() => this.#presence.withdraw()) : undefined;
    try {
      await this.#flush(false);
      // Otherwise a document that only short scripts change would never be compacted.
      await compact.hurry();
    } catch (error) {
      if (isTemporary(error)) this.#emit("error", error as Error);
      throw error;
    } finally {
      await leaving;
      this.#end(new KvorumError("closed", "the provider is destroyed"));
    }
  }

  async #flush(isPatient: boolean): Promise<void> {
    if (!this.#hasLoaded) {
      if (this.doc.store.clients.size === 0 && this.#unsent.length === 0) return;
      void this.#chores.follow.hurry();
      await this.#until(() => this.#hasLoaded, isPatient);
    }
    const count = this.#sentCount + this.#unsent.length;
    void this.#chores.send.hurry();
    await this.#until(() => this.#sentCount >= count, isPatient);
  }

  #until(isDone: () => boolean, isPatient: boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const waiter: Waiter = (error) => {
        if (isDone()) resolve();
        else if (error !== undefined && !(isPatient && isTemporary(error))) reject(error);
        else return;
        this.#waiters.delete(waiter);
      };
      this.#waiters.add(waiter);
      waiter(this.#ended.signal.reason as Error | undefined);
    });
  }

  #settle(error?: Error): void {
    for (const waiter of this.#waiters) waiter(error);
  }

  /** One connection, from its start to its failure. */
  async #follow(): Promise<void> {
    this.#setStatus("connecting");
    const connection = new AbortController();
    const { signal } = connection;
    const abort = (): void => connection.abort();
    this.#ended.signal.addEventListener("abort", abort);
    try {
      await this.#stored.check({ mayCreate: !this.#hasLoaded, mayExpire: false, signal });
      await Promise.race([this.#watch(signal), this.#noticeOutage(signal)]);
    } finally {
      this.#ended.signal.removeEventListener("abort", abort);
      abort();
      if (this.#status === "connected") this.#disconnected();
    }
  }

  /** A watch waits through an outage in silence, but `live` reports it. No item has this prefix, so it carries no values. */
  async #noticeOutage(signal: AbortSignal): Promise<void> {
    for await (const { error } of this.#stored.items.live(() => true, { prefix: "-/", signal })) if (error) throw error;
  }

  async #watch(signal: AbortSignal): Promise<void> {
    for await (const event of this.#stored.items.watch({ signal })) {
      if (event.type === "ready" || event.type === "reset") await this.#load(signal);
      if (event.type !== "change") continue;
      const { sort = "" } = event;
      const receiver = sort.startsWith(PRESENCE) ? this.#presence : this.#entries;
      if (event.deleted) receiver?.delete(sort);
      else this.#apply([receiver?.add({ sort, value: event.value, context: event.context }) ?? []].flat());
    }
  }

  /** The watch has begun, so it reports what this read misses. */
  async #load(signal: AbortSignal): Promise<void> {
    const unsentBefore = [...this.#unsent];
    const present: Parameters<Presence["add"]>[0][] = [];
    const entries = await this.#stored.read(signal, (item) => present.push(item));
    signal.throwIfAborted();
    const { updates } = entries;
    const hadContent = this.doc.store.clients.size > 0;
    const isFirst = !this.#hasLoaded;
    // From here on, what observers change in the document is sent.
    this.#hasLoaded = true;
    if (hadContent) this.#unsent.push(...missingIn([...updates, ...unsentBefore, ...this.#unsent], this.doc));
    this.#apply(updates);
    for (const item of present) this.#presence.add(item);

    const wasSynced = this.synced && !isFirst;
    this.#entries = entries;
    const { follow, send, publish } = this.#chores;
    follow.recovered();
    send.ask();
    void send.hurry();
    // Awareness ignores a state whose number it has seen, and the first one.
    if (this.#destroyed === undefined) this.awareness.setLocalState(this.awareness.getLocalState());
    void publish.hurry();
    this.#setStatus("connected");
    if (!wasSynced) this.#emitSynced();
    this.#settle();
  }

  #apply(updates: readonly Uint8Array[]): void {
    const failure = applyAll(this.doc, updates, this);
    if (failure !== undefined) this.#emit("error", failure);
  }

  async #send(): Promise<void> {
    const [unsent, { signal }] = [this.#unsent, this.#ended];
    if (unsent.length === 0) return;
    this.#sending ??= { count: unsent.length, write: this.#stored.writing(merged(unsent), 0, { signal }) };
    await this.#sending.write();
    this.#sentCount += unsent.splice(0, this.#sending.count).length;
    this.#sending = undefined;
    if (unsent.length > 0) this.#chores.send.ask();
    // Only after a write, so that a reader without the permission never tries.
    this.#chores.compact.ask();
    this.#settle();
  }

  async #publish(): Promise<void> {
    if (this.synced && this.#destroyed === undefined) await this.#presence.publish(this.#ended.signal);
  }

  async #compact(): Promise<void> {
    if (this.#entries?.needCompaction === true) await this.#stored.compact(this.doc.gc, this.#ended.signal);
  }

  #failed(chore: string, error: Error, isNew: boolean): void {
    // A user who may only read has no cursor for the others to see.
    if (isNew && !(chore === "publish" && codeOf(error) === "forbidden")) this.#emit("error", error);
    if (codeOf(error) === "closed") this.#end(error);
    else if (chore === (this.#hasLoaded ? "send" : "follow")) this.#settle(error);
  }

  /** Before the first load, nothing is queued: y-indexeddb then applies the whole document, of which the cluster has nearly all. */
  readonly #onUpdate = (update: Uint8Array, origin: unknown): void => {
    if (origin !== this && this.#hasLoaded) this.#queue([update]);
  };

  /** Changes from elsewhere that Yjs holds back may later be released by a stored update, and would then look as if they were stored. */
  readonly #onTransaction = ({ origin, local }: Y.Transaction): void => {
    if (origin !== this && !local) this.#queue(heldBackIn(this.doc));
  };

  #queue(updates: readonly Uint8Array[]): void {
    this.#unsent.push(...updates);
    if (this.#hasLoaded) this.#chores.send.ask();
  }

  readonly #onAwareness = (changes: Record<"added" | "updated" | "removed", number[]>): void => {
    if (Object.values(changes).flat().includes(this.awareness.clientID)) this.#chores.publish.ask();
  };

  readonly #onDocDestroyed = (): void => void this.destroy();

  readonly #onPageHide = (): void => {
    void this.#chores.send.hurry();
    void this.#presence.withdraw();
  };

  #detach(): void {
    this.doc.off("update", this.#onUpdate);
    this.doc.off("afterTransaction", this.#onTransaction);
    this.doc.off("destroy", this.#onDocDestroyed);
    this.awareness.off("update", this.#onAwareness);
    page.removeEventListener?.("pagehide", this.#onPageHide);
  }

  /** After `destroy`, or when the client is closed. No timer is left, so the process can end. */
  #end(reason: Error): void {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort(reason);
    this.#disconnected();
    if (this.#ownsAwareness) this.awareness.destroy();
    this.#settle(reason);
  }

  #disconnected(): void {
    const wasSynced = this.synced;
    this.#entries = undefined;
    this.#presence.forgetOthers();
    if (wasSynced) this.#emitSynced();
    this.#setStatus("disconnected");
  }

  #setStatus(status: ProviderStatus): void {
    if (this.#status !== status) this.#emit("status", { status: (this.#status = status) });
  }

  #emitSynced(): void {
    this.#emit("synced", this.synced);
    this.#emit("sync", this.synced);
  }

  #emit<Name extends keyof ProviderEvents>(name: Name, value: Parameters<ProviderEvents[Name]>[0]): void {
    const listeners = this.#listeners.get(name);
    if (name === "error" && !listeners?.size) warn("KVORUM_YJS", (value as Error).message);
    for (const [listener, { isOnce }] of Array.from(listeners ?? [])) {
      if (isOnce) listeners?.delete(listener);
      try {
        listener(value as never);
      } catch (error) {
        // A listener's mistake must not stop the saving.
        warn("KVORUM_YJS", `a listener of the event ${name} has thrown: ${String(error)}`);
      }
    }
  }
}
