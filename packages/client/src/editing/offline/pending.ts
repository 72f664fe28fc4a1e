/** Lists the documents that have unsent changes on this device, for `kv.offline.pending()`. */
import { KvorumError } from "../../base/errors.js";
import { itemKeyOf, type Key } from "../../base/key.js";
import { ANY_JSON, type Base, type KeptValue } from "../editor-bases.js";
import type { Device } from "./device.js";
import { documentOf, isTextPiece, keyOf, UNSENT_KEYS, UnreadableRecord, unreadableError } from "./records.js";

/** A document with changes that the cluster has not acknowledged. */
export interface PendingChange {
  /**
   * The document's bucket and key. Both are empty if the stored changes cannot be read. For changes that release 0.6
   * has stored, `bucket` is also empty until the program has opened that bucket.
   */
  readonly bucket: string;
  readonly key: string;
  /** The sort key, if the document is an item of a collection. */
  readonly sort: string | undefined;
  /**
   * The document with the user's changes, as it would be stored, or as it was entered if the schema rejects it.
   * Undefined if the user has deleted it, if the changes cannot be read, or if the editor's value cannot be encoded as
   * JSON. A Yjs document is an object with the JSON of each of its shared types, or undefined until the client has had
   * a `KvorumProvider`.
   */
  readonly value: unknown;
  /** Only for a delete: the document as it was stored when the user deleted it. */
  readonly deleted?: unknown;
  /**
   * Why the changes are not saved, if an attempt has failed or they cannot be read. For the changes of another tab, a
   * temporary error such as an outage is not shown.
   */
  readonly error: (Error & { readonly code?: KvorumError["code"] }) | undefined;
}

/** One document's unsent changes, as its editor or the offline store describes them for `kv.offline.pending()`. */
export interface Described extends KeptValue {
  readonly bucket: string | undefined;
  readonly key: Key;
  readonly base?: Base;
  readonly error: Error | undefined;
  /** Set for a piece of a Yjs document. */
  readonly isText?: boolean;
}

/**
 * The properties of `Outbox`, which manages this client's entries of unsent changes, that `pendingIn` needs to list
 * those entries.
 */
interface Records {
  readonly device: Device;
  readonly owned: ReadonlyMap<string, { readonly editor: { describe(): Promise<Described | undefined> } | undefined }>;
  bucketOf(key: string): string | undefined;
}

/**
 * For each object that `kv.offline.pending()` has returned, the prefix of its document's keys in the offline store.
 * `kv.offline.discard()` looks the object up here. It cannot always compute the prefix, because the object has no
 * bucket and key if the stored changes are unreadable.
 */
const prefixes = new WeakMap<object, string>();

export async function pendingIn(outbox: Records): Promise<PendingChange[]> {
  const { device, owned } = outbox;
  await device.settled();
  const stored = new Map(device.isUsable ? await device.entries(UNSENT_KEYS) : []);
  const found = new Map<string, PendingChange>();
  const texts = new Map<string, Described>();
  // The entries whose locks this client holds come first, because their editors may have newer changes and errors than
  // the store has.
  for (const key of new Set([...owned.keys(), ...stored.keys()])) {
    const editor = owned.get(key)?.editor;
    const bytes = stored.get(key);
    const described = editor ? await editor.describe() : bytes && describe(device, bytes);
    const prefix = documentOf(key);
    const known = found.get(prefix);
    if (described?.isText === true) {
      if (texts.get(prefix)?.error === undefined) texts.set(prefix, described);
      continue;
    }
    if (described === undefined || (known !== undefined && (known.error || !described.error))) continue;
    const { bucket = outbox.bucketOf(key) ?? "", edited, input = edited, error } = described;
    const { key: name, sort } = itemKeyOf(described.key);
    const deleted = input === undefined ? described.base?.branch.bytes : undefined;
    const value = input && ANY_JSON.decode(input, ANY_JSON);
    const entry = {
      bucket,
      key: name,
      sort,
      value,
      error,
      ...(deleted && { deleted: ANY_JSON.decode(deleted, ANY_JSON) }),
    };
    prefixes.set(entry, prefix);
    found.set(prefix, entry);
  }
  for (const [prefix, { bucket, key, error }] of device.texts.pending())
    texts.set(prefix, { bucket, key, error: error ?? texts.get(prefix)?.error });
  for (const [prefix, { bucket = "", key: named, error }] of texts) {
    const { key } = itemKeyOf(named);
    found.set(prefix, { bucket, key, sort: undefined, value: await device.texts.jsonOf?.(bucket, key), error });
  }
  const nameOf = ({ bucket, key, sort = "" }: PendingChange): string => [bucket, key, sort].join("\0");
  return [...found.values()].sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
}

/**
 * The prefix of the offline store's keys for the unsent changes of a document that `pending()` has listed.
 * `kv.offline.discard()` removes the entries with this prefix.
 */
export function recordsOf(
  entry: Pick<PendingChange, "bucket" | "key"> & { readonly sort?: string | undefined },
): string {
  return prefixes.get(entry) ?? keyOf("unsent", entry.bucket, entry.key, entry.sort ?? "");
}

function describe({ records }: Device, bytes: Uint8Array): Described {
  try {
    const isText = isTextPiece(bytes);
    const unsent = isText ? records.text(bytes) : records.unsent(bytes);
    return { ...unsent, isText, error: unsent.refusal && new KvorumError(unsent.refusal.code, unsent.refusal.message) };
  } catch (error) {
    if (!(error instanceof UnreadableRecord)) throw error;
    return { bucket: "", key: "", error: unreadableError(error) };
  }
}
