/**
 * Runs an editor from its start to its end. One loop lets the rebaser merge in the changes of others, and the sender
 * save those of the user. An error does not end that loop: it is reported in `error`, and the loop goes on. After the
 * editor is closed, the loop may still run to save the remaining changes.
 */
import { ClosedError, ValidationError, KvorumError } from "../base/errors.js";
import { nameOf, type Key } from "../base/key.js";
import { isPageEnding } from "../base/platform/page-end.js";
import { pageGuard } from "../base/platform/page-guard.js";
import type { ReadResult } from "../base/results/read-result.js";
import { isTemporary, retryPauseMs } from "../base/retryable.js";
import { onAbort } from "../base/waits/aborts.js";
import type { DocumentSteps } from "../kinds/documents/steps.js";
import type { HeldSaves } from "../port/open-editors.js";
import { copyWithOrigins } from "../values/codecs/edits/origins.js";
import { Draft } from "./draft.js";
import { isClosed, pendingOf, questionOf, RESTORED } from "./editor-state.js";
import { FlushWaiters } from "./flush-waiters.js";
import { Following } from "./following.js";
import type { Copies } from "./offline/copies.js";
import { LocalData } from "./offline/local-data.js";
import { OnDevice, type DeviceHost } from "./offline/on-device.js";
import type { Adopted, Owned } from "./offline/outbox.js";
import { Rebaser } from "./rebaser.js";
import { SaveTimer } from "./save-timer.js";
import { Sender } from "./sender.js";

/**
 * What an editor is given if it does not watch its document itself: the source of the document's newest state
 * (`following`), and the offline cache to write it to (`copies`). That is the case for the editor of one item in a list
 * editor (which edits a whole collection), and for a background editor, which only sends changes that were left in the
 * offline store.
 */
export interface Attachment<T> {
  readonly following: Following;
  readonly copies?: Copies | undefined;
  /**
   * What the editor starts from: either an entry of unsent changes from the offline store, or the item's stored state
   * (`read`) and the `value` that the list editor has already decoded from it and shown to the user.
   */
  readonly from: Owned | { readonly read: ReadResult; readonly value: T | undefined };
}

export class EditorDriver<T> {
  readonly draft: Draft<T>;
  /**
   * Resolves when the editor has loaded what it starts from, out of the offline store or from the editor of its whole
   * collection. It does not wait for the cluster.
   */
  readonly opened: Promise<void>;
  readonly #rebaser: Rebaser<T>;
  readonly #sender: Sender<T>;
  readonly #timer = new SaveTimer(() => this.#wake?.());
  readonly #waiters = new FlushWaiters();
  readonly #guardPage = pageGuard();
  /** Aborted by `close`, to end the editor's watch of its document. */
  readonly #closing = new AbortController();
  /**
   * With the option `offline`, these functions resolve the waiting calls of `close` before the changes are saved. They
   * are called during an outage once the offline store has all changes, so that `close` need not wait for the outage to
   * end. They are also called when this editor is stopped (`#stop`), unless the offline store is still in use and lacks
   * some of its changes.
   */
  readonly #leaving: (() => void)[] = [];
  #saveError: Error | undefined;
  #failures = 0;
  #closed: Promise<void> | undefined;
  #wake: (() => void) | undefined;
  /**
   * The latest run of `#save`, which may have finished. A delete of the document by the same client waits for it, for a
   * limited time, because the save could otherwise arrive after the delete, and bring the document back.
   */
  #attempt: Promise<void> | undefined;

  /**
   * `delayMs` is how long changes are collected before they are saved. `onChange` is called when a property of the
   * editor may have changed, and must not throw.
   */
  constructor(
    steps: DocumentSteps<T>,
    key: Key,
    private readonly delayMs: number,
    private readonly onChange: () => void,
    attachment: Attachment<T> | undefined,
  ) {
    const following =
      attachment?.following ??
      new Following(steps as DocumentSteps<unknown>, key, (read) => draft.device?.keepCopy(read));
    const draft: Draft<T> = (this.draft = new Draft(steps, key, following));
    this.#rebaser = new Rebaser(draft, () => this.#tell());
    this.#sender = new Sender(draft, this.#rebaser, () => this.#noteSaved());
    const local = LocalData.of(steps.transport);
    const { from, copies } = attachment ?? {};
    const record = from && "waiting" in from ? from : undefined;
    draft.device = local && new OnDevice(local, draft, this.#host(), attachment && { copies, record });
    let reported: Error | undefined;
    following.changed = () => {
      this.#wake?.();
      if (reported === following.error) return;
      reported = following.error;
      this.#tell();
    };
    const opening = from && "read" in from ? this.#startFrom(from) : draft.device?.open();
    this.opened = Promise.resolve(opening).catch((error: unknown) => void (draft.valueError = draft.located(error)));
    void this.#run(attachment === undefined);
  }

  get error(): Error | undefined {
    const { state, device, following, valueError } = this.draft;
    return device?.closure ?? questionOf(state) ?? device?.error ?? this.#saveError ?? following.error ?? valueError;
  }

  change(value: T | undefined, isRemoved: boolean): void {
    const { life, footing } = this.draft.state;
    if (this.draft.device?.closure !== undefined) throw this.draft.device.closure;
    if (life.name !== "open" || footing.name === "loading")
      throw new ValidationError("bad-parameter", `the editor is ${life.name === "open" ? "still loading" : "closed"}`);
    this.draft.apply({ kind: "changed", value, isRemoved });
    void this.draft.device?.keep();
    if (isPageEnding()) this.#saveNow();
    else if (!this.#timer.isRunning && !this.#timer.isDue) this.#timer.dueIn(this.delayMs);
    this.#tell();
  }

  flush(): Promise<void> {
    const { state, isUnsaved, hasEnded } = this.draft;
    if (!isUnsaved) return Promise.resolve();
    if (state.write.name === "asking" || hasEnded) return Promise.reject(this.error);
    this.#timer.dueIn(0);
    return this.#waiters.until(state.changes);
  }

  saveAgain(): void {
    if (this.draft.state.write.name !== "asking" || this.draft.hasEnded) return;
    this.draft.apply({ kind: "save-again" });
    this.#timer.dueIn(0);
    this.#tell();
  }

  discard(): void {
    const { draft } = this;
    const { latest } = draft;
    draft.device?.discardUnreadable();
    if (!draft.isUnsaved) return;
    this.#saveError = undefined;
    // Continue from `latest`, the newest stored state that could be decoded. A still newer one may be unreadable.
    if (latest !== undefined) draft.bases.moved(draft.base, latest.base);
    draft.apply({ kind: "discarded", base: latest?.base, value: copyWithOrigins(latest?.value) });
    this.#noteSaved();
    this.#wake?.();
    this.#tell();
  }

  close(): Promise<void> {
    this.draft.apply({ kind: "closed" });
    this.#closing.abort();
    this.#wake?.();
    return (this.#closed ??= this.draft.device ? this.#saveLast() : this.flush());
  }

  #host(): DeviceHost {
    return {
      opened: () => this.opened,
      stop: () => this.#stop(),
      changed: () => this.#tell(),
      discard: () => this.discard(),
      error: () => this.error,
      refusal: () => {
        const error = questionOf(this.draft.state) ?? this.#saveError;
        const isRefusal = !(error instanceof ClosedError) && !isTemporary(error);
        return isRefusal && error instanceof KvorumError ? error : undefined;
      },
      resume: (onFlush) => {
        this.#timer.dueIn(0);
        onFlush?.(this.flush());
      },
    };
  }

  async #startFrom({ read, value }: { readonly read: ReadResult; readonly value: T | undefined }): Promise<void> {
    const { draft } = this;
    draft.apply({ kind: "starting" });
    try {
      draft.latest = await draft.bases.seen(read, value);
    } finally {
      draft.apply({ kind: "started", base: draft.latest?.base });
    }
  }

  async #run(hasOwnWatch: boolean): Promise<void> {
    const { draft } = this;
    const { name: bucket, transport } = draft.steps;
    const { closed: client } = transport;
    const forget = transport.state.editors.add({
      isUnsaved: () => draft.isUnsaved,
      saveNow: () => this.#saveNow(),
      document: { bucket, name: nameOf(bucket, draft.key), hold: () => this.#hold() },
      end: () => this.#end(),
    });
    const forgetClient = client.aborted ? undefined : onAbort(client, () => this.#wake?.());
    // The loop awaits before its first request, so an editor that is closed at once sends nothing. React's StrictMode
    // opens and closes editors in that way, to test a component's cleanup.
    await this.opened;
    if (draft.base !== undefined || draft.device !== undefined) this.#tell();
    if (hasOwnWatch) void draft.following.run(this.#closing.signal);
    while (!client.aborted && !this.#isOver) {
      if (!this.#rebaser.hasNews && !this.#timer.isDue) await new Promise<void>((wake) => (this.#wake = wake));
      if (this.#rebaser.hasNews && !draft.hasEnded) await this.#rebaser.look();
      if (this.#timer.isDue) await (this.#attempt = this.#save());
    }
    if (draft.isUnsaved && client.aborted)
      this.#fail(new ClosedError({ effect: pendingOf(draft.state) ? "unknown" : "none" }));
    draft.apply({ kind: "ended" });
    this.#timer.stop();
    this.#guardPage(false);
    draft.device?.close();
    forgetClient?.();
    forget();
  }

  /**
   * Whether the editor's main loop (`#run`) should end. After `close` it still runs while a call of `flush` or `close`
   * waits for a save, or, with the option `offline`, while it has unsaved changes and the offline store has not been
   * erased.
   */
  get #isOver(): boolean {
    const { state, device, isUnsaved, hasEnded } = this.draft;
    const isDelivering = isUnsaved && device?.isActive === true;
    return hasEnded || (isClosed(state) && this.#waiters.isEmpty && !isDelivering);
  }

  /**
   * Makes one attempt to save, unless nothing is unsaved or saving is paused. If changes remain, it makes sure that
   * another attempt is scheduled. After an error, `#failed` decides whether and when to retry.
   */
  async #save(): Promise<void> {
    const { draft } = this;
    const { write, holds, changes, life } = draft.state;
    this.#timer.isDue = false;
    if (!draft.isUnsaved || write.name === "asking" || holds > 0 || draft.hasEnded) return;
    try {
      await this.#sender.step(this.#failures > 0);
      this.#saveError = undefined;
      this.#failures = 0;
      const isAwaited = !this.#waiters.isEmpty || !this.#timer.isRunning;
      if (draft.isUnsaved && isAwaited) this.#timer.dueIn(0);
    } catch (error) {
      if (!draft.isUnsaved || draft.hasEnded) return;
      this.#failed(error, changes, life.name === "last-try");
    }
    this.#tell();
  }

  /**
   * Reports the error of an attempt to save, and schedules the next attempt if there is to be one. `changes` is how
   * many changes the user had made when the attempt began. A temporary error normally lets the calls of `flush` and
   * `close` keep waiting. It rejects them if `wasLastTry`, which says that the client was closing when the attempt
   * began.
   */
  #failed(error: unknown, changes: number, wasLastTry: boolean): void {
    const { state } = this.draft;
    // An invalid value is not retried, because it would be rejected again. If the user has set a newer value during
    // this attempt, that one is saved at once.
    const isOfValue = error instanceof ValidationError && pendingOf(state) === undefined;
    if (isTemporary(error) && !wasLastTry) this.#saveError = this.draft.located(error);
    else this.#fail(error, isOfValue ? changes : Infinity);
    // A closing client gives each editor one last attempt to save. If it began to close while this attempt was running,
    // that last attempt is already scheduled, and must not be postponed by a retry pause.
    const isLastDue = state.life.name === "last-try" && !wasLastTry;
    if (isOfValue ? changes < state.changes : state.write.name !== "asking" && !isLastDue)
      this.#timer.dueIn(isOfValue ? 0 : retryPauseMs(error, ++this.#failures));
  }

  /**
   * Reports the error of a save, and rejects the waiting calls of `flush` and `close`. With `changes`, it rejects only
   * those that wait for no more than the user's first `changes` changes. That is used if a value is invalid, because a
   * newer value, which the other calls wait for, may still be saved.
   */
  #fail(error: unknown, changes = Infinity): void {
    const { state, device } = this.draft;
    const located = this.draft.located(error);
    // Write the unsent changes to the offline store again, now with this error, so that `kv.offline.pending()` can show
    // the error in other tabs.
    if (located.message !== this.#saveError?.message && !(error instanceof ClosedError)) void device?.keep();
    this.#saveError = error === questionOf(state) ? undefined : located;
    if (state.life.name === "closing" && !(error instanceof ClosedError)) device?.warn(located);
    this.#waiters.reject(changes, located);
  }

  #saveNow(): void {
    if (!this.draft.isUnsaved) return;
    this.#timer.dueIn(0);
    this.#sender.hurry();
  }

  #noteSaved(): void {
    const { state, bases, device } = this.draft;
    if (state.saved >= RESTORED.all) bases.hidden = undefined;
    void device?.keep();
    this.#waiters.resolve(state.saved);
  }

  /**
   * Pauses saving because the same client is about to delete the document. A save that came after the delete would
   * bring the document back (I1492). The result's `stored` resolves when the saves in flight have ended, with the one
   * that was stored meanwhile, if any, so that the delete can remove its version too. The delete then calls `release`,
   * which resumes saving. If the document is gone by then, and the user has made no change since the pause began, the
   * unsaved changes are discarded.
   */
  #hold(): HeldSaves {
    const { draft } = this;
    const { changes } = draft.state;
    const sender = this.#sender;
    const before = sender.lastStored;
    draft.apply({ kind: "held" });
    const attempts = Promise.allSettled([this.#attempt, sender.earlyRequest]);
    return {
      stored: attempts.then(() => (sender.lastStored === before ? undefined : sender.lastStored)),
      release: (isGone) => {
        draft.apply({ kind: "released" });
        if (isGone && changes === draft.state.changes) this.discard();
        if (draft.isUnsaved) this.#timer.dueIn(0);
      },
    };
  }

  async #saveLast(): Promise<void> {
    try {
      await new Promise<void>((resolve, reject) => {
        this.#leaving.push(resolve);
        this.flush().then(resolve, reject);
        this.#tell();
      });
    } finally {
      await this.draft.device?.keep();
    }
  }

  #leave(): void {
    for (const resolve of this.#leaving.splice(0)) resolve();
  }

  /**
   * Closes the editor because its client is closing. It makes one last attempt to save, and rejects if changes are left
   * that are neither in the cluster nor on the device.
   */
  #end(): Promise<void> {
    this.draft.apply({ kind: "client-closing" });
    this.#timer.dueIn(0);
    const closed = this.close();
    if (this.draft.device === undefined) return closed;
    closed.catch(() => {});
    return this.#saveLast().catch((error: unknown) => {
      if (!this.draft.isKept) throw error;
    });
  }

  /**
   * Ends this closed editor while it may still be saving, for example because the program has opened the document
   * again, and the new editor takes over the unsaved changes. The returned function takes the promise of the new
   * editor's `flush`, and settles this editor's waiting calls of `flush` and `close` with its result.
   */
  #stop(): Adopted["onFlush"] {
    const { draft } = this;
    draft.apply({ kind: "ended" });
    this.#wake?.();
    // Let a waiting `close` resolve now if the offline store has the changes, or has been erased. Otherwise it keeps
    // waiting until the new editor has saved them.
    void draft.device?.keep().then(() => (draft.isKept || !draft.device?.isActive) && this.#leave());
    return this.#waiters.handOver();
  }

  #tell(): void {
    const { state, isKept, hasEnded, following } = this.draft;
    this.#guardPage(!isKept && !hasEnded);
    if (isKept && isTemporary(this.#saveError ?? following.error)) this.#leave();
    if (!isClosed(state)) this.onChange();
  }
}
