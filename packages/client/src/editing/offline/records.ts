/**
 * The format of the keys and values in an offline store (design/formats/offline.md). Later releases must be able to read
 * what this one writes.
 */
import { parseJson, printJson, Reader, Writer, type Json, type Primitives } from "@kvorum/core/client";
import { hex, sha256, utf8 } from "#platform";
import { itemKeyOf, type Key } from "../../base/key.js";
import { JSON_TYPE } from "../../values/codecs/json-codec.js";
import type { Base, Branch, KeptValue, Save } from "../editor-bases.js";
import { ReadResult } from "../../base/results/read-result.js";
import { type KvorumError, ValidationError } from "../../base/errors.js";

const FORMAT = 1;
/** The format of a piece of a Yjs document. Release 0.7 lists it as unreadable, and so neither sends nor loses it. */
const TEXT_FORMAT = 2;
/**
 * The size of the header of each value in the offline store: one byte for the format's version, and eight for the
 * checksum.
 */
const HEAD_BYTES = 9;
export const NAME_BYTES = 10;

const ALL_KEYS = "kvorum/";
export const OWNER_KEY = "kvorum/owner";
export const TRUST_KEYS = "kvorum/trust/";
export const UNSENT_KEYS = "kvorum/unsent/";
/**
 * The prefixes of all keys of a user's data, in the order in which they are erased. An entry under `list/` says that
 * all items of a collection are cached under `copy/`. It is erased before those copies, because if a crash left it
 * without them, it would make the collection look empty.
 */
export const DATA_KEYS = [UNSENT_KEYS, "kvorum/list/", "kvorum/copy/", TRUST_KEYS, OWNER_KEY];

/**
 * Builds a prefix of the offline store's keys from `names`: a bucket, a key and a sort key, or only the first of these.
 * To name one entry, the caller appends a last part, such as a random ID. The names are hashed, so that the key is
 * short and valid in any store, also as a file name.
 */
export function keyOf(kind: "copy" | "list" | "unsent", ...names: readonly string[]): string {
  return `${ALL_KEYS}${kind}/${names.map((name) => `${hex(sha256(utf8(name), NAME_BYTES))}/`).join("")}`;
}

/**
 * Given the offline store's key of an entry of unsent changes, returns the prefix that all such entries of the same
 * document share.
 */
export function documentOf(key: string): string {
  return key.slice(0, key.lastIndexOf("/") + 1);
}

/**
 * The three names that identify a document in the offline store: its bucket, key and sort key. A key without a sort key
 * gets the empty sort key.
 */
export function namesOf(bucket: string, named: Key): [bucket: string, key: string, sort: string] {
  const { key, sort = "" } = itemKeyOf(named);
  return [bucket, key, sort];
}

/**
 * The cluster and the user that an offline store's data belongs to. `user` is null for a client without a grant. Both
 * are absent until a client has reached the cluster.
 */
export interface Owner {
  readonly cluster?: string | undefined;
  readonly user?: string | null | undefined;
}

/** A document as a client last got it from the cluster, cached in the offline store. `cluster` is that cluster's ID. */
export interface Copy {
  readonly sort: string;
  readonly read: ReadResult;
  readonly cluster: string | undefined;
}

/**
 * An editor's unsent changes, as one entry of the offline store. If the user has deleted the document, the entry has no
 * value: neither `edited` (a valid value) nor `input` (one that the schema rejects).
 */
export interface Unsent extends Owner, KeptValue {
  /** Undefined in an entry that release 0.6 has written, which did not store the bucket's name. */
  readonly bucket: string | undefined;
  readonly key: Key;
  readonly base: Base;
  /**
   * Why the last attempt to save was refused, if it was. It is stored so that `kv.offline.pending()` can show it in
   * other tabs.
   */
  readonly refusal?: { readonly code: KvorumError["code"]; readonly message: string } | undefined;
  /**
   * A save that may have been sent, and has had no response. `sentAtMs` is the time (`Date.now()`) of its first
   * attempt, or the time when the editor last concluded from a read of the document that a retry is safe. The time
   * since then tells whether the cluster still remembers the idempotency key. `isAll` says that the save includes all
   * changes of this entry.
   */
  readonly pending?:
    | { readonly save: Save; readonly idempotencyKey: string; readonly sentAtMs: number; readonly isAll: boolean }
    | undefined;
  /**
   * Whether a delete of the document may have been sent, or is to follow the `pending` save. The editor that restores
   * this entry then completes that delete before it saves any later change.
   */
  readonly isDeleting: boolean;
  /**
   * The key of a separate marker in the offline store, which vouches that this entry mentions every save that was sent.
   * If rewriting this entry fails, the marker is deleted, which works even in a full store (keeper.ts). Empty if these
   * changes were restored from an entry without a marker, and the editor has not yet found out whether sending them
   * could apply them twice.
   */
  readonly trust: string;
  /** Set if the changes were made while their user was only assumed, and names that assumption (user-stores.ts). */
  readonly assumption?: string | undefined;
}

/** Changes of a Yjs document, as one entry of the offline store. The entry is never rewritten. */
export interface TextPiece extends Pick<Unsent, "refusal" | "assumption"> {
  readonly bucket: string;
  readonly key: string;
  readonly update: Uint8Array;
}

export function isTextPiece(bytes: Uint8Array): boolean {
  return bytes[0] === TEXT_FORMAT;
}

/** Thrown for a value in the offline store that is damaged or has an unknown format. */
export class UnreadableRecord extends Error {}

export function unreadableError({ message }: UnreadableRecord): Error {
  return new ValidationError("bad-value", `a record of unsent changes on this device ${message}; discard() removes it`);
}

/**
 * The index of a byte array. A value in the offline store is JSON followed by a list of byte arrays (blobs), and in the
 * JSON each byte array is replaced by its index in that list.
 */
type Blob = number | undefined;
type StoredRead = readonly [body: Blob, context: string, settings: string | null];

interface StoredBranch {
  readonly bytes: Blob;
  readonly context: string;
  readonly read: StoredRead;
  readonly alone?: readonly [bytes: Blob, dot: string] | undefined;
  readonly earlier?: StoredBranch | undefined;
}

type StoredUnsent = ReturnType<typeof storedUnsent>;

export class Records {
  constructor(private readonly primitives: Primitives) {}

  ofOwner({ cluster, user }: Owner): Uint8Array {
    return this.#encoded(() => ({ cluster, user }));
  }

  /**
   * Decodes the entry that says which cluster and user the offline store's data belongs to. Like `copy` and `unsent`,
   * it throws an {@link UnreadableRecord} for damaged bytes.
   */
  owner(bytes: Uint8Array): Owner {
    return this.#decoded(bytes, (owner: Owner) => owner);
  }

  ofCopy({ sort, read, cluster }: Copy): Uint8Array {
    return this.#encoded((blobs) => ({ sort, read: storedRead(read, blobs), cluster }));
  }

  copy(bytes: Uint8Array): Copy {
    return this.#decoded(bytes, (stored: Omit<Copy, "read"> & { read: StoredRead }, blobs) => ({
      sort: stored.sort,
      read: this.#read(stored.read, blobs),
      cluster: stored.cluster,
    }));
  }

  ofUnsent(unsent: Unsent): Uint8Array {
    return this.#encoded((blobs) => storedUnsent(unsent, blobs));
  }

  unsent(bytes: Uint8Array): Unsent {
    return this.#decoded(bytes, (stored: StoredUnsent, blobs) => {
      const at = (blob: Blob): Uint8Array | undefined => blobs[blob ?? -1];
      const sides = stored.sides.map(({ path, steps, branch }) => ({
        path,
        steps: (parseJson(steps) as { readonly value: Json }).value as never,
        branch: this.#branch(branch, blobs),
      }));
      const branch = this.#branch(stored.branch, blobs);
      const base = { branch, shown: at(stored.shown), sides, conflicts: new Map(stored.conflicts) };
      const pendingOf = (each: NonNullable<StoredUnsent["pending"]>): Unsent["pending"] => {
        const { action, only, idempotencyKey, sentAtMs, isAll } = each;
        const from = this.#branch(each.from, blobs);
        const bytes = at(each.bytes) as Uint8Array;
        const shown = at(each.shown) as Uint8Array;
        const before = { initial: at(each.initial), start: at(each.start), read: from.read.body };
        const edit = { action, bytes, contentType: JSON_TYPE, only, ...before };
        return { save: { edit, from, side: sides[each.side], shown }, idempotencyKey, sentAtMs, isAll };
      };
      const { bucket, key, cluster, user, isDeleting, trust, refusal, assumption } = stored;
      const pending = stored.pending && pendingOf(stored.pending);
      return {
        bucket,
        key,
        refusal,
        cluster,
        user,
        base,
        pending,
        isDeleting,
        edited: at(stored.edited),
        input: at(stored.input),
        trust,
        assumption,
      };
    });
  }

  ofText(piece: TextPiece): Uint8Array {
    return this.#encoded((blobs) => ({ ...piece, update: blobs.of(piece.update) }), TEXT_FORMAT);
  }

  text(bytes: Uint8Array): TextPiece {
    const read = (stored: Omit<TextPiece, "update">, [update]: readonly Uint8Array[]): TextPiece => ({
      ...stored,
      update: update as Uint8Array,
    });
    return this.#decoded(bytes, read, TEXT_FORMAT);
  }

  #branch({ bytes, context, read, alone, earlier }: StoredBranch, blobs: readonly Uint8Array[]): Branch {
    const view = { contentType: JSON_TYPE, version: context, questions: [] };
    return {
      bytes: blobs[bytes ?? -1],
      context,
      read: this.#read(read, blobs),
      alone: alone && { ...view, bytes: blobs[alone[0] ?? -1] as Uint8Array, only: alone[1] },
      earlier: earlier && this.#branch(earlier, blobs),
    };
  }

  #read([body, context, settings]: StoredRead, blobs: readonly Uint8Array[]): ReadResult {
    return ReadResult.of(this.primitives.text, blobs[body ?? -1] as Uint8Array, context, settings ?? undefined);
  }

  #encoded(fieldsOf: (blobs: Blobs) => object, format = FORMAT): Uint8Array {
    const blobs = new Blobs();
    const writer = new Writer(this.primitives.text);
    writer.raw(new Uint8Array(HEAD_BYTES));
    writer.string(JSON.stringify(fieldsOf(blobs)));
    for (const blob of blobs.numbers.keys()) writer.blob(blob);
    const bytes = writer.view().slice();
    bytes[0] = format;
    new DataView(bytes.buffer).setBigUint64(1, this.primitives.hash64(bytes.subarray(HEAD_BYTES)));
    return bytes;
  }

  #decoded<Stored, R>(
    given: Uint8Array,
    read: (stored: Stored, blobs: readonly Uint8Array[]) => R,
    format = FORMAT,
  ): R {
    // Copy the bytes, because the decoded value may keep parts of them. An offline store may reuse its buffer, or
    // return a Node.js `Buffer`, whose `slice` shares memory instead of copying.
    const bytes = new Uint8Array(given);
    const check = bytes.length > HEAD_BYTES ? new DataView(bytes.buffer).getBigUint64(1) : undefined;
    if (check !== this.primitives.hash64(bytes.subarray(HEAD_BYTES))) throw new UnreadableRecord("is damaged");
    if (bytes[0] !== format) throw new UnreadableRecord("was written by a later release of Kvorum, or is damaged");
    const reader = new Reader(this.primitives.text, bytes.subarray(HEAD_BYTES));
    const stored = JSON.parse(reader.string()) as Stored;
    const blobs: Uint8Array[] = [];
    while (reader.remaining > 0) blobs.push(reader.blob());
    return read(stored, blobs);
  }
}

/**
 * Assigns an index to each byte array of one value in the offline store. An array that is used in several places is
 * stored once.
 */
class Blobs {
  readonly numbers = new Map<Uint8Array, number>();

  of(bytes: Uint8Array | undefined): Blob {
    if (bytes !== undefined && !this.numbers.has(bytes)) this.numbers.set(bytes, this.numbers.size);
    return bytes && this.numbers.get(bytes);
  }
}

function storedRead(read: ReadResult, blobs: Blobs): StoredRead {
  return [blobs.of(read.body), read.contextText, read.settings ?? null];
}

function storedBranch({ bytes, context, read, alone, earlier }: Branch, blobs: Blobs): StoredBranch {
  return {
    bytes: blobs.of(bytes),
    context,
    read: storedRead(read, blobs),
    alone: alone && [blobs.of(alone.bytes), alone.only as string],
    earlier: earlier && storedBranch(earlier, blobs),
  };
}

function storedUnsent(unsent: Unsent, blobs: Blobs) {
  const { bucket, key, cluster, user, base, pending, isDeleting, edited, input, trust, refusal, assumption } = unsent;
  const sides = base.sides.map(({ path, steps, branch }) => ({
    path,
    steps: printJson(steps as Json),
    branch: storedBranch(branch, blobs),
  }));
  return {
    key,
    cluster,
    user,
    trust,
    branch: storedBranch(base.branch, blobs),
    shown: blobs.of(base.shown),
    sides,
    conflicts: [...base.conflicts],
    pending: pending && {
      idempotencyKey: pending.idempotencyKey,
      sentAtMs: pending.sentAtMs,
      isAll: pending.isAll,
      action: pending.save.edit.action,
      bytes: blobs.of(pending.save.edit.bytes),
      initial: blobs.of(pending.save.edit.initial),
      start: blobs.of(pending.save.edit.start),
      only: pending.save.edit.only,
      from: storedBranch(pending.save.from, blobs),
      side: base.sides.findIndex((side) => side === pending.save.side),
      shown: blobs.of(pending.save.shown),
    },
    isDeleting,
    edited: blobs.of(edited),
    input: blobs.of(input),
    bucket,
    refusal,
    assumption,
  };
}
