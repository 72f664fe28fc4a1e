/**
 * Writes one editor's unsent changes to the store on the device, as one entry, which this folder calls a *record*. That
 * happens after each change, and before each save is sent (I1640).
 *
 * If the store is full, the editor continues in memory, and may save its changes to the cluster. The record on the
 * device is then out of date, and after a reload its changes would be sent a second time. To prevent that, each record
 * names a *trust key*, which is a separate entry in the store. When a write fails, the keeper deletes that entry, which
 * needs no free space. A record whose trust key is missing is treated as if any of its changes may have been sent.
 */
import type { Key } from "../../base/key.js";
import type { Copies } from "./copies.js";
import type { LocalData } from "./local-data.js";
import { warnOfUnsent, type Adopted, type Owned, type RecordEditor } from "./outbox.js";
import { namesOf } from "./records.js";
import type { Described } from "./pending.js";

/** An editor's unsaved changes at one moment. */
export interface Snapshot {
  /**
   * How many changes (calls of `set` or `remove`) the user had made in the editor when the snapshot was taken. Once the
   * snapshot is written, that many count as stored on the device.
   */
  readonly changes: number;
  /**
   * The unsaved changes, in the form in which they are written to the offline store. The promise rejects if the
   * editor's value cannot be encoded as JSON.
   */
  readonly record: Promise<Omit<Adopted, "bucket" | "key" | "user" | "trust">>;
}

export interface KeptEditor {
  readonly isClosed: () => boolean;
  /** Resolves when the editor has loaded its starting state, so that `snapshot` may be called. */
  readonly opened: () => Promise<void>;
  /** Returns the editor's unsaved changes, or undefined if it has none. */
  readonly snapshot: () => Snapshot | undefined;
  /**
   * Ends the editor, so that another can take over. The returned function takes the promise of the new editor's
   * `flush`, and settles the calls that were waiting for the old editor with its result.
   */
  readonly stop: () => Adopted["onFlush"];
  readonly discard: () => void;
  /** Returns why the editor cannot save or read, if so. `kv.offline.pending()` shows it with the unsent changes. */
  readonly error: () => Error | undefined;
  /**
   * Tells the editor that more or fewer of its changes are now in the offline store (`Keeper.kept`), or that the error
   * of writing them there (`Keeper.error`) has changed.
   */
  readonly changed: () => void;
}

export class Keeper implements RecordEditor {
  error: Error | undefined;
  readonly #generation: number;
  #kept = 0;
  #owned: Owned | undefined;
  /**
   * The user who has made the editor's unsent changes, or null for a client without a grant. It is stored with them, so
   * that they are not sent after another user has signed in. Undefined while there are no changes, or while the user is
   * unknown because no client of this offline store has reached the cluster yet.
   */
  #user: string | null | undefined;
  /**
   * Whether the editor's entry in the offline store is out of date, but would look current after a reload. An entry
   * counts as current while a separate marker entry exists, which is deleted if a write of the entry fails. This flag
   * is set if that delete has failed too.
   */
  #isBehind = false;
  #isHandedOver = false;
  #last: Promise<void> = Promise.resolve();
  #next: Promise<void> | undefined;
  readonly #retry = (): void => void this.keep();

  constructor(
    readonly local: LocalData,
    private readonly place: { readonly bucket: string; readonly key: Key; readonly copies: Copies | undefined },
    private readonly editor: KeptEditor,
  ) {
    this.#generation = local.device.generation;
  }

  /**
   * False once the user's data has been erased from the offline store, as at sign-out. The editor's unsaved changes are
   * then no longer written there.
   */
  get isActive(): boolean {
    return this.local.device.mayWrite(this.#generation);
  }

  /** How many of the editor's changes (calls of `set` or `remove`) are stored on the device. */
  get kept(): number {
    return this.isActive ? this.#kept : 0;
  }

  get isClosed(): boolean {
    return this.editor.isClosed();
  }

  /**
   * Whether the last write of the editor's unsent changes to the offline store has failed, and the older entry there
   * could not be marked as outdated either. If the editor saved its changes to the cluster now, that entry would not
   * say so, and the next editor would send them again after a reload.
   */
  get isBehind(): boolean {
    return this.#isBehind && this.isActive;
  }

  /**
   * The user who has made the editor's unsent changes, if the client is now signed in as a different user, and
   * otherwise undefined. Null means that a client without a grant has made them. While this is not undefined, the
   * changes are not sent, because they would be written in the wrong user's name.
   */
  get otherUser(): string | null | undefined {
    return this.#user === this.local.device.owner.user ? undefined : this.#user;
  }

  /**
   * Takes over an entry of unsent changes (`owned`) that an earlier editor has left, and returns its contents.
   * `changes` is how many changes (calls of `set` or `remove`) the new editor counts the entry as. They count as stored
   * on the device (`kept`), unless the earlier editor failed to write them, and has handed them over in memory.
   */
  adopt(owned: Owned, changes: number): Adopted {
    const adopted = owned.waiting as Adopted;
    owned.waiting = undefined;
    owned.editor = this;
    this.#owned = owned;
    this.#user = adopted.user;
    this.#kept = adopted.trust === UNWRITTEN ? 0 : changes;
    return adopted;
  }

  /**
   * Writes the editor's unsaved changes to the offline store, or removes its entry if there are none. Resolves when
   * that has succeeded or failed. All calls that are made while one write is running share the next write. Nothing is
   * written once the user's data has been erased, or the changes have been handed to another editor.
   */
  keep(): Promise<void> {
    const write = (): Promise<void> => {
      this.#next = undefined;
      return this.#write();
    };
    this.#next ??= this.#last = this.local.device.track(this.#last.then(write));
    if (this.#owned === undefined) this.local.outbox.expect(this.#next);
    return this.#next;
  }

  /**
   * Emits a warning that the editor, which is closed, cannot send its changes because of an error that is not
   * temporary. The error would otherwise go unnoticed, because a program does not read a closed editor's `error`.
   */
  warn(error: Error): void {
    if (this.#owned !== undefined) warnOfUnsent(this.#owned, error);
  }

  rewrite(): void {
    this.#kept = 0;
    void this.keep();
    this.editor.changed();
  }

  discard(): Promise<void> {
    return this.editor.opened().then(() => {
      this.editor.discard();
      return this.keep();
    });
  }

  async describe(): Promise<Described | undefined> {
    await this.editor.opened();
    const snapshot = this.editor.snapshot();
    return snapshot && { ...(await snapshot.record.catch(() => ({}))), ...this.place, error: this.editor.error() };
  }

  async handOver(): Promise<Adopted | undefined> {
    const onFlush = this.editor.stop();
    await this.keep();
    const snapshot = this.editor.snapshot();
    // Handing the changes over stops this object's writes to the offline store. Without unsaved changes there is
    // nothing to hand over, and this object must stay able to remove the editor's entry from that store.
    this.#isHandedOver = snapshot !== undefined;
    const record = await snapshot?.record.catch(() => undefined);
    const trust = snapshot?.changes === this.#kept ? "" : UNWRITTEN;
    return record && { ...record, bucket: this.place.bucket, key: this.place.key, user: this.#user, trust, onFlush };
  }

  async #write(): Promise<void> {
    await this.editor.opened();
    if (!this.isActive || this.#isHandedOver) return;
    const kept = this.#kept;
    const error = this.error;
    const snapshot = this.editor.snapshot();
    try {
      await (snapshot === undefined ? this.#remove() : this.#put(snapshot));
      this.error = undefined;
      this.#isBehind = false;
    } catch (cause) {
      this.error = cause as Error;
      this.local.device.retryLater(this.#retry);
      await this.#distrust();
    }
    if (kept !== this.#kept || error?.message !== this.error?.message) this.editor.changed();
  }

  async #put({ changes, record }: Snapshot): Promise<void> {
    const { device, outbox } = this.local;
    const { bucket, key } = this.place;
    if (this.#user === undefined) this.#user = device.owner.user;
    const fields = await record;
    const owned = (this.#owned ??= await outbox.create(namesOf(bucket, key), this));
    const { clears } = device;
    const trust = fields.isInDoubt ? "" : await device.trust();
    const assumption = await device.assumption();
    if (!this.isActive) return;
    await device.put(
      owned.key,
      device.records.ofUnsent({ ...fields, bucket, key, user: this.#user, trust, assumption }),
    );
    owned.trust = trust;
    if (clears === device.clears) this.#kept = changes;
  }

  async #remove(): Promise<void> {
    if (this.#owned === undefined) return;
    // Wait for the write that caches the saved document in the offline store. If the entry of unsent changes were
    // removed first, a reload in between could find the changes in neither place.
    await this.place.copies?.settled();
    await this.local.outbox.remove(this.#owned);
    this.#owned = this.#user = undefined;
  }

  async #distrust(): Promise<void> {
    const owned = this.#owned;
    if (!owned?.trust) return;
    try {
      await this.local.device.distrust(owned.trust);
      owned.trust = "";
    } catch {
      // This error needs no report: the editor already shows the error of the failed write that has led here.
    }
    this.#isBehind = owned.trust !== "";
  }
}

/**
 * When one editor hands its unsent changes to the next in memory, it puts this value into their field `trust` if it has
 * failed to write them to the offline store. The next editor then does not count them as stored there.
 */
const UNWRITTEN = "unwritten";
