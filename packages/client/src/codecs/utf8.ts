/** Text to bytes and back, for the codecs. */

export const strictText = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** `Buffer` writes into memory that is already allocated. `TextEncoder` allocates each time and took twice as long (measured on 1 KiB). */
export function utf8(text: string): Uint8Array {
  const bytes = Buffer.from(text, "utf8");
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}
