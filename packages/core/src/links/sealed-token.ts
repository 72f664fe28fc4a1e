/** Encrypts the token with which a site calls. Backups contain the facts, but not the members' key. */
import { decodeBase64url, encodeBase64url } from "../base/base64url.js";
import { equalBytes } from "../base/bytes.js";
import type { Primitives } from "../base/primitives.js";

const TAG_BYTES = 16;
/** Separates these hashes from the other uses of the key. */
const PURPOSE = /* @__PURE__ */ asciiOf("kvorum link token");

/** The token's keyed hash is both its tag and the start of its key stream, as in SIV. So equal tokens give equal results. */
export function sealToken({ keyedHash }: Primitives, memberKey: Uint8Array, token: string): string {
  const key = keyedHash(memberKey, PURPOSE);
  const plain = asciiOf(token);
  const tag = keyedHash(key, Uint8Array.of(0, ...plain));
  return encodeBase64url(Uint8Array.of(...tag, ...masked(keyedHash, key, tag, plain)));
}

/** Undefined with another key. */
export function openToken({ keyedHash }: Primitives, memberKey: Uint8Array, sealed: string): string | undefined {
  const key = keyedHash(memberKey, PURPOSE);
  const bytes = decodeBase64url(sealed) ?? new Uint8Array();
  const tag = bytes.subarray(0, TAG_BYTES);
  const plain = masked(keyedHash, key, tag, bytes.subarray(TAG_BYTES));
  return equalBytes(tag, keyedHash(key, Uint8Array.of(0, ...plain))) ? String.fromCharCode(...plain) : undefined;
}

function masked(hash: Primitives["keyedHash"], key: Uint8Array, tag: Uint8Array, bytes: Uint8Array): Uint8Array {
  const stream: number[] = [];
  for (let block = 1; stream.length < bytes.length; block++) stream.push(...hash(key, Uint8Array.of(block, ...tag)));
  return bytes.map((byte, at) => byte ^ (stream[at] as number));
}

function asciiOf(text: string): Uint8Array {
  return Uint8Array.from(text, (letter) => letter.charCodeAt(0));
}
