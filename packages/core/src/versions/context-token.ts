/**
 * The causal context in the form that clients receive: an opaque, versioned token. It is *sealed*, that is, signed
 * together with its key by a secret of the cluster, so that a modified token, or one of another key, is refused (I11,
 * known disaster 8; design/formats/key-state.md).
 */
import { MalformedError, Reader, type Writer } from "../base/bytes.js";
import { sharedLimits } from "../base/limits.js";
import type { Primitives } from "../base/primitives.js";
import { scratchFor } from "../base/scratch.js";
import { readStamp, type Stamp } from "../base/hlc.js";
import type { CausalContext } from "./context.js";
import { boundContextVector, FOUND_NOTHING } from "./context.js";
import { decodeVector, encodeVector } from "./vector-codec.js";

const TOKEN_VERSION = 1;
const HASH_BYTES = 16;
const TOKEN_BYTES_MAX = Math.floor((sharedLimits.contextCharsMax * 3) / 4);

/**
 * A special value that a write can send in place of a context token. It means: replace whichever versions a quorum has
 * now. No real token is this short.
 */
export const CURRENT_CONTEXT: Uint8Array = /* @__PURE__ */ Uint8Array.of(0);

export function isCurrentContext(token: Uint8Array): boolean {
  return token.length === 1 && token[0] === 0;
}

/**
 * Whether the token encodes {@link FOUND_NOTHING}, the context of a read that found no trace of the key. It is
 * recognized by its length (one byte each for stamp and vector) and its stamp. The token's signature is not verified.
 */
export function isTokenOfNothing(token: Uint8Array): boolean {
  return token.length === 1 + HASH_BYTES + 2 && token[1 + HASH_BYTES] === FOUND_NOTHING.stamp;
}

/**
 * Whether a write's context comes from a read that found some version. That is not so if `replacesOwn` is set: the
 * client library has then added the context of its own previous write, and the application has read nothing.
 */
export function followsRead(write: {
  readonly context: Uint8Array;
  readonly replacesOwn?: boolean | undefined;
}): boolean {
  const { context, replacesOwn } = write;
  return context.length > 0 && replacesOwn !== true && !isCurrentContext(context) && !isTokenOfNothing(context);
}

/**
 * Encodes a causal context as a signed token for a client: format version (1 byte), keyed hash (16 bytes), timestamp
 * and vector. `secret` is the cluster's, and `keyId` is `bucket/key` in UTF-8.
 */
export function sealContext(
  primitives: Primitives,
  secret: Uint8Array,
  keyId: Uint8Array,
  context: CausalContext,
): Uint8Array {
  const writer = hashedFor(primitives, keyId);
  const from = writer.length;
  writer.uvarint(context.stamp);
  encodeVector(writer, boundContextVector(context.vector, []));
  return tokenOf(primitives, secret, writer, from);
}

/**
 * Encodes a causal context as a signed token for a client, like {@link sealContext}. The version vector is given in
 * encoded form, and must be small enough for a token.
 */
export function sealEncoded(
  primitives: Primitives,
  secret: Uint8Array,
  keyId: Uint8Array,
  stamp: Stamp,
  vector: Uint8Array,
): Uint8Array {
  const writer = hashedFor(primitives, keyId);
  const from = writer.length;
  writer.uvarint(stamp);
  writer.raw(vector);
  return tokenOf(primitives, secret, writer, from);
}

/**
 * Signs the bytes in `writer`, and assembles the token from the format version, that signature and the body. The body
 * (stamp and vector) is the part of `writer` that begins at `from`.
 */
function tokenOf(primitives: Primitives, secret: Uint8Array, writer: Writer, from: number): Uint8Array {
  const token = new Uint8Array(1 + HASH_BYTES + writer.length - from);
  token[0] = TOKEN_VERSION;
  token.set(primitives.keyedHash(secret, writer.view()), 1);
  token.set(writer.view(from), 1 + HASH_BYTES);
  return token;
}

/**
 * Verifies a context token's signature, and decodes it. Returns undefined if the token is malformed or modified, or
 * belongs to another key or cluster. These cases cannot be told apart.
 */
export function openContext(
  primitives: Primitives,
  secret: Uint8Array,
  keyId: Uint8Array,
  token: Uint8Array,
): CausalContext | undefined {
  if (token.length > TOKEN_BYTES_MAX) return undefined;
  try {
    const reader = new Reader(primitives.text, token);
    if (reader.u8() !== TOKEN_VERSION) return undefined;
    const hash = reader.raw(HASH_BYTES);
    const body = token.subarray(reader.offset);
    if (!equalSecretly(hash, hashOf(primitives, secret, keyId, body))) return undefined;
    const stamp = readStamp(reader);
    const vector = decodeVector(reader);
    reader.finish();
    return { vector, stamp };
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}

/** Reads a token without verifying it, for clients, which don't have the secret. Undefined if it is not a token of this version. */
export function peekContext(text: Primitives["text"], token: Uint8Array): CausalContext | undefined {
  try {
    const reader = new Reader(text, token);
    if (reader.u8() !== TOKEN_VERSION) return undefined;
    reader.raw(HASH_BYTES);
    const stamp = readStamp(reader);
    return { vector: decodeVector(reader), stamp };
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}

function hashOf(primitives: Primitives, secret: Uint8Array, keyId: Uint8Array, body: Uint8Array): Uint8Array {
  const writer = hashedFor(primitives, keyId);
  writer.raw(body);
  return primitives.keyedHash(secret, writer.view());
}

/**
 * A causal context is given to clients as a signed token. This begins the bytes that the signature covers, and the
 * caller appends the token's body, the encoded context. The key's name is written with its length, so that no other
 * pair of key and body gives the same bytes.
 */
function hashedFor(primitives: Primitives, keyId: Uint8Array): Writer {
  const writer = scratchFor(primitives.text);
  writer.u8(TOKEN_VERSION);
  writer.blob(keyId);
  return writer;
}

/**
 * Compares two hashes in constant time, wherever the first difference is, so that an attacker cannot guess a hash byte
 * by byte.
 */
function equalSecretly(a: Uint8Array, b: Uint8Array): boolean {
  let difference = a.length ^ b.length;
  for (let i = 0; i < a.length; i++) difference |= (a[i] as number) ^ (b[i] ?? 0);
  return difference === 0;
}
