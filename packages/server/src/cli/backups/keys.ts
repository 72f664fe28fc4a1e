/**
 * `kvorum backup-key`, and the key file that `restore --key` reads. The file has the format of the tool `age-keygen`.
 */
import { readFile, writeFile } from "node:fs/promises";
import type { KeyObject } from "node:crypto";
import { ConfigError } from "../../config/config-error.js";
import { PRIVATE_FILE } from "../../storage/data-folder/private.js";
import { drawKeys, parseIdentities } from "../../backups/cluster/age/age-keys.js";

/**
 * Generates a key pair for encrypted backups, and writes it to a file that must not exist yet. Returns the public key,
 * with which backups are encrypted.
 */
export async function makeKey(path: string): Promise<string> {
  const { recipient, identity } = drawKeys();
  const text = `# created: ${new Date().toISOString()}\n# public key: ${recipient}\n${identity}\n`;
  try {
    await writeFile(path, text, { flag: "wx", ...PRIVATE_FILE });
  } catch (error) {
    throw new ConfigError(`no key was created: ${(error as Error).message}`);
  }
  return recipient;
}

export async function readKeys(path: string | undefined): Promise<readonly KeyObject[]> {
  if (path === undefined) return [];
  try {
    return parseIdentities(await readFile(path, "utf8"));
  } catch (error) {
    throw new ConfigError(`--key ${path}: ${(error as Error).message}`);
  }
}
