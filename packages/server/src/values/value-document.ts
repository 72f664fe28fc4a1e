/** Represents a value's bytes in JSON: as text if possible, and otherwise in base64. */
import { isUtf8 } from "node:buffer";

export interface ValueDocument {
  readonly value: string;
  /** `utf8` if the value is valid UTF-8, otherwise `base64`. */
  readonly encoding: "utf8" | "base64";
}

export function valueDocument(value: Uint8Array): ValueDocument {
  const bytes = asBuffer(value);
  const encoding = isUtf8(bytes) ? "utf8" : "base64";
  return { value: bytes.toString(encoding), encoding };
}

/** The same memory as a Buffer, without a copy. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
