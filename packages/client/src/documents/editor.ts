/**
 * A document that a person is editing (docs/guide/browsers.md, decision 92). It is one record, `{ base, pending, value }`, and one loop, which
 * merges in the changes of others and saves those of the person. An error is a state of that loop, and only `close` ends it. With the option
 * `offline`, the record is also written to the device (offline/keeper.ts). A list editor has one such editor for each item that it changes.
 */
import { equalBytes } from "@kvorum/core/client";
import { randomUUID } from "#platform";
import { markRaw } from "../base/reactivity.js";
import { msOf, type Duration } from "../buckets/durations.js";
import { errorAt } from "../buckets/error-at.js";
import { copyWithOrigins } from "../codecs/edits/origins.js";
import { ClosedError, KvorumError, ValidationError } from "../errors.js";
import { itemKeyOf, nameOf, shownKey, type Key } from "../base/key.js";
import { isTemporary, REPEAT_MAX_MS, retryPauseMs } from "../base/retryable.js";
import { Copies } from "../offline/copies.js";
import { otherUserError } from "../offline/device.js";
import { Keeper, type Snapshot } from "../offline/keeper.js";
import { LocalData } from "../offline/local-data.js";
import type { Adopted, Owned } from "../offline/outbox.js";
import { namesOf } from "../offline/records.js";
import { UnreadableRecords } from "../offline/unreadable-records.js";
import { isPageEnding, unlessPageEnds } from "../platform/page-end.js";
import { contextText } from "../results/context-text.js";
import type { ReadResult } from "../results/read-result.js";
import { onAbort } from "../waits/aborts.js";
import { Age, wakeAfter } from "../waits/time.js";
import { isRepeatable, isUnchanged, namesSave } from "./doubt.js";
import { baseAfter, EditorBases, type Base, type Latest, type Save } from "./editor-bases.js";
import { Following, missingState } from "./following.js";
import { noteOpen, type HeldSaves, type StoredSave } from "./open-editors.js";
import type { Document } from "./options.js";
import type { DocumentSteps, Edited } from "./steps.js";

export interface EditorOptions {
  /** Called when a property of the editor may have changed. Show a new `value` before the user's next input, which would otherwise undo it. */
  readonly onChange?: (() => void) | undefined;
  /** How long changes are collected before they are saved (default 300 ms). */
  readonly delay?: Duration | undefined;
}

/** @internal For an editor that does not follow its document itself: that of a list's item, or one in the background. */
export interface Attachment<T> {
  readonly following: Following;
  readonly copies?: Copies | undefined;
  /** What it starts from: a record of unsent changes, or the state from which the list has shown a value. */
  readonly from: Owned | { readonly read: ReadResult; readonly value: T | undefined };
}

/** A save that may have been stored. Each attempt sends the same bytes under the same idempotency key. */
interface Pending {
  readonly save: Save;
  readonly idempotencyKey: string;
  /** How many calls of `set` are saved with it. */
  readonly changes: number;
  /** Since the first attempt began, or since evidence has allowed another. */
  age: Age;
  /** The idempotency key of the save whose value this one edits, if it was sent before the response to that. */
  readonly follows?: string;
  /** The first attempt of such a save, until the loop takes it over. */
  sent?: Promise<Edited> | undefined;
  /** The save that follows this one. */
  next?: Pending;
}

/** A call of `flush` or `close`, which waits until so many calls of `set` are saved. */
interface Waiter {
  readonly changes: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

const DELAY_MS = 300;
/** After a longer silence of the watch, a save reads first: the document may have been deleted, and the cluster may forget that. */
const SILENCE_MAX_MS = 60_000;

/** A restored editor counts what may have been sent as its first change, and the rest as its second. */
const RESTORED = { sent: 1, all: 2 };

const SAVE_FORGOTTEN = "a save got no response, and it is too late to find out whether it was stored";
const DELETE_FORGOTTEN = "the document was deleted or has expired, and saving the changes would bring it back";
const CLUSTER_CHANGED = "the changes were made for another cluster, or before this one was restored";

/** Create it with `documents.edit(key)`, and close it when the person leaves. */
export class Editor<T> {
  static {
    markRaw(this);
  }

  readonly #steps: DocumentSteps<T>;
  readonly #key: Key;
  readonly #onChange: (() => void) | undefined;
  readonly #delayMs: number;
  readonly #bases: EditorBases<T>;
  readonly #following: Following;
  readonly #closing = new AbortController();
  readonly #isAttached: boolean;
  /** These three are set with the option `offline`. */
  readonly #keeper: Keeper | undefined;
  readonly #copies: Copies | undefined;
  readonly #unreadable: UnreadableRecords | undefined;
  /** @internal Resolves when the editor has what the device has. */
  readonly opened: Promise<void>;

  #base: Base | undefined;
  #pending: Pending | undefined;
  #value: T | undefined;
  /** Whether the last change is a delete, and for how many changes a delete may have been sent. */
  #isRemoved = false;
  #removal: number | undefined;
  /** Set while a list's editor makes its base. It takes changes meanwhile, because it knows what they start from. */
  #isStarting = false;
  /** Set for restored changes of which any may have been sent. */
  #isInDoubt = false;
  /** The calls of `set` so far, and how many of them are saved. */
  #changes = 0;
  #saved = 0;
  /** The newest state that could be read, and what the loop has made that from. */
  #latest: Latest<T> | undefined;
  #looked: { readonly read: ReadResult; readonly base: Base | undefined; readonly changes: number } | undefined;

  #valueError: Error | undefined;
  #saveError: Error | undefined;
  /** Set while the program must choose between `saveAgain` and `discard`. */
  #question: KvorumError | undefined;
  /** Set by `saveAgain`, until the next write is made. */
  #mayRevive = false;
  #failures = 0;
  #isDue = false;
  #cancelTimer: (() => void) | undefined;
  #waiters: Waiter[] = [];
  /** Set when the client is closing: an outage is not waited for. */
  #isLastTry = false;
  #closed: Promise<void> | undefined;
  #hasEnded = false;
  /** End the waits of `close`, once the changes are kept and the cluster cannot be reached. */
  readonly #leaving: (() => void)[] = [];
  #wake: (() => void) | undefined;
  /** The latest attempt to save, and whether it waits for a response. */
  #attempt: Promise<void> | undefined;
  #isSending = false;
  #lastStored: StoredSave | undefined;
  /** How many deletes of the document this client is running. */
  #deletes = 0;

  /** @internal */
  constructor(steps: DocumentSteps<T>, key: Key, options: EditorOptions, attachment?: Attachment<T>) {
    this.#steps = steps;
    this.#key = key;
    this.#onChange = options.onChange;
    this.#delayMs = msOf(options.delay ?? DELAY_MS, "delay");
    this.#bases = new EditorBases(steps);
    this.#isAttached = attachment !== undefined;
    const local = LocalData.of(steps.transport);
    const names = itemKeyOf(key);
    const changed = (): void => this.#tell();
    if (local !== undefined && attachment === undefined) {
      this.#copies = new Copies(local.device, steps.name, names.key, changed);
      this.#unreadable = new UnreadableRecords(local.outbox, changed);
    }
    this.#keeper =
      local &&
      new Keeper(
        local,
        { bucket: steps.name, key, copies: attachment?.copies ?? this.#copies },
        {
          isClosed: () => this.#closing.signal.aborted,
          opened: () => this.opened,
          snapshot: () => this.#snapshot(),
          stop: () => this.#stop(),
          changed,
        },
      );
    this.#following =
      attachment?.following ??
      new Following(steps as DocumentSteps<unknown>, key, (read) => this.#copies?.keep(names.sort ?? "", read));
    let reported: Error | undefined;
    this.#following.changed = () => {
      this.#wake?.();
      if (reported === this.#following.error) return;
      reported = this.#following.error;
      this.#tell();
    };
    this.opened = this.#open(attachment?.from).catch(
      (error: unknown) => void (this.#valueError = this.#located(error)),
    );
    void this.#run();
  }

  /** @internal Delivers a record of unsent changes that no open editor shows. */
  static deliver<T>(steps: DocumentSteps<T>, owned: Owned): void {
    const { key } = owned.waiting as Adopted;
    const { device } = LocalData.of(steps.transport) as LocalData;
    const { key: name, sort = "" } = itemKeyOf(key);
    const copies = new Copies(device, steps.name, name, () => {});
    const following = new Following(steps as DocumentSteps<unknown>, key, (read) => copies.keep(sort, read));
    new Editor(steps, key, {}, { following, copies, from: owned }).close().catch(() => {});
  }

  /** What to show: the document with this editor's changes. For a missing document it is `initial`. Undefined while loading. */
  get value(): T | undefined {
    return this.#value;
  }

  /** The document as it was last read. Pass its `context` to `decide` to resolve its `questions`. */
  get stored(): Document<T> | undefined {
    return this.#latest?.stored;
  }

  get status(): "loading" | "unsaved" | "saved" {
    return this.#isLoading ? "loading" : this.#isUnsaved ? "unsaved" : "saved";
  }

  /** Whether every change is stored in the cluster, or with the option `offline` on this device, so that a reload loses nothing. */
  get isKept(): boolean {
    return this.#changes <= Math.max(this.#saved, this.#keeper?.kept ?? 0);
  }

  /** @internal Whether the document is missing for this user. */
  get isMissing(): boolean {
    return this.#isUnsaved ? this.#isRemoved : this.#base?.branch.bytes === undefined;
  }

  /**
   * Why saving or reading fails. The editor tries again by itself, and an invalid value waits for the next `set`. Only the code
   * `outcome-unknown` needs the program: it stays until `saveAgain` or `discard` is called.
   */
  get error(): (Error & { readonly code?: KvorumError["code"] }) | undefined {
    const ofDevice = this.#keeper?.error ?? this.#unreadable?.error ?? this.#copies?.error;
    return this.#question ?? ofDevice ?? this.#saveError ?? this.#following.error ?? this.#valueError;
  }

  /** Replaces `value` at once, and saves it after the delay. @throws ValidationError while the editor is loading, or if it is closed. */
  set(value: T): void {
    this.#change(value, false);
  }

  /** @internal Deletes the document as the user has seen it. */
  remove(): void {
    this.#change(undefined, true);
  }

  #change(value: T | undefined, isRemoved: boolean): void {
    const isClosed = this.#closing.signal.aborted || this.#hasEnded;
    if (this.#isLoading || isClosed)
      throw new ValidationError("bad-parameter", `the editor is ${isClosed ? "closed" : "still loading"}`);
    this.#value = value;
    this.#isRemoved = isRemoved;
    this.#changes++;
    void this.#keeper?.keep();
    if (isPageEnding()) this.#saveNow();
    else if (this.#cancelTimer === undefined && !this.#isDue) this.#saveIn(this.#delayMs);
    this.#tell();
  }

  /** Saves at once, and resolves when the changes so far are stored. During an outage it waits. It rejects with any other error of a save. */
  flush(): Promise<void> {
    if (!this.#isUnsaved) return Promise.resolve();
    if (this.#question !== undefined || this.#hasEnded) return Promise.reject(this.error);
    this.#saveIn(0);
    return new Promise((resolve, reject) => this.#waiters.push({ changes: this.#changes, resolve, reject }));
  }

  /** After `outcome-unknown`: saves all unsaved changes as new ones. If the earlier save was stored after all, its changes count twice. */
  saveAgain(): void {
    if (this.#question === undefined || this.#hasEnded) return;
    this.#question = this.#pending = this.#removal = this.#looked = undefined;
    this.#isInDoubt = false;
    this.#mayRevive = true;
    this.#saveIn(0);
    this.#tell();
  }

  /** Drops all unsaved changes, and goes on from the stored document. A save that was sent already may still appear there. */
  discard(): void {
    this.#unreadable?.discard();
    if (!this.#isUnsaved) return;
    this.#question = this.#saveError = this.#pending = this.#removal = this.#looked = undefined;
    this.#isInDoubt = false;
    // The stored document may be unreadable.
    this.#goOnFrom(this.#latest?.base, copyWithOrigins(this.#latest?.value));
    this.#noteSaved(this.#changes);
    this.#wake?.();
    this.#tell();
  }

  /**
   * Stops reading, and saves what is left as `flush` does. The editor has ended afterwards, also if this rejects. With the option
   * `offline` it does not wait through an outage once the changes are kept: the client delivers them later.
   */
  close(): Promise<void> {
    this.#closing.abort();
    this.#wake?.();
    return (this.#closed ??= this.#keeper ? this.#saveLast() : this.flush());
  }

  async #saveLast(): Promise<void> {
    try {
      await new Promise<void>((resolve, reject) => {
        this.#leaving.push(resolve);
        this.flush().then(resolve, reject);
        this.#tell();
      });
    } finally {
      await this.#keeper?.keep();
    }
  }

  #leave(): void {
    for (const resolve of this.#leaving.splice(0)) resolve();
  }

  get #isUnsaved(): boolean {
    return this.#saved < this.#changes;
  }

  get #isLoading(): boolean {
    return this.#base === undefined && !this.#isStarting;
  }

  async #open(from: Attachment<T>["from"] | undefined): Promise<void> {
    if (from !== undefined && "waiting" in from) return this.#restore(from);
    if (from !== undefined) {
      this.#isStarting = true;
      this.#latest = await this.#bases.seen(from.read, from.value).finally(() => (this.#isStarting = false));
      this.#base = this.#latest.base;
      return;
    }
    if (this.#keeper === undefined) return;
    const names = namesOf(this.#steps.name, this.#key);
    const { copies, isComplete } = await (this.#copies as Copies).load(names[2]);
    const read = copies[0]?.read ?? (isComplete ? missingState(this.#steps) : undefined);
    if (read !== undefined) this.#following.restore(read);
    let restoring: Promise<void> | undefined;
    await (this.#unreadable as UnreadableRecords).take(names, ([newest]) => {
      if (newest !== undefined && !this.#closing.signal.aborted) restoring = this.#restore(newest);
    });
    await restoring;
  }

  /** Goes on from a record of the device. */
  async #restore(owned: Owned): Promise<void> {
    const keeper = this.#keeper as Keeper;
    const adopted = keeper.adopt(owned, (this.#changes = RESTORED.all));
    const { base, pending } = adopted;
    for (const { read } of [base.branch, ...base.sides.map(({ branch }) => branch)])
      keeper.local.device.restored(read, adopted.cluster);
    this.#following.restore(base.branch.read);
    this.#isRemoved = (adopted.edited ?? adopted.input) === undefined;
    this.#removal = adopted.isDeleting ? RESTORED[this.#isRemoved ? "all" : "sent"] : undefined;
    this.#isInDoubt = adopted.isInDoubt;
    if (pending !== undefined) {
      const { save, idempotencyKey, sentAtMs, isAll } = pending;
      // If the date was set back, the age is not known.
      const age = new Age(sentAtMs <= Date.now() ? Date.now() - sentAtMs : Infinity);
      this.#pending = { save, idempotencyKey, age, changes: isAll ? RESTORED.all : save.side ? 0 : RESTORED.sent };
    }
    if (!this.#isRemoved) this.#value = await this.#bases.restored(base, adopted, pending?.save);
    this.#base = base;
    if (!this.isKept) void keeper.keep();
    this.#saveIn(0);
    adopted.onFlush?.(this.flush());
  }

  #snapshot(): Snapshot | undefined {
    if (!this.#isUnsaved) return undefined;
    const changes = this.#changes;
    const pending = this.#pending;
    const isRemoved = this.#isRemoved;
    const base = this.#base as Base;
    const value = copyWithOrigins(this.#value as T);
    const fields = { isDeleting: this.#removal !== undefined, isInDoubt: this.#isInDoubt };
    const recordOf = async (): Promise<Awaited<Snapshot["record"]>> => ({
      ...fields,
      ...(isRemoved ? {} : await this.#bases.kept(base, value)),
      base,
      cluster: this.#keeper?.local.device.clusterOf(base.branch.read),
      pending: pending && {
        save: pending.save,
        idempotencyKey: pending.idempotencyKey,
        sentAtMs: Math.max(0, Date.now() - Math.ceil(pending.age.ms)),
        isAll: pending.changes === changes,
      },
    });
    return { changes, record: recordOf() };
  }

  /** Another editor takes over, as after a reload. */
  #stop(): Adopted["onFlush"] {
    this.#hasEnded = true;
    this.#wake?.();
    // If the store has refused the changes, `close` waits until the next editor has saved them.
    const keeper = this.#keeper as Keeper;
    void keeper.keep().then(() => (this.isKept || !keeper.isActive) && this.#leave());
    const waiters = this.#takeWaiters(Infinity);
    return (flushed) => {
      flushed.catch(() => {});
      for (const { resolve, reject } of waiters) flushed.then(resolve, reject);
    };
  }

  async #run(): Promise<void> {
    const { closed: client } = this.#steps.transport;
    const forget = noteOpen({
      client,
      isUnsaved: () => this.#isUnsaved,
      saveNow: () => this.#saveNow(),
      document: { bucket: this.#steps.name, name: nameOf(this.#steps.name, this.#key), hold: () => this.#hold() },
      end: () => this.#end(),
    });
    const forgetClient = client.aborted ? undefined : onAbort(client, () => this.#wake?.());
    // An editor that is closed at once, as under React's StrictMode, sends nothing.
    await this.opened;
    if (this.#base !== undefined || this.#keeper !== undefined) this.#tell();
    if (!this.#isAttached) void this.#following.run(this.#closing.signal);
    while (!client.aborted && !this.#isOver) {
      if (!this.#hasNews && !this.#isDue) await new Promise<void>((wake) => (this.#wake = wake));
      if (this.#hasNews && !this.#hasEnded) await this.#look();
      if (this.#isDue) await (this.#attempt = this.#save());
    }
    if (this.#isUnsaved && client.aborted) this.#fail(new ClosedError({ effect: this.#pending ? "unknown" : "none" }));
    this.#hasEnded = true;
    this.#cancelTimer?.();
    forgetClient?.();
    forget();
  }

  /** A closed editor goes on for those who wait, and for changes that are on the device. */
  get #isOver(): boolean {
    const isDelivering = this.#isUnsaved && this.#keeper?.isActive === true;
    return this.#hasEnded || (this.#closing.signal.aborted && this.#waiters.length === 0 && !isDelivering);
  }

  /** The client is closing. */
  #end(): Promise<void> {
    this.#isLastTry = true;
    this.#saveIn(0);
    const closed = this.close();
    if (this.#keeper === undefined) return closed;
    closed.catch(() => {});
    return this.#saveLast().catch((error: unknown) => {
      if (!this.isKept) throw error;
    });
  }

  get #hasNews(): boolean {
    const { newest } = this.#following;
    const looked = this.#looked;
    if (newest === undefined) return false;
    const isBehind = this.#latest?.base !== this.#base;
    return looked?.read !== newest || looked.base !== this.#base || (isBehind && looked.changes !== this.#changes);
  }

  /** Goes on from the newest state, unless that would take away or repeat something that the person has entered. */
  async #look(): Promise<void> {
    const read = this.#following.newest as ReadResult;
    const base = this.#base;
    const looked = (this.#looked = { read, base, changes: this.#changes });
    try {
      const latest = await this.#bases.latest(read, base);
      this.#latest = latest;
      this.#valueError = undefined;
      const changes = this.#changes;
      // A pending save may be part of that state or not.
      const isSent = (this.#pending ?? this.#removal) !== undefined || this.#isInDoubt;
      const next = isSent ? undefined : await this.#valueAt(latest);
      if (next !== undefined && changes === this.#changes && this.#looked === looked) {
        this.#goOnFrom(next.base, next.value);
        this.#looked = { ...looked, base: next.base };
      }
    } catch (error) {
      this.#valueError = this.#located(error);
    }
    this.#tell();
  }

  /** Undefined if the unsaved changes must keep their base. Their save then makes the conflict, or reports the invalid value. */
  async #valueAt({ base: next, value }: Latest<T>): Promise<Omit<Latest<T>, "stored"> | undefined> {
    const base = this.#base;
    if (base === undefined) return { base: next, value: copyWithOrigins(value) };
    if (!this.#isUnsaved) return { base: next, value: await this.#bases.afterSave(base, this.#value, value) };
    const own = { base: next, value: this.#value };
    if (this.#isForeign(base)) return this.#mayRevive ? this.#transplanted(base, next) : undefined;
    // A delete must not cover changes that its user has not seen.
    if (this.#isRemoved) return next.branch.bytes === undefined || isSame(base, next) ? own : undefined;
    if (next.branch.bytes === undefined)
      return this.#mayRevive || (base.branch.bytes === undefined && isSame(base, next)) ? own : undefined;
    if (isSame(base, next)) return own;
    // Without `initial`, a first value is no change of anything.
    if (base.shown === undefined || this.#bases.hidden !== undefined) return undefined;
    return this.#bases.merged(base, this.#value as T, next).catch(() => undefined);
  }

  /** Whether the cluster that the client has reached is another than that of this base, and so knows none of its versions. */
  #isForeign({ branch }: Base): boolean {
    const cluster = this.#following.isConfirmed ? this.#keeper?.local.device.clusterOf(branch.read) : undefined;
    return cluster !== undefined && cluster !== this.#steps.transport.cluster;
  }

  /** The changes on a state of another cluster. That cannot keep a conflict with them, so the user's values stay. */
  async #transplanted(base: Base, next: Base): Promise<Omit<Latest<T>, "stored">> {
    const mayMerge = !this.#isRemoved && next.branch.bytes !== undefined;
    const merged = mayMerge ? await this.#bases.merged(base, this.#value as T, next).catch(() => undefined) : undefined;
    return { base: next, value: merged?.value ?? this.#value };
  }

  #goOnFrom(base: Base | undefined, value: T | undefined): void {
    if (base !== undefined) this.#bases.moved(this.#base, base);
    this.#base = base;
    this.#value = value;
  }

  /** One attempt. */
  async #save(): Promise<void> {
    this.#isDue = false;
    if (!this.#isUnsaved || this.#question !== undefined || this.#deletes > 0 || this.#hasEnded) return;
    const isLastTry = this.#isLastTry;
    const changes = this.#changes;
    try {
      await this.#nextStep();
      this.#saveError = undefined;
      this.#failures = 0;
      const isAwaited = this.#waiters.length > 0 || this.#cancelTimer === undefined;
      if (this.#isUnsaved && isAwaited) this.#saveIn(0);
    } catch (error) {
      if (!this.#isUnsaved || this.#hasEnded) return;
      // The same value would be refused again. One that was set meanwhile has its turn.
      const isOfValue = error instanceof ValidationError && this.#pending === undefined;
      if (isTemporary(error) && !isLastTry) this.#saveError = this.#located(error);
      else this.#fail(error, isOfValue ? changes : Infinity);
      if (isOfValue ? changes < this.#changes : this.#question === undefined && this.#isLastTry === isLastTry)
        this.#saveIn(isOfValue ? 0 : retryPauseMs(error, ++this.#failures));
    }
    this.#tell();
  }

  async #nextStep(): Promise<void> {
    if (this.#base === undefined) throw this.#valueError;
    const isSent = (this.#pending ?? this.#removal) !== undefined || this.#isInDoubt;
    if (this.#isRemoved && !isSent && this.#base.branch.bytes === undefined) return this.#dropCreation();
    if (this.#keeper !== undefined) await this.#reach(this.#keeper);
    if (!this.#isUnsaved || this.#hasEnded) return;
    if (this.#isInDoubt) return this.#settleAll();
    if (this.#pending !== undefined) return this.#settle(this.#pending);
    return this.#isRemoved || this.#removal !== undefined ? this.#sendRemoval() : this.#saveChanges();
  }

  /** A document that was created and deleted before any save needs no write. Another user may have created it meanwhile. */
  #dropCreation(): void {
    this.#looked = undefined;
    this.#noteSaved(this.#changes);
  }

  /**
   * With `offline`, nothing is sent unless the cluster has just responded. An attempt in an outage would be on the device as a
   * save in doubt, if the page were reloaded during it.
   */
  async #reach(keeper: Keeper): Promise<void> {
    const following = this.#following;
    if (!following.isConfirmed || !following.isLive || this.#failures > 0) await following.read();
    if (this.#hasNews) await this.#look();
    if (keeper.otherUser !== undefined) throw otherUserError(keeper.otherUser);
    if (this.#isUnsaved && this.#isForeign(this.#base as Base)) throw this.#ask(CLUSTER_CHANGED);
  }

  async #saveChanges(): Promise<void> {
    const following = this.#following;
    const isGone = (): boolean => this.#base?.branch.bytes !== undefined && following.newest?.siblings.length === 0;
    const isSilent = following.ageMs > SILENCE_MAX_MS;
    // A list has not read an item that it lacks. The cluster may still have a delete of it.
    if (isGone() || isSilent || !following.isConfirmed) {
      const ask = (): Promise<ReadResult> => following.read();
      const read = (await (isSilent ? ask() : unlessPageEnds(ask))) ?? following.newest;
      if (this.#hasNews) await this.#look();
      // While the cluster has the delete, the save makes a conflict with it.
      const isRemembered = read?.hasTombstone && read.vector.dominates((this.#base as Base).branch.read.vector);
      if (isGone() && !isRemembered && this.#isUnsaved && !this.#isRemoved) throw this.#ask(DELETE_FORGOTTEN);
    }
    if (!this.#isUnsaved || this.#isRemoved) return;
    const base = this.#base as Base;
    const changes = this.#changes;
    const saved = this.#saved;
    const save = await this.#bases.saveOf(base, copyWithOrigins(this.#value as T));
    if (!this.#isUnsaved || base !== this.#base || saved !== this.#saved || this.#hasEnded) return;
    this.#mayRevive = false;
    const pending = { save, idempotencyKey: randomUUID(), changes: save.side ? saved : changes, age: new Age() };
    this.#pending = pending;
    if (this.#keeper !== undefined)
      await this.#announce(this.#keeper, isRepeatable(save.from.read, base.shown, save.shown));
    if (this.#pending === pending && !this.#hasEnded)
      await this.#sendFirst(pending, save.from.read === following.newest);
  }

  /** Writes the pending save to the device before it is sent. Otherwise the next run would take its changes for new ones. */
  async #announce(keeper: Keeper, isHarmlessTwice: boolean): Promise<void> {
    await (isHarmlessTwice ? unlessPageEnds(() => keeper.keep()) : keeper.keep());
    if (!keeper.isBehind || isHarmlessTwice || this.#hasEnded) return;
    this.#pending = this.#looked = undefined;
    throw keeper.error;
  }

  /** A delete needs no idempotency key. Once it may have been sent, it must end before later changes create the document again. */
  async #sendRemoval(): Promise<void> {
    const base = this.#base as Base;
    const changes = (this.#removal ??= this.#changes);
    this.#mayRevive = false;
    await (this.#keeper && unlessPageEnds(() => (this.#keeper as Keeper).keep()));
    if (this.#removal === undefined || this.#hasEnded) return;
    if (base.branch.bytes !== undefined) await this.#steps.delete(this.#key, base.branch.context);
    const read = await this.#following.read();
    // A change that has raced the delete remains, and later changes are concurrent with that.
    const gone = read.siblings.length === 0 ? read : missingState(this.#steps, read.settings);
    const next = await this.#bases.latest(gone, undefined);
    if (this.#removal === undefined || this.#hasEnded) return;
    this.#base = next.base;
    this.#removal = undefined;
    this.#noteSaved(changes);
  }

  async #sendFirst(pending: Pending, isRecent = false): Promise<void> {
    try {
      await this.#send(pending, isRecent);
    } catch (error) {
      // A save that was never sent is not in doubt. The next one starts from the state of that time.
      const isUnsent = error instanceof KvorumError && error.effect === "none" && error.code !== "protocol";
      if (isUnsent && !this.#hasEnded) {
        this.#pending = this.#looked = undefined;
        void this.#keeper?.keep();
      }
      // An ordinary save takes the place of one that was sent ahead, and tells if something is wrong.
      if (!isUnsent || pending.follows === undefined) throw error;
    }
  }

  #saveNow(): void {
    if (!this.#isUnsaved) return;
    this.#saveIn(0);
    if (this.#isSending) void this.#sendAhead();
  }

  /** The page may end before the pending save has its response. So the later changes are sent now, as an edit of that save (SPEC, I1491). */
  async #sendAhead(): Promise<void> {
    const last = lastOf(this.#pending);
    const changes = this.#changes;
    if (last === undefined || last.changes === changes || last.save.side || this.#deletes > 0) return;
    // The device has the later changes, and would not know of this save.
    if (this.#keeper !== undefined || this.#isRemoved) return;
    const { from } = last.save;
    let save: Save;
    try {
      const base = baseAfter(this.#base as Base, last.save, from.context, from.read);
      save = { ...(await this.#bases.saveOf(base, copyWithOrigins(this.#value as T))), from };
    } catch {
      // The loop reports the invalid value.
      return;
    }
    if (last !== lastOf(this.#pending)) return this.#sendAhead();
    if (save.side) return;
    const next: Pending = { save, idempotencyKey: randomUUID(), changes, age: new Age(), follows: last.idempotencyKey };
    last.next = next;
    next.sent = this.#request(next, false);
    next.sent.catch(() => {});
  }

  /** Repeats a save that is in doubt while the cluster remembers it, or if the document shows that this does no harm (SPEC, I1252). */
  async #settle(pending: Pending): Promise<void> {
    if (pending.sent !== undefined) return this.#sendFirst(pending);
    if (pending.age.ms < REPEAT_MAX_MS) return this.#send(pending);
    const base = this.#base as Base;
    const { save } = pending;
    const read = await this.#following.read({ sloppy: false });
    const latest = (this.#latest = await this.#bases.latest(read, base));
    const isRecognized = namesSave(read, pending, this.#steps as DocumentSteps<unknown>, this.#key);
    const isNeedless = !isRecognized && (await this.#bases.contains(latest.base, base, save));
    if (this.#pending !== pending || this.#hasEnded) return;
    if (isNeedless) {
      this.#base = { ...base, shown: save.shown };
      this.#pending = pending.next;
      return this.#noteSaved(pending.changes);
    }
    const isGone = save.from.bytes !== undefined && read.siblings.length === 0;
    const isHarmless =
      isUnchanged(read, save.from) || isRepeatable(read, base.shown, save.shown, latest.base.branch.bytes);
    if (isRecognized || (isHarmless && !isGone)) {
      pending.age = new Age();
      await this.#keeper?.keep();
      if (this.#pending === pending && !this.#hasEnded) await this.#send(pending);
    } else if (isGone || this.#isRemoved) this.#pending = this.#looked = undefined;
    else throw this.#ask(SAVE_FORGOTTEN);
  }

  /** The same for all restored changes, if the store had failed before their saves could be written to it. */
  async #settleAll(): Promise<void> {
    const base = this.#base as Base;
    const read = await this.#following.read({ sloppy: false });
    const { edited, input } = this.#isRemoved ? {} : await this.#bases.kept(base, this.#value as T);
    const now = (await this.#bases.latest(read, base)).base.branch.bytes;
    // The cluster would not recognize a save whose idempotency key is lost, so no owner may have it.
    const isHarmless =
      isRepeatable(read, base.shown, edited ?? input, now) ||
      (isUnchanged(read, base.branch) &&
        isUnchanged(await this.#following.read({ r: "all", sloppy: false }), base.branch));
    if (!this.#isInDoubt) return;
    if (!isHarmless) throw this.#ask(SAVE_FORGOTTEN);
    this.#isInDoubt = false;
    this.#looked = undefined;
  }

  async #send(pending: Pending, isRecent = false): Promise<void> {
    const { save, changes, sent = this.#request(pending, isRecent) } = pending;
    pending.sent = undefined;
    this.#isSending = true;
    if (isPageEnding()) void this.#sendAhead();
    const { context, after } = await sent.finally(() => (this.#isSending = false));
    this.#lastStored = { from: save.from.context, context };
    this.#following.wrote(after);
    if (this.#pending !== pending || this.#hasEnded) return;
    this.#base = baseAfter(this.#base as Base, save, contextText(context), after.copy());
    this.#pending = pending.next;
    this.#noteSaved(changes);
  }

  #request({ save: { edit, from }, idempotencyKey, follows }: Pending, isRecent: boolean): Promise<Edited> {
    return this.#steps.save(this.#key, edit, { from, idempotencyKey, follows }, isRecent);
  }

  /** This client begins to delete the document. No further save starts until that has ended (SPEC, I1492). */
  #hold(): HeldSaves {
    const changes = this.#changes;
    const before = this.#lastStored;
    this.#deletes++;
    const attempts = Promise.allSettled([this.#attempt, lastOf(this.#pending)?.sent]);
    return {
      stored: attempts.then(() => (this.#lastStored === before ? undefined : this.#lastStored)),
      release: (isGone) => {
        this.#deletes--;
        if (isGone && changes === this.#changes) this.discard();
        if (this.#isUnsaved) this.#saveIn(0);
      },
    };
  }

  #ask(why: string): KvorumError {
    const advice = "call saveAgain() or discard()";
    return (this.#question = new KvorumError("outcome-unknown", `${why}: ${advice}`, { effect: "unknown" }));
  }

  #noteSaved(changes: number): void {
    this.#saved = changes;
    if (changes >= RESTORED.all) this.#bases.hidden = undefined;
    if (!this.#isUnsaved) this.#isRemoved = false;
    void this.#keeper?.keep();
    for (const { resolve } of this.#takeWaiters(changes)) resolve();
  }

  /** Rejects those who wait for at most so many changes. */
  #fail(error: unknown, changes = Infinity): void {
    const located = this.#located(error);
    this.#saveError = error === this.#question ? undefined : located;
    if (this.#closing.signal.aborted && !this.#isLastTry && !(error instanceof ClosedError))
      this.#keeper?.warn(located);
    for (const { reject } of this.#takeWaiters(changes)) reject(located);
  }

  #takeWaiters(changes: number): Waiter[] {
    const taken = this.#waiters.filter((each) => each.changes <= changes);
    this.#waiters = this.#waiters.filter((each) => each.changes > changes);
    return taken;
  }

  #located(error: unknown): Error {
    return errorAt(shownKey(this.#steps.name, this.#key), error) as Error;
  }

  /** Replaces the time of the next save. */
  #saveIn(ms: number): void {
    const due = (): void => {
      this.#isDue = true;
      this.#cancelTimer = undefined;
      this.#wake?.();
    };
    this.#cancelTimer?.();
    this.#isDue = false;
    if (ms === 0) due();
    else this.#cancelTimer = wakeAfter(ms, due);
  }

  #tell(): void {
    if (this.isKept && isTemporary(this.#saveError ?? this.#following.error)) this.#leave();
    if (!this.#closing.signal.aborted) tell(this.#onChange);
  }
}

export function tell(onChange: EditorOptions["onChange"]): void {
  try {
    onChange?.();
  } catch (error) {
    // The program's mistake must surface, but not stop the saving.
    queueMicrotask(() => {
      throw error;
    });
  }
}

function lastOf(pending: Pending | undefined): Pending | undefined {
  return pending?.next ? lastOf(pending.next) : pending;
}

function isSame({ shown: a }: Base, { shown: b }: Base): boolean {
  return a === undefined || b === undefined ? a === b : equalBytes(a, b);
}
