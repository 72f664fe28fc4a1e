/**
 * Keeps a provider's document in the offline store (decision 130). What the cluster has goes into the *copy*. The user's
 * other changes are kept apart as unsent, so that `kv.offline` can list and discard them, until the cluster has them too.
 */
import type { KvorumError } from "@kvorum/client";
import * as Y from "yjs";
import { wakeAfter } from "../base/waits/time.js";
import { DISPUTED } from "../editing/editor-device.js";
import type { Device } from "../editing/offline/device.js";
import type { TextPiece } from "../editing/offline/records.js";
import type { OpenText } from "../editing/offline/texts.js";
import { Pieces, type Piece } from "./pieces.js";
import { isTidying, type Change } from "./tidying.js";
import { applyAll, merged, missingIn } from "./updates.js";

/** Above this number, the pieces of the copy, or a provider's unsent ones, are replaced by one. */
const PIECES_MAX = 100;
const RETRY_MS = 1_000;
const NO_CHANGE = Uint8Array.of(0, 0);
const DISPUTE = {
  code: "outcome-unknown",
  message: "another user of this device may have typed these changes, so they are not sent: copy them, or discard them",
} as const;

/** What a local copy needs of its provider. */
export interface CopyHost {
  readonly doc: Y.Doc;
  readonly bucket: string;
  readonly key: string;
  /** The origin of the Yjs transactions that apply what the cluster has. */
  readonly origin: unknown;
  readonly isReadOnly: boolean;
  /** Applies updates as if they came from the cluster. */
  apply(updates: readonly Uint8Array[]): void;
  /** Whether such updates are being applied. What observers change meanwhile is no edit by the user. */
  isApplying(): boolean;
  /** Whether the provider would save a change that the document got now. */
  takesChanges(): boolean;
  /** Why the provider's last attempt to load or save has failed. */
  failure(): Error | undefined;
  onChange(): void;
  /** The document has changes that the user has discarded, so nothing of it may be saved any more. */
  onDiscarded(): void;
  onErased(): void;
}

interface UnsentPiece extends Pick<Piece, "at" | "update" | "refusal"> {
  /** False for a piece that another provider has written. */
  readonly isOwn: boolean;
}

export class LocalCopy implements OpenText {
  readonly bucket: string;
  readonly key: string;
  /** Resolves when the document has got what the device had of it, or the store has failed. */
  readonly loaded: Promise<void>;
  /** Whether the device had the document, or has it by now. */
  isFound = false;
  /** Why the last call on the offline store has failed. */
  storeError: Error | undefined;
  readonly #pieces: Pieces;
  readonly #generation: number;
  readonly #stopListening: () => void;
  /** What the cluster has, and the copy lacks. */
  #received: Uint8Array[] = [];
  /** The changes that are in no piece yet. Automatic ones wait here for the user's next edit, which may need them. */
  #fresh: Change[] = [];
  #unsent: UnsentPiece[] = [];
  #copyKeys: string[] = [];
  /** The keys of pieces that may be deleted as soon as `#received` is written. */
  #obsolete: string[] = [];
  #refusal: TextPiece["refusal"];
  /** Set if the device may lack a piece. Yjs cannot use the changes after a gap, so the whole document is written next. */
  #hasGap = false;
  /** Set while the cluster lacks the document, as after a delete. */
  #isLost = false;
  #isEdit = true;
  #isRestoring = false;
  #isWritingEdit = false;
  #isAsked = false;
  #isClosed = false;
  #isDiscarded = false;
  #discards = 0;
  #cancelRetry: (() => void) | undefined;
  #turn: Promise<void> = Promise.resolve();

  /** Create it before anything else listens to the document, so that its state is current in all other listeners. */
  constructor(
    readonly device: Device,
    private readonly host: CopyHost,
  ) {
    this.bucket = host.bucket;
    this.key = host.key;
    this.#pieces = new Pieces(device, host.bucket, host.key);
    this.#generation = device.generation;
    device.texts.open.add(this);
    device.texts.jsonOf = (bucket, key) => new Pieces(device, bucket, key).json();
    this.#stopListening = device.onCleared(() => {
      this.#hasGap = true;
      this.#ask();
      host.onChange();
    });
    // Until the device's pieces show otherwise, all content that the program has given the document is unsent.
    if (host.doc.store.clients.size > 0) this.#fresh.push({ update: this.encoded(), isEdit: true });
    host.doc.on("afterTransaction", this.#onTransaction);
    host.doc.on("update", this.#onUpdate);
    this.loaded = this.#inTurn(() => this.#load());
  }

  /** Whether the document has edits that the cluster is not known to have. */
  get hasEdits(): boolean {
    return this.#unsent.length > 0 || this.#fresh.some(({ isEdit }) => isEdit);
  }

  get isPending(): boolean {
    return this.hasEdits && !this.host.isReadOnly && this.#mayWrite;
  }

  /** Whether all edits would survive a reload. */
  get isKept(): boolean {
    if (!this.hasEdits) return true;
    return this.#mayWrite && !this.#hasGap && !this.#isWritingEdit && !this.#fresh.some(({ isEdit }) => isEdit);
  }

  get error(): Error | undefined {
    return this.host.failure();
  }

  get #mayWrite(): boolean {
    return this.device.mayWrite(this.#generation) && !this.#isDiscarded;
  }

  encoded(): Uint8Array {
    return Y.encodeStateAsUpdate(this.host.doc);
  }

  /** Resolves with {@link isKept} when the writes so far have ended. */
  async keep(): Promise<boolean> {
    await this.#turn;
    return this.isKept;
  }

  /** Call it whenever the cluster has all of the document. The unsent changes then become part of the copy. */
  noteSaved(): void {
    const changes = [...this.#unsent, ...this.#fresh];
    if (changes.length === 0 && this.isFound && !this.#isLost) return;
    for (const { update } of changes) this.#received.push(update);
    for (const { at } of this.#unsent) this.#obsolete.push(at);
    this.#unsent = [];
    this.#fresh = [];
    this.#refusal = undefined;
    this.#isLost = false;
    this.isFound = true;
    this.#ask();
  }

  /** Stores why the changes were refused, for other tabs and later visits. */
  noteRefused({ code, message }: KvorumError): void {
    this.#refusal = { code, message };
    this.#isLost ||= code === "not-found";
    this.#ask();
  }

  /** Adds the unsent changes of other tabs to the document, so that they are sent even if their tab has closed. */
  adopt(isSaved: () => boolean): Promise<void> {
    return this.#inTurn(async () => {
      const discards = this.#discards;
      const pieces = await this.#readUnsent();
      if (discards === this.#discards && isSaved()) this.#restore(pieces);
    });
  }

  async discard(): Promise<void> {
    this.#discards++;
    if (this.hasEdits && !this.host.isReadOnly) {
      this.#isDiscarded = true;
      this.host.onDiscarded();
    }
    await this.#inTurn(async () => {
      await this.#pieces.deleteAll("unsent");
      if (this.#isLost) await this.#pieces.deleteAll("copy");
    });
  }

  erased(): void {
    this.host.onErased();
  }

  /** Ignores further changes of the document. */
  detach(): void {
    this.host.doc.off("afterTransaction", this.#onTransaction);
    this.host.doc.off("update", this.#onUpdate);
  }

  close(): void {
    this.detach();
    this.#isClosed = true;
    this.#cancelRetry?.();
    this.#stopListening();
    this.device.texts.open.delete(this);
  }

  readonly #onTransaction = (transaction: Y.Transaction): void => {
    if (transaction.origin === this.host.origin) return;
    this.#isEdit = !this.host.isApplying() && !isTidying(transaction, !transaction.local);
  };

  readonly #onUpdate = (update: Uint8Array, origin: unknown): void => {
    if (origin === this || (origin === this.host.origin && this.#isRestoring)) return;
    if (origin === this.host.origin) this.#received.push(update);
    else this.#fresh.push({ update, isEdit: this.#isEdit });
    this.#ask();
  };

  async #load(): Promise<void> {
    const discards = this.#discards;
    // A change moves from the unsent pieces to the copy, so in this order it is found in at least one of them.
    const unsent = await this.#readUnsent();
    const copy = await this.#pieces.read("copy");
    if (this.#isClosed || !this.#mayWrite) return;
    const updates = copy.map(({ update }) => update);
    this.#fresh = missingIn([...updates, ...unsent.map(({ update }) => update)], this.host.doc);
    this.#copyKeys = copy.map(({ at }) => at);
    this.isFound ||= copy.length > 0;
    this.#isRestoring = true;
    this.host.apply(updates);
    this.#isRestoring = false;
    if (discards === this.#discards) this.#restore(unsent);
    this.#ask();
  }

  /** The unsent pieces that the document lacks and may have. Those that another user may have typed stay aside (I2902). */
  async #readUnsent(): Promise<Piece[]> {
    if (this.host.isReadOnly) return [];
    const known = new Set([...this.#unsent.map(({ at }) => at), ...this.#obsolete]);
    const usable: Piece[] = [];
    for (const piece of await this.#pieces.read("unsent")) {
      if (known.has(piece.at)) continue;
      if ((await this.device.clusterFor(piece)) !== DISPUTED) usable.push(piece);
      else if (piece.refusal?.code !== DISPUTE.code) {
        await this.#pieces.put(this.#pieces.place("unsent"), piece.update, { ...piece, refusal: DISPUTE });
        await this.#pieces.delete([piece.at]);
      }
    }
    return usable;
  }

  #restore(pieces: readonly Piece[]): void {
    if (!this.#mayWrite || !this.host.takesChanges()) return;
    const updates = pieces.map(({ update }) => update);
    applyAll(this.host.doc, updates, this);
    for (const piece of pieces) this.#unsent.push({ ...piece, isOwn: false });
  }

  #ask(): void {
    if (this.#isAsked) return;
    this.#isAsked = true;
    void this.#inTurn(async () => {
      this.#isAsked = false;
      if (!this.#mayWrite) return void this.#received.splice(0);
      await this.#write().finally(() => (this.#isWritingEdit = false));
      this.storeError = undefined;
    });
  }

  /** Decides on all pieces at once, and then writes each after those that it needs. */
  async #write(): Promise<void> {
    const pieces = this.#pieces;
    if (this.#isLost && !this.hasEdits) {
      // Without the copy, the next provider shows what is stored.
      this.#hasGap = true;
      this.#received = [];
      return pieces.deleteAll("copy");
    }
    const copy = this.#nextOfCopy();
    const unsent = this.hasEdits && !this.host.isReadOnly ? this.#nextUnsent() : undefined;
    const obsolete = [...this.#obsolete];
    if (copy !== undefined) await pieces.put(copy.at, copy.update);
    const assumption = unsent && (await this.device.assumption());
    if (unsent && this.#mayWrite) await pieces.put(unsent.at, unsent.update, { assumption, refusal: unsent.refusal });
    await pieces.delete(obsolete);
    this.#obsolete.splice(0, obsolete.length);
  }

  #nextOfCopy(): Pick<Piece, "at" | "update"> | undefined {
    const received = this.#received.splice(0);
    const count = this.#copyKeys.length;
    const isWhole = this.isFound && !this.hasEdits && (this.#hasGap || count === 0 || count > PIECES_MAX);
    if (!isWhole && (received.length === 0 || this.#hasGap)) return undefined;
    if (isWhole) {
      this.#obsolete.push(...this.#copyKeys.splice(0));
      this.#hasGap = false;
    }
    const at = this.#pieces.place("copy");
    this.#copyKeys.push(at);
    return { at, update: isWhole ? this.encoded() : merged(received) };
  }

  #nextUnsent(): UnsentPiece | undefined {
    const refusal = this.#refusal;
    const hasNewEdit = this.#hasGap || this.#fresh.some(({ isEdit }) => isEdit);
    const isKnown = refusal === undefined || this.#unsent.some((piece) => piece.refusal?.code === refusal.code);
    if (!hasNewEdit && isKnown) return undefined;
    const own = this.#unsent.filter(({ isOwn }) => isOwn);
    const replaced = this.#hasGap || own.length > PIECES_MAX ? own : [];
    const updates = [NO_CHANGE, ...[...replaced, ...this.#fresh].map(({ update }) => update)];
    const update = this.#hasGap ? this.encoded() : merged(updates);
    const piece = { at: this.#pieces.place("unsent"), update, refusal, isOwn: true };
    this.#unsent = [...this.#unsent.filter((each) => !replaced.includes(each)), piece];
    this.#obsolete.push(...replaced.map(({ at }) => at));
    this.#fresh = [];
    this.#hasGap = false;
    this.#isWritingEdit = hasNewEdit;
    return piece;
  }

  /** Runs `work` after all earlier work. If it fails, everything is written again a little later. */
  #inTurn(work: () => Promise<void>): Promise<void> {
    const failed = (error: unknown): void => {
      this.storeError ??= error as Error;
      this.#hasGap = true;
      this.#cancelRetry?.();
      if (!this.#isClosed && this.device.isUsable) this.#cancelRetry = wakeAfter(RETRY_MS, () => this.#ask());
    };
    const done = this.#turn.then(work).catch(failed);
    return (this.#turn = this.device.track(done.then(() => this.host.onChange())));
  }
}
