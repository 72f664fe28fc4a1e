/**
 * Encrypts and decrypts files in the age format (https://age-encryption.org/v1), so that the tool `age` can read them
 * too. It is built on the native ciphers of Node.js, because the format's own JavaScript library is much slower.
 */
import {
  createCipheriv,
  createDecipheriv,
  createHmac,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
  randomBytes,
  timingSafeEqual,
  type KeyObject,
} from "node:crypto";
import { parseRecipient, publicKey, rawPublicKey } from "./age-keys.js";

/** An encrypted file was changed or truncated, or none of the given secret keys can decrypt it. */
export class UnreadableError extends Error {
  override readonly name = "UnreadableError";
}

const CIPHER = "chacha20-poly1305";
const INTRO = "age-encryption.org/v1";
const STANZA_INFO = "age-encryption.org/v1/X25519";
const NO_BYTES = Buffer.alloc(0);
const FILE_KEY_BYTES = 16;
const NONCE_BYTES = 16;
const TAG_BYTES = 16;
const CHUNK_BYTES = 64 * 1024;
/**
 * Decryption gives up if it has read more than this many bytes of a file without finding the end of the age header. For
 * comparison, the header of a file encrypted for a hundred public keys has about 10 kB.
 */
const HEADER_BYTES_MAX = 64 * 1024;

/** Encrypts `contents` for the public keys `recipients`, of which there is at least one. */
export async function* encrypted(
  contents: AsyncIterable<Uint8Array>,
  recipients: readonly string[],
): AsyncGenerator<Buffer> {
  const fileKey = randomBytes(FILE_KEY_BYTES);
  const stanzas = recipients.map((each) => stanzaFor(parseRecipient(each), fileKey));
  const header = `${INTRO}\n${stanzas.join("")}---`;
  const nonce = randomBytes(NONCE_BYTES);
  yield Buffer.concat([Buffer.from(`${header} ${base64(macOf(fileKey, header))}\n`), nonce]);
  const key = derived(fileKey, nonce, "payload");
  let counter = 0;
  for await (const { chunk, isLast } of chunked(contents, CHUNK_BYTES))
    yield seal(key, chunkNonce(counter++, isLast), chunk);
}

/**
 * The size in bytes that {@link encrypted} produces from `bytes` bytes of plain text for that number of recipients.
 * With it, a stored file's size can be checked even if its catalog records only the size before encryption.
 */
export function encryptedBytes(bytes: number, recipients: number): number {
  const header = `${INTRO}\n`.length + recipients * "-> X25519 \n\n".length + "--- \n".length;
  const keys = (2 * recipients + 1) * base64(Buffer.alloc(32)).length;
  return header + keys + NONCE_BYTES + bytes + Math.max(1, Math.ceil(bytes / CHUNK_BYTES)) * TAG_BYTES;
}

/**
 * Decrypts a file that {@link encrypted} or the tool `age` has encrypted for an X25519 public key, with one of the
 * secret keys `identities`.
 * @throws UnreadableError
 */
export async function* decrypted(
  contents: AsyncIterable<Uint8Array>,
  identities: readonly KeyObject[],
): AsyncGenerator<Buffer> {
  const { header, rest } = await readHeader(contents);
  const fileKey = fileKeyOf(header, identities);
  let key: Buffer | undefined;
  let counter = 0;
  let nonce = NO_BYTES;
  const body = async function* (): AsyncGenerator<Uint8Array> {
    for await (const piece of rest) {
      const missing = NONCE_BYTES - nonce.length;
      if (missing > 0) nonce = Buffer.concat([nonce, piece.subarray(0, missing)]);
      if (piece.length > missing) yield piece.subarray(Math.max(0, missing));
    }
  };
  for await (const { chunk, isLast } of chunked(body(), CHUNK_BYTES + TAG_BYTES)) {
    key ??= derived(fileKey, nonce, "payload");
    // A chunk that consists of its authentication tag alone is empty. The age format allows that only as the single
    // chunk of an empty file, since a file could otherwise have two encodings.
    if (chunk.length < TAG_BYTES || (chunk.length === TAG_BYTES && counter > 0)) throw cutOff();
    yield unseal(key, chunkNonce(counter++, isLast), chunk) ?? fail(cutOff());
  }
}

function stanzaFor(recipient: Buffer, fileKey: Buffer): string {
  const { privateKey } = generateKeyPairSync("x25519");
  const share = rawPublicKey(privateKey);
  const shared = diffieHellman({ privateKey, publicKey: publicKey(recipient) });
  const wrapped = seal(derived(shared, Buffer.concat([share, recipient]), STANZA_INFO), Buffer.alloc(12), fileKey);
  return `-> X25519 ${base64(share)}\n${base64(wrapped)}\n`;
}

const STANZA = /^-> X25519 ([A-Za-z0-9+/]{43})\n([A-Za-z0-9+/]{43})$/gm;

/**
 * Unwraps the file's symmetric key from its header, with one of our secret keys (`identities`), and checks the header's
 * MAC.
 * @throws UnreadableError if no key fits, or if the header was changed
 */
function fileKeyOf(header: string, identities: readonly KeyObject[]): Buffer {
  const end = header.lastIndexOf("--- ");
  for (const [, share = "", wrapped = ""] of header.matchAll(STANZA)) {
    const theirs = Buffer.from(share, "base64");
    for (const privateKey of identities) {
      const shared = diffieHellman({ privateKey, publicKey: publicKey(theirs) });
      const key = derived(shared, Buffer.concat([theirs, rawPublicKey(privateKey)]), STANZA_INFO);
      const fileKey = unseal(key, Buffer.alloc(12), Buffer.from(wrapped, "base64"));
      if (fileKey === undefined) continue;
      const mac = Buffer.from(header.slice(end + 4), "base64");
      const expected = macOf(fileKey, header.slice(0, end + 3));
      if (mac.length === expected.length && timingSafeEqual(mac, expected)) return fileKey;
      throw new UnreadableError("the file's header was changed");
    }
  }
  throw new UnreadableError("the file is encrypted for other keys");
}

async function readHeader(
  contents: AsyncIterable<Uint8Array>,
): Promise<{ readonly header: string; readonly rest: AsyncIterable<Uint8Array> }> {
  const source = contents[Symbol.asyncIterator]();
  let read: Buffer = NO_BYTES;
  for (;;) {
    const text = read.toString("latin1");
    const [found] = /\n--- [^\n]*\n/.exec(text) ?? [];
    if (found !== undefined && text.startsWith(`${INTRO}\n`)) {
      const end = text.indexOf(found) + found.length;
      const first = read.subarray(end);
      const rest = async function* (): AsyncGenerator<Uint8Array> {
        yield first;
        for (let next = await source.next(); next.done !== true; next = await source.next()) yield next.value;
      };
      return { header: text.slice(0, end - 1), rest: rest() };
    }
    const next = read.length > HEADER_BYTES_MAX ? undefined : await source.next();
    if (next === undefined || next.done === true) throw new UnreadableError("the file is not encrypted, or damaged");
    read = Buffer.concat([read, next.value]);
  }
}

/**
 * Divides a stream into chunks of exactly `size` bytes, except for the last chunk. There is always a last one, which
 * may be empty, because the age format marks the last chunk in its nonce, so that a truncated file is noticed.
 */
async function* chunked(
  contents: AsyncIterable<Uint8Array>,
  size: number,
): AsyncGenerator<{ readonly chunk: Buffer; readonly isLast: boolean }> {
  let held: Uint8Array[] = [];
  let bytes = 0;
  for await (const piece of contents) {
    held.push(piece);
    bytes += piece.length;
    if (bytes <= size) continue;
    const all = Buffer.concat(held);
    let at = 0;
    // A full chunk is held back until another byte follows, because until then it may be the last one.
    for (; bytes - at > size; at += size) yield { chunk: all.subarray(at, at + size), isLast: false };
    held = [all.subarray(at)];
    bytes -= at;
  }
  yield { chunk: Buffer.concat(held), isLast: true };
}

function chunkNonce(counter: number, isLast: boolean): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeUIntBE(counter, 5, 6);
  nonce[11] = isLast ? 1 : 0;
  return nonce;
}

function seal(key: Buffer, nonce: Buffer, plain: Uint8Array): Buffer {
  const cipher = createCipheriv(CIPHER, key, nonce, { authTagLength: TAG_BYTES });
  return Buffer.concat([cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
}

/**
 * Decrypts and authenticates `sealed`, which ends with its tag. Returns undefined if the key is wrong or the bytes were
 * changed.
 */
function unseal(key: Buffer, nonce: Buffer, sealed: Buffer): Buffer | undefined {
  const decipher = createDecipheriv(CIPHER, key, nonce, { authTagLength: TAG_BYTES });
  decipher.setAuthTag(sealed.subarray(-TAG_BYTES));
  const plain = decipher.update(sealed.subarray(0, -TAG_BYTES));
  try {
    return Buffer.concat([plain, decipher.final()]);
  } catch {
    return undefined;
  }
}

function derived(secret: Uint8Array, salt: Uint8Array, info: string): Buffer {
  return Buffer.from(hkdfSync("sha256", secret, salt, info, 32));
}

function macOf(fileKey: Buffer, header: string): Buffer {
  return createHmac("sha256", derived(fileKey, NO_BYTES, "header"))
    .update(header)
    .digest();
}

function base64(bytes: Buffer): string {
  return bytes.toString("base64").replace(/=+$/, "");
}

function cutOff(): UnreadableError {
  return new UnreadableError("the file was cut off or changed");
}

function fail(error: Error): never {
  throw error;
}
