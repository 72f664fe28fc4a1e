/**
 * Keys of the age format (https://age-encryption.org/v1): a public one, `age1…`, for which a backup is encrypted, and a
 * secret one, `AGE-SECRET-KEY-1…`, which reads it. Both are X25519 keys in Bech32.
 */
import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject } from "node:crypto";
import { bech32 } from "@scure/base";
import { ConfigError } from "../../../config/config-error.js";

const PUBLIC = "age";
const SECRET = "age-secret-key-";
const KEY_BYTES = 32;
/** The fixed bytes that come before the 32 bytes of an X25519 public key in its DER encoding (RFC 8410). */
const PUBLIC_HEAD = Buffer.from("302a300506032b656e032100", "hex");
const SECRET_HEAD = Buffer.from("302e020100300506032b656e04220420", "hex");

/** Decodes a public key from its text form `age1…` into its 32 bytes. @throws ConfigError if the text is not one */
export function parseRecipient(text: string): Buffer {
  const bytes = decoded(text, PUBLIC);
  if (bytes !== undefined) return bytes;
  throw new ConfigError(`${JSON.stringify(text.slice(0, 80))} is not a public key: a public key begins with age1`);
}

/**
 * Parses a key file of the tool `age`: each line that holds a secret key gives one. Other lines are ignored.
 * @throws ConfigError if it has no key
 */
export function parseIdentities(text: string): readonly KeyObject[] {
  const lines = text.split("\n").map((line) => line.trim());
  const keys = lines.flatMap((line) => decoded(line, SECRET) ?? []);
  if (keys.length > 0) return keys.map(secretKey);
  throw new ConfigError("the key file has no line that begins with AGE-SECRET-KEY-1");
}

export function publicKey(bytes: Uint8Array): KeyObject {
  return createPublicKey({ key: Buffer.concat([PUBLIC_HEAD, bytes]), format: "der", type: "spki" });
}

/** The 32 bytes of the public key that belongs to a secret key. */
export function rawPublicKey(key: KeyObject): Buffer {
  return createPublicKey(key).export({ format: "der", type: "spki" }).subarray(PUBLIC_HEAD.length);
}

function secretKey(bytes: Uint8Array): KeyObject {
  return createPrivateKey({ key: Buffer.concat([SECRET_HEAD, bytes]), format: "der", type: "pkcs8" });
}

/** Generates a key pair in age's text form: `recipient` is the public key, and `identity` the secret one. */
export function drawKeys(): { readonly recipient: string; readonly identity: string } {
  const { privateKey } = generateKeyPairSync("x25519");
  const secret = privateKey.export({ format: "der", type: "pkcs8" }).subarray(SECRET_HEAD.length);
  return {
    recipient: bech32.encodeFromBytes(PUBLIC, rawPublicKey(privateKey)),
    identity: bech32.encodeFromBytes(SECRET, secret).toUpperCase(),
  };
}

function decoded(text: string, prefix: string): Buffer | undefined {
  try {
    const found = bech32.decodeToBytes(text);
    return found.prefix === prefix && found.bytes.length === KEY_BYTES ? Buffer.from(found.bytes) : undefined;
  } catch {
    return undefined;
  }
}
