/** Encrypted backups are files of the age format: its own library reads what we write, and we read what it writes. */
import { Decrypter, Encrypter } from "age-encryption";
import { expect, it } from "vitest";
import { Rng } from "@kvorum/core";
import { decrypted, encrypted, UnreadableError } from "../../../src/backups/cluster/age/age-file.js";
import { drawKeys, parseIdentities, parseRecipient } from "../../../src/backups/cluster/age/age-keys.js";
import { wholeOf } from "../../../src/backups/node/read-backup.js";

const CHUNK = 64 * 1024;
const SIZES = [0, 1, 1000, CHUNK - 1, CHUNK, CHUNK + 1, 2 * CHUNK, 3 * CHUNK + 17];
const rng = new Rng(1);
const mine = drawKeys();
const other = drawKeys();
const identities = parseIdentities(`# a comment\n${mine.identity}\n`);

function contents(size: number): Buffer {
  return Buffer.from(Array.from({ length: size }, () => rng.below(256)));
}

/** The bytes in pieces of random sizes, like those of a disk or a network. */
async function* pieces(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length;) {
    const size = 1 + rng.below(rng.pick([20, 5000, 200_000]));
    yield bytes.subarray(at, at + size);
    at += size;
  }
}

it("the format's own library reads what we encrypt, with the key of each recipient", async () => {
  for (const size of SIZES) {
    const plain = contents(size);
    const file = await wholeOf(encrypted(pieces(plain), [other.recipient, mine.recipient]));
    for (const { identity } of [mine, other]) {
      const decrypter = new Decrypter();
      decrypter.addIdentity(identity);
      expect(Buffer.from(await decrypter.decrypt(file)).equals(plain), `${size} bytes`).toBe(true);
    }
    expect((await wholeOf(decrypted(pieces(file), identities))).equals(plain), `${size} bytes`).toBe(true);
  }
});

it("we read what the format's own library encrypts", async () => {
  for (const size of SIZES) {
    const plain = contents(size);
    const encrypter = new Encrypter();
    encrypter.addRecipient(mine.recipient);
    const file = await encrypter.encrypt(plain);
    expect((await wholeOf(decrypted(pieces(file), identities))).equals(plain), `${size} bytes`).toBe(true);
  }
});

it("a file that was changed or cut off anywhere is refused, and so is one for another key", async () => {
  const file = await wholeOf(encrypted(pieces(contents(CHUNK + 100)), [mine.recipient]));
  const unreadable = async (bytes: Uint8Array, what: string): Promise<void> => {
    await expect(wholeOf(decrypted(pieces(bytes), identities)), what).rejects.toBeInstanceOf(UnreadableError);
  };
  // The header, the nonce, both chunks and their ends.
  for (const at of [0, 30, 60, 120, 180, 205, 215, 1000, CHUNK, file.length - 1]) {
    const changed = Buffer.from(file);
    changed[at] = (changed[at] as number) ^ 1;
    await unreadable(changed, `a bit at ${at}`);
    await unreadable(file.subarray(0, at), `cut off at ${at}`);
  }
  await unreadable(file.subarray(0, file.length - 116), "without its last chunk");
  await unreadable(Buffer.concat([file, Buffer.from([0])]), "with another byte");
  await expect(wholeOf(decrypted(pieces(file), parseIdentities(other.identity)))).rejects.toThrow("for other keys");
});

it("keys with a typing error are refused", () => {
  expect(() =>
    parseRecipient(mine.recipient.replace(/.$/, "b").replace(/b$/, mine.recipient.endsWith("b") ? "c" : "b")),
  ).toThrow("not a public key");
  expect(() => parseRecipient(mine.identity)).toThrow("not a public key");
  expect(() => parseIdentities(mine.recipient)).toThrow("AGE-SECRET-KEY-1");
});
