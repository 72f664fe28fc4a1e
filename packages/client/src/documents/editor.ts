/**
 * The editor of one document, which saves a user's changes in the background (docs/guide/browsers.md, decision 92).
 *
 * Its state has three main parts:
 * - `value` is what the user sees now.
 * - `base` is the stored state that the user started from. The unsaved changes are the difference between the two.
 * - `pending` is a save that may have been sent, and has no response yet.
 *
 * One loop, `#run`, merges in the changes of others and saves those of the user. An error does not end that loop: it is
 * reported in `error`, and the loop goes on until the editor is closed. With the option `offline`, the three parts are
 * also written to the device (offline/keeper.ts). A list editor has an `Editor` for each item that the user changes.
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
import { Age } from "../waits/time.js";
import { isRepeatable, isUnchanged, namesSave } from "./doubt.js";
import { baseAfter, EditorBases, type Base, type Latest, type Save } from "./editor-bases.js";
import { FlushWaiters } from "./flush-waiters.js";
import { Following, missingState } from "./following.js";
import { noteOpen, type HeldSaves, type StoredSave } from "./open-editors.js";
import type { Document } from "./options.js";
import { SaveTimer } from "./save-timer.js";
import type { DocumentSteps, Edited } from "./steps.js";

export interface EditorOptions {
  /**
   * Called when a property of the editor may have changed. Render a new `value` before the user's next input. Otherwise
   * that input is based on the old value, and undoes the change.
   */
  readonly onChange?: (() => void) | undefined;
  /** How long changes are collected before they are saved (default 300 ms). */
  readonly delay?: Duration | undefined;
}

/**
 * @internal What an editor gets if it has no watch of its own. That is the case for the editor of a list's item, and
 * for a background editor, which only sends changes that were left on the device.
 */
export interface Attachment<T> {
  readonly following: Following;
  readonly copies?: Copies | undefined;
  /**
   * What the editor starts from: either a record of unsent changes from the device, or the read and the value that the
   * list has shown for the item.
   */
  readonly from: Owned | { readonly read: ReadResult; readonly value: T | undefined };
}

/**
 * A save that the cluster may or may not have stored. Each attempt sends the same bytes with the same idempotency key.
 */
interface Pending {
  readonly save: Save;
  readonly idempotencyKey: string;
  /** The editor's count of changes (calls of `set` or `remove`) that are saved once this save has succeeded. */
  readonly changes: number;
  /**
   * The time since the first attempt began. It restarts when a read of the document shows that a retry is still safe.
   */
  age: Age;
  /**
   * Set if this save was sent before the previous save had its response, because the page was about to unload. It is
   * the idempotency key of that previous save, whose value this one edits.
   */
  readonly follows?: string;
  /** The request of a save that was sent early (see `follows`), until the editor's loop begins to wait for it. */
  sent?: Promise<Edited> | undefined;
  /** A later save that was sent early, as an edit of this one. */
  next?: Pending;
}

const DELAY_MS = 300;
/**
 * If the cluster has not confirmed the editor's state for this long, a save reads the document first. The document may
 * have been deleted meanwhile, and its tombstone garbage collected, so that the save would silently bring it back.
 */
const SILENCE_MAX_MS = 60_000;

/**
 * A record on the device does not say how many calls of `set` it covers. So an editor that is restored from one counts
 * two changes: change 1 is whatever may have been sent already, and change 2 is all the rest.
 */
const RESTORED = { sent: 1, all: 2 };

const SAVE_FORGOTTEN = "a save got no response, and it is too late to find out whether it was stored";
const DELETE_FORGOTTEN = "the document was deleted or has expired, and saving the changes would bring it back";
const CLUSTER_CHANGED = "the changes were made for another cluster, or before this one was restored";

/**
 * Saves a user's changes to a document in the background, and merges in the changes of others. Create it with
 * `documents.edit(key)`, and close it when the user leaves.
 */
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
  /**
   * `#keeper`, `#copies` and `#unreadable` exist only with the option `offline`. The last two are not set for an editor
   * with an `Attachment`.
   */
  readonly #keeper: Keeper | undefined;
  readonly #copies: Copies | undefined;
  readonly #unreadable: UnreadableRecords | undefined;
  /**
   * @internal Resolves when the editor has loaded its starting state, from the device or from its list. It does not
   * wait for the cluster.
   */
  readonly opened: Promise<void>;

  /** The stored state that `#value` is an edit of. Undefined while the editor is loading. */
  #base: Base | undefined;
  #pending: Pending | undefined;
  #value: T | undefined;
  /** Whether the user's last unsaved change is a delete of the document. */
  #isRemoved = false;
  /** Set while a delete may have been sent and is not confirmed. It is the count of changes that the delete covers. */
  #removal: number | undefined;
  /**
   * True while the editor of a list's item is still computing `#base`. It already accepts changes then, because the
   * list has told it which state they start from.
   */
  #isStarting = false;
  /**
   * True for changes that were restored from a record which may be out of date, because a write to the device had
   * failed. Any of these changes may have been sent already, with an idempotency key that is lost.
   */
  #isInDoubt = false;
  /** `#changes` counts the calls of `set` and `remove` so far, and `#saved` how many of them the cluster has stored. */
  #changes = 0;
  #saved = 0;
  /**
   * The newest state of the document that could be decoded. `#base` is older if unsaved changes could not be moved onto
   * this state.
   */
  #latest: Latest<T> | undefined;
  /** The inputs of the last run of `#look`. The loop calls `#look` again only if they have changed. */
  #looked: { readonly read: ReadResult; readonly base: Base | undefined; readonly changes: number } | undefined;

  #valueError: Error | undefined;
  #saveError: Error | undefined;
  /** The `outcome-unknown` error. It is set, and nothing is saved, until the program calls `saveAgain` or `discard`. */
  #question: KvorumError | undefined;
  /**
   * Lets the unsaved changes move onto a document that was deleted, or onto a state of another cluster. `saveAgain`
   * sets it, and the next write clears it.
   */
  #mayRevive = false;
  #failures = 0;
  readonly #timer = new SaveTimer(() => this.#wake?.());
  readonly #waiters = new FlushWaiters();
  /**
   * True once the client is closing. The editor then makes one more attempt to save, and does not wait for an outage to
   * end.
   */
  #isLastTry = false;
  #closed: Promise<void> | undefined;
  #hasEnded = false;
  /**
   * With the option `offline`, these functions resolve the waiting calls of `close`. They are called when the changes
   * are safe on the device and the cluster cannot be reached.
   */
  readonly #leaving: (() => void)[] = [];
  #wake: (() => void) | undefined;
  /** The latest run of `#save`, which may have finished. */
  #attempt: Promise<void> | undefined;
  /** Whether a save has been sent, and is waiting for its response. */
  #isSending = false;
  #lastStored: StoredSave | undefined;
  /** How many deletes of this document are in progress in the same client. No save starts meanwhile. */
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

  /**
   * @internal Sends unsent changes from the device that no open editor shows. It creates a background editor for them,
   * and closes it at once, so that it ends when they are saved.
   */
  static deliver<T>(steps: DocumentSteps<T>, owned: Owned): void {
    const { key } = owned.waiting as Adopted;
    const { device } = LocalData.of(steps.transport) as LocalData;
    const { key: name, sort = "" } = itemKeyOf(key);
    const copies = new Copies(device, steps.name, name, () => {});
    const following = new Following(steps as DocumentSteps<unknown>, key, (read) => copies.keep(sort, read));
    new Editor(steps, key, {}, { following, copies, from: owned }).close().catch(() => {});
  }

  /**
   * The value to show: the document with this editor's changes. For a missing document it is `initial`. Undefined while
   * loading.
   */
  get value(): T | undefined {
    return this.#value;
  }

  /** The document as it was last read. To resolve its conflicts (`questions`), pass its `context` to `decide`. */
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

  /** @internal Whether the document is missing as this user sees it, that is, with their unsaved changes applied. */
  get isMissing(): boolean {
    return this.#isUnsaved ? this.#isRemoved : this.#base?.branch.bytes === undefined;
  }

  /**
   * Why saving or reading fails. The editor retries by itself, except that an invalid value is retried only after the
   * next `set`. Your program must act only on the code `outcome-unknown`, which stays until you call `saveAgain` or
   * `discard`.
   */
  get error(): (Error & { readonly code?: KvorumError["code"] }) | undefined {
    const ofDevice = this.#keeper?.error ?? this.#unreadable?.error ?? this.#copies?.error;
    return this.#question ?? ofDevice ?? this.#saveError ?? this.#following.error ?? this.#valueError;
  }

  /** Replaces `value` at once, and saves it after the delay. @throws ValidationError while the editor is loading, or if it is closed. */
  set(value: T): void {
    this.#change(value, false);
  }

  /**
   * @internal Deletes the versions of the document that the user has seen. A concurrent change by someone else stays.
   */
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
    else if (!this.#timer.isRunning && !this.#timer.isDue) this.#timer.dueIn(this.#delayMs);
    this.#tell();
  }

  /**
   * Saves at once, and resolves when all changes so far are stored in the cluster. During an outage it keeps waiting.
   * If a save fails for any other reason, it rejects with that error.
   */
  flush(): Promise<void> {
    if (!this.#isUnsaved) return Promise.resolve();
    if (this.#question !== undefined || this.#hasEnded) return Promise.reject(this.error);
    this.#timer.dueIn(0);
    return this.#waiters.until(this.#changes);
  }

  /**
   * Call it after the error `outcome-unknown`, to save all unsaved changes as a new write. If the earlier save was
   * stored after all, its changes are applied twice.
   */
  saveAgain(): void {
    if (this.#question === undefined || this.#hasEnded) return;
    this.#question = this.#pending = this.#removal = this.#looked = undefined;
    this.#isInDoubt = false;
    this.#mayRevive = true;
    this.#timer.dueIn(0);
    this.#tell();
  }

  /**
   * Drops all unsaved changes, and continues from the stored document. A save that was already sent may still take
   * effect.
   */
  discard(): void {
    this.#unreadable?.discard();
    if (!this.#isUnsaved) return;
    this.#question = this.#saveError = this.#pending = this.#removal = this.#looked = undefined;
    this.#isInDoubt = false;
    // The newest stored state may be unreadable, so continue from the last state that could be read.
    this.#goOnFrom(this.#latest?.base, copyWithOrigins(this.#latest?.value));
    this.#noteSaved(this.#changes);
    this.#wake?.();
    this.#tell();
  }

  /**
   * Stops reading, and saves the remaining changes as `flush` does. You cannot use the editor afterwards, even if this
   * rejects. With the option `offline`, it does not wait for an outage to end once the changes are stored on the
   * device: the client sends them later.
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

  /** Continues from a record of unsent changes that an earlier editor has left on the device. */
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
      // If the device's clock was set back, the age of the save is unknown, so it counts as too old for a plain retry.
      const age = new Age(sentAtMs <= Date.now() ? Date.now() - sentAtMs : Infinity);
      this.#pending = { save, idempotencyKey, age, changes: isAll ? RESTORED.all : save.side ? 0 : RESTORED.sent };
    }
    if (!this.#isRemoved) this.#value = await this.#bases.restored(base, adopted, pending?.save);
    this.#base = base;
    if (!this.isKept) void keeper.keep();
    this.#timer.dueIn(0);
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

  /**
   * Ends this editor, so that a new one can take over its unsaved changes, as after a reload of the page. The returned
   * function takes the new editor's `flush`, and settles this editor's waiting calls with its result.
   */
  #stop(): Adopted["onFlush"] {
    this.#hasEnded = true;
    this.#wake?.();
    // If the changes could not be written to the device, `close` keeps waiting until the new editor has saved them.
    const keeper = this.#keeper as Keeper;
    void keeper.keep().then(() => (this.isKept || !keeper.isActive) && this.#leave());
    return this.#waiters.handOver();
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
    // The loop awaits before its first request, so an editor that is closed at once, as under React's StrictMode, sends
    // nothing.
    await this.opened;
    if (this.#base !== undefined || this.#keeper !== undefined) this.#tell();
    if (!this.#isAttached) void this.#following.run(this.#closing.signal);
    while (!client.aborted && !this.#isOver) {
      if (!this.#hasNews && !this.#timer.isDue) await new Promise<void>((wake) => (this.#wake = wake));
      if (this.#hasNews && !this.#hasEnded) await this.#look();
      if (this.#timer.isDue) await (this.#attempt = this.#save());
    }
    if (this.#isUnsaved && client.aborted) this.#fail(new ClosedError({ effect: this.#pending ? "unknown" : "none" }));
    this.#hasEnded = true;
    this.#timer.stop();
    forgetClient?.();
    forget();
  }

  /**
   * Whether the loop should end. After `close` it still runs while a call waits for a save, or while the device has
   * unsent changes of this editor.
   */
  get #isOver(): boolean {
    const isDelivering = this.#isUnsaved && this.#keeper?.isActive === true;
    return this.#hasEnded || (this.#closing.signal.aborted && this.#waiters.isEmpty && !isDelivering);
  }

  /**
   * Closes the editor because its client is closing. It makes one last attempt to save, and rejects if changes are left
   * that are neither in the cluster nor on the device.
   */
  #end(): Promise<void> {
    this.#isLastTry = true;
    this.#timer.dueIn(0);
    const closed = this.close();
    if (this.#keeper === undefined) return closed;
    closed.catch(() => {});
    return this.#saveLast().catch((error: unknown) => {
      if (!this.isKept) throw error;
    });
  }

  /**
   * Whether `#look` has work: a newer state has arrived, the base has changed, or the user has changed the value while
   * the base is older than the newest state.
   */
  get #hasNews(): boolean {
    const { newest } = this.#following;
    const looked = this.#looked;
    if (newest === undefined) return false;
    const isBehind = this.#latest?.base !== this.#base;
    return looked?.read !== newest || looked.base !== this.#base || (isBehind && looked.changes !== this.#changes);
  }

  /**
   * Decodes the newest known state, and makes it the base, with the user's unsaved changes merged in. The base stays as
   * it is if moving it could lose one of the user's changes, or apply one twice.
   */
  async #look(): Promise<void> {
    const read = this.#following.newest as ReadResult;
    const base = this.#base;
    const looked = (this.#looked = { read, base, changes: this.#changes });
    try {
      const latest = await this.#bases.latest(read, base);
      this.#latest = latest;
      this.#valueError = undefined;
      const changes = this.#changes;
      // A write without a response may or may not be part of the newest state, so the base cannot move until that is
      // known.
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

  /**
   * The base and the value that the editor would have after moving to the given state. Undefined if the unsaved changes
   * must stay on their old base. Saving them from there then creates the conflict, or reports the invalid value.
   */
  async #valueAt({ base: next, value }: Latest<T>): Promise<Omit<Latest<T>, "stored"> | undefined> {
    const base = this.#base;
    if (base === undefined) return { base: next, value: copyWithOrigins(value) };
    if (!this.#isUnsaved) return { base: next, value: await this.#bases.afterSave(base, this.#value, value) };
    const own = { base: next, value: this.#value };
    if (this.#isForeign(base)) return this.#mayRevive ? this.#transplanted(base, next) : undefined;
    // An unsaved delete keeps its old base if the value has changed, or it would also delete changes that its user has
    // not seen.
    if (this.#isRemoved) return next.branch.bytes === undefined || isSame(base, next) ? own : undefined;
    if (next.branch.bytes === undefined)
      return this.#mayRevive || (base.branch.bytes === undefined && isSame(base, next)) ? own : undefined;
    if (isSame(base, next)) return own;
    // The changes cannot be merged here if the user has created the value without `initial`, so that it has no common
    // ancestor, or if there are restored changes that the value does not show.
    if (base.shown === undefined || this.#bases.hidden !== undefined) return undefined;
    return this.#bases.merged(base, this.#value as T, next).catch(() => undefined);
  }

  /**
   * Whether this base was read from another cluster than the one that the client has now reached. That cluster knows
   * none of the base's versions.
   */
  #isForeign({ branch }: Base): boolean {
    const cluster = this.#following.isConfirmed ? this.#keeper?.local.device.clusterOf(branch.read) : undefined;
    return cluster !== undefined && cluster !== this.#steps.transport.cluster;
  }

  /**
   * Moves the unsaved changes from `base` onto `next`, which is a state of another cluster. That cluster cannot record
   * a conflict with versions that it never had, so the user's values win wherever the two conflict.
   */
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

  /** Makes one attempt to save. If changes remain, or the attempt fails, it schedules the next one. */
  async #save(): Promise<void> {
    this.#timer.isDue = false;
    if (!this.#isUnsaved || this.#question !== undefined || this.#deletes > 0 || this.#hasEnded) return;
    const isLastTry = this.#isLastTry;
    const changes = this.#changes;
    try {
      await this.#nextStep();
      this.#saveError = undefined;
      this.#failures = 0;
      const isAwaited = !this.#waiters.isEmpty || !this.#timer.isRunning;
      if (this.#isUnsaved && isAwaited) this.#timer.dueIn(0);
    } catch (error) {
      if (!this.#isUnsaved || this.#hasEnded) return;
      // An invalid value is not retried, because it would be rejected again. If the user has set a newer value
      // meanwhile, that one is saved at once.
      const isOfValue = error instanceof ValidationError && this.#pending === undefined;
      if (isTemporary(error) && !isLastTry) this.#saveError = this.#located(error);
      else this.#fail(error, isOfValue ? changes : Infinity);
      if (isOfValue ? changes < this.#changes : this.#question === undefined && this.#isLastTry === isLastTry)
        this.#timer.dueIn(isOfValue ? 0 : retryPauseMs(error, ++this.#failures));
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

  /**
   * Counts the changes as saved without a write, because the user has created and deleted the document before anything
   * was sent. The loop then looks at the newest state again, since another user may have created the document
   * meanwhile.
   */
  #dropCreation(): void {
    this.#looked = undefined;
    this.#noteSaved(this.#changes);
  }

  /**
   * With the option `offline`, makes sure that the cluster is reachable before a save is sent, if necessary by a read.
   * A save is recorded on the device as "may have been sent" before it leaves. If the editor tried that during an
   * outage and the page were reloaded, the next editor could not tell that the save never arrived.
   *
   * It also throws if the changes were made by another user, or for another cluster.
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
    // Read before saving if the document seems deleted, if the known state is old, or if it has never come from the
    // cluster. The last is the case for a new item of a list, for which the cluster may still have a tombstone.
    if (isGone() || isSilent || !following.isConfirmed) {
      const ask = (): Promise<ReadResult> => following.read();
      const read = (await (isSilent ? ask() : unlessPageEnds(ask))) ?? following.newest;
      if (this.#hasNews) await this.#look();
      // While the cluster still has the tombstone, the save is safe, because it creates a conflict with the delete.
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

  /**
   * Writes the pending save to the device before it is sent. Otherwise, after a reload, the next editor would take its
   * changes for unsent ones, and apply them again. If the device still has an outdated record that would be trusted,
   * this cancels the save and throws, unless applying the save twice is harmless.
   */
  async #announce(keeper: Keeper, isHarmlessTwice: boolean): Promise<void> {
    await (isHarmlessTwice ? unlessPageEnds(() => keeper.keep()) : keeper.keep());
    if (!keeper.isBehind || isHarmlessTwice || this.#hasEnded) return;
    this.#pending = this.#looked = undefined;
    throw keeper.error;
  }

  /**
   * Sends the user's delete, which can be repeated safely and so needs no idempotency key. Once it may have been sent,
   * it must complete before any later change creates the document again.
   */
  async #sendRemoval(): Promise<void> {
    const base = this.#base as Base;
    const changes = (this.#removal ??= this.#changes);
    this.#mayRevive = false;
    await (this.#keeper && unlessPageEnds(() => (this.#keeper as Keeper).keep()));
    if (this.#removal === undefined || this.#hasEnded) return;
    if (base.branch.bytes !== undefined) await this.#steps.delete(this.#key, base.branch.context);
    const read = await this.#following.read();
    // A concurrent change by someone else survives the delete. The new base is then an empty state, so that the user's
    // later changes are concurrent with that change, and do not overwrite it.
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
      // If the request has certainly had no effect, the pending save is dropped. The next attempt builds a new one from
      // the state at that time.
      const isUnsent = error instanceof KvorumError && error.effect === "none" && error.code !== "protocol";
      if (isUnsent && !this.#hasEnded) {
        this.#pending = this.#looked = undefined;
        void this.#keeper?.keep();
      }
      // The failure of a save that was sent early (`#sendAhead`) is not reported. An ordinary save replaces it, and
      // reports any error.
      if (!isUnsent || pending.follows === undefined) throw error;
    }
  }

  #saveNow(): void {
    if (!this.#isUnsaved) return;
    this.#timer.dueIn(0);
    if (this.#isSending) void this.#sendAhead();
  }

  /**
   * Sends the user's latest changes while the previous save is still waiting for its response, because the page may
   * unload before that arrives. The new save names the previous one, and the owner applies it as an edit of that save's
   * value (I1491).
   */
  async #sendAhead(): Promise<void> {
    const last = lastOf(this.#pending);
    const changes = this.#changes;
    if (last === undefined || last.changes === changes || last.save.side || this.#deletes > 0) return;
    // With the option `offline`, the latest changes are safe on the device, and its record would not know of an early
    // save.
    if (this.#keeper !== undefined || this.#isRemoved) return;
    const { from } = last.save;
    let save: Save;
    try {
      const base = baseAfter(this.#base as Base, last.save, from.context, from.read);
      save = { ...(await this.#bases.saveOf(base, copyWithOrigins(this.#value as T))), from };
    } catch {
      // The value is invalid. The editor's loop reports that when it tries to save the value.
      return;
    }
    if (last !== lastOf(this.#pending)) return this.#sendAhead();
    if (save.side) return;
    const next: Pending = { save, idempotencyKey: randomUUID(), changes, age: new Age(), follows: last.idempotencyKey };
    last.next = next;
    next.sent = this.#request(next, false);
    next.sent.catch(() => {});
  }

  /**
   * Retries a save whose outcome is unknown. For `REPEAT_MAX_MS`, the cluster recognizes its idempotency key, so it is
   * simply sent again. After that, the editor reads the document to decide (I1252):
   * - If the document already has all changes of the save, the save counts as stored.
   * - If the cluster would still recognize the retry, or applying the save twice is harmless, it is sent again.
   * - If the document is gone, or the user has deleted it since, the save is dropped.
   * - Otherwise the editor reports `outcome-unknown`, and the program must choose.
   */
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

  /**
   * Decides whether restored changes may be saved if any of them may have been sent already (`#isInDoubt`). They may if
   * applying them twice is harmless, or if the document has had no write since their base. Otherwise this throws
   * `outcome-unknown`.
   */
  async #settleAll(): Promise<void> {
    const base = this.#base as Base;
    const read = await this.#following.read({ sloppy: false });
    const { edited, input } = this.#isRemoved ? {} : await this.#bases.kept(base, this.#value as T);
    const now = (await this.#bases.latest(read, base)).base.branch.bytes;
    // The idempotency key of an earlier save is lost, so the cluster would not recognize a retry. "No write since the
    // base" must therefore hold on all replicas, and not only on a quorum.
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

  /**
   * Pauses saving because the same client is about to delete the document. A save that came after the delete would
   * bring the document back. Saving resumes when the delete calls `release` (I1492).
   */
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
        if (this.#isUnsaved) this.#timer.dueIn(0);
      },
    };
  }

  /** Stops saving until the program calls `saveAgain` or `discard`, and returns the error that says so. */
  #ask(why: string): KvorumError {
    const advice = "call saveAgain() or discard()";
    return (this.#question = new KvorumError("outcome-unknown", `${why}: ${advice}`, { effect: "unknown" }));
  }

  #noteSaved(changes: number): void {
    this.#saved = changes;
    if (changes >= RESTORED.all) this.#bases.hidden = undefined;
    if (!this.#isUnsaved) this.#isRemoved = false;
    void this.#keeper?.keep();
    this.#waiters.resolve(changes);
  }

  /**
   * Reports the error of a save, and rejects the calls of `flush` and `close` that wait for no more than `changes`
   * changes.
   */
  #fail(error: unknown, changes = Infinity): void {
    const located = this.#located(error);
    this.#saveError = error === this.#question ? undefined : located;
    if (this.#closing.signal.aborted && !this.#isLastTry && !(error instanceof ClosedError))
      this.#keeper?.warn(located);
    this.#waiters.reject(changes, located);
  }

  #located(error: unknown): Error {
    return errorAt(shownKey(this.#steps.name, this.#key), error) as Error;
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
    // Throw the callback's error outside the editor's loop, so that the program sees it and saving continues.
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
