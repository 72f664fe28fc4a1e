/**
 * Whether `value` is a `Uint8Array`. Unlike `instanceof`, this also recognizes one from another realm (global scope),
 * such as `TextEncoder` and `Buffer` return under jsdom.
 */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === "Uint8Array";
}
