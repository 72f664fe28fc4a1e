/** Bytes to text, for the codecs. */

export const strictText = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
