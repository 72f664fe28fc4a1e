/**
 * Stores a document's changes, and knows whether a new reader would get all that the document has (docs/decisions/0101-yjs-deletes.md).
 * An acknowledged put does not prove that: an update is readable only together with the earlier ones, which a delete or a restore may have removed.
 */
import { KvorumError } from "@kvorum/client";
import * as Y from "yjs";
import { wakeAfter } from "../waits/time.js";
import { Chore, codeOf } from "./chore.js";
import { warnOf } from "./events.js";
import type { Entries, Item } from "./items.js";
import { Outbox, type Batch } from "./outbox.js";
import type { StoredDoc } from "./stored-doc.js";
import { missingIn } from "./updates.js";
import { Waiters } from "./waiters.js";

/** A compaction's deletes can arrive shortly before its result, which is no loss. */
const LOSS_REPORTED_AFTER_MS = 2_000;
/** A batch that the watch has not reported after one to two of these periods is confirmed by a read. */
const WATCH_PATIENCE_MS = 3_000;

interface SaverPlan {
  readonly doc: Y.Doc;
  readonly stored: StoredDoc;
  /** That of the transactions which apply stored updates. */
  readonly origin: unknown;
  readonly isReadOnly: boolean;
  /** Aborting ends the saver. */
  readonly signal: AbortSignal;
  /** `isSaved` or `isOwing` may have changed. */
  readonly onChange: () => void;
  readonly onWritten: () => void;
  readonly onFailure: (error: Error, isNew: boolean) => void;
}

export class Saver {
  readonly outbox: Outbox;
  readonly waiters = new Waiters();
  /** Whether the provider follows the document or tries to. It then also does the first load. */
  isFollowed = false;
  /** The stored updates, as far as the watch has reported them. Undefined while there is no watch. */
  entries: Entries | undefined;
  readonly #sending: Chore;
  readonly #confirming: Chore;
  /** While the cluster lacks what it once had. `error` is set once that has been reported. */
  #loss: { readonly cancel: () => void; error?: Error } | undefined;
  /** The watch has reported something that may begin or end a loss. */
  #mustCompare = false;
  /** The last change that the cluster has refused for lack of the permission. */
  #refusedNumber = 0;
  #hasWarned = false;

  constructor(readonly plan: SaverPlan) {
    const { doc, origin, signal } = plan;
    const onFailure = (error: Error, isNew: boolean): void => {
      plan.onFailure(error, isNew);
      this.waiters.settle(error);
    };
    this.#sending = new Chore({ work: () => this.#send(), timesMs: [30, 30, 10_000], signal, onFailure });
    const timesMs = [WATCH_PATIENCE_MS, WATCH_PATIENCE_MS, 10_000] as const;
    this.#confirming = new Chore({ work: () => this.#confirm(), timesMs, signal, onFailure });
    this.outbox = new Outbox(doc, origin, () => this.#advance());
    signal.addEventListener("abort", () => this.#loss?.cancel());
  }

  get isSaved(): boolean {
    return !this.outbox.isWaiting && this.#loss === undefined && this.#hasStored(Infinity);
  }

  /** Whether changes would be lost if the saver ended now. Until the first load, the cluster may lack anything that the document has. */
  get isOwing(): boolean {
    const { doc, isReadOnly } = this.plan;
    if (isReadOnly) return false;
    return !this.#hasStored(Infinity) || (this.outbox.isWaiting && doc.store.clients.size > 0);
  }

  /** Resolves when the changes so far are stored. It is not concerned with what the cluster has lost since, nor with a read-only document. */
  async finish(isPatient: boolean): Promise<void> {
    const { outbox } = this;
    if (!this.isOwing) return;
    this.saveNow();
    if (outbox.isWaiting) await this.#until(() => !outbox.isWaiting, isPatient);
    const { lastNumber } = outbox;
    await this.#until(() => this.#hasStored(lastNumber), isPatient);
  }

  /** The same, but it rejects unless a reader gets those changes. */
  async flush(): Promise<void> {
    if (this.plan.isReadOnly && !this.#hasStored(Infinity)) throw new KvorumError("forbidden", this.#readOnlyProblem);
    await this.finish(true);
    await this.waiters.until(() => this.#loss === undefined, true, this.#loss?.error ?? this.#endReason);
  }

  /** Skips all waits. */
  saveNow(): void {
    void this.#sending.hurry();
    this.confirmByRead();
  }

  /** Reads the document at once, if that is the only way to learn whether its changes are stored. */
  confirmByRead(): void {
    if (!this.#needsRead) return;
    this.#confirming.ask();
    void this.#confirming.hurry();
  }

  /** For a page that may end at any moment. */
  saveAtOnce(): void {
    void this.#sending.hurry();
    if (this.#hasDue) this.outbox.sendRest(this.plan.stored, this.plan.signal);
  }

  /** The changes so far are still stored. Later ones wait for `resume`. */
  pause(): void {
    const { outbox } = this;
    // Before the first load, those changes have no numbers yet.
    if (!(outbox.isWaiting && this.isOwing)) outbox.dueNumber = Math.min(outbox.dueNumber, outbox.lastNumber);
    this.isFollowed = false;
    this.saveNow();
  }

  resume(): void {
    this.outbox.dueNumber = Infinity;
    this.#advance();
  }

  /** Reads the stored updates, and compares them with the document. `use` gets them before the result shows in `isSaved`. */
  async read(signal: AbortSignal, use?: (entries: Entries, present: Item[]) => void): Promise<void> {
    const { outbox } = this;
    const { doc, stored } = this.plan;
    const isFirst = outbox.isWaiting;
    const written = [...outbox.written];
    // What is stored during the read may be missing from its result.
    const recent = outbox.unsent.map(({ update }) => update);
    const note = (update: Uint8Array): void => void recent.push(update);
    if (!isFirst) doc.on("update", note);
    const present: Item[] = [];
    const entries = await stored.read(signal, (item) => present.push(item)).finally(() => doc.off("update", note));
    signal.throwIfAborted();
    const missing = missingIn([...entries.updates, ...recent, ...outbox.unsent.map(({ update }) => update)], doc);
    outbox.isWaiting = false;
    if (isFirst) outbox.add(missing);
    // A running watch knows more than this read, unless the user's edit is at stake.
    else if (this.entries === undefined || (missing.length > 0 && this.#hasEdit)) this.#setLoss(missing.length > 0);
    if (isFirst && !this.isFollowed) this.pause();
    use?.(entries, present);
    this.#advance(written);
    this.saveNow();
  }

  /** The watch has ended, or has missed changes. */
  unwatch(): void {
    this.entries = undefined;
    for (const batch of this.outbox.batches) batch.isWatched = false;
  }

  /** Takes an event of the watch, with `item` undefined for a delete. Returns the update that the item completes. */
  noteItem(sort: string, item: Item | undefined): Uint8Array | undefined {
    const isOwn = this.outbox.batches.some(({ unseen }) => unseen.delete(sort));
    if (item === undefined) {
      // A watch may skip an item's put, and report only its delete.
      const mayBeLoss = this.entries?.delete(sort) === "unreplaced" || isOwn;
      this.#mustCompare ||= mayBeLoss && this.#loss === undefined;
      return undefined;
    }
    const update = this.entries?.add(item);
    this.#mustCompare ||= update !== undefined && this.#loss !== undefined;
    return update;
  }

  /** After a page of the watch. A batch that it has reported is confirmed, because the watch has then reported the earlier deletes too. */
  review(): void {
    const { outbox, entries } = this;
    if (entries === undefined) return;
    const seen = outbox.written.filter(({ unseen }) => unseen.size === 0);
    if (this.#mustCompare) {
      const unseen = outbox.written.flatMap((batch) => (seen.includes(batch) ? [] : batch.changes));
      const coming = [...unseen, ...outbox.unsent].map(({ update }) => update);
      this.#setLoss(missingIn([...entries.updates, ...coming], this.plan.doc).length > 0);
      // The delete may have hit a batch that was counted as coming.
      this.#mustCompare = outbox.batches.length > seen.length;
    }
    this.#advance(seen);
  }

  /** The bucket is gone, and the document with it. */
  noteNoBucket(): void {
    if (this.outbox.isWaiting || this.plan.doc.store.clients.size === 0) return;
    this.#setLoss(true);
    this.#advance();
  }

  get #hasEdit(): boolean {
    return this.outbox.find(({ isEdit }) => isEdit) !== undefined;
  }

  /** Tidying must not write to a document that was deleted. */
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

  /** Tidying counts as stored if it cannot be: each reader tidies up for itself. */
  #hasStored(lastNumber: number): boolean {
    const excusedNumber = this.plan.isReadOnly || this.#loss !== undefined ? Infinity : this.#refusedNumber;
    return !this.outbox.find(({ number, isEdit }) => number <= lastNumber && (isEdit || number > excusedNumber));
  }

  #until(isDone: () => boolean, isPatient: boolean): Promise<void> {
    return this.waiters.until(isDone, isPatient, this.#endReason);
  }

  /** Takes the next steps after any change of state. `confirmed`: batches that a reader has got. */
  #advance(confirmed: readonly Batch[] = []): void {
    const { outbox, plan } = this;
    if (this.#loss !== undefined && !plan.isReadOnly && this.#hasEdit) this.#storeAgain();
    outbox.written = outbox.written.filter((batch) => !confirmed.includes(batch));
    if (this.#hasDue) this.#sending.ask();
    if (plan.isReadOnly && !this.#hasWarned && this.#hasEdit) {
      this.#hasWarned = true;
      warnOf({ message: this.#readOnlyProblem });
    }
    plan.onChange();
    this.waiters.settle();
  }

  /** An edit wins over a delete. The whole document is stored, because the delete may still be removing further items. */
  #storeAgain(): void {
    const { outbox } = this;
    // With the number of the first edit, `flush` waits for it if it waits for that edit.
    const number = outbox.find(({ isEdit }) => isEdit)?.number ?? 0;
    outbox.unsent.push({ update: Y.encodeStateAsUpdate(this.plan.doc), isEdit: true, number });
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
        "open it with a new Y.Doc to see what is stored, because an edit of this one stores all its content again",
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
    this.plan.onWritten();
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
