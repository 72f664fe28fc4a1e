/**
 * Identifies a key: its name `bucket/key` in UTF-8, the name's 64-bit hash, and the partition, which is given by the
 * hash's top bits (Dynamo §4.2, §6.2). The id also says of which kind the key is, so that no replica needs a bucket's
 * settings to treat it correctly (decision 68).
 */
import { high32 } from "./bytes.js";
import type { Primitives } from "./primitives.js";

/** `id` is `bucket/key` in UTF-8. Names of buckets contain no slash, so the first slash ends the bucket's name. */
export interface KeyId {
  readonly id: Uint8Array;
  readonly hash: bigint;
  readonly partition: number;
}

/** The names that identify a key. Only an item of an ordered bucket has a sort key (`sort`), which may be empty. */
export interface KeyNames {
  readonly bucket: string;
  readonly key: string;
  readonly sort?: string;
}

/**
 * The kinds of key. `plain` is a key of an eventually consistent bucket, which may have siblings, and `consistent` is a
 * register. `ordered` and `ordered-consistent` are the same two for the items of an ordered bucket.
 */
export const keyKinds = ["plain", "ordered", "consistent", "ordered-consistent"] as const;
export type KeyKind = (typeof keyKinds)[number];

export const SLASH = 0x2f;
/**
 * A key's id encodes the kind of key: whether its bucket is ordered, strongly consistent, or both. If the bucket is
 * either, the slash after its name is followed by one byte: this value plus the kind's index in `keyKinds`. Such bytes
 * never occur in UTF-8, so they cannot be mistaken for part of a name.
 */
const KIND_BASE = 0xfc;
/**
 * The index of a kind of key in `keyKinds` consists of two flag bits: whether the key's bucket is ordered, and whether
 * it is strongly consistent.
 */
const ORDERED = 1;
const CONSISTENT = 2;
/**
 * The byte that separates the key from the sort key in the id of an ordered bucket's item. The sort key comes last, so
 * the ids of one key's items compare like their sort keys.
 */
const KEY_END = 0xff;
/**
 * The lower 48 bits of an item's hash, which depend on its sort key. The upper 16 depend only on bucket and key, and
 * are enough to select among the largest number of partitions. So all items of a key are in one partition.
 */
const ITEM_BITS = (1n << 48n) - 1n;
const KEY_BITS = ~ITEM_BITS;
/** A buffer that all calls reuse, because allocating an array for each key would cost more than hashing it. */
const scratch = new Uint8Array(4096);

/** The partition of a hash: its top bits. `partitions` is a power of two. */
export function partitionOf(hash: bigint, partitions: number): number {
  return partitionOfHigh(high32(hash), partitions);
}

/** The partition of a key, given only the upper 32 bits of its hash. `partitions` is a power of two. */
export function partitionOfHigh(high: number, partitions: number): number {
  return high >>> (1 + Math.clz32(partitions));
}

export function keyKindOf(isConsistent: boolean, isOrdered: boolean): KeyKind {
  return keyKinds[(isConsistent ? CONSISTENT : 0) | (isOrdered ? ORDERED : 0)] as KeyKind;
}

export function isOrderedKind(kind: KeyKind): boolean {
  return kind === "ordered" || kind === "ordered-consistent";
}

export function isConsistentKind(kind: KeyKind): boolean {
  return kind === "consistent" || kind === "ordered-consistent";
}

export function keyIdOf(
  primitives: Primitives,
  partitions: number,
  bucket: string,
  key: string,
  kind: KeyKind = "plain",
  sort?: string,
): KeyId {
  return keyIdOfBytes(primitives, partitions, idOf(primitives, bucket, key, kind, sort));
}

/**
 * Encodes a key's id: the bucket, a slash, a byte for the kind unless it is plain, the key, and for an item a separator
 * and the sort key.
 *
 * With a sort key, the result is an item's id even if `kind` is not ordered, so that a node refuses the request instead
 * of ignoring the sort key. With a prefix of a sort key, the result is a prefix of the item's id.
 */
export function idOf({ text }: Primitives, bucket: string, key: string, kind: KeyKind, sort?: string): Uint8Array {
  const number = keyKinds.indexOf(kind) | (sort === undefined ? 0 : ORDERED);
  const bytesMax = (bucket.length + 1 + key.length + (sort?.length ?? 0)) * 3;
  const room = bytesMax <= scratch.length ? scratch : new Uint8Array(bytesMax);
  let at = text.encodeInto(bucket, room, 0);
  room[at++] = SLASH;
  if (number !== 0) room[at++] = KIND_BASE + number;
  at += text.encodeInto(key, room, at);
  if ((number & ORDERED) !== 0) room[at++] = KEY_END;
  return room.slice(0, sort === undefined ? at : at + text.encodeInto(sort, room, at));
}

/**
 * Converts the id of a key without a sort key into the id of that key's item with the empty sort key, as an ordered
 * bucket stores it.
 */
export function firstItemOf(primitives: Primitives, id: Uint8Array): Uint8Array {
  const { bucket, key } = namesOf(primitives, id);
  return idOf(primitives, bucket, key, kindOfId(id), "");
}

/**
 * Converts the id of an item with the empty sort key into the id that its key has in a bucket that is not ordered. This
 * is the reverse of {@link firstItemOf}. Any other id is returned unchanged.
 */
export function keyAloneOf(id: Uint8Array): Uint8Array {
  if (id[id.length - 1] !== KEY_END || sortStartOf(id) !== id.length) return id;
  const slash = slashOf(id);
  const mark = isRegister(id) ? [KIND_BASE + CONSISTENT] : [];
  return Uint8Array.from([...id.subarray(0, slash + 1), ...mark, ...id.subarray(slash + 2, -1)]);
}

/** The common prefix of the ids of all keys in the bucket whose names begin with `prefix`. */
export function idPrefixOf(primitives: Primitives, bucket: string, prefix: string, kind: KeyKind): Uint8Array {
  const id = idOf(primitives, bucket, prefix, kind);
  return isOrderedKind(kind) ? id.subarray(0, -1) : id;
}

/** The kind of key that an id stands for. This also works for a prefix of an id. */
export function kindOfId(id: Uint8Array): KeyKind {
  return keyKinds[kindAfter(id, slashOf(id))] as KeyKind;
}

/** Whether the id is that of a key or an item in a consistent bucket. */
export function isRegister(id: Uint8Array): boolean {
  return (kindAfter(id, slashOf(id)) & CONSISTENT) !== 0;
}

/** Whether the id is that of an item in an ordered bucket. */
export function isItem(id: Uint8Array): boolean {
  return (kindAfter(id, slashOf(id)) & ORDERED) !== 0;
}

/** Where the key's name begins in an id whose first slash is at `slash`. */
export function keyStartOf(id: Uint8Array, slash: number): number {
  return kindAfter(id, slash) === 0 ? slash + 1 : slash + 2;
}

/** Where the sort key begins; the bytes before it are the same for all items of a key. 0 if the id has no sort key. */
export function sortStartOf(id: Uint8Array): number {
  const slash = slashOf(id);
  return (kindAfter(id, slash) & ORDERED) === 0 ? 0 : id.indexOf(KEY_END, slash + 2) + 1;
}

/**
 * The index of the slash that ends the bucket's name in an id, or the id's length if there is none. For short names,
 * this loop is faster than `indexOf`.
 */
export function slashOf(id: Uint8Array): number {
  let at = 0;
  while (at < id.length && id[at] !== SLASH) at++;
  return at;
}

function kindAfter(id: Uint8Array, slash: number): number {
  return slash + 1 < id.length ? Math.max(0, (id[slash + 1] as number) - KIND_BASE) : 0;
}

/**
 * The 64-bit hash of a key's id, whose upper bits determine the partition. In an ordered bucket, an id consists of
 * bucket, key and sort key, like DynamoDB's partition key and sort key. The upper 16 bits then come from bucket and key
 * alone, so all records that differ only in their sort key are in one partition.
 */
export function hashOfId(primitives: Pick<Primitives, "hash64">, id: Uint8Array): bigint {
  const hash = primitives.hash64(id);
  const sortStart = sortStartOf(id);
  if (sortStart === 0) return hash;
  // Copy the id into the scratch buffer first. Creating a view of a short array would make V8 move that array's bytes
  // out of the heap.
  const isCopied = id.length <= scratch.length;
  if (isCopied) scratch.set(id);
  return (primitives.hash64((isCopied ? scratch : id).subarray(0, sortStart)) & KEY_BITS) | (hash & ITEM_BITS);
}

/**
 * Given the hash of one item in an ordered bucket, the range that contains the hashes of all items with the same key,
 * with `to` included. Other keys have hashes in that range too.
 */
export function hashesBeside(hash: bigint): { from: bigint; to: bigint } {
  return { from: hash & KEY_BITS, to: hash | ITEM_BITS };
}

export function keyIdOfBytes(primitives: Primitives, partitions: number, id: Uint8Array): KeyId {
  const hash = hashOfId(primitives, id);
  return { id, hash, partition: partitionOf(hash, partitions) };
}

export function namesOf({ text }: Pick<Primitives, "text">, id: Uint8Array): KeyNames {
  const slash = id.indexOf(SLASH);
  const bucket = text.decode(id, 0, slash);
  const sortStart = sortStartOf(id);
  const key = text.decode(id, keyStartOf(id, slash), sortStart === 0 ? id.length : sortStart - 1);
  return sortStart === 0 ? { bucket, key } : { bucket, key, sort: text.decode(id, sortStart, id.length) };
}

const COUNTED_AS: Record<KeyKind, string> = {
  plain: "",
  consistent: "/",
  ordered: "/items",
  "ordered-consistent": "/item-registers",
};

/**
 * A node counts its records separately for each bucket and kind of key. This is the name of such a counter. These names
 * are stored on disk (bucket-tags.ts).
 */
export function countedAs(bucket: string, kind: KeyKind): string {
  return bucket + COUNTED_AS[kind];
}

/**
 * A node counts its records for each bucket and kind of key, under a name from {@link countedAs}. This tells whether
 * the count called `name` is that of the items of an ordered bucket.
 */
export function countsItems(name: string): boolean {
  return name.includes("/item");
}

/**
 * The names under which a node counts a bucket's records, one for each kind of key, in the order of {@link keyKinds}.
 */
export function allCountedAs(bucket: string): string[] {
  return keyKinds.map((kind) => countedAs(bucket, kind));
}

/** Decodes the bucket's name from a key's id. Most requests concern only a few buckets, so the last name is cached. */
export class BucketNames {
  /** The bucket name that was decoded last, as the bytes with which its keys' ids begin: the name and a slash. */
  #last = new Uint8Array();
  #name = "";
  #counted: string[] = [];

  constructor(readonly primitives: Primitives) {}

  of(id: Uint8Array): string {
    const last = this.#last;
    let at = 0;
    while (at < last.length && id[at] === last[at]) at++;
    if (at === last.length && at > 0) return this.#name;
    const slash = id.indexOf(SLASH);
    this.#name = this.primitives.text.decode(id, 0, slash);
    this.#counted = [];
    this.#last = id.slice(0, slash + 1);
    return this.#name;
  }

  /** The name under which the node counts the records of this key's bucket and kind (see {@link countedAs}). */
  countedAs(id: Uint8Array): string {
    const name = this.of(id);
    const kind = kindAfter(id, this.#last.length - 1);
    return (this.#counted[kind] ??= countedAs(name, keyKinds[kind] as KeyKind));
  }
}
