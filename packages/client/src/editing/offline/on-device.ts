/**
 * Connects one editor to the offline store. It caches the editor's document there, writes its unsent changes, and
 * restores both when the editor opens.
 */
import { itemKeyOf } from "../../base/key.js";
import type { ReadResult } from "../../base/results/read-result.js";
import { Age } from "../../base/waits/time.js";
import { copyWithOrigins } from "../../values/codecs/edits/origins.js";
import type { Draft } from "../draft.js";
import type { Base } from "../editor-bases.js";
import { DISPUTED, type EditorDevice } from "../editor-device.js";
import { isClosed, NONE, pendingOf, RESTORED, sentOf, unasked, type Sent } from "../editor-state.js";
import { missingState } from "../following.js";
import { Copies } from "./copies.js";
import { otherUserError } from "./device.js";
import { Keeper, type KeptEditor, type Snapshot } from "./keeper.js";
import type { LocalData } from "./local-data.js";
import type { Adopted, Owned } from "./outbox.js";
import { namesOf } from "./records.js";
import { UnreadableRecords } from "./unreadable-records.js";
import type { KvorumError } from "../../base/errors.js";

/**
 * The callbacks into an editor's main loop (`EditorDriver`) that `OnDevice` needs. `OnDevice` writes that editor's
 * unsaved changes to the offline store, and restores them from there.
 */
export interface DeviceHost extends Omit<KeptEditor, "isClosed" | "snapshot"> {
  /**
   * The error of the editor's last failed save, unless it is temporary or comes from closing the client. It is stored
   * with the unsent changes, so that other tabs can show why they are not saved.
   */
  refusal(): KvorumError | undefined;
  /**
   * Starts at once to save the changes that were restored from the offline store. `onFlush` is called with a promise
   * that resolves when they are saved.
   */
  resume(onFlush: Adopted["onFlush"]): void;
}

export class OnDevice<T> implements EditorDevice {
  readonly #keeper: Keeper;
  readonly #stopListening: () => void;
  /**
   * The document's cached copy, and its entries of unsent changes that cannot be read. Both are undefined for an item
   * of a list editor (the editor of a whole collection), which manages them for all its items. They are also undefined
   * for an editor that shows nothing, and only sends changes that were left in the offline store.
   */
  readonly #copies: Copies | undefined;
  readonly #unreadable: UnreadableRecords | undefined;

  /**
   * `attached` is set for two kinds of editor that do not search the offline store themselves: that of one item in a
   * collection's editor, and one that shows nothing and only sends changes that were left in that store. Its `record`,
   * if set, is the entry of unsent changes that the editor continues from.
   */
  constructor(
    private readonly local: LocalData,
    private readonly draft: Draft<T>,
    private readonly host: DeviceHost,
    private readonly attached: { readonly copies?: Copies | undefined; readonly record: Owned | undefined } | undefined,
  ) {
    const { steps, key } = draft;
    if (attached === undefined) {
      this.#copies = new Copies(local.device, steps.name, itemKeyOf(key).key, host.changed);
      this.#unreadable = new UnreadableRecords(local.outbox, host.changed);
    }
    this.#stopListening = local.device.onClosure(host.changed);
    const place = { bucket: steps.name, key, copies: attached?.copies ?? this.#copies };
    this.#keeper = new Keeper(local, place, {
      ...host,
      isClosed: () => isClosed(draft.state),
      snapshot: () => this.#snapshot(),
    });
  }

  get closure(): Error | undefined {
    return this.local.device.closure;
  }

  get kept(): number {
    return this.#keeper.kept;
  }

  get isActive(): boolean {
    return this.#keeper.isActive;
  }

  get isBehind(): boolean {
    return this.#keeper.isBehind;
  }

  get error(): Error | undefined {
    return this.#keeper.error ?? this.#unreadable?.error ?? this.#copies?.error;
  }

  async open(): Promise<void> {
    const { draft, attached } = this;
    if (attached !== undefined) return attached.record && this.#restore(attached.record);
    const names = namesOf(draft.steps.name, draft.key);
    const { copies, isComplete } = await (this.#copies as Copies).load(names[2]);
    const read = copies[0]?.read ?? (isComplete ? missingState(draft.steps) : undefined);
    if (read !== undefined) draft.following.restore(read);
    let restoring: Promise<void> | undefined;
    await (this.#unreadable as UnreadableRecords).take(names, ([newest]) => {
      if (newest !== undefined && !isClosed(draft.state)) restoring = this.#restore(newest);
    });
    await restoring;
  }

  keep(): Promise<void> {
    return this.#keeper.keep();
  }

  keepCopy(read: ReadResult): void {
    this.#copies?.keep(itemKeyOf(this.draft.key).sort ?? "", read);
  }

  clusterOf(read: ReadResult): string | undefined {
    return this.local.device.clusterOf(read);
  }

  checkUser(): void {
    if (this.closure !== undefined) throw this.closure;
    const { otherUser } = this.#keeper;
    if (otherUser !== undefined) throw otherUserError(otherUser);
  }

  discardUnreadable(): void {
    this.#unreadable?.discard();
  }

  warn(error: Error): void {
    this.#keeper.warn(error);
  }

  close(): void {
    this.#stopListening();
    this.#copies?.close();
  }

  /** Continues from an entry of unsent changes that an earlier editor has left in the offline store. */
  async #restore(owned: Owned): Promise<void> {
    const { draft } = this;
    const adopted = this.#keeper.adopt(owned, RESTORED.all);
    const cluster = adopted.assumption === undefined ? adopted.cluster : await this.local.device.clusterFor(adopted);
    const { base, pending, isInDoubt } = adopted;
    const isRemoved = (adopted.edited ?? adopted.input) === undefined;
    const removedBy = adopted.isDeleting && pending !== undefined ? RESTORED.removal : undefined;
    draft.apply({ kind: "restored", isRemoved, removedBy, isInDoubt, sent: sentIn(adopted, isRemoved) });
    for (const { read } of [base.branch, ...base.sides.map(({ branch }) => branch)])
      this.local.device.restored(read, cluster);
    // The stored state itself is not disputed, so `saveAgain` can move the changes onto it.
    draft.following.restore(cluster === DISPUTED ? base.branch.read.copy() : base.branch.read);
    const value = isRemoved ? undefined : await draft.bases.restored(base, adopted, pending?.save);
    draft.apply({ kind: "moved", base, value });
    if (!draft.isKept) void this.keep();
    this.host.resume(adopted.onFlush);
  }

  #snapshot(): Snapshot | undefined {
    const { state, bases, isUnsaved } = this.draft;
    if (!isUnsaved) return undefined;
    const { changes, isRemoved } = state;
    const base = this.draft.base as Base;
    const pending = pendingOf(state);
    const value = copyWithOrigins(state.value as T);
    const refused = this.host.refusal();
    const recordOf = async (): Promise<Awaited<Snapshot["record"]>> => ({
      isDeleting: sentOf(state).name === "deleting" || state.removedBy !== undefined,
      isInDoubt: unasked(state).name === "in-doubt",
      ...(isRemoved ? {} : await bases.kept(base, value)),
      base,
      refusal: refused && { code: refused.code, message: refused.message },
      cluster: this.clusterOf(base.branch.read),
      pending: pending && {
        save: pending.save,
        idempotencyKey: pending.idempotencyKey,
        sentAtMs: Math.max(0, Date.now() - Math.ceil(pending.age.ms)),
        isAll: pending.changes === changes,
      },
    });
    return { changes, record: recordOf() };
  }
}

/**
 * The save or delete that an earlier editor may already have sent, according to its entry in the offline store.
 * `isRemoved` says that the user's last change in that entry is a delete.
 */
function sentIn({ pending, isDeleting }: Adopted, isRemoved: boolean): Sent {
  if (pending === undefined)
    return isDeleting ? { name: "deleting", changes: RESTORED[isRemoved ? "all" : "sent"] } : NONE;
  const { save, idempotencyKey, sentAtMs, isAll } = pending;
  // If the device's clock was set back, the age of the save is unknown. Assume that the cluster may have forgotten its
  // idempotency key, so that the editor reads the document before it retries.
  const age = new Age(sentAtMs <= Date.now() ? Date.now() - sentAtMs : Infinity);
  const changes = isAll ? RESTORED.all : save.side ? 0 : RESTORED.sent;
  return { name: "saving", pending: { save, idempotencyKey, age, changes }, ahead: [] };
}
