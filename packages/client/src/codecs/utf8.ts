/** Text to bytes and back, for the codecs. */

export const strictText = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** `Buffer` writes into memory that is already allocated. `TextEncoder` allocates each time and took twice as long (measured on 1 KiB). */
export function utf8(text: string): Uint8Array {
  return plain(Buffer.from(text, "utf8"));
}

export function copyOf(bytes: Uint8Array): Uint8Array {
  return plain(Buffer.from(bytes));
}

function plain({ buffer, byteOffset, length }: Buffer): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}
