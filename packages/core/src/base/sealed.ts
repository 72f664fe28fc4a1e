/**
 * Adds a checksum to this node's metadata on disk. A *sealed* value consists of a format version, a hash, and the
 * original bytes. The hash covers the entry's name too, so that an entry stored under a wrong name is detected.
 */
import { u64At, Writer } from "./bytes.js";
import { noText } from "./no-text.js";
import type { Primitives } from "./primitives.js";

const SEAL_VERSION = 1;
const SEAL_BYTES = 9;

/**
 * Buffers that all calls reuse. While a member is down, every write stores a checksummed hint, and allocating new
 * buffers each time would take longer than the hashing.
 */
const writer = /* @__PURE__ */ new Writer(noText);
let room = /* @__PURE__ */ new Uint8Array(256);

function hashOf(primitives: Primitives, name: string, bytes: Uint8Array): bigint {
  if (room.length < name.length * 3) room = new Uint8Array(name.length * 3);
  const size = primitives.text.encodeInto(name, room, 0);
  return primitives.hash64(bytes, primitives.hash64(room.subarray(0, size)));
}

export function seal(primitives: Primitives, name: string, bytes: Uint8Array): Uint8Array {
  writer.reset();
  writer.u8(SEAL_VERSION);
  writer.u64(hashOf(primitives, name, bytes));
  writer.raw(bytes);
  return writer.take();
}

/**
 * Verifies the checksum that {@link seal} has added, and returns the original bytes. Returns undefined if they are
 * damaged, were stored under another name, or have an unknown format version.
 */
export function unseal(primitives: Primitives, name: string, sealed: Uint8Array): Uint8Array | undefined {
  if (sealed.length < SEAL_BYTES || sealed[0] !== SEAL_VERSION) return undefined;
  const bytes = sealed.subarray(SEAL_BYTES);
  return u64At(sealed, 1) === hashOf(primitives, name, bytes) ? bytes : undefined;
}
