/** SHA-256 (FIPS 180-4). Browsers offer it only with promises, and a merge is synchronous. */

/** The first 32 bits of the fractions of the roots of the first primes. */
function rootBits(count: number, root: (prime: number) => number): Int32Array {
  const primes: number[] = [];
  for (let n = 2; primes.length < count; n++) if (primes.every((prime) => n % prime !== 0)) primes.push(n);
  return Int32Array.from(primes, (prime) => (root(prime) % 1) * 2 ** 32);
}

const INITIAL = /* @__PURE__ */ rootBits(8, Math.sqrt);
const ROUNDS = /* @__PURE__ */ rootBits(64, Math.cbrt);
const state = /* @__PURE__ */ new Int32Array(8);
const words = /* @__PURE__ */ new Int32Array(64);

/** The hash of the first `length` bytes. */
export function sha256(bytes: Uint8Array, length = bytes.length): Uint8Array {
  const byteAt = (at: number): number => (at < length ? (bytes[at] as number) : at === length ? 0x80 : 0);
  state.set(INITIAL);
  for (let start = 0; start < length + 9; start += 64) {
    for (let i = 0, at = start; i < 16; i++, at += 4) {
      words[i] = (byteAt(at) << 24) | (byteAt(at + 1) << 16) | (byteAt(at + 2) << 8) | byteAt(at + 3);
    }
    if (start + 64 >= length + 9) {
      words[14] = length / 2 ** 29;
      words[15] = length << 3;
    }
    compress();
  }
  const hash = new Uint8Array(32);
  for (let at = 0; at < 32; at++) hash[at] = (state[at >> 2] as number) >>> (24 - 8 * (at & 3));
  return hash;
}

const turn = (word: number, by: number): number => (word >>> by) | (word << (32 - by));
const at = (list: Int32Array, index: number): number => list[index] as number;

function compress(): void {
  for (let i = 16; i < 64; i++) {
    const x = at(words, i - 15);
    const y = at(words, i - 2);
    const mixed = (turn(x, 7) ^ turn(x, 18) ^ (x >>> 3)) + (turn(y, 17) ^ turn(y, 19) ^ (y >>> 10));
    words[i] = at(words, i - 16) + at(words, i - 7) + mixed;
  }
  // prettier-ignore
  let a = at(state, 0), b = at(state, 1), c = at(state, 2), d = at(state, 3), e = at(state, 4), f = at(state, 5), g = at(state, 6), h = at(state, 7);
  for (let i = 0; i < 64; i++) {
    const first =
      (h + (turn(e, 6) ^ turn(e, 11) ^ turn(e, 25)) + ((e & f) ^ (~e & g)) + at(ROUNDS, i) + at(words, i)) | 0;
    const second = ((turn(a, 2) ^ turn(a, 13) ^ turn(a, 22)) + ((a & b) ^ (a & c) ^ (b & c))) | 0;
    h = g;
    g = f;
    f = e;
    e = (d + first) | 0;
    d = c;
    c = b;
    b = a;
    a = (first + second) | 0;
  }
  [a, b, c, d, e, f, g, h].forEach((word, i) => (state[i] = at(state, i) + word));
}
