/** Sends an editor's unsaved changes, and finds out what became of a write that got no response. */
import { randomUUID } from "#platform";
import { ConditionFailedError, KvorumError } from "../base/errors.js";
import { isPageEnding, unlessPageEnds } from "../base/platform/page-end.js";
import { contextText } from "../base/results/context-text.js";
import type { ReadResult } from "../base/results/read-result.js";
import { REPEAT_MAX_MS } from "../base/retryable.js";
import { Age } from "../base/waits/time.js";
import type { DocumentSteps, Edited } from "../kinds/documents/steps.js";
import type { StoredSave } from "../port/open-editors.js";
import { copyWithOrigins } from "../values/codecs/edits/origins.js";
import { isRepeatable, isUnchanged, namesSave } from "./doubt.js";
import type { Draft } from "./draft.js";
import { baseAfter, type Base, type Save } from "./editor-bases.js";
import { DISPUTED, type EditorDevice } from "./editor-device.js";
import { lastPendingOf, pendingOf, type EditorEvent, type Pending } from "./editor-state.js";
import { missingState, ofOwnCluster } from "./following.js";
import type { Rebaser } from "./rebaser.js";

/**
 * If the editor's last successful read or watch request began more than this many milliseconds ago, it reads the
 * document before it saves. The document may have been deleted meanwhile, and its tombstone garbage collected, so that
 * the save would silently bring it back.
 */
const SILENCE_MAX_MS = 60_000;

const SAVE_FORGOTTEN = "a save got no response, and it is too late to find out whether it was stored";
const DELETE_FORGOTTEN = "the document was deleted or has expired, and saving the changes would bring it back";
const CREATED_ANEW = "the document was deleted or has expired, and another one has its key";
const CLUSTER_CHANGED = "the changes were made for another cluster, or before this one was restored";
const USER_IN_DOUBT =
  "the changes were made without a connection just before another user signed in on this device, who may have made them";

export class Sender<T> {
  /**
   * The last save that the cluster has acknowledged. If the same client deletes the document while a save is in flight,
   * the delete learns from this field which version that save has created, so that it can remove that version too.
   */
  lastStored: StoredSave | undefined;
  /** Whether a save has been sent, and is waiting for its response. */
  #isSending = false;
  /**
   * The requests of saves that were sent without waiting for the previous save's response, because the page was about
   * to unload. Each stays here until {@link step} begins to wait for it.
   */
  readonly #early = new WeakMap<Save, Promise<Edited>>();

  /** `onSaved` is called each time more of the user's changes count as saved, as after the response to a save. */
  constructor(
    private readonly draft: Draft<T>,
    private readonly rebaser: Rebaser<T>,
    private readonly onSaved: () => void,
  ) {}

  /**
   * The request of the newest save, if that was sent early because the page was about to unload, and {@link step} has
   * not begun to wait for it yet. A delete of the document by the same client waits for this request, for a limited
   * time, because the save could otherwise arrive after it and bring the document back.
   */
  get earlyRequest(): Promise<Edited> | undefined {
    const last = lastPendingOf(this.draft.state);
    return last && this.#early.get(last.save);
  }

  /**
   * Takes the next step toward saving the user's changes. If an earlier write may have been sent and has had no
   * response, it sends that again, provided that this is safe. Otherwise it sends a new save or delete. `hasFailed`
   * says that the previous attempt has failed, in which case an editor with the option `offline` first checks by a read
   * that the cluster is reachable.
   */
  async step(hasFailed: boolean): Promise<void> {
    const { draft } = this;
    if (draft.base === undefined) throw draft.valueError;
    // The user has created and then deleted a document that was never saved, so there is nothing to send. If another
    // user has created it meanwhile, the editor shows that document when it next merges in the stored state.
    if (draft.state.isRemoved && draft.state.write.name === "none" && draft.base.branch.bytes === undefined)
      return this.#saved({ kind: "creation-dropped" });
    if (draft.device !== undefined) await this.#reach(draft.device, hasFailed);
    if (!draft.isUnsaved || draft.hasEnded) return;
    const { write, isRemoved } = draft.state;
    if (write.name === "in-doubt") return this.#settleAll();
    if (write.name === "saving") return this.#settle(write.pending);
    return isRemoved || write.name === "deleting" ? this.#sendRemoval() : this.#saveChanges();
  }

  /**
   * Call it when the page may unload, to send the latest changes without waiting for an earlier save's response. It
   * does nothing unless a save is in flight.
   */
  hurry(): void {
    if (this.#isSending) void this.#sendAhead();
  }

  /**
   * With the option `offline`, makes sure that the cluster is reachable before a save is sent, if necessary by a read.
   * Each save is noted in the offline store as "may have been sent" before it leaves. If the editor tried to send
   * during an outage and the page were reloaded, the next editor could not tell that the save never arrived.
   *
   * It also throws if the changes were made by another user, or for another cluster.
   */
  async #reach(device: EditorDevice, hasFailed: boolean): Promise<void> {
    const { draft, rebaser } = this;
    const { following } = draft;
    if (!following.isConfirmed || !following.isLive || hasFailed) await following.read();
    if (rebaser.hasNews) await rebaser.look();
    device.checkUser();
    const base = draft.base as Base;
    if (draft.isUnsaved && rebaser.isForeign(base))
      throw this.#ask(device.clusterOf(base.branch.read) === DISPUTED ? USER_IN_DOUBT : CLUSTER_CHANGED);
  }

  async #saveChanges(): Promise<void> {
    const { draft } = this;
    const { following, device } = draft;
    const isGone = (): boolean => draft.base?.branch.bytes !== undefined && following.newest?.siblings.length === 0;
    const isSilent = following.ageMs > SILENCE_MAX_MS;
    // A save must not silently bring back a deleted document. So read before saving if the document seems deleted, if
    // the known state is old, or if it has never come from the cluster. The last is the case for an item that the user
    // has just added to a collection, for whose key the cluster may still have a tombstone.
    if (isGone() || isSilent || !following.isConfirmed) {
      const ask = (): Promise<ReadResult> => following.read();
      const read = (await (isSilent ? ask() : unlessPageEnds(ask))) ?? following.newest;
      if (this.rebaser.hasNews) await this.rebaser.look();
      // Saving a deleted document is safe while the cluster still has its tombstone, because the save then creates a
      // conflict with the delete, instead of silently undoing it.
      const isRemembered = read?.hasTombstone && read.vector.dominates((draft.base as Base).branch.read.vector);
      if (isGone() && !isRemembered && draft.isUnsaved && !draft.state.isRemoved) throw this.#ask(DELETE_FORGOTTEN);
    }
    const { changes, saved, value, isRemoved } = draft.state;
    if (!draft.isUnsaved || isRemoved) return;
    const base = draft.base as Base;
    const save = await draft.bases.saveOf(base, copyWithOrigins(value as T));
    if (!draft.isUnsaved || base !== draft.base || saved !== draft.state.saved || draft.hasEnded) return;
    // The user has meanwhile deleted the document and begun a new one.
    if (draft.state.write.name === "deleting") return;
    const pending = { save, idempotencyKey: randomUUID(), changes: save.side ? saved : changes, age: new Age() };
    draft.apply({ kind: "save-begun", pending });
    if (device !== undefined) await this.#announce(device, isRepeatable(save.from.read, base.shown, save.shown));
    if (this.#isOpen(pending)) await this.#sendFirst(pending, save.from.read === following.newest);
  }

  /**
   * Notes the pending save in the offline store before it is sent. Otherwise, after a reload, the next editor would
   * take its changes for unsent ones, and apply them again. If that write fails, the store's older entry of these
   * changes is marked as outdated instead, which warns the next editor. If that fails too, this cancels the save and
   * throws, unless applying the save twice is harmless (`isHarmlessTwice`).
   */
  async #announce(device: EditorDevice, isHarmlessTwice: boolean): Promise<void> {
    await (isHarmlessTwice ? unlessPageEnds(() => device.keep()) : device.keep());
    if (!device.isBehind || isHarmlessTwice || this.draft.hasEnded) return;
    this.draft.apply({ kind: "save-dropped" });
    throw device.error;
  }

  /**
   * Sends the user's delete. It removes only the versions that its causal context covers, so repeating it is harmless,
   * and it needs no idempotency key. Once it may have been sent, it is retried even if the user has set a new value
   * since. That value is saved afterwards, as a new document.
   */
  async #sendRemoval(): Promise<void> {
    const { draft } = this;
    const { device, steps } = draft;
    const { branch } = draft.base as Base;
    const isOpen = (): boolean => draft.state.write.name === "deleting" && !draft.hasEnded;
    draft.apply({ kind: "delete-begun" });
    await (device && unlessPageEnds(() => device.keep()));
    if (!isOpen()) return;
    const context = branch.bytes && (await steps.delete(draft.key, branch.context));
    const read = await draft.following.read();
    // A concurrent change by another writer survives the delete. The editor then continues from the delete alone, so
    // that the user's later changes make a new document, and neither overwrite that change nor merge with it.
    const left = context && read.leftBy(context);
    const alone = left ? ofOwnCluster(steps.transport, left) : missingState(steps, read.settings);
    const gone = read.siblings.length === 0 ? read : alone;
    const { base } = await draft.bases.latest(gone, undefined);
    if (isOpen()) this.#saved({ kind: "stored", base });
  }

  async #sendFirst(pending: Pending, isRecent = false): Promise<void> {
    try {
      await this.#send(pending, isRecent);
    } catch (error) {
      // If the request has certainly had no effect, the pending save is dropped. The next attempt builds a new one from
      // the state at that time. A `protocol` error never counts as certain, even if its `effect` is `none`.
      const isUnsent = error instanceof KvorumError && error.effect === "none" && error.code !== "protocol";
      if (isUnsent && !this.draft.hasEnded && this.draft.state.write.name !== "asking") {
        this.draft.apply({ kind: "save-dropped" });
        void this.draft.device?.keep();
      }
      // If this save was sent early because the page was about to unload (`follows` is set), and has certainly had no
      // effect, its failure is not reported. An ordinary save replaces it, and reports any error.
      if (!isUnsent || pending.follows === undefined) throw error;
    }
  }

  /**
   * Sends the user's latest changes while the previous save is still waiting for its response, because the page may
   * unload before that arrives. The new save carries the previous one's idempotency key (`follows`), so that the node
   * can apply it as an edit of that save's value (I1491). Nothing is sent early in some cases, such as a delete, or a
   * change at a path that is in conflict.
   */
  async #sendAhead(): Promise<void> {
    const { draft } = this;
    const { changes, holds, isRemoved, value } = draft.state;
    const last = lastPendingOf(draft.state);
    if (last === undefined || last.changes === changes || last.save.side || holds > 0) return;
    // With the option `offline`, no save is sent early. The latest changes are safe in the offline store, and its entry
    // would not mention the early save, so they could be sent twice after a reload.
    if (draft.device !== undefined || isRemoved) return;
    const { from } = last.save;
    let save: Save;
    try {
      const base = baseAfter(draft.base as Base, last.save, from.context, from.read);
      save = { ...(await draft.bases.saveOf(base, copyWithOrigins(value as T))), from };
    } catch {
      // The value is invalid. The editor's loop reports that when it tries to save the value.
      return;
    }
    if (last.save !== lastPendingOf(draft.state)?.save) return this.#sendAhead();
    if (save.side || draft.state.write.name !== "saving") return;
    const pending = { save, idempotencyKey: randomUUID(), changes, age: new Age(), follows: last.idempotencyKey };
    draft.apply({ kind: "sent-ahead", pending });
    const request = this.#request(pending, false);
    this.#early.set(save, request);
    request.catch(() => {});
  }

  /**
   * Retries a save whose outcome is unknown. For `REPEAT_MAX_MS`, the cluster recognizes its idempotency key, so it is
   * simply sent again. After that, the editor reads the document, and the first of these rules that applies decides
   * (I1252):
   * - If the document shows that the cluster would still recognize the retry, the save is sent again.
   * - If the document already has all changes of the save, the save counts as stored.
   * - If the document has not been deleted, and either has had no write since or would not be harmed by applying the
   *   save twice, the save is sent again.
   * - If the document is gone, or the user has deleted it since, the save is dropped.
   * - Otherwise the editor reports `outcome-unknown`, and the program must choose.
   */
  async #settle(pending: Pending): Promise<void> {
    const { draft } = this;
    const { save } = pending;
    if (this.#early.has(save)) return this.#sendFirst(pending);
    if (pending.age.ms < REPEAT_MAX_MS) return this.#send(pending);
    const base = draft.base as Base;
    const read = await draft.following.read({ sloppy: false });
    const latest = (draft.latest = await draft.bases.latest(read, base));
    const isRecognized = namesSave(read, pending, draft.steps as DocumentSteps<unknown>, draft.key);
    const isNeedless = !isRecognized && (await draft.bases.contains(latest.base, base, save));
    if (!this.#isOpen(pending)) return;
    if (isNeedless) return this.#saved({ kind: "stored", base: { ...base, shown: save.shown } });
    const isGone = save.from.bytes !== undefined && read.siblings.length === 0;
    const isHarmless =
      isUnchanged(read, save.from) || isRepeatable(read, base.shown, save.shown, latest.base.branch.bytes);
    if (isRecognized || (isHarmless && !isGone)) {
      draft.apply({ kind: "save-renewed", age: new Age() });
      await draft.device?.keep();
      if (this.#isOpen(pending)) await this.#send(pending);
    } else if (isGone || draft.state.isRemoved) draft.apply({ kind: "save-dropped" });
    else throw this.#ask(SAVE_FORGOTTEN);
  }

  /**
   * Decides whether to save changes that were restored from a possibly outdated entry of the offline store, so that an
   * earlier editor may have sent any of them already. They may be saved if applying them twice is harmless, or if the
   * document has had no write since the state that they start from. Otherwise this throws `outcome-unknown`.
   */
  async #settleAll(): Promise<void> {
    const { draft } = this;
    const { bases, following } = draft;
    const base = draft.base as Base;
    const read = await following.read({ sloppy: false });
    const { edited, input } = draft.state.isRemoved ? {} : await bases.kept(base, draft.state.value as T);
    const now = (await bases.latest(read, base)).base.branch.bytes;
    // The idempotency key of an earlier save is lost, so the cluster would not recognize a retry. That save may have
    // reached only one replica, so the document must be unchanged on all replicas, and not only on a quorum.
    const isHarmless =
      isRepeatable(read, base.shown, edited ?? input, now) ||
      (isUnchanged(read, base.branch) && isUnchanged(await following.read({ r: "all", sloppy: false }), base.branch));
    if (draft.state.write.name !== "in-doubt") return;
    if (!isHarmless) throw this.#ask(SAVE_FORGOTTEN);
    draft.apply({ kind: "doubt-cleared" });
  }

  async #send(pending: Pending, isRecent = false): Promise<void> {
    const { draft } = this;
    const { save } = pending;
    const request = this.#early.get(save) ?? this.#request(pending, isRecent);
    this.#early.delete(save);
    this.#isSending = true;
    if (isPageEnding()) void this.#sendAhead();
    const { context, after } = await request
      .finally(() => (this.#isSending = false))
      .catch((error: unknown) => this.#refused(pending, error));
    this.lastStored = { from: save.from.context, context };
    draft.following.wrote(after);
    if (this.#isOpen(pending))
      this.#saved({ kind: "stored", base: baseAfter(draft.base as Base, save, contextText(context), after.copy()) });
  }

  /**
   * Rethrows the error of a save. If the document was created anew, no retry can succeed. The editor then keeps the
   * user's value, and saves nothing until the program calls `saveAgain` or `discard` (I2700).
   */
  #refused(pending: Pending, error: unknown): never {
    const isPut = pending.save.edit.action === "put" && pending.follows === undefined;
    if (!isPut || !(error instanceof KvorumError) || error.code !== "condition-failed" || !this.#isOpen(pending))
      throw error;
    const question = new ConditionFailedError(`${CREATED_ANEW}: call saveAgain() or discard()`);
    this.draft.apply({ kind: "save-dropped" });
    this.draft.apply({ kind: "asked", question });
    throw question;
  }

  #request({ save: { edit, from }, idempotencyKey, follows }: Pending, isRecent: boolean): Promise<Edited> {
    return this.draft.steps.save(this.draft.key, edit, { from, idempotencyKey, follows }, isRecent);
  }

  /**
   * Whether the given save is still the one that the editor is working on. Check it after each `await`, because the
   * user may have discarded the changes meanwhile, or the editor may have ended.
   */
  #isOpen({ save }: Pending): boolean {
    return pendingOf(this.draft.state)?.save === save && !this.draft.hasEnded;
  }

  #saved(event: EditorEvent<T>): void {
    this.draft.apply(event);
    this.onSaved();
  }

  /** Stops saving until the program calls `saveAgain` or `discard`, and returns the error that says so. */
  #ask(why: string): KvorumError {
    const question = new KvorumError("outcome-unknown", `${why}: call saveAgain() or discard()`, { effect: "unknown" });
    this.draft.apply({ kind: "asked", question });
    return question;
  }
}
