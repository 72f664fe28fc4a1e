/// <reference lib="esnext.disposable" preserve="true" />
/** Keeps a Y.Doc in sync with its stored updates, across any outage, until the provider is destroyed. */
import { KvorumError, ValidationError, type Kvorum } from "@kvorum/client";
import { refuseUnknown } from "@kvorum/client/internal";
import { Awareness } from "y-protocols/awareness";
import * as Y from "yjs";
import { pageGuard } from "../base/platform/page-guard.js";
import { markRaw } from "../base/reactivity.js";
import { now } from "../base/waits/time.js";
import { Chore, codeOf, isOverShare, isTemporary } from "./chore.js";
import { emitSyncOn, Events, type ProviderEvents, type ProviderState, type ProviderStatus } from "./events.js";
import type { Entries, Item } from "./items.js";
import { LocalCopy } from "./local-copy.js";
import { leftBehindIn } from "./pieces.js";
import { PRESENCE, Presence } from "./presence.js";
import { Saver } from "./saver.js";
import { checkDoc, checkYjs, StoredDoc } from "./stored-doc.js";
import { applyAll } from "./updates.js";
import { Waiters } from "./waiters.js";

export interface ProviderOptions {
  /** An `Awareness` that your program has already created. The provider does not destroy it. */
  readonly awareness?: Awareness | undefined;
  /** With `false`, the provider starts disconnected, and loads the document after `connect()`. */
  readonly connect?: boolean | undefined;
  /** With `true`, the provider stores neither the document's changes nor the user's cursor. */
  readonly readOnly?: boolean | undefined;
  /**
   * By default, the browser asks the user to confirm before leaving a page whose changes are neither stored in the
   * cluster nor kept by the client's option `offline`. Pass `false` if your page shows a prompt of its own.
   */
  readonly askBeforeLeaving?: boolean | undefined;
}

type ChoreName = "follow" | "publish" | "compact" | "erase" | "deliver";

/**
 * The timing of each background job, in milliseconds: the least and the most delay before it runs, and the longest
 * pause after a failure. `follow` watches the document, `publish` writes the user's cursor, and `compact` merges the
 * stored updates into one. `erase` does that too once the user pauses, if any has deleted content. `deliver` looks for
 * changes that closed tabs have left on the device. Each pause after a failure is shortened at random, by up to half.
 */
const TIMES_MS: Record<ChoreName, readonly [number, number, number]> = {
  follow: [0, 0, 4_000],
  publish: [100, 100, 60_000],
  // The delay is random, so that the users of one document seldom compact it at the same time.
  compact: [500, 1_500, 300_000],
  erase: [1_000, 1_500, 300_000],
  deliver: [5_000, 5_000, 60_000],
};

/**
 * How long the user must pause before deleted content is removed from the stored updates. That reads the whole document,
 * and may write it, so the pause grows with its size.
 */
const QUIET_MS = { least: 2_000, most: 30_000, perByte: 0.02 };

/** The browser's window, for its `pagehide` event. Other runtimes, such as Node.js, may lack these methods. */
const page = globalThis as Partial<Pick<EventTarget, "addEventListener" | "removeEventListener">>;

/** The documents that have changes which their user has discarded. */
const discarded = new WeakSet<Y.Doc>();

/**
 * Stores a Yjs document under one key of an ordered bucket, and shares its changes and cursors with all who have it
 * open (docs/guide/yjs.md).
 */
export class KvorumProvider implements AsyncDisposable {
  static {
    markRaw(this);
  }

  readonly doc: Y.Doc;
  /**
   * The names and cursors of all users who have the document open. Pass it to the library that binds your text editor
   * to Yjs.
   */
  readonly awareness: Awareness;
  readonly #ownsAwareness: boolean;
  readonly #isReadOnly: boolean;
  readonly #stored: StoredDoc;
  readonly #presence: Presence;
  readonly #saver: Saver;
  readonly #copy: LocalCopy | undefined;
  readonly #chores: Record<ChoreName, Chore>;
  /**
   * Aborted when the provider stops, after `destroy` or because its client is closed. That ends all its work except
   * saving the remaining changes.
   */
  readonly #stopped = new AbortController();
  /**
   * Aborted when the provider ends all its work, including saving. If `destroy` is called during an outage, that
   * happens only once the remaining changes are saved, saving fails permanently, or the client is closed.
   */
  readonly #ended = new AbortController();
  readonly #events = new Events();
  readonly #waiters = new Waiters();
  readonly #leaveClient: (() => void) | undefined;
  readonly #guardPage: ((isAtRisk: boolean) => void) | undefined;
  #connection: AbortController | undefined;
  #status: ProviderStatus = "disconnected";
  #isSynced = false;
  #hasLoaded = false;
  /** The value of the property `saved` that the last `saved` event has reported, so that only changes are emitted. */
  #wasSaved = false;
  #state: ProviderState = { status: "loading", isKept: true, error: undefined };
  #reportedState = this.#state;
  /** The last failures of watching and of saving the document, until each has succeeded again. */
  readonly #failures: Partial<Record<"follow" | "save", Error | undefined>> = {};
  /** Whether the program knows nothing of this provider, which only sends changes that were left on the device. */
  #isHidden = false;
  #destroyed: Promise<void> | undefined;
  #writtenAtMs = 0;
  /** Whether a write since the last erasing has deleted content. The watch may not have reported that write yet. */
  #hasDeleted = false;

  /**
   * Starts to load the document, unless the option `connect` is false. If the bucket is empty and not ordered, the
   * provider makes it ordered (so that it supports range queries), provided that the token may configure it.
   */
  constructor(kv: Kvorum<boolean>, bucket: string, key: string, doc: Y.Doc, options: ProviderOptions = {}) {
    refuseUnknown("KvorumProvider", options, ["awareness", "connect", "readOnly", "askBeforeLeaving"]);
    checkDoc(doc);
    if (discarded.has(doc))
      throw new ValidationError("bad-parameter", "this Y.Doc has changes that were discarded: use a new one");
    this.doc = doc;
    this.#isReadOnly = Boolean(options.readOnly);
    this.#guardPage = options.askBeforeLeaving === false ? undefined : pageGuard();
    const report = (error: Error): void => this.#events.emit("error", error);
    this.#stored = new StoredDoc(kv, bucket, key, report);
    this.#ownsAwareness = options.awareness === undefined;
    this.awareness = options.awareness ?? new Awareness(doc);
    this.#presence = new Presence(this.awareness, this.#stored.items, this.#stored.invalid);
    this.#copy = this.#copyOn(kv, bucket, key);
    this.#saver = new Saver({
      doc,
      stored: this.#stored,
      origin: this,
      isReadOnly: this.#isReadOnly,
      signal: this.#ended.signal,
      onChange: () => this.#onSaverChange(),
      onWritten: (hasDeleted) => {
        // Merge the stored updates into one (compact them) only after a successful write, so that a user who may only
        // read never tries to.
        this.#chores.compact.ask();
        this.#writtenAtMs = now();
        this.#failures.save = undefined;
        this.#hasDeleted ||= hasDeleted;
        if (doc.gc) this.#chores.erase.ask();
        this.#chores.publish.permitted();
      },
      onFailure: (error, isNew) => this.#failed("save", error, isNew),
    });
    const { signal } = this.#stopped;
    const chore = (name: ChoreName, work: () => Promise<void>): Chore =>
      new Chore({
        work,
        timesMs: TIMES_MS[name],
        signal,
        onFailure: (error, isNew) => this.#failed(name, error, isNew),
      });
    this.#chores = {
      follow: chore("follow", () => this.#follow()),
      publish: chore("publish", () => this.#publish()),
      compact: chore("compact", () => this.#compact()),
      erase: chore("erase", () => this.#erase()),
      deliver: chore("deliver", () => this.#deliver(kv)),
    };
    doc.on("destroy", this.#onDocDestroyed);
    this.awareness.on("update", this.#onAwareness);
    page.addEventListener?.("pagehide", this.#onPageHide);
    // Register with the client, so that closing it first lets this provider save. `kv` may be a program's own wrapper,
    // which lacks the internal method `noteOpen`. The program must then destroy the provider before it closes the
    // client.
    this.#leaveClient = (kv as Partial<Kvorum<boolean>>).noteOpen?.({
      isUnsaved: () => this.#saver.isOwing,
      saveNow: () => this.#saver.saveAtOnce(),
      end: () => this.#close(),
    });
    // Emit an error if the installed Yjs is too old. Do that in a microtask, so that the program can first add its
    // `error` listener.
    void Promise.resolve().then(() => checkYjs(report));
    if (options.connect === false) this.#saver.outbox.dueNumber = 0;
    else this.connect();
  }

  /** The state of the connection, as the last `status` event has reported it. */
  get status(): ProviderStatus {
    return this.#status;
  }

  /**
   * Whether the stored updates have been applied, and new ones are arriving. It is false during an outage, and after
   * `disconnect`.
   */
  get synced(): boolean {
    return this.#isSynced;
  }

  /**
   * Resolves once the stored updates have been applied for the first time. During an outage it keeps waiting. It
   * rejects if the load fails with an error that is not temporary, and if the provider is destroyed or its client is
   * closed before that load.
   */
  get whenSynced(): Promise<void> {
    return this.#waiters.until(() => this.#hasLoaded, true, this.#stopped.signal.reason as Error | undefined);
  }

  /**
   * Whether, as far as this provider knows, a client that loads the document now would get all changes of its Y.Doc. It
   * is false until the first load. It is also false if a delete or a restore has removed content, until that is stored
   * again, as it is after an edit. Changes that Yjs or the editor has made automatically are ignored if the provider is
   * read-only, or once the cluster has rejected them because the user may not write.
   */
  get saved(): boolean {
    return this.#saver.isSaved;
  }

  /** Whether the user's changes are saved or kept, and if not, why. It is the same object until one of these changes. */
  get state(): ProviderState {
    const copy = this.#copy;
    const { isWaiting } = this.#saver.outbox;
    const isUnsaved = isWaiting ? (copy?.hasEdits ?? this.#saver.isOwing) : !this.saved;
    const status = isUnsaved ? "unsaved" : isWaiting && copy?.isFound !== true ? "loading" : "saved";
    const isKept = copy?.isKept ?? !isUnsaved;
    const error = copy?.device.closure ?? copy?.storeError ?? this.#failure;
    const known = this.#state;
    if (status !== known.status || isKept !== known.isKept || error !== known.error)
      this.#state = { status, isKept, error };
    return this.#state;
  }

  /** A refusal says more than an outage. */
  get #failure(): Error | undefined {
    const { save, follow } = this.#failures;
    return save === undefined || (isTemporary(save) && follow !== undefined) ? follow : save;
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
   * Undoes `disconnect`: loads the document again, and stores the changes that were made in between. It does nothing
   * after `destroy`.
   */
  connect(): void {
    if (this.#destroyed !== undefined || this.#saver.isFollowed) return;
    this.#saver.isFollowed = true;
    this.#chores.follow.ask();
    this.#saver.resume();
  }

  /**
   * Stops receiving changes, and removes the user's cursor. The changes made so far are still saved. Later ones are
   * held back until `connect` or `destroy`, except that those made before the stored document was first read may be
   * saved too.
   */
  disconnect(): void {
    if (this.#destroyed !== undefined || !this.#saver.isFollowed) return;
    this.#saver.pause();
    this.#connection?.abort();
    this.#chores.publish.ask();
    void this.#chores.publish.hurry();
    this.#disconnected();
  }

  /**
   * Resolves when all changes that the document has now are stored. It keeps waiting during an outage, and for changes
   * made after `disconnect` until you call `connect`. It rejects if saving fails with an error that is not temporary,
   * and the provider still keeps the changes. It also rejects if a read-only provider's document has been edited, or if
   * a delete or a restore has removed content. After `destroy`, it returns the promise of that call.
   */
  flush(): Promise<void> {
    if (this.#destroyed !== undefined) return this.#destroyed;
    const flush = (): Promise<void> => {
      this.#hurryFirstLoad();
      return this.#saver.flush();
    };
    return this.#copy !== undefined && !this.#hasLoaded ? this.#copy.loaded.then(flush) : flush();
  }

  /**
   * Saves the remaining changes, removes the user's cursor, and stops the provider. During an outage it does not wait,
   * but rejects when an attempt to save fails, unless the option `offline` keeps the changes. The provider then still
   * saves them when the outage ends, unless the client is closed first, or an error occurs that is not temporary.
   */
  destroy(): Promise<void> {
    if (this.#destroyed === undefined) {
      this.#destroyed = this.#destroy();
      // Avoid an unhandled rejection, since cleanup functions, such as those of React's effects, do not await the
      // result.
      this.#destroyed.catch(() => {});
    }
    return this.#destroyed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.destroy();
  }

  async #destroy(): Promise<void> {
    this.#detach();
    this.#saver.resume();
    const { publish, compact, erase } = this.#chores;
    const leaving = this.synced ? publish.hurry().then(() => this.#presence.withdraw()) : undefined;
    let isOutage = false;
    try {
      if (this.#copy !== undefined && !this.#hasLoaded) await this.#copy.loaded;
      if (this.#saver.outbox.isWaiting && this.#copy?.hasEdits === false) return;
      this.#hurryFirstLoad();
      await this.#saver.finish(false);
      // If a compaction (a merge of the stored updates into one) is scheduled, run it now. Otherwise a document that
      // only short-lived scripts change would never be compacted.
      await compact.hurry();
      await erase.hurry();
    } catch (error) {
      isOutage = isTemporary(error);
      if (!isOutage || (await this.#copy?.keep()) !== true) throw error;
    } finally {
      await leaving;
      const reason = new KvorumError("closed", "the provider is destroyed");
      if (isOutage && this.#saver.isOwing) this.#stop(reason);
      else this.#end(reason);
    }
  }

  #detach(): void {
    this.#saver.outbox.detach();
    this.#copy?.detach();
    this.doc.off("destroy", this.#onDocDestroyed);
    this.awareness.off("update", this.#onAwareness);
  }

  /** Undefined without the client's option `offline`. `kv` may be a program's own wrapper, which lacks the method. */
  #copyOn(kv: Partial<Kvorum<boolean>>, bucket: string, key: string): LocalCopy | undefined {
    const device = kv.offlineDevice?.();
    if (device === undefined) return undefined;
    const abandon = (reason: Error): void => {
      this.#destroyed ??= Promise.resolve();
      this.#detach();
      this.#end(reason);
    };
    const stopListening = device.onClosure(() => {
      abandon(device.closure as Error);
      this.#events.emit("error", device.closure as Error);
      this.#report();
    });
    this.#ended.signal.addEventListener("abort", stopListening);
    return new LocalCopy(device, {
      doc: this.doc,
      bucket,
      key,
      origin: this,
      isReadOnly: this.#isReadOnly,
      apply: (updates) => this.#apply(updates),
      isApplying: () => this.#saver.outbox.isApplying,
      takesChanges: () => this.#destroyed === undefined || this.#saver.outbox.isWaiting,
      failure: () => this.#failure,
      onChange: () => this.#onSaverChange(),
      onDiscarded: () => {
        discarded.add(this.doc);
        abandon(new KvorumError("closed", "the provider's changes were discarded"));
        this.#events.emit("discarded", undefined);
      },
      onErased: () => {
        if (this.#isHidden || this.#destroyed !== undefined)
          abandon(new KvorumError("closed", "the provider's changes were erased from the device"));
        else this.#report();
      },
    });
  }

  /** Sends what closed tabs have left on the device, of this document and of the others in its bucket. */
  async #deliver(kv: Kvorum<boolean>): Promise<void> {
    const copy = this.#copy;
    if (copy === undefined || this.#isReadOnly || this.#isHidden || !this.synced) return;
    await copy.adopt(() => this.saved);
    const keys = await leftBehindIn(copy.device, copy.bucket).catch(() => []);
    if (this.#stopped.signal.aborted) return;
    for (const key of keys) {
      const hidden = new KvorumProvider(kv, copy.bucket, key, new Y.Doc());
      hidden.#isHidden = true;
      hidden.awareness.setLocalState(null);
      // A refusal is stored with the changes, where `kv.offline.pending()` finds it.
      hidden.on("error", () => {});
      const end = (): void => hidden.#end(new KvorumError("closed", "the provider is destroyed"));
      hidden.flush().then(end, end);
    }
    this.#chores.deliver.ask();
  }

  /** Makes one last attempt to save, and ends the provider, because its client is being closed. */
  async #close(): Promise<void> {
    try {
      await (this.#stopped.signal.aborted ? this.#saver.finish(false) : this.destroy());
    } catch (error) {
      if ((await this.#copy?.keep()) === true) return;
      if (isTemporary(error)) this.#events.emit("error", error as Error);
      throw error;
    } finally {
      this.#end(new KvorumError("closed", "the client is closed"));
    }
  }

  #hurryFirstLoad(): void {
    if (!this.#hasLoaded && this.#saver.isOwing) void this.#chores.follow.hurry();
  }

  /** Loads and watches the document, until that fails, `disconnect` is called, or the provider stops. */
  async #follow(): Promise<void> {
    // The first load finds out which changes the cluster lacks, so the document must have those from the device by then.
    if (this.#copy !== undefined) await this.#copy.loaded;
    if (!this.#saver.isFollowed) return;
    const connection = (this.#connection = new AbortController());
    const { signal } = connection;
    this.#setStatus("connecting");
    try {
      // Only the first load may make the bucket ordered. That also creates a missing bucket, so on a later load it
      // would bring back a bucket that was deleted. Likewise, only the first load rejects a bucket with a default TTL.
      // If a TTL is set later, the open document keeps working, because the provider's puts override it.
      await this.#stored.check({ mayCreate: !this.#hasLoaded, mayExpire: this.#hasLoaded, signal });
      await Promise.race([this.#watch(signal), this.#noticeOutage(signal)]);
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      connection.abort();
      if (this.#status === "connected") this.#disconnected();
    }
  }

  /**
   * Throws when the cluster becomes unreachable. `watch` retries silently during an outage, but a live query (`live`)
   * reports the outage. This query uses a sort key prefix that no item has, so it transfers no values.
   */
  async #noticeOutage(signal: AbortSignal): Promise<void> {
    for await (const { error } of this.#stored.items.live(() => true, { prefix: "-/", signal })) if (error) throw error;
  }

  async #watch(signal: AbortSignal): Promise<void> {
    let cursor = "";
    for await (const event of this.#stored.items.watch({ signal })) {
      signal.throwIfAborted();
      if (event.type === "ready" || event.type === "reset") await this.#load(signal);
      if (event.type === "change") {
        const { sort = "" } = event;
        this.#receive(sort, event.deleted ? undefined : { sort, value: event.value, context: event.context });
      }
      // Let the saver count the writes that the watch has reported as stored, and find out whether reported deletes
      // have removed content. Do that whenever the position in the watch (`cursor`) has advanced, which may be after
      // any event of a response.
      if (event.cursor !== cursor) this.#saver.review();
      cursor = event.cursor;
    }
  }

  /**
   * Applies an item that the watch has reported, which is an update or a user's cursor. `item` is undefined if it was
   * deleted.
   */
  #receive(sort: string, item: Item | undefined): void {
    if (!sort.startsWith(PRESENCE)) this.#apply([this.#saver.noteItem(sort, item) ?? []].flat());
    else if (item === undefined) this.#presence.delete(sort);
    else this.#presence.add(item);
  }

  /** Reads the whole document. The watch is already running, so it reports any change that this read misses. */
  #load(signal: AbortSignal): Promise<void> {
    this.#saver.unwatch();
    return this.#saver.read(signal, (entries, present) => {
      this.#apply(entries.updates);
      // One of the program's observers may have called `disconnect` while the updates were applied.
      if (!signal.aborted) this.#connected(entries, present);
    });
  }

  #connected(entries: Entries, present: readonly Item[]): void {
    for (const item of present) this.#presence.add(item);

    const wasSynced = this.synced;
    this.#saver.entries = entries;
    this.#isSynced = true;
    this.#hasLoaded = true;
    const { follow, publish, deliver } = this.#chores;
    follow.recovered();
    this.#failures.follow = undefined;
    if (this.#copy !== undefined) {
      this.#copy.device.noteReached();
      deliver.ask();
      void deliver.hurry();
    }
    // Set the local awareness state again, to advance the counter that Yjs sends with it. Other clients ignore a state
    // whose counter is 0, or whose counter they have seen already.
    if (this.#destroyed === undefined) this.awareness.setLocalState(this.awareness.getLocalState());
    void publish.hurry();
    this.#setStatus("connected");
    if (!wasSynced) this.#emitSynced();
    this.#waiters.settle();
  }

  #apply(updates: readonly Uint8Array[]): void {
    const { outbox } = this.#saver;
    outbox.isApplying = true;
    const failure = applyAll(this.doc, updates, this);
    outbox.isApplying = false;
    if (failure !== undefined) this.#events.emit("error", failure);
  }

  async #publish(): Promise<void> {
    if (!this.#saver.isFollowed) return this.#presence.withdraw();
    if (this.synced && !this.#isReadOnly && this.#destroyed === undefined)
      await this.#presence.publish(this.#stopped.signal);
  }

  async #compact(): Promise<void> {
    if (this.#saver.entries?.needCompaction !== true) return;
    // After merging the stored updates into one (a compaction), check again whether that is needed, because concurrent
    // compactions each leave a full copy of the document.
    if (await this.#stored.compact(this.doc.gc, this.#stopped.signal)) this.#chores.compact.ask();
  }

  async #erase(): Promise<void> {
    const { entries } = this.#saver;
    const bytes = entries?.updates.reduce((sum, { length }) => sum + length, 0) ?? 0;
    const quietMs = Math.min(QUIET_MS.most, QUIET_MS.least + bytes * QUIET_MS.perByte);
    const writtenAtMs = this.#writtenAtMs;
    if (this.#destroyed === undefined && now() - writtenAtMs < quietMs) return this.#chores.erase.ask();
    // The stored updates may also hold what another user has deleted, whose page was closed before it could erase that.
    if (!this.#hasDeleted && !entries?.withDeletedContent.length) return;
    await this.#stored.dropDeleted(this.#stopped.signal);
    if (this.#writtenAtMs === writtenAtMs) this.#hasDeleted = false;
  }

  #failed(work: ChoreName | "save", error: Error, isNew: boolean): void {
    const code = codeOf(error);
    // Two errors are harmless, and so are not reported: `forbidden` for the user's cursor, which a user who may only
    // read cannot publish, and `closed` if the program has closed its client after everything was saved.
    const isHarmless =
      code === "closed" ? this.#hasLoaded && !this.#saver.isOwing : code === "forbidden" && work === "publish";
    // Exceeding the user's limit of requests is reported only if that keeps the document from being loaded or watched
    // (`follow`). Other work, such as saving, is merely delayed by it.
    const isSlowed = isOverShare(error) && work !== "follow";
    if ((work === "save" || work === "follow") && !isHarmless) {
      this.#failures[work] = error;
      if (error instanceof KvorumError && !isTemporary(error) && code !== "closed") this.#copy?.noteRefused(error);
      this.#report();
    }
    if (isNew && !isHarmless && !isSlowed) this.#events.emit("error", error);
    if (code === "closed" || (this.#stopped.signal.aborted && !isTemporary(error))) return this.#end(error);
    if (work !== "follow") return;
    if (code === "bad-parameter") this.#saver.noteNoBucket();
    this.#waiters.settle(error);
    if (this.#saver.outbox.isWaiting) this.#saver.waiters.settle(error);
  }

  #onSaverChange(): void {
    if (this.saved && !this.#ended.signal.aborted) {
      this.#failures.save = undefined;
      this.#copy?.noteSaved();
    }
    this.#report();
    const { aborted, reason } = this.#stopped.signal;
    if (aborted && !this.#saver.isOwing) this.#end(reason as Error);
  }

  #report(): void {
    this.#guardPage?.(this.#saver.isOwing && this.#copy?.isKept !== true && !this.#ended.signal.aborted);
    if (this.#wasSaved !== this.saved) this.#events.emit("saved", (this.#wasSaved = this.saved));
    if (this.#reportedState !== this.state) this.#events.emit("state", (this.#reportedState = this.state));
  }

  readonly #onAwareness = (changes: Record<"added" | "updated" | "removed", number[]>): void => {
    if (Object.values(changes).flat().includes(this.awareness.clientID)) this.#chores.publish.ask();
  };

  readonly #onDocDestroyed = (): void => void this.destroy();

  readonly #onPageHide = (): void => {
    this.#saver.saveAtOnce();
    void this.#presence.withdraw();
  };

  /**
   * Stops watching the document, publishing the user's cursor and merging stored updates, and rejects the waiting calls
   * with `reason`. Only saving goes on, since there may still be changes to store.
   */
  #stop(reason: Error): void {
    if (this.#stopped.signal.aborted) return;
    this.#stopped.abort(reason);
    this.#connection?.abort();
    this.#saver.isFollowed = false;
    page.removeEventListener?.("pagehide", this.#onPageHide);
    this.#disconnected();
    if (this.#ownsAwareness) this.awareness.destroy();
    this.#waiters.settle(reason);
    this.#saver.waiters.settle(reason);
  }

  /**
   * Stops everything, including the saving of remaining changes, after `destroy` or when the client is closed. No timer
   * is left, so the process can exit.
   */
  #end(reason: Error): void {
    this.#ended.abort(reason);
    this.#leaveClient?.();
    this.#copy?.close();
    this.#guardPage?.(false);
    this.#stop(reason);
    this.#saver.waiters.settle(reason);
  }

  #disconnected(): void {
    const wasSynced = this.synced;
    this.#isSynced = false;
    this.#saver.unwatch();
    this.#saver.confirmByRead();
    this.#presence.forgetOthers();
    if (wasSynced) this.#emitSynced();
    this.#setStatus("disconnected");
  }

  #setStatus(status: ProviderStatus): void {
    if (this.#status !== status) this.#events.emit("status", { status: (this.#status = status) });
  }

  #emitSynced(): void {
    this.#events.emit("synced", this.synced);
    this.#events.emit("sync", this.synced);
    emitSyncOn(this.doc, this.synced, this);
  }
}
