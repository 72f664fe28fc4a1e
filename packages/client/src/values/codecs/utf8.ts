/** The codecs' UTF-8 decoder. It throws on invalid bytes, and keeps a byte order mark. */

export const strictText = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
