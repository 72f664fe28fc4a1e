/**
 * Saves the changes of a Y.Doc, and tracks whether a new reader would get everything that the document has
 * (design/decisions/0101-yjs-deletes.md).
 *
 * An acknowledged put does not prove that. A Yjs update is readable only together with the earlier ones, which a delete
 * or a restore may have removed. So a write counts as *confirmed* only when the watch or a read has returned it. If the
 * cluster turns out to lack earlier content, that is called a *loss*.
 */
import { KvorumError } from "@kvorum/client";
import * as Y from "yjs";
import { wakeAfter } from "../base/waits/time.js";
import { Chore, codeOf } from "./chore.js";
import { CreationMarks } from "./creation-marks.js";
import { warnOf } from "./events.js";
import type { Entries, Item } from "./items.js";
import { Outbox, type Batch } from "./outbox.js";
import type { StoredDoc } from "./stored-doc.js";
import type { Change } from "./tidying.js";
import { deletedBy, missingIn } from "./updates.js";
import { Waiters } from "./waiters.js";

/**
 * For how many milliseconds the cluster must lack content of the document that it once had, before that is reported as
 * an error. A short lack is normal: when a client merges the stored updates into one, its deletes of the old ones can
 * arrive shortly before the update that replaces them.
 */
const LOSS_REPORTED_AFTER_MS = 2_000;
/**
 * The interval, in milliseconds, at which the saver checks for acknowledged writes that the document's watch has not
 * reported. It reads the document to see that such a write is stored, after one to two of these intervals.
 */
const WATCH_PATIENCE_MS = 3_000;

interface SaverPlan {
  readonly doc: Y.Doc;
  readonly stored: StoredDoc;
  /** The origin of the Yjs transactions in which the provider applies stored updates. Their changes need no saving. */
  readonly origin: unknown;
  readonly isReadOnly: boolean;
  /** Aborting stops all saving permanently. */
  readonly signal: AbortSignal;
  /**
   * Called when the saver's `isSaved` (the cluster has the whole document) or `isOwing` (changes still have to be
   * saved) may have changed.
   */
  readonly onChange: () => void;
  /** Called after each write, with whether that has deleted content. */
  readonly onWritten: (hasDeleted: boolean) => void;
  readonly onFailure: (error: Error, isNew: boolean) => void;
}

export class Saver {
  readonly outbox: Outbox;
  readonly waiters = new Waiters();
  /**
   * Whether the provider is watching the document, or trying to. Nothing can be saved before the stored document has
   * been read once, because that shows which changes the cluster lacks. If this is true, the provider makes that first
   * read. Otherwise the saver must make it.
   */
  isFollowed = false;
  /**
   * The document's stored Yjs updates, as read when the watch began, and kept up to date by its events. They show
   * without another read whether a delete has removed content, and whether the updates should be merged into one.
   * Undefined while there is no watch.
   */
  entries: Entries | undefined;
  readonly #sending: Chore;
  readonly #confirming: Chore;
  /**
   * Set while the cluster lacks content of the document that it once had, as after a delete or a restore. If that lasts
   * for `LOSS_REPORTED_AFTER_MS`, a timer reports it to the program as an error, and sets `error`. `cancel` stops that
   * timer.
   */
  #loss: { readonly cancel: () => void; error?: Error } | undefined;
  /**
   * Whether `review` must compare the stored updates with the Y.Doc. That is so after the watch has reported a delete
   * that may have removed content from the cluster, or an update that may have brought lost content back.
   */
  #mustCompare = false;
  /**
   * The sequence number of the last automatic change that the cluster has rejected because the user may not write. An
   * automatic change is one that Yjs or the text editor makes by itself, even for a user who only reads. Automatic
   * changes up to this number no longer count as unsaved.
   */
  #refusedNumber = 0;
  #hasWarned = false;
  /** Whether the document was deleted, and another one has its key. No edit can then bring it back. */
  #isReplaced = false;

  constructor(readonly plan: SaverPlan) {
    const { doc, origin, signal } = plan;
    const onFailure = (error: Error, isNew: boolean): void => {
      plan.onFailure(error, isNew);
      this.waiters.settle(error);
    };
    this.#sending = new Chore({ work: () => this.#send(), timesMs: [30, 30, 10_000], signal, onFailure });
    const timesMs = [WATCH_PATIENCE_MS, WATCH_PATIENCE_MS, 10_000] as const;
    this.#confirming = new Chore({ work: () => this.#confirm(), timesMs, signal, onFailure });
    this.outbox = new Outbox(doc, origin, new CreationMarks(plan.stored.name), () => {
      if (!this.outbox.hasCopyInDoubt || this.#loss !== undefined) return this.#advance();
      this.#mustCompare = true;
      this.#setLoss(true);
      if (this.entries === undefined) this.#advance();
      else this.review();
    });
    signal.addEventListener("abort", () => this.#loss?.cancel());
  }

  get isSaved(): boolean {
    return !this.outbox.isWaiting && this.#loss === undefined && this.#hasStored(Infinity);
  }

  /**
   * Whether the document has changes that still must be saved, and would be lost if the provider ended now. It is
   * always false for a read-only provider, which saves nothing. Until the first load, any content of the document
   * counts, because the cluster may lack it.
   */
  get isOwing(): boolean {
    const { doc, isReadOnly } = this.plan;
    if (isReadOnly) return false;
    return !this.#hasStored(Infinity) || (this.outbox.isWaiting && doc.store.clients.size > 0);
  }

  /**
   * Saves at once, and resolves when the changes so far are stored. Unlike `flush`, it ignores content that the cluster
   * has lost after storing it, and the changes of a read-only provider, because a provider that is ending only has to
   * save what it still can. With `isPatient`, it keeps waiting during an outage. Without `isPatient`, it rejects at the
   * first failure.
   */
  async finish(isPatient: boolean): Promise<void> {
    const { outbox } = this;
    if (!this.isOwing) return;
    if (this.#isReplaced && this.#loss?.error !== undefined) throw this.#loss.error;
    this.saveNow();
    if (outbox.isWaiting) await this.#until(() => !outbox.isWaiting, isPatient);
    const { lastNumber } = outbox;
    await this.#until(() => this.#hasStored(lastNumber), isPatient);
  }

  /**
   * Saves at once, and resolves when the changes so far are stored, like {@link finish}. But it rejects if a client
   * that loads the document would not get them, because the provider is read-only, or because a delete or a restore has
   * removed content from the cluster.
   */
  async flush(): Promise<void> {
    if (this.plan.isReadOnly && !this.#hasStored(Infinity)) throw new KvorumError("forbidden", this.#readOnlyProblem);
    await this.finish(true);
    await this.waiters.until(() => this.#loss === undefined, true, this.#loss?.error ?? this.#endReason);
  }

  /**
   * Sends the unsaved changes now, without the usual delay, and reads the document if that is needed to check that they
   * are stored.
   */
  saveNow(): void {
    void this.#sending.hurry();
    this.confirmByRead();
  }

  /**
   * Reads the document at once, if no watch will show whether its changes are stored. That is so for a write that the
   * watch may have missed, and for unsaved content of a provider that was disconnected before its first load.
   */
  confirmByRead(): void {
    if (!this.#needsRead) return;
    this.#confirming.ask();
    void this.#confirming.hurry();
  }

  /**
   * Sends the changes that are waiting to be saved now, even if an earlier put is still in flight, because the page may
   * unload at any moment.
   */
  saveAtOnce(): void {
    void this.#sending.hurry();
    if (this.#hasDue) this.outbox.sendRest(this.plan.stored, this.plan.signal);
  }

  /**
   * Holds back the changes that are made from now on, until `resume` is called, because the program has disconnected
   * the provider. The changes made so far are still saved.
   */
  pause(): void {
    const { outbox } = this;
    // `dueNumber` is the sequence number of the last change that may be sent. If the document has content but has not
    // been loaded yet, that content has no sequence numbers, so `dueNumber` cannot be set. `read` calls this method
    // again after the load.
    if (!(outbox.isWaiting && this.isOwing)) outbox.dueNumber = Math.min(outbox.dueNumber, outbox.lastNumber);
    this.isFollowed = false;
    this.saveNow();
  }

  resume(): void {
    this.outbox.dueNumber = Infinity;
    this.#advance();
  }

  /**
   * Reads the stored updates, and compares them with the Y.Doc. The first read queues the changes that the cluster
   * lacks. A later read counts the writes that were acknowledged before it as stored, and detects content that a delete
   * or a restore has removed. `use` gets the updates and the users' cursors first, so that the provider can apply them
   * before a pending `flush` resolves or the event `saved` is emitted.
   */
  async read(signal: AbortSignal, use?: (entries: Entries, present: Item[]) => void): Promise<void> {
    const { outbox } = this;
    const { doc, stored } = this.plan;
    const isFirst = outbox.isWaiting;
    const written = [...outbox.written];
    // Changes that are saved during the read may be missing from its result. Collect them, so that their absence is not
    // taken for content that the cluster has lost.
    const recent = outbox.unsent.map(({ update }) => update);
    const note = (update: Uint8Array): void => void recent.push(update);
    if (!isFirst) doc.on("update", note);
    const present: Item[] = [];
    const entries = await stored.read(signal, (item) => present.push(item)).finally(() => doc.off("update", note));
    signal.throwIfAborted();
    const updates = [...entries.updates, ...recent, ...outbox.unsent.map(({ update }) => update)];
    const missing = missingIn(updates, doc);
    outbox.isWaiting = false;
    outbox.hasCopyInDoubt ||= isFirst;
    if (outbox.hasCopyInDoubt) this.#compare(updates, missing);
    // While a watch is running, its events decide whether the cluster has lost content, because they are more current
    // than this read. The exception is content that is missing while the user has an edit that is not yet known to be
    // stored. Such an edit must then store the whole document again.
    else if (this.entries === undefined || (missing.length > 0 && this.#hasEdit)) this.#compare(updates, missing);
    if (isFirst && !this.isFollowed) this.pause();
    use?.(entries, present);
    this.#advance(written);
    this.saveNow();
  }

  /**
   * Call it when the document's watch has ended, or has missed changes. The watch may then never report the batches of
   * changes that were written so far, so they are marked for a read to check that they are stored.
   */
  unwatch(): void {
    this.entries = undefined;
    for (const batch of this.outbox.batches) batch.isWatched = false;
  }

  /**
   * Processes an item that the watch has reported, with `item` undefined for a delete. Returns the item's update, or
   * undefined for a delete, for an invalid item, and while pieces of a split update are missing.
   */
  noteItem(sort: string, item: Item | undefined): Uint8Array | undefined {
    const isOwn = this.outbox.batches.some(({ unseen }) => unseen.delete(sort));
    if (item === undefined) {
      // The delete may have removed content if no merged update (the result of a compaction) is known to include the
      // item. That is also assumed for an item that this saver has just written: the watch may report only its delete
      // and not its put, and `entries` then does not know the item.
      const mayBeLoss = this.entries?.delete(sort) === "unreplaced" || isOwn;
      this.#mustCompare ||= mayBeLoss && this.#loss === undefined;
      return undefined;
    }
    const update = this.entries?.add(item);
    this.#mustCompare ||= update !== undefined && this.#loss !== undefined;
    return update;
  }

  /**
   * Call it when the document's watch has advanced, and after a write. If the watch has reported deletes that may have
   * removed content, or updates that may have brought it back, this compares the stored updates with the Y.Doc, and
   * records whether the cluster lacks something. It also counts each written batch of changes as stored once the watch
   * has reported its items. By then the watch has reported all earlier deletes too, so it is known whether the updates
   * that the batch depends on are still there.
   */
  review(): void {
    const { outbox, entries } = this;
    if (entries === undefined) return;
    const seen = outbox.written.filter(({ unseen }) => unseen.size === 0);
    if (this.#mustCompare) {
      const unseen = outbox.written.flatMap((batch) => (seen.includes(batch) ? [] : batch.changes));
      const coming = [...unseen, ...outbox.unsent].map(({ update }) => update);
      const updates = [...entries.updates, ...coming];
      this.#compare(updates, missingIn(updates, this.plan.doc));
      // The comparison above has assumed that the cluster has the written batches which the watch has not reported yet.
      // They may have been deleted too, so if there are any, compare again next time.
      this.#mustCompare = outbox.batches.length > seen.length;
    }
    this.#advance(seen);
  }

  /**
   * Call it when the bucket can no longer hold Yjs documents, as after it was deleted. If the document has been loaded
   * and is not empty, the saver then treats it as deleted in the cluster: it no longer counts as saved, and an error is
   * reported if that lasts.
   */
  noteNoBucket(): void {
    if (this.outbox.isWaiting || this.plan.doc.store.clients.size === 0) return;
    this.#setLoss(true);
    this.#advance();
  }

  /**
   * Takes note of the `missing` changes, which the Y.Doc has and the stored or coming `updates` lack. Those of a local
   * copy still have to be saved, unless its document was deleted. Any others are lost.
   */
  #compare(updates: readonly Uint8Array[], missing: readonly Change[]): void {
    const { outbox } = this;
    const fate = missing.length === 0 ? "stored" : outbox.marks.fateOf(this.plan.doc, updates);
    const isUnsaved = outbox.hasCopyInDoubt && fate === "stored";
    this.#isReplaced = fate === "replaced";
    this.#setLoss(missing.length > 0 && !isUnsaved);
    if (!isUnsaved) return;
    outbox.hasCopyInDoubt = false;
    outbox.add(missing);
  }

  get #hasEdit(): boolean {
    return this.outbox.find(({ isEdit }) => isEdit) !== undefined;
  }

  /**
   * Whether there are changes to send now. There are none for a read-only provider, or before the first load. Nor are
   * there any after a delete or a restore has removed content from the cluster, until the user edits again, so that a
   * change which Yjs or the editor makes automatically (tidying.ts) does not write to a deleted document. Such
   * automatic changes do not count either once the cluster has rejected them, nor do changes that were made after
   * `disconnect`.
   */
  get #hasDue(): boolean {
    const { isWaiting, unsent, dueNumber } = this.outbox;
    if (this.plan.isReadOnly || isWaiting || this.#loss !== undefined) return false;
    return unsent.some(({ number, isEdit }) => number <= dueNumber && (isEdit || number > this.#refusedNumber));
  }

  get #needsRead(): boolean {
    const { isWaiting, written, dueNumber } = this.outbox;
    if (isWaiting) return !this.isFollowed && dueNumber === Infinity && this.isOwing;
    return written.some(({ isWatched }) => !isWatched);
  }

  get #endReason(): Error | undefined {
    return this.plan.signal.reason as Error | undefined;
  }

  get #readOnlyProblem(): string {
    return `the changes of ${this.plan.stored.name} are not stored, because its provider has the option readOnly`;
  }

  /**
   * Whether all changes up to the sequence number `lastNumber` are stored, as the watch or a read has shown. Changes
   * that Yjs or the text editor has made by itself are ignored if they cannot be saved, because nothing is lost with
   * them: the editor of any client that loads the document makes them again.
   */
  #hasStored(lastNumber: number): boolean {
    const excusedNumber = this.plan.isReadOnly || this.#loss !== undefined ? Infinity : this.#refusedNumber;
    return !this.outbox.find(({ number, isEdit }) => number <= lastNumber && (isEdit || number > excusedNumber));
  }

  #until(isDone: () => boolean, isPatient: boolean): Promise<void> {
    return this.waiters.until(isDone, isPatient, this.#endReason);
  }

  /**
   * Call it after any change of state. It schedules the next write, and notifies the provider and waiting calls. If the
   * user has edited a document whose content the cluster has lost, it first queues the whole document. `confirmed` are
   * the written batches of changes that the watch or a read has just returned, and that count as stored from now on.
   */
  #advance(confirmed: readonly Batch[] = []): void {
    const { outbox, plan } = this;
    if (this.#loss !== undefined && !plan.isReadOnly && !this.#isReplaced && this.#hasEdit) this.#storeAgain();
    outbox.written = outbox.written.filter((batch) => !confirmed.includes(batch));
    if (this.#hasDue) this.#sending.ask();
    if (plan.isReadOnly && !this.#hasWarned && this.#hasEdit) {
      this.#hasWarned = true;
      warnOf({ message: this.#readOnlyProblem });
    }
    plan.onChange();
    this.waiters.settle();
  }

  /**
   * Queues the whole document for saving, because the user has edited it after the cluster lost content, and an edit
   * wins over a delete. Saving only what is missing would not do, since the delete may still be removing items.
   */
  #storeAgain(): void {
    const { outbox } = this;
    // The update with the whole document takes the sequence number of the first edit that is not known to be stored, so
    // that a `flush` which waits for that edit waits for this update too.
    const number = outbox.find(({ isEdit }) => isEdit)?.number ?? 0;
    outbox.unsent.push({ update: Y.encodeStateAsUpdate(this.plan.doc), isEdit: true, number });
    outbox.hasCopyInDoubt = false;
    this.#setLoss(false);
  }

  #setLoss(isLost: boolean): void {
    if (isLost === (this.#loss !== undefined)) return;
    this.#loss?.cancel();
    this.#loss = isLost ? { cancel: wakeAfter(LOSS_REPORTED_AFTER_MS, () => this.#reportLoss()) } : undefined;
  }

  #reportLoss(): void {
    if (this.#loss === undefined || this.plan.signal.aborted) return;
    const error = new KvorumError(
      "not-found",
      `the cluster no longer has all of ${this.plan.stored.name}, as after a delete or a restore; ` +
        "open it with a new Y.Doc and without a local copy to see what is stored, because " +
        (this.#isReplaced
          ? "another document has its key, and no edit of this one is saved"
          : "an edit of this one stores all its content again"),
    );
    this.#loss.error = error;
    this.plan.onFailure(error, true);
    this.waiters.settle(error);
  }

  async #send(): Promise<void> {
    const { outbox } = this;
    const { stored, signal } = this.plan;
    if (!this.#hasDue) return;
    try {
      await outbox.send(stored, signal, this.entries !== undefined);
    } catch (error) {
      if (codeOf(error) !== "forbidden" || this.#hasEdit) throw error;
      this.#refusedNumber = outbox.lastNumber;
      outbox.giveUpBatch();
      return this.#advance();
    }
    this.plan.onWritten(outbox.written.at(-1)?.changes.some(({ update }) => Boolean(deletedBy(update))) === true);
    this.review();
    this.#advance();
    this.#confirming.ask();
    this.confirmByRead();
  }

  async #confirm(): Promise<void> {
    const { outbox } = this;
    const { stored, signal } = this.plan;
    if (this.#needsRead) {
      if (outbox.isWaiting) await stored.check({ mayCreate: true, mayExpire: false, signal });
      await this.read(signal);
    } else for (const batch of outbox.written) batch.isWatched = false;
    if (outbox.written.length > 0) this.#confirming.ask();
  }
}
