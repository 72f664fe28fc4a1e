/** Also true for a `Uint8Array` of another realm: with jsdom, `TextEncoder` and `Buffer` give such arrays. */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === "Uint8Array";
}
