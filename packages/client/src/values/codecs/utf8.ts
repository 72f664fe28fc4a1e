/**
 * The codecs' UTF-8 decoder. It throws on invalid bytes, and does not strip a leading byte order mark, so that a text
 * is read exactly as it was stored.
 */

export const strictText = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
