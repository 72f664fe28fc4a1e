/**
 * Seals a long list or string in as many bytes as the write has removed from it (decision 97). The share of sealing.ts is as large
 * as the value. A delta copies what the next value still has, encrypts the rest with a hash of the old value, and shares only that
 * key. So two writers that have replaced the same value can still recover it together, and neither can alone.
 *
 *     old   ["tea", "milk", …]
 *     Ada   ["tea", "milk", …, "figs"]   a copy of all but the bracket, and a share of the key
 *     Bob   ["tea", …]                   two copies, "milk" encrypted, and another share of the key
 *
 * A delta takes the place of the share, so earlier releases still read the digest, and take the delta for a share that fits no other.
 */
import { MalformedError, Reader, Writer, equalBytes, u32At } from "../../base/bytes.js";
import { isJsonList, parseJson, printJson, canonicalJson, type Json } from "../values/json.js";
import type { Hashing } from "../types.js";
import type { Marks } from "./marks.js";
import { withSealed, type Earlier, type Sealed } from "./record.js";
import { bytesOf, digestOf, digestOfCanonical, inverse, multiply } from "./sealing.js";
import { Successor, textFrom, type Range } from "./successor.js";
import type { Trail } from "./trail.js";

/** Shorter values keep a whole share, which is hardly larger than a delta. */
const DELTA_CHARS_MIN = 200;
const REVISION = 2;
const KEY_BYTES = 16;
const VALUE_KEY = /* @__PURE__ */ Uint8Array.of(3);
const BRIDGE_KEY = /* @__PURE__ */ Uint8Array.of(4);

interface Delta {
  /** The point of the share. At 0 the share is the key itself, so the value is readable. */
  readonly x: number;
  readonly keyShare: Uint8Array;
  /** The value, from its successor. If it has ranges, its secret begins with the key of the bridge. */
  readonly layer: Layer;
  /** Once the successor is replaced too: what the ranges of `layer` had copied from it, from the value that has followed. */
  readonly bridge: Layer | undefined;
}

interface Layer {
  readonly ranges: readonly Range[];
  readonly secret: Uint8Array;
}

/** A sealed value, and the present value of the version that keeps it. */
export interface Share {
  readonly sealed: Sealed;
  readonly successor: Successor;
}

/** Makes the deltas of one write at one path, at which `next` follows `old`. */
export class DeltaSealer {
  readonly #next: Successor;
  readonly #old: Successor;
  #bridgeKey: Uint8Array | undefined;
  /** Equal lines must get equal bytes, because they are encrypted with the same stream. */
  readonly #sealed = new Map<Json, Sealed>();

  /** Objects are recorded member by member, so only lists and strings are replaced as wholes by a small edit. */
  static for(trail: Trail, old: Json | undefined, next: Json | undefined): DeltaSealer | undefined {
    return isJsonList(old) || typeof old === "string" ? new DeltaSealer(trail, old, next) : undefined;
  }

  private constructor(
    private readonly trail: Trail,
    private readonly old: Json | undefined,
    next: Json | undefined,
  ) {
    this.#old = new Successor(old);
    // A value of another type may get parts later, and then change without a new entry here.
    this.#next = new Successor(typeof old === typeof next && isJsonList(old) === isJsonList(next) ? next : undefined);
  }

  /**
   * Seals the old value, or one of its lines. Undefined unless that is a long list or string, which must depend on nothing else, because
   * the shares of two writers have to be of one kind. `point` gives 0 to keep it readable. If more than `charsMax` is gone, it gets no share.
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
   * The value before the old one, whose deltas copy from the old one. A bridge keeps just those copies recoverable. So it does not
   * reveal what the last write had inserted and this one removes.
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

/** Recovers the value from the deltas among these shares, which all have its digest. Undefined if they do not suffice. */
export function fromDeltas(shares: readonly Share[], salt: string, hashing: Hashing): Json | undefined {
  const deltas = shares.flatMap(({ sealed, successor }) => {
    const delta = decoded(sealed, hashing);
    return delta === undefined ? [] : { ...delta, successor, digest: sealed.digest };
  });
  // A whole share, which an earlier release has made, tells nothing of the key. But a delta that has removed nothing needs none.
  const hasWhole = shares.some(({ sealed }) => sealed.share !== undefined && !isDelta(sealed));
  const key = keyFrom(deltas) ?? (hasWhole ? new Uint8Array(KEY_BYTES) : undefined);
  if (key === undefined) return undefined;
  for (const delta of deltas) {
    const parsed = parseJson(jsonOf(delta, key, delta.successor, hashing));
    if (parsed.ok && equalBytes(digestOf(parsed.value, salt, hashing), delta.digest)) return parsed.value;
  }
  return undefined;
}

/** The delta of `value` under a new salt, for copies. Undefined if the share is no delta. */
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

/** Keys have no marks in their salt: a writer does not know its own dot yet, and a copy renames the others. */
function keyOf(purpose: Uint8Array, json: string, trail: Trail): Uint8Array {
  return trail.hashing.keyedHash(purpose, bytesOf(trail.salt([]) + json, trail.hashing)).slice(0, KEY_BYTES);
}

/** The point at `x` of a line whose height at 0 is the key, as in sealing.ts. */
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

/** The first byte keeps the blocks of the stream apart from the slopes, whose salt is a text. */
function nonceOf(x: number): Uint8Array {
  return Uint8Array.of(0xff, x >>> 24, x >>> 16, x >>> 8, x);
}

/** The lines of a text share the key of their bridges, and this differs between them. */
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

/** A whole share begins with its point, which is never 0. */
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
  // Earlier releases refuse a record whose share does not consist of whole words.
  while (writer.length % 4 !== 0) writer.u8(0);
  return writer.take();
}

/** Undefined for a whole share, a later revision, and bytes that no writer makes. */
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
