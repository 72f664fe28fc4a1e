/**
 * Identifies a key: its name `bucket/key` in UTF-8, the name's 64-bit hash, and the partition, which is given by the
 * hash's top bits (Dynamo §4.2, §6.2).
 */
import { high32 } from "./bytes.js";
import type { Primitives } from "./primitives.js";

/** `id` is `bucket/key` in UTF-8. Names of buckets contain no slash, so the first slash ends the bucket's name. */
export interface KeyId {
  readonly id: Uint8Array;
  readonly hash: bigint;
  readonly partition: number;
}

export const SLASH = 0x2f;
/** Reused by every call: allocating an array for each key would cost more than hashing it. */
const scratch = new Uint8Array(4096);

/** The partition of a hash: its top bits. `partitions` is a power of two. */
export function partitionOf(hash: bigint, partitions: number): number {
  return high32(hash) >>> (1 + Math.clz32(partitions));
}

export function keyIdOf(primitives: Primitives, partitions: number, bucket: string, key: string): KeyId {
  const { text } = primitives;
  const bytesMax = (bucket.length + 1 + key.length) * 3;
  const room = bytesMax <= scratch.length ? scratch : new Uint8Array(bytesMax);
  const slash = text.encodeInto(bucket, room, 0);
  room[slash] = SLASH;
  return keyIdOfBytes(primitives, partitions, room.slice(0, slash + 1 + text.encodeInto(key, room, slash + 1)));
}

export function keyIdOfBytes(primitives: Primitives, partitions: number, id: Uint8Array): KeyId {
  const hash = primitives.hash64(id);
  return { id, hash, partition: partitionOf(hash, partitions) };
}

export function namesOf(primitives: Primitives, id: Uint8Array): { bucket: string; key: string } {
  const slash = id.indexOf(SLASH);
  return {
    bucket: primitives.text.decode(id, 0, slash),
    key: primitives.text.decode(id, slash + 1, id.length),
  };
}

/** Tells the bucket of a key's id. Requests mostly concern few buckets, so the last name is remembered. */
export class BucketNames {
  /** The bytes of the last bucket's name, with the slash behind it. */
  #last = new Uint8Array();
  #name = "";

  constructor(readonly primitives: Primitives) {}

  of(id: Uint8Array): string {
    const last = this.#last;
    let at = 0;
    while (at < last.length && id[at] === last[at]) at++;
    if (at === last.length && at > 0) return this.#name;
    const slash = id.indexOf(SLASH);
    this.#name = this.primitives.text.decode(id, 0, slash);
    this.#last = id.slice(0, slash + 1);
    return this.#name;
  }
}
