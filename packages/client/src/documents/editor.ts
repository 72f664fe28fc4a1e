/**
 * A document that a person is editing (docs/guide/browsers.md, decision 92). It is one record, `{ base, pending, value }`, and one loop, which
 * merges in the changes of others and saves those of the person. An error is a state of that loop, and only `close` ends it.
 */
import { equalBytes } from "@kvorum/core/client";
import { randomUUID } from "#platform";
import { markRaw } from "../base/reactivity.js";
import { msOf, type Duration } from "../buckets/durations.js";
import { errorAt } from "../buckets/error-at.js";
import { copyWithOrigins } from "../codecs/edits/origins.js";
import { ClosedError, KvorumError, ValidationError } from "../errors.js";
import { nameOf, shownKey, type Key } from "../base/key.js";
import { isTemporary, REPEAT_MAX_MS, retryPauseMs } from "../base/retryable.js";
import { isPageEnding, unlessPageEnds } from "../platform/page-end.js";
import { contextText } from "../results/context-text.js";
import type { ReadResult } from "../results/read-result.js";
import { onAbort } from "../waits/aborts.js";
import { Age, wakeAfter } from "../waits/time.js";
import { baseAfter, EditorBases, type Base, type Latest, type Save } from "./editor-bases.js";
import { Following } from "./following.js";
import { noteOpen, type HeldSaves, type StoredSave } from "./open-editors.js";
import type { Document } from "./options.js";
import type { DocumentSteps, Edited } from "./steps.js";

export interface EditorOptions {
  /** Called when a property of the editor may have changed. Show a new `value` before the user's next input, which would otherwise undo it. */
  readonly onChange?: (() => void) | undefined;
  /** How long changes are collected before they are saved (default 300 ms). */
  readonly delay?: Duration | undefined;
}

/** A save that may have been stored. Each attempt sends the same bytes under the same idempotency key. */
interface Pending {
  readonly save: Save;
  readonly idempotencyKey: string;
  /** How many calls of `set` are saved with it. */
  readonly changes: number;
  /** Since the first attempt began. */
  readonly age: Age;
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

const SAVE_FORGOTTEN = "a save got no response, and it is too late to find out whether it was stored";
const DELETE_FORGOTTEN = "the document was deleted or has expired, and saving the changes would bring it back";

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

  #base: Base | undefined;
  #pending: Pending | undefined;
  #value: T | undefined;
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
  #wake: (() => void) | undefined;
  /** The latest attempt to save, and whether it waits for a response. */
  #attempt: Promise<void> | undefined;
  #isSending = false;
  #lastStored: StoredSave | undefined;
  /** How many deletes of the document this client is running. */
  #deletes = 0;

  /** @internal */
  constructor(steps: DocumentSteps<T>, key: Key, { onChange, delay = DELAY_MS }: EditorOptions) {
    this.#steps = steps;
    this.#key = key;
    this.#onChange = onChange;
    this.#delayMs = msOf(delay, "delay");
    this.#bases = new EditorBases(steps);
    let reported: Error | undefined;
    this.#following = new Following(steps as DocumentSteps<unknown>, key, () => {
      this.#wake?.();
      if (reported === this.#following.error) return;
      reported = this.#following.error;
      this.#tell();
    });
    void this.#run();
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
    return this.#base === undefined ? "loading" : this.#isUnsaved ? "unsaved" : "saved";
  }

  /**
   * Why saving or reading fails. The editor tries again by itself, and an invalid value waits for the next `set`. Only the code
   * `outcome-unknown` needs the program: it stays until `saveAgain` or `discard` is called.
   */
  get error(): (Error & { readonly code?: KvorumError["code"] }) | undefined {
    return this.#question ?? this.#saveError ?? this.#following.error ?? this.#valueError;
  }

  /** Replaces `value` at once, and saves it after the delay. @throws ValidationError while the editor is loading, or if it is closed. */
  set(value: T): void {
    const isClosed = this.#closing.signal.aborted || this.#hasEnded;
    if (this.#base === undefined || isClosed)
      throw new ValidationError("bad-parameter", `the editor is ${isClosed ? "closed" : "still loading"}`);
    this.#value = value;
    this.#changes++;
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
    this.#question = this.#pending = this.#looked = undefined;
    this.#mayRevive = true;
    this.#saveIn(0);
    this.#tell();
  }

  /** Drops all unsaved changes, and goes on from the stored document. A save that was sent already may still appear there. */
  discard(): void {
    if (this.#latest === undefined || !this.#isUnsaved) return;
    this.#question = this.#saveError = this.#pending = this.#looked = undefined;
    this.#goOnFrom(this.#latest.base, copyWithOrigins(this.#latest.value));
    this.#noteSaved(this.#changes);
    this.#wake?.();
    this.#tell();
  }

  /** Stops reading, and saves what is left as `flush` does. The editor has ended afterwards, also if this rejects. */
  close(): Promise<void> {
    this.#closing.abort();
    this.#wake?.();
    return (this.#closed ??= this.flush());
  }

  get #isUnsaved(): boolean {
    return this.#saved < this.#changes;
  }

  async #run(): Promise<void> {
    const { closed: client } = this.#steps.transport;
    const forget = noteOpen({
      client,
      isUnsaved: () => this.#isUnsaved,
      saveNow: () => this.#saveNow(),
      document: { bucket: this.#steps.name, name: nameOf(this.#steps.name, this.#key), hold: () => this.#hold() },
      end: () => {
        this.#isLastTry = true;
        this.#saveIn(0);
        return this.close();
      },
    });
    const forgetClient = client.aborted ? undefined : onAbort(client, () => this.#wake?.());
    // An editor that is closed at once, as under React's StrictMode, sends nothing.
    await Promise.resolve();
    void this.#following.run(this.#closing.signal);
    while (!client.aborted && !(this.#closing.signal.aborted && this.#waiters.length === 0)) {
      if (!this.#hasNews && !this.#isDue) await new Promise<void>((wake) => (this.#wake = wake));
      if (this.#hasNews) await this.#look();
      if (this.#isDue) await (this.#attempt = this.#save());
    }
    if (this.#isUnsaved && client.aborted) this.#fail(new ClosedError({ effect: this.#pending ? "unknown" : "none" }));
    this.#hasEnded = true;
    this.#cancelTimer?.();
    forgetClient?.();
    forget();
  }

  get #hasNews(): boolean {
    const [{ newest }, looked] = [this.#following, this.#looked];
    if (newest === undefined) return false;
    const isBehind = this.#latest?.base !== this.#base;
    return looked?.read !== newest || looked.base !== this.#base || (isBehind && looked.changes !== this.#changes);
  }

  /** Goes on from the newest state, unless that would take away or repeat something that the person has entered. */
  async #look(): Promise<void> {
    const [read, base] = [this.#following.newest as ReadResult, this.#base];
    const looked = (this.#looked = { read, base, changes: this.#changes });
    try {
      const latest = await this.#bases.latest(read, base);
      [this.#latest, this.#valueError] = [latest, undefined];
      const changes = this.#changes;
      // A pending save may be part of that state or not.
      const next = this.#pending ? undefined : await this.#valueAt(latest);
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
    if (next.branch.bytes === undefined)
      return this.#mayRevive || (base.branch.bytes === undefined && isSame(base, next)) ? own : undefined;
    if (isSame(base, next)) return own;
    // Without `initial`, a first value is no change of anything.
    if (base.shown === undefined) return undefined;
    return this.#bases.merged(base, this.#value as T, next).catch(() => undefined);
  }

  #goOnFrom(base: Base, value: T | undefined): void {
    this.#bases.moved(this.#base, base);
    [this.#base, this.#value] = [base, value];
  }

  /** One attempt. */
  async #save(): Promise<void> {
    this.#isDue = false;
    if (!this.#isUnsaved || this.#question !== undefined || this.#deletes > 0) return;
    const [isLastTry, changes] = [this.#isLastTry, this.#changes];
    try {
      await (this.#pending === undefined ? this.#saveChanges() : this.#settle(this.#pending));
      [this.#saveError, this.#failures] = [undefined, 0];
      const isAwaited = this.#waiters.length > 0 || this.#cancelTimer === undefined;
      if (this.#isUnsaved && isAwaited) this.#saveIn(0);
    } catch (error) {
      if (!this.#isUnsaved) return;
      // The same value would be refused again. One that was set meanwhile has its turn.
      const isOfValue = error instanceof ValidationError && this.#pending === undefined;
      if (isTemporary(error) && !isLastTry) this.#saveError = this.#located(error);
      else this.#fail(error, isOfValue ? changes : Infinity);
      if (isOfValue ? changes < this.#changes : this.#question === undefined && this.#isLastTry === isLastTry)
        this.#saveIn(isOfValue ? 0 : retryPauseMs(error, ++this.#failures));
    }
    this.#tell();
  }

  async #saveChanges(): Promise<void> {
    const following = this.#following;
    const isGone = (): boolean => this.#base?.branch.bytes !== undefined && following.newest?.siblings.length === 0;
    if (isGone() || following.age.ms > SILENCE_MAX_MS) {
      const ask = (): Promise<ReadResult> => following.read();
      const read =
        (await (following.age.ms > SILENCE_MAX_MS ? ask() : unlessPageEnds(ask))) ?? (following.newest as ReadResult);
      if (this.#hasNews) await this.#look();
      // While the cluster has the delete, the save makes a conflict with it.
      const isRemembered = read.hasTombstone && read.vector.dominates((this.#base as Base).branch.read.vector);
      if (isGone() && !isRemembered && this.#isUnsaved) throw this.#ask(DELETE_FORGOTTEN);
    }
    const [base, changes, saved] = [this.#base as Base, this.#changes, this.#saved];
    const save = await this.#bases.saveOf(base, copyWithOrigins(this.#value as T));
    if (!this.#isUnsaved || base !== this.#base || saved !== this.#saved) return;
    this.#mayRevive = false;
    const pending = { save, idempotencyKey: randomUUID(), changes: save.side ? saved : changes, age: new Age() };
    await this.#sendFirst((this.#pending = pending), save.from.read === following.newest);
  }

  async #sendFirst(pending: Pending, isRecent = false): Promise<void> {
    try {
      await this.#send(pending, isRecent);
    } catch (error) {
      // A save that was never sent is not in doubt. The next one starts from the state of that time.
      const isUnsent = error instanceof KvorumError && error.effect === "none" && error.code !== "protocol";
      if (isUnsent) this.#pending = this.#looked = undefined;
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
    const [last, changes] = [lastOf(this.#pending), this.#changes];
    if (last === undefined || last.changes === changes || last.save.side || this.#deletes > 0) return;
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

  /** Repeats a save that is in doubt, but only while the cluster would recognize it (SPEC, I1252). */
  async #settle(pending: Pending): Promise<void> {
    if (pending.sent !== undefined) return this.#sendFirst(pending);
    if (pending.age.ms < REPEAT_MAX_MS) return this.#send(pending);
    const base = this.#base as Base;
    const latest = await this.#bases.latest(await this.#following.read(), base);
    this.#latest = latest;
    const isNeedless = await this.#bases.contains(latest.base, base, pending.save);
    if (this.#pending !== pending) return;
    if (!isNeedless) throw this.#ask(SAVE_FORGOTTEN);
    [this.#base, this.#pending] = [{ ...base, shown: pending.save.shown }, pending.next];
    this.#noteSaved(pending.changes);
  }

  async #send(pending: Pending, isRecent = false): Promise<void> {
    const { save, changes, sent = this.#request(pending, isRecent) } = pending;
    [pending.sent, this.#isSending] = [undefined, true];
    if (isPageEnding()) void this.#sendAhead();
    const { context, after } = await sent.finally(() => (this.#isSending = false));
    this.#lastStored = { from: save.from.context, context };
    this.#following.wrote(after);
    if (this.#pending !== pending) return;
    [this.#base, this.#pending] = [
      baseAfter(this.#base as Base, save, contextText(context), after.copy()),
      pending.next,
    ];
    this.#noteSaved(changes);
  }

  #request({ save: { edit, from }, idempotencyKey, follows }: Pending, isRecent: boolean): Promise<Edited> {
    return this.#steps.save(this.#key, edit, { from, idempotencyKey, follows }, isRecent);
  }

  /** This client begins to delete the document. No further save starts until that has ended (SPEC, I1492). */
  #hold(): HeldSaves {
    const [changes, before] = [this.#changes, this.#lastStored];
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
    for (const { resolve } of this.#takeWaiters(changes)) resolve();
  }

  /** Rejects those who wait for at most so many changes. */
  #fail(error: unknown, changes = Infinity): void {
    const located = this.#located(error);
    this.#saveError = error === this.#question ? undefined : located;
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
      [this.#isDue, this.#cancelTimer] = [true, undefined];
      this.#wake?.();
    };
    this.#cancelTimer?.();
    this.#isDue = false;
    if (ms === 0) due();
    else this.#cancelTimer = wakeAfter(ms, due);
  }

  #tell(): void {
    if (this.#closing.signal.aborted) return;
    try {
      this.#onChange?.();
    } catch (error) {
      // The program's mistake must surface, but not stop the saving.
      queueMicrotask(() => {
        throw error;
      });
    }
  }
}

function lastOf(pending: Pending | undefined): Pending | undefined {
  return pending?.next ? lastOf(pending.next) : pending;
}

function isSame({ shown: a }: Base, { shown: b }: Base): boolean {
  return a === undefined || b === undefined ? a === b : equalBytes(a, b);
}
