/**
 * Encrypts the token with which a site connects to the other site of a link. The token is stored in a fact. Backups
 * contain the facts, but not the members' key, so they do not reveal it.
 */
import { decodeBase64url, encodeBase64url } from "../base/base64url.js";
import { equalBytes } from "../base/bytes.js";
import type { Primitives } from "../base/primitives.js";

const TAG_BYTES = 16;
/**
 * A link's token is encrypted with a key that is derived from this label and from the secret key that all members of
 * the cluster share. The label makes the derived key differ from all other uses of that secret.
 */
const PURPOSE = /* @__PURE__ */ asciiOf("kvorum link token");

/**
 * Encrypts a token. The token's keyed hash serves both as the authentication tag and as the IV of the key stream, as in
 * SIV mode. So equal tokens give equal results.
 */
export function sealToken({ keyedHash }: Primitives, memberKey: Uint8Array, token: string): string {
  const key = keyedHash(memberKey, PURPOSE);
  const plain = asciiOf(token);
  const tag = keyedHash(key, Uint8Array.of(0, ...plain));
  return encodeBase64url(Uint8Array.of(...tag, ...masked(keyedHash, key, tag, plain)));
}

/** Decrypts a token. Returns undefined if it was encrypted with a different `memberKey`. */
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
