/**
 * Reads the long earlier values (lists and strings) that releases 0.5 and 0.6 have sealed as *deltas*. A delta refers to
 * the parts that the new value still has, and encrypts the rest. The key is a hash of the old value, and is
 * secret-shared (sealing.ts). So two versions that have replaced the same value can recover it together.
 *
 *     old   ["tea", "milk", …]
 *     Ada   ["tea", "milk", …, "figs"]   a copy of all but the bracket, and a share of the key
 *     Bob   ["tea", …]                   two copies, "milk" encrypted, and another share of the key
 */
import { MalformedError, Reader, equalBytes, u32At } from "../../base/bytes.js";
import { parseJson, type Json } from "../values/json.js";
import type { Hashing } from "../types.js";
import type { Sealed } from "./record.js";
import { digestOf, inverse, multiply } from "./sealing.js";
import { textFrom, type Range, type Successor } from "./successor.js";

const REVISION = 2;
const KEY_BYTES = 16;

interface Delta {
  /**
   * The key that encrypts this diff is split into secret shares (Shamir's scheme). Each share is a point on a straight
   * line whose height at 0 is the key, and this version's point is (`x`, `keyShare`). So two versions with different
   * `x` can recover the key together. If `x` is 0, `keyShare` is the key itself, and one version alone can read the
   * earlier value.
   */
  readonly x: number;
  readonly keyShare: Uint8Array;
  /**
   * The earlier value v1, as a diff against the value v2 that replaced it. The diff has the ranges of characters to
   * copy from the JSON of v2, and the rest of v1 as encrypted text. `keyShare` is a secret share of the key for that
   * text.
   *
   * If a later write replaces v2, it adds a second diff (`bridge`) that restores the copied characters, and encrypts
   * that with a hash of v2. Whoever recovers v1 needs that hash, but no longer has v2. So if there are ranges to copy,
   * the hash is stored in advance, at the start of this diff's encrypted text.
   */
  readonly layer: Layer;
  /**
   * A second diff, which is added when the path is written once more. Suppose that the path held v1, then v2, and now
   * holds v3. `layer` rebuilds v1 by copying text from v2, which the version no longer has. This diff rebuilds that
   * copied text from v3, so that v1 stays recoverable.
   */
  readonly bridge: Layer | undefined;
}

interface Layer {
  readonly ranges: readonly Range[];
  readonly secret: Uint8Array;
}

/**
 * A sealed (unreadable) earlier value, together with the present value at the same path in the same version
 * (`successor`). A long earlier value is sealed as an encrypted diff, which copies text from the present value, so both
 * are needed to recover it.
 */
export interface Share {
  readonly sealed: Sealed;
  readonly successor: Successor;
}

/**
 * Recovers a path's earlier value that several versions have replaced. Each keeps the value's digest, an encrypted diff
 * (a delta) against its own new value, and one secret share of the encryption key. All of `shares` must have the same
 * digest, and so stand for the same earlier value. Returns undefined if they are not enough to recover it.
 */
export function fromDeltas(shares: readonly Share[], salt: string, hashing: Hashing): Json | undefined {
  const deltas = shares.flatMap(({ sealed, successor }) => {
    const delta = decoded(sealed, hashing);
    return delta === undefined ? [] : { ...delta, successor, digest: sealed.digest };
  });
  // A delta stores an earlier value as a diff: the ranges to copy from the new value, which are readable, and the
  // remaining text, which is encrypted. The key takes the secret shares of two versions. A version from an earlier
  // release has a share of the whole value instead, which does not help to find the key.
  //
  // But if the ranges make up all of the earlier value, no key is needed. So if there is a version from such a release,
  // try the deltas with a dummy key. The loop below accepts a result only if it matches the stored digest of the
  // earlier value.
  const hasWhole = shares.some(({ sealed }) => sealed.share !== undefined && !isDelta(sealed));
  const key = keyFrom(deltas) ?? (hasWhole ? new Uint8Array(KEY_BYTES) : undefined);
  if (key === undefined) return undefined;
  for (const delta of deltas) {
    const parsed = parseJson(jsonOf(delta, key, delta.successor, hashing));
    if (parsed.ok && equalBytes(digestOf(parsed.value, salt, hashing), delta.digest)) return parsed.value;
  }
  return undefined;
}

function jsonOf(delta: Delta, key: Uint8Array, successor: Successor, hashing: Hashing): string {
  const { x, layer, bridge } = delta;
  const textOf = (bytes: Uint8Array): string => hashing.text.decode(bytes, 0, bytes.length);
  const plain = crypted(layer.secret, key, nonceOf(x), hashing);
  if (layer.ranges.length === 0) return textOf(plain);
  let copied = successor.copied((bridge ?? layer).ranges);
  if (copied === undefined) return "";
  if (bridge !== undefined) {
    const own = textOf(crypted(bridge.secret, plain.subarray(0, KEY_BYTES), bridgeNonceOf(delta), hashing));
    copied = textFrom({ ranges: bridge.ranges, own }, copied);
  }
  return textFrom({ ranges: layer.ranges, own: textOf(plain.subarray(KEY_BYTES)) }, copied);
}

function keyFrom(deltas: readonly Delta[]): Uint8Array | undefined {
  const one = deltas.find(({ x }) => x === 0) ?? deltas[0];
  if (one === undefined || one.x === 0) return one?.keyShare;
  const other = deltas.find(({ x }) => x !== one.x);
  if (other === undefined) return undefined;
  const factor = multiply(one.x, inverse(one.x ^ other.x));
  const a = one.keyShare;
  const b = other.keyShare;
  return byWords((at) => u32At(a, at) ^ multiply(factor, u32At(a, at) ^ u32At(b, at)));
}

function byWords(wordAt: (at: number) => number): Uint8Array {
  return Uint8Array.from({ length: KEY_BYTES }, (_, at) => wordAt(at & ~3) >>> (24 - 8 * (at & 3)));
}

/** The nonce with which `Delta.layer` is encrypted. */
function nonceOf(x: number): Uint8Array {
  return Uint8Array.of(0xff, x >>> 24, x >>> 16, x >>> 8, x);
}

/** The nonce with which `Delta.bridge` is encrypted. */
function bridgeNonceOf({ layer }: Delta): Uint8Array {
  return layer.secret.subarray(0, KEY_BYTES);
}

/** Encrypts or decrypts, with the keyed hash in counter mode. */
function crypted(bytes: Uint8Array, key: Uint8Array, nonce: Uint8Array, { keyedHash }: Hashing): Uint8Array {
  const result = new Uint8Array(bytes.length);
  for (let at = 0; at < bytes.length;) {
    const block = keyedHash(key, Uint8Array.of(...nonce, at >>> 24, at >>> 16, at >>> 8, at));
    for (let place = 0; place < block.length && at < bytes.length; place++, at++)
      result[at] = (bytes[at] as number) ^ (block[place] as number);
  }
  return result;
}

/**
 * Whether a sealed value is stored as an encrypted diff (a delta), and not as a secret share of the whole value. Both
 * go into the field `share`. A delta begins with four zero bytes, and a share begins with its x coordinate, which is
 * never 0.
 */
function isDelta({ share }: Sealed): boolean {
  return share !== undefined && u32At(share, 0) === 0;
}

/**
 * Decodes the encrypted diff (`Delta`) by which a change record stores a long earlier value. The diff is kept in the
 * field `share`, which for other sealed values has a secret share of the whole value, so that earlier releases can
 * still read the record. Returns undefined if that field holds no diff, a diff in a later format, or malformed bytes.
 */
function decoded(sealed: Sealed, { text }: Hashing): Delta | undefined {
  if (!isDelta(sealed) || sealed.share?.[4] !== REVISION) return undefined;
  const reader = new Reader(text, sealed.share, 5);
  const rangeOf = (): Range => ({ gap: reader.uvarint(), from: reader.uvarint(), count: reader.uvarint() });
  const layerOf = (): Layer => ({ ranges: Array.from({ length: reader.count(3) }, rangeOf), secret: reader.blob() });
  try {
    const x = reader.u32();
    const keyShare = reader.raw(KEY_BYTES);
    const layers = reader.u8();
    return { x, keyShare, layer: layerOf(), bridge: layers === 2 ? layerOf() : undefined };
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}
