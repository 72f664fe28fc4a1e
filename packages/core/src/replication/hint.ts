/**
 * A hint says that this node must hand a key's state over to an owner that missed it (Dynamo §4.6; known disasters 18,
 * 19). It names the key, the owner's instance, and the state at the time of the last write; the state itself is stored
 * as an ordinary record. Layout in design/formats/hint.md.
 */
import { high32, low32, MalformedError, Reader } from "../base/bytes.js";
import type { Primitives } from "../base/primitives.js";
import { scratchFor } from "../base/scratch.js";
import { seal, unseal } from "../base/sealed.js";

/** The owner that the state must be handed over to. */
export interface HintTarget {
  readonly name: string;
  readonly instance: number;
}

export interface Hint {
  readonly target: HintTarget;
  readonly partition: number;
  /** The key: UTF-8 of `bucket/key`. */
  readonly id: Uint8Array;
  /** The digest (hash) of the key's state when the hint was last written. */
  readonly digest: bigint;
  /** The size of the key's state in bytes, when the hint was last written. */
  readonly bytes: number;
  /**
   * When this node stored the first of the writes that the target missed, in milliseconds since the epoch by the wall
   * clock.
   */
  readonly sinceMs: number;
}

export const hintPrefix = "hint/";

const HINT_VERSION = 1;

/**
 * The name under which a hint is stored on disk. `slot` distinguishes keys with equal hashes. The partition comes
 * first, so that a partition's hints are one range of names.
 */
export function hintName(partition: number, hash: bigint, instance: number, slot: number): string {
  const high = Math.floor(instance / 2 ** 32);
  const low = instance >>> 0;
  return `${hintPrefix}${hex16(partition)}/${hex32(high32(hash))}${hex32(low32(hash))}/${hex16(high)}${hex32(low)}/${slot}`;
}

/** A lookup table of two hex digits for each byte, because `toString(16)` is slow for numbers above 2^31. */
const HEX = /* @__PURE__ */ Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

function hex16(value: number): string {
  return `${HEX[value >>> 8]}${HEX[value & 0xff]}`;
}

function hex32(value: number): string {
  return hex16(value >>> 16) + hex16(value & 0xffff);
}

/** Parses a hint's name; undefined for any other name. */
export function parseHintName(name: string): { partition: number; hash: bigint; instance: number } | undefined {
  const match = /^hint\/([0-9a-f]{4})\/([0-9a-f]{16})\/([0-9a-f]{12})\/\d+$/.exec(name);
  if (match === null) return undefined;
  const [, partition = "", hash = "", instance = ""] = match;
  return {
    partition: Number.parseInt(partition, 16),
    hash: BigInt(`0x${hash}`),
    instance: Number.parseInt(instance, 16),
  };
}

export function slotOf(name: string): number {
  return Number(name.slice(name.lastIndexOf("/") + 1));
}

export function encodeHint(primitives: Primitives, name: string, hint: Hint): Uint8Array {
  const writer = scratchFor(primitives.text);
  writer.u8(HINT_VERSION);
  writer.string(hint.target.name);
  writer.u48(hint.target.instance);
  writer.u16(hint.partition);
  writer.blob(hint.id);
  writer.u64(hint.digest);
  writer.uvarint(hint.bytes);
  writer.uvarint(hint.sinceMs);
  writer.u8(0);
  return seal(primitives, name, writer.view());
}

/** Undefined if the bytes are damaged, were stored under another name, or have an unknown version. */
export function decodeHint(primitives: Primitives, name: string, value: Uint8Array): Hint | undefined {
  const bytes = unseal(primitives, name, value);
  if (bytes === undefined) return undefined;
  try {
    const reader = new Reader(primitives.text, bytes);
    if (reader.u8() !== HINT_VERSION) return undefined;
    const target = { name: reader.string(), instance: reader.u48() };
    const partition = reader.u16();
    const id = reader.blob().slice();
    const state = { digest: reader.u64(), bytes: reader.uvarint(), sinceMs: reader.uvarint() };
    // Skip a flag byte that only earlier releases use.
    reader.u8();
    reader.finish();
    return { target, partition, id, ...state };
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}
