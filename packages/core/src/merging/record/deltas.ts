/**
 * Stores a long earlier value (a list or a string) in unreadable form, in about as many bytes as the write has removed
 * from it (decision 97).
 *
 * The ordinary form, a secret share of the whole value (sealing.ts), is as large as the value. A *delta* instead refers
 * to the parts that the new value still has, and encrypts the rest. The encryption key is a hash of the old value, and
 * only that key is secret-shared. So two writers that have replaced the same value can still recover it together, and
 * neither can alone.
 *
 *     old   ["tea", "milk", …]
 *     Ada   ["tea", "milk", …, "figs"]   a copy of all but the bracket, and a share of the key
 *     Bob   ["tea", …]                   two copies, "milk" encrypted, and another share of the key
 *
 * A delta is stored in the field for the share. Earlier releases still read the value's digest, and treat the delta as
 * a share that matches no other.
 */
import { MalformedError, Reader, Writer, equalBytes, u32At } from "../../base/bytes.js";
import { isJsonList, parseJson, printJson, canonicalJson, type Json } from "../values/json.js";
import type { Hashing } from "../types.js";
import type { Marks } from "./marks.js";
import { withSealed, type Earlier, type Sealed } from "./record.js";
import { bytesOf, digestOf, digestOfCanonical, inverse, multiply } from "./sealing.js";
import { Successor, textFrom, type Range } from "./successor.js";
import type { Trail } from "./trail.js";

/**
 * A change record stores a long earlier value as an encrypted diff against the new value (a *delta*), if it has at
 * least this many characters of JSON. A shorter one is stored as a secret share of the whole value, which is then
 * hardly larger than the diff.
 */
const DELTA_CHARS_MIN = 200;
const REVISION = 2;
const KEY_BYTES = 16;
const VALUE_KEY = /* @__PURE__ */ Uint8Array.of(3);
const BRIDGE_KEY = /* @__PURE__ */ Uint8Array.of(4);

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
 * Stores the earlier values of one path as encrypted diffs against its new value, for one write that replaces `old` by
 * `next`. They are encrypted so that overwritten data cannot be read from one version. The key is a hash of the earlier
 * value, and each version stores only a secret share of it.
 */
export class DeltaSealer {
  readonly #next: Successor;
  readonly #old: Successor;
  #bridgeKey: Uint8Array | undefined;
  /**
   * The values that this write has sealed so far, with their results. Equal lines of a text are encrypted with the same
   * key stream, so they must get the very same diff. Encrypting two different diffs with one key stream would leak
   * information about both.
   */
  readonly #sealed = new Map<Json, Sealed>();

  /**
   * Returns a `DeltaSealer`, which stores `old` as an encrypted diff against `next`, if `old` is a list or a string.
   * Otherwise it returns undefined. Only for lists and strings does a small edit make the change record keep the whole
   * old value. Objects are recorded member by member.
   */
  static for(trail: Trail, old: Json | undefined, next: Json | undefined): DeltaSealer | undefined {
    return isJsonList(old) || typeof old === "string" ? new DeltaSealer(trail, old, next) : undefined;
  }

  private constructor(
    private readonly trail: Trail,
    private readonly old: Json | undefined,
    next: Json | undefined,
  ) {
    this.#old = new Successor(old);
    // The old list or string is stored as a diff against the new value, but it copies from the new value only if that
    // has the same type. A later write replaces a list or a string as a whole, and updates this diff then. If the new
    // value is an object, say, later writes change it member by member. They would not update this diff, which would
    // then copy the wrong text.
    this.#next = new Successor(typeof old === typeof next && isJsonList(old) === isJsonList(next) ? next : undefined);
  }

  /**
   * Seals `value`, which is the path's old value or one line of that text, as a digest and an encrypted diff against
   * the new value (a delta). Returns undefined if `value` is too short for that to pay, and the caller then seals it as
   * a whole. This decision must depend on `value` alone, because two writers can recover it only if both have sealed it
   * in the same way.
   *
   * The result has one secret share of the diff's encryption key, and any two different shares reveal the key (Shamir's
   * scheme). `point` returns the number that selects this writer's share, its x coordinate. For a value that need not
   * be hidden, the caller's `point` returns 0. That share is the key itself, so the value stays readable.
   *
   * If more than `charsMax` characters of `value` are missing from the new value, only the digest is kept.
   */
  seal(value: Json, since: Marks, point: () => number, charsMax: number): Sealed | undefined {
    const canonical = canonicalJson(value);
    if (canonical.length < DELTA_CHARS_MIN) return undefined;
    const known = this.#sealed.get(value);
    if (known !== undefined) return known;
    const { hashing } = this.trail;
    const salt = this.trail.salt(since);
    const x = point();
    const digest = digestOfCanonical(canonical, salt, hashing);
    const { ranges, own } = this.#next.differenceOf(value === this.old ? this.#old.json : printJson(value));
    let share: Uint8Array | undefined;
    if (own.length <= charsMax) {
      const key = keyOf(VALUE_KEY, canonical, this.trail);
      const plain = new Writer(hashing.text);
      if (ranges.length > 0) plain.raw((this.#bridgeKey ??= keyOf(BRIDGE_KEY, this.#next.json, this.trail)));
      plain.raw(bytesOf(own, hashing));
      const layer = { ranges, secret: crypted(plain.view(), key, nonceOf(x), hashing) };
      share = encoded({ x, keyShare: shareOf(key, x, salt, hashing), layer, bridge: undefined }, hashing);
    }
    const sealed = { kind: "sealed", digest, share } as const;
    this.#sealed.set(value, sealed);
    return sealed;
  }

  /**
   * Keeps an earlier value recoverable when its path is written a second time. Suppose that the path held v1
   * (`earlier`), then v2 (`this.old`), and that this write stores v3. The record has v1 as an encrypted diff that
   * copies ranges of text from v2, which is about to be replaced. So this adds a *bridge*: a second diff that rebuilds
   * just those ranges from v3.
   *
   * The bridge has nothing else of v2. So it does not reveal text that was inserted in v2 and is removed in v3.
   */
  bridged(earlier: Earlier): Earlier {
    const { hashing } = this.trail;
    let key: Uint8Array | undefined;
    const kept = withSealed(earlier.kept, (sealed) => {
      const delta = decoded(sealed, hashing);
      const copied = delta?.layer.ranges.length && !delta.bridge ? this.#old.copied(delta.layer.ranges) : undefined;
      if (delta === undefined || copied === undefined) return sealed;
      const { ranges, own } = this.#next.differenceOf(copied);
      if (own !== "") key ??= keyOf(BRIDGE_KEY, this.#old.json, this.trail);
      const plain = bytesOf(own, hashing).slice();
      const secret = key === undefined ? plain : crypted(plain, key, bridgeNonceOf(delta), hashing);
      return { ...sealed, share: encoded({ ...delta, bridge: { ranges, secret } }, hashing) };
    });
    return kept === earlier.kept ? earlier : { ...earlier, kept };
  }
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

/**
 * Updates a sealed earlier value after an import or an undo has renamed the dots of the writes that set it. This is for
 * a value that is stored as an encrypted diff (a delta), and returns undefined for any other. `value` is that earlier
 * value in the clear.
 *
 * The old dots were part of the salt for two things: the value's digest, and the secret share of the key that encrypts
 * the diff. Both are computed again with the new `salt`. The key itself does not depend on any dots, so the encrypted
 * diff stays as it is.
 */
export function withSalt(sealed: Sealed, value: Json, salt: string, trail: Trail): Sealed | undefined {
  const { hashing } = trail;
  const delta = decoded(sealed, hashing);
  if (delta === undefined) return undefined;
  const keyShare = shareOf(keyOf(VALUE_KEY, canonicalJson(value), trail), delta.x, salt, hashing);
  return { kind: "sealed", digest: digestOf(value, salt, hashing), share: encoded({ ...delta, keyShare }, hashing) };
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

/**
 * Derives an encryption key by hashing a path and `json`. Suppose that the path held v1, then v2, and then v3. The diff
 * that rebuilds v1 from v2 is encrypted with the key for v1. The write of v3 adds a second diff (`Delta.bridge`), which
 * restores what the first one copies from v2, and is encrypted with the key for v2. `purpose` says which of the two
 * kinds of key is wanted.
 *
 * The digest of a sealed value is also salted with the dots of the writes that set the value, but these keys cannot be.
 * The write of v2 must already store the key for v2, and does not know its own dot yet. And an import or an undo
 * renames dots, which would change the keys of diffs that are already encrypted.
 */
function keyOf(purpose: Uint8Array, json: string, trail: Trail): Uint8Array {
  return trail.hashing.keyedHash(purpose, bytesOf(trail.salt([]) + json, trail.hashing)).slice(0, KEY_BYTES);
}

/**
 * A secret share of the key that encrypts an earlier value. The key is the height at 0 of a line, and the share is that
 * line's height at `x`. Two shares with different `x` determine the line, and so the key (see sealing.ts).
 */
function shareOf(key: Uint8Array, x: number, salt: string, hashing: Hashing): Uint8Array {
  const slopes = hashing.keyedHash(key, bytesOf(salt, hashing));
  return byWords((at) => u32At(key, at) ^ multiply(x, u32At(slopes, at)));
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

/**
 * The nonce for encrypting an earlier value's diff. The key stream is a keyed hash of this nonce. The same key also
 * hashes a salt in {@link shareOf}, and the two hashes must be unrelated. The nonce begins with 0xff, which the salt's
 * UTF-8 never has, so they cannot have the same input.
 */
function nonceOf(x: number): Uint8Array {
  return Uint8Array.of(0xff, x >>> 24, x >>> 16, x >>> 8, x);
}

/**
 * The nonce for encrypting `Delta.bridge`. Suppose that a path held v1, then v2, and now holds v3. The change record
 * stores v1 as an encrypted diff that copies parts of v2 (`layer`). Since v2 is gone, a second encrypted diff, the
 * bridge, rebuilds those parts from v3.
 *
 * If v1 is a text, each of its long lines may have its own `layer` and bridge. All these bridges are encrypted with the
 * same key, so each needs a different nonce. The first encrypted bytes of `layer` serve, because they differ between
 * lines.
 */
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

function encoded({ x, keyShare, layer, bridge }: Delta, { text }: Hashing): Uint8Array {
  const writer = new Writer(text);
  writer.u32(0);
  writer.u8(REVISION);
  writer.u32(x);
  writer.raw(keyShare);
  writer.u8(bridge === undefined ? 1 : 2);
  for (const { ranges, secret } of bridge === undefined ? [layer] : [layer, bridge]) {
    writer.uvarint(ranges.length);
    for (const { gap, from, count } of ranges) for (const number of [gap, from, count]) writer.uvarint(number);
    writer.blob(secret);
  }
  // Pad the encoded diff to a multiple of four bytes. It is stored in the field in which earlier releases expect a
  // secret share, and they reject a record in which that field has any other length.
  while (writer.length % 4 !== 0) writer.u8(0);
  return writer.take();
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
