/**
 * Writes one editor's unsent changes to the local store, after each change and before each save is sent (SPEC, I1640).
 *
 * If the store is full, the editor goes on in memory. Its last record then stays behind, and a later run would send those changes
 * a second time. So each record names a *trust key* of the store, and the keeper deletes that key first, which needs no space.
 * A record whose trust key is gone counts as a save in doubt.
 */
import type { Key } from "../base/key.js";
import type { Copies } from "./copies.js";
import type { LocalData } from "./local-data.js";
import { warnOfUnsent, type Adopted, type Owned, type RecordEditor } from "./outbox.js";
import { namesOf } from "./records.js";

/** An editor's unsaved changes at one moment. */
export interface Snapshot {
  /** How many calls of `set` it covers. */
  readonly changes: number;
  /** Rejects if the value is not JSON. */
  readonly record: Promise<Omit<Adopted, "key" | "user" | "trust">>;
}

interface KeptEditor {
  readonly isClosed: () => boolean;
  /** Resolves when it can give snapshots. */
  readonly opened: () => Promise<void>;
  /** Undefined if all is saved. */
  readonly snapshot: () => Snapshot | undefined;
  /** Ends the editor. Returns the function that passes a later editor's `flush` on to its waiters, if it has any. */
  readonly stop: () => Adopted["onFlush"];
  /** `kept` or `error` has changed. */
  readonly changed: () => void;
}

export class Keeper implements RecordEditor {
  error: Error | undefined;
  readonly #generation: number;
  #kept = 0;
  #owned: Owned | undefined;
  /** Who has made the changes. Undefined until there are some, and while the store has never had a user. */
  #user: string | null | undefined;
  /** Whether the store has a record that is older than the editor's state, and would be trusted. */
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

  /** False after the store was erased. */
  get isActive(): boolean {
    return this.#generation === this.local.device.generation;
  }

  /** How many calls of `set` the store has. */
  get kept(): number {
    return this.isActive ? this.#kept : 0;
  }

  get isClosed(): boolean {
    return this.editor.isClosed();
  }

  /** Whether a later run could send changes again that are sent now. */
  get isBehind(): boolean {
    return this.#isBehind && this.isActive;
  }

  /** The user who has made the changes, if the client belongs to another. Null stands for a client without a grant. */
  get otherUser(): string | null | undefined {
    return this.#user === this.local.device.owner.user ? undefined : this.#user;
  }

  /** Takes over a record that the store has, which covers so many changes. */
  adopt(owned: Owned, changes: number): Adopted {
    const adopted = owned.waiting as Adopted;
    owned.waiting = undefined;
    owned.editor = this;
    this.#owned = owned;
    this.#user = adopted.user;
    this.#kept = adopted.trust === UNWRITTEN ? 0 : changes;
    return adopted;
  }

  /** Resolves when the editor's present state is written, or that has failed. Changes that come during a write share the next one. */
  keep(): Promise<void> {
    const write = (): Promise<void> => {
      this.#next = undefined;
      return this.#write();
    };
    this.#next ??= this.#last = this.local.device.track(this.#last.then(write));
    if (this.#owned === undefined) this.local.outbox.expect(this.#next);
    return this.#next;
  }

  /** An editor that no program shows has met an error that does not pass by itself. */
  warn(error: Error): void {
    if (this.#owned !== undefined) warnOfUnsent(this.#owned, error);
  }

  async handOver(): Promise<Adopted | undefined> {
    const onFlush = this.editor.stop();
    await this.keep();
    const snapshot = this.editor.snapshot();
    // If all is saved, no editor takes over, and the store may still have to remove the record.
    this.#isHandedOver = snapshot !== undefined;
    const record = await snapshot?.record.catch(() => undefined);
    const trust = snapshot?.changes === this.#kept ? "" : UNWRITTEN;
    return record && { ...record, key: this.place.key, user: this.#user, trust, onFlush };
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
    const trust = fields.isInDoubt ? "" : await device.trust();
    if (!this.isActive) return;
    await device.put(owned.key, device.records.ofUnsent({ ...fields, key, user: this.#user, trust }));
    owned.trust = trust;
    this.#kept = changes;
  }

  async #remove(): Promise<void> {
    if (this.#owned === undefined) return;
    // The copy takes the record's place, so a reload at any moment shows the changes.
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
      // The error of the write is reported.
    }
    this.#isBehind = owned.trust !== "";
  }
}

/** In the place of the trust key, for changes that pass from one editor to the next although the store has refused them. */
const UNWRITTEN = "unwritten";
