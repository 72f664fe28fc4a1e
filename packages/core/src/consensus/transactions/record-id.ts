/**
 * The ID of the register that holds a transaction's record. It is in the system bucket, and its key is the
 * transaction's name in hexadecimal.
 */
import { idOf, kindOfId, namesOf } from "../../base/key-id.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import type { Primitives } from "../../base/primitives.js";

export function recordIdOf(primitives: Primitives, name: Uint8Array): Uint8Array {
  return idOf(primitives, SYSTEM_BUCKET, name.toHex(), "consistent");
}

export function isRecordId(primitives: Primitives, id: Uint8Array): boolean {
  const { bucket, key } = namesOf(primitives, id);
  return bucket === SYSTEM_BUCKET && kindOfId(id) === "consistent" && /^[0-9a-f]+$/.test(key);
}
