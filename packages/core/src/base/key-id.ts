/**
 * Identifies a key: its name `bucket/key` in UTF-8, the name's 64-bit hash, and the partition, which is given by the
 * hash's top bits (Dynamo §4.2, §6.2). The id also says of which kind the key is, so that no replica needs a bucket's
 * settings to treat it correctly (decision 69).
 */
import { high32 } from "./bytes.js";
import type { Primitives } from "./primitives.js";

/** `id` is `bucket/key` in UTF-8. Names of buckets contain no slash, so the first slash ends the bucket's name. */
export interface KeyId {
  readonly id: Uint8Array;
  readonly hash: bigint;
  readonly partition: number;
}

/** `plain`: a key of an available bucket, which may have siblings. `consistent`: a register. */
export type KeyKind = "plain" | "consistent";

export const SLASH = 0x2f;
/** Follows the slash in the id of a register. UTF-8 has no such byte, nor FD and FF, which are kept for further kinds. */
const CONSISTENT = 0xfe;
/** Reused by every call: allocating an array for each key would cost more than hashing it. */
const scratch = new Uint8Array(4096);

/** The partition of a hash: its top bits. `partitions` is a power of two. */
export function partitionOf(hash: bigint, partitions: number): number {
  return partitionOfHigh(high32(hash), partitions);
}

/** The same from the upper 32 bits of the hash. */
export function partitionOfHigh(high: number, partitions: number): number {
  return high >>> (1 + Math.clz32(partitions));
}

export function keyIdOf(
  primitives: Primitives,
  partitions: number,
  bucket: string,
  key: string,
  kind: KeyKind = "plain",
): KeyId {
  return keyIdOfBytes(primitives, partitions, idOf(primitives, bucket, key, kind));
}

/** With the beginning of a key, the result is the beginning of its id. */
export function idOf({ text }: Primitives, bucket: string, key: string, kind: KeyKind): Uint8Array {
  const bytesMax = (bucket.length + 1 + key.length) * 3;
  const room = bytesMax <= scratch.length ? scratch : new Uint8Array(bytesMax);
  let at = text.encodeInto(bucket, room, 0);
  room[at++] = SLASH;
  if (kind === "consistent") room[at++] = CONSISTENT;
  return room.slice(0, at + text.encodeInto(key, room, at));
}

/** Whether the id is that of a key in a consistent bucket. */
export function isRegister(id: Uint8Array): boolean {
  for (let at = 0; at < id.length; at++) if (id[at] === SLASH) return id[at + 1] === CONSISTENT;
  return false;
}

/** Where the key's name begins in an id whose first slash is at `slash`. */
export function keyStartOf(id: Uint8Array, slash: number): number {
  return id[slash + 1] === CONSISTENT ? slash + 2 : slash + 1;
}

export function keyIdOfBytes(primitives: Primitives, partitions: number, id: Uint8Array): KeyId {
  const hash = primitives.hash64(id);
  return { id, hash, partition: partitionOf(hash, partitions) };
}

export function namesOf(primitives: Pick<Primitives, "text">, id: Uint8Array): { bucket: string; key: string } {
  const slash = id.indexOf(SLASH);
  return {
    bucket: primitives.text.decode(id, 0, slash),
    key: primitives.text.decode(id, keyStartOf(id, slash), id.length),
  };
}

/** The name under which a node counts the registers of a bucket. Its plain keys are counted under its own name. */
export function registersOf(bucket: string): string {
  return `${bucket}/`;
}

/** Tells the bucket of a key's id. Requests mostly concern few buckets, so the last name is remembered. */
export class BucketNames {
  /** The bytes of the last bucket's name, with the slash behind it. */
  #last = new Uint8Array();
  #name = "";
  #registers = "";

  constructor(readonly primitives: Primitives) {}

  of(id: Uint8Array): string {
    const last = this.#last;
    let at = 0;
    while (at < last.length && id[at] === last[at]) at++;
    if (at === last.length && at > 0) return this.#name;
    const slash = id.indexOf(SLASH);
    this.#name = this.primitives.text.decode(id, 0, slash);
    this.#registers = registersOf(this.#name);
    this.#last = id.slice(0, slash + 1);
    return this.#name;
  }

  /** The name under which the key is counted: see {@link registersOf}. */
  countedAs(id: Uint8Array): string {
    const name = this.of(id);
    return id[this.#last.length] === CONSISTENT ? this.#registers : name;
  }
}
