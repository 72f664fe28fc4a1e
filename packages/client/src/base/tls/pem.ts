/**
 * Reads certificates and keys from PEM files. It tolerates the line endings, indentation and encodings that editors and
 * other tools produce. Errors name the file and what is wrong with it.
 */
import type { KeyObject, X509Certificate } from "node:crypto";

export interface PemFile {
  /** How error messages refer to the file: its path, or the name of an option. */
  readonly name: string;
  readonly content: string | Uint8Array;
}

const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----[^]*?(?:-----END \1-----|(?=-----BEGIN )|$)/g;
/**
 * The first byte of a certificate or key in the binary DER format: the tag of an ASN.1 sequence. A file that begins
 * with it gets an error that says how to convert it to PEM.
 */
const DER_SEQUENCE = 0x30;

/**
 * Parses the certificates in a PEM file, in their order.
 * @throws Error if the file has none, or a damaged one.
 */
export function certificatesIn(file: PemFile): X509Certificate[] {
  const crypto = process.getBuiltinModule("node:crypto");
  return blocksOf(file, "certificate", "openssl x509 -inform der").map((block, at) => {
    try {
      return new crypto.X509Certificate(block);
    } catch (cause) {
      throw new Error(`certificate ${at + 1} of ${file.name} is cut off or damaged`, { cause });
    }
  });
}

/**
 * Parses the first private key in a PEM file.
 * @throws Error if the file has none, or if the key is encrypted or damaged.
 */
export function keyIn(file: PemFile): KeyObject {
  const [block = ""] = blocksOf(file, "private key", "openssl pkey -inform der");
  if (/BEGIN ENCRYPTED|Proc-Type: 4,ENCRYPTED/.test(block)) {
    throw new Error(`${file.name} is encrypted with a passphrase; \`openssl pkey\` writes the key without one`);
  }
  try {
    return process.getBuiltinModule("node:crypto").createPrivateKey(block);
  } catch (cause) {
    throw new Error(`the key in ${file.name} is cut off, damaged or of a kind that TLS does not use`, { cause });
  }
}

function blocksOf({ name, content }: PemFile, kind: string, converter: string): string[] {
  const text = textOf(content).replaceAll(/\s*[\r\n]\s*/g, "\n");
  const all = [...text.matchAll(BLOCK)].map(([block, label = ""]) => ({ block, label: label.toLowerCase() }));
  const wanted = all.filter(({ label }) => label.endsWith(kind));
  if (wanted.length > 0) return wanted.map(({ block }) => block);
  const none = `${name} holds no ${kind} in PEM`;
  if (text.trim() === "") throw new Error(`${none}: it is empty`);
  if (all[0] !== undefined) throw new Error(`${none}, only a block "${all[0].label.toUpperCase()}"`);
  if (text.charCodeAt(0) === DER_SEQUENCE) throw new Error(`${none}: it seems to be DER; \`${converter}\` converts it`);
  const isPath = typeof content === "string" && /^.*\.(crt|pem|key|cer)$/.test(content);
  throw new Error(isPath ? `${none}: give the file's contents, not its path` : none);
}

/**
 * Decodes a file as UTF-8, or as little-endian UTF-16 if it begins with the byte order mark of that encoding, which
 * Windows PowerShell writes.
 */
function textOf(content: string | Uint8Array): string {
  if (typeof content === "string") return content;
  const bytes = Buffer.from(content);
  return bytes.toString(bytes[0] === 0xff && bytes[1] === 0xfe ? "utf16le" : "utf8");
}
