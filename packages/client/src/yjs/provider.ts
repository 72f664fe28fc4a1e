/// <reference lib="esnext.disposable" preserve="true" />
/** Keeps a Y.Doc and its stored updates in step, through any outage, until it is destroyed. */
import { KvorumError, type Kvorum } from "@kvorum/client";
import { Awareness } from "y-protocols/awareness";
import type * as Y from "yjs";
import { markRaw } from "../base/reactivity.js";
import { Chore, codeOf, isOverShare, isTemporary } from "./chore.js";
import { Events, type ProviderEvents, type ProviderStatus } from "./events.js";
import type { Entries, Item } from "./items.js";
import { Outbox } from "./outbox.js";
import { PRESENCE, Presence } from "./presence.js";
import { checkDoc, StoredDoc } from "./stored-doc.js";
import { applyAll, missingIn } from "./updates.js";

export interface ProviderOptions {
  /** An awareness that the program already has. The provider does not destroy it. */
  readonly awareness?: Awareness | undefined;
}

/** A promise of `whenSynced`, `flush` or `destroy`. It is called after each success and failure, and removes itself. */
type Waiter = (error?: Error) => void;

type ChoreName = "follow" | "send" | "publish" | "compact";

/** For each chore: the least and the most time before it begins, and the longest pause after a failure. */
const TIMES_MS: Record<ChoreName, readonly [number, number, number]> = {
  follow: [0, 0, 4_000],
  send: [30, 30, 10_000],
  publish: [100, 100, 60_000],
  // At a random time, so that the typists of one document seldom compact at once.
  compact: [500, 1_500, 300_000],
};

/** In a page. */
const page = globalThis as Partial<Pick<EventTarget, "addEventListener" | "removeEventListener">>;

/** Stores a Yjs document under one key of an ordered bucket, and shares its changes and cursors with all who have it open (docs/guide/yjs.md). */
export class KvorumProvider implements AsyncDisposable {
  static {
    markRaw(this);
  }

  readonly doc: Y.Doc;
  /** The names and cursors of all users who have the document open. Pass it to the editor's binding. */
  readonly awareness: Awareness;
  readonly #ownsAwareness: boolean;
  readonly #stored: StoredDoc;
  readonly #presence: Presence;
  readonly #outbox: Outbox;
  readonly #chores: Record<ChoreName, Chore>;
  readonly #ended = new AbortController();
  readonly #events = new Events();
  readonly #waiters = new Set<Waiter>();
  readonly #leaveClient: (() => void) | undefined;
  #status: ProviderStatus = "disconnected";
  /** As in the last event `saved`. */
  #wasSaved = false;
  /** The stored updates, as far as the watch has reported them. Undefined while the provider is not synced. */
  #entries: Entries | undefined;
  #destroyed: Promise<void> | undefined;

  /** Starts to load the document. An empty bucket is made ordered, if the token may configure it. */
  constructor(kv: Kvorum<boolean>, bucket: string, key: string, doc: Y.Doc, options: ProviderOptions = {}) {
    checkDoc(doc);
    this.doc = doc;
    this.#stored = new StoredDoc(kv, bucket, key, (error) => this.#events.emit("error", error));
    this.#ownsAwareness = options.awareness === undefined;
    this.awareness = options.awareness ?? new Awareness(doc);
    this.#presence = new Presence(this.awareness, this.#stored.items, this.#stored.invalid);
    this.#outbox = new Outbox(doc, this, () => {
      this.#chores.send.ask();
      this.#emitSaved();
    });
    const { signal } = this.#ended;
    const chore = (name: ChoreName, work: () => Promise<void>): Chore =>
      new Chore({
        work,
        timesMs: TIMES_MS[name],
        signal,
        onFailure: (error, isNew) => this.#failed(name, error, isNew),
      });
    this.#chores = {
      follow: chore("follow", () => this.#follow()),
      send: chore("send", () => this.#send()),
      publish: chore("publish", () => this.#publish()),
      compact: chore("compact", () => this.#compact()),
    };
    doc.on("destroy", this.#onDocDestroyed);
    this.awareness.on("update", this.#onAwareness);
    page.addEventListener?.("pagehide", this.#onPageHide);
    // A program's own wrapper may have only the public methods. Its user then destroys the provider before closing it.
    this.#leaveClient = (kv as Partial<Kvorum<boolean>>).noteOpen?.({
      isUnsaved: () => this.#isUnsaved,
      saveNow: () => void this.#chores.send.hurry(),
      end: () => this.destroy(),
    });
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

  /** Whether the cluster has all changes of the document. It is false until the first load. */
  get saved(): boolean {
    return this.#hasLoaded && this.#outbox.unsent.length === 0;
  }

  on<Name extends keyof ProviderEvents>(name: Name, listener: ProviderEvents[Name]): void {
    this.#events.add(name, listener, false);
  }

  once<Name extends keyof ProviderEvents>(name: Name, listener: ProviderEvents[Name]): void {
    this.#events.add(name, listener, true);
  }

  off<Name extends keyof ProviderEvents>(name: Name, listener: ProviderEvents[Name]): void {
    this.#events.delete(name, listener);
  }

  /**
   * Resolves when all changes that the document has now are stored. It waits through an outage. It rejects with an error that waiting does not fix,
   * and the provider still keeps the changes.
   */
  flush(): Promise<void> {
    return this.#destroyed ?? this.#flush(true);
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

  get #hasLoaded(): boolean {
    return !this.#outbox.isWaiting;
  }

  /** Until the first load, the cluster may lack anything that the document has. */
  get #isUnsaved(): boolean {
    return this.#outbox.unsent.length > 0 || (!this.#hasLoaded && this.doc.store.clients.size > 0);
  }

  async #destroy(): Promise<void> {
    this.#outbox.detach();
    this.doc.off("destroy", this.#onDocDestroyed);
    this.awareness.off("update", this.#onAwareness);
    const { publish, compact } = this.#chores;
    const leaving = this.synced ? publish.hurry().then(() => this.#presence.withdraw()) : undefined;
    try {
      await this.#flush(false);
      // Otherwise a document that only short scripts change would never be compacted.
      await compact.hurry();
    } catch (error) {
      if (isTemporary(error)) this.#events.emit("error", error as Error);
      throw error;
    } finally {
      await leaving;
      this.#end(new KvorumError("closed", "the provider is destroyed"));
    }
  }

  async #flush(isPatient: boolean): Promise<void> {
    if (!this.#hasLoaded) {
      if (!this.#isUnsaved) return;
      void this.#chores.follow.hurry();
      await this.#until(() => this.#hasLoaded, isPatient);
    }
    const count = this.#outbox.sentCount + this.#outbox.unsent.length;
    void this.#chores.send.hurry();
    await this.#until(() => this.#outbox.sentCount >= count, isPatient);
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
      // Open pages must not bring back a bucket that was deleted, and their puts do not take a TTL that was set later.
      await this.#stored.check({ mayCreate: !this.#hasLoaded, mayExpire: this.#hasLoaded, signal });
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
      if (sort === this.#stored.unseen) this.#stored.unseen = undefined;
      const receiver = sort.startsWith(PRESENCE) ? this.#presence : this.#entries;
      if (event.deleted) receiver?.delete(sort);
      else this.#apply([receiver?.add({ sort, value: event.value, context: event.context }) ?? []].flat());
    }
  }

  /** The watch has begun, so it reports what this read misses. */
  async #load(signal: AbortSignal): Promise<void> {
    const [outbox, present] = [this.#outbox, [] as Item[]];
    const unsentBefore = [...outbox.unsent];
    const entries = await this.#stored.read(signal, (item) => present.push(item));
    signal.throwIfAborted();
    const { updates } = entries;
    outbox.isWaiting = false;
    outbox.add(missingIn([...updates, ...unsentBefore, ...outbox.unsent], this.doc));
    this.#apply(updates);
    for (const item of present) this.#presence.add(item);

    const wasSynced = this.synced;
    this.#entries = entries;
    const { follow, send, publish } = this.#chores;
    follow.recovered();
    void send.hurry();
    // Awareness ignores a state whose number it has seen, and the first one.
    if (this.#destroyed === undefined) this.awareness.setLocalState(this.awareness.getLocalState());
    void publish.hurry();
    this.#setStatus("connected");
    if (!wasSynced) this.#emitSynced();
    this.#emitSaved();
    this.#settle();
  }

  #apply(updates: readonly Uint8Array[]): void {
    const failure = applyAll(this.doc, updates, this);
    if (failure !== undefined) this.#events.emit("error", failure);
  }

  async #send(): Promise<void> {
    if (this.#outbox.unsent.length === 0) return;
    await this.#outbox.send(this.#stored, this.#ended.signal);
    // Only after a write, so that a reader without the permission never tries.
    this.#chores.compact.ask();
    this.#chores.publish.permitted();
    this.#emitSaved();
    this.#settle();
  }

  async #publish(): Promise<void> {
    if (this.synced && this.#destroyed === undefined) await this.#presence.publish(this.#ended.signal);
  }

  async #compact(): Promise<void> {
    // At the end, there is no later chance to count the last write.
    const mayNeed = this.#destroyed !== undefined && this.#stored.unseen !== undefined;
    if (this.#entries === undefined || !(mayNeed || this.#entries.needCompaction)) return;
    // Compactions that have raced leave a copy of the document each.
    if (await this.#stored.compact(this.doc.gc, this.#ended.signal)) this.#chores.compact.ask();
  }

  #failed(chore: ChoreName, error: Error, isNew: boolean): void {
    const code = codeOf(error);
    // A user who may only read has no cursor for the others to see. A program may close its client once everything is stored.
    const isHarmless = code === "closed" ? this.saved : code === "forbidden" && chore === "publish";
    // Writes that are over a grant's limit only come later.
    const isSlowed = isOverShare(error) && chore !== "follow";
    if (isNew && !isHarmless && !isSlowed) this.#events.emit("error", error);
    if (code === "closed") this.#end(error);
    else if (chore === (this.#hasLoaded ? "send" : "follow")) this.#settle(error);
  }

  readonly #onAwareness = (changes: Record<"added" | "updated" | "removed", number[]>): void => {
    if (Object.values(changes).flat().includes(this.awareness.clientID)) this.#chores.publish.ask();
  };

  readonly #onDocDestroyed = (): void => void this.destroy();

  readonly #onPageHide = (): void => {
    void this.#chores.send.hurry();
    void this.#presence.withdraw();
  };

  /** After `destroy`, or when the client is closed. No timer is left, so the process can end. */
  #end(reason: Error): void {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort(reason);
    this.#leaveClient?.();
    page.removeEventListener?.("pagehide", this.#onPageHide);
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
    if (this.#status !== status) this.#events.emit("status", { status: (this.#status = status) });
  }

  #emitSaved(): void {
    if (this.#wasSaved !== this.saved) this.#events.emit("saved", (this.#wasSaved = this.saved));
  }

  #emitSynced(): void {
    this.#events.emit("synced", this.synced);
    this.#events.emit("sync", this.synced);
  }
}
