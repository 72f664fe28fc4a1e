/** The tokens that `kvorum login` has saved for this user, by the URL of the cluster. */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { typedPath } from "../../config/typed-text.js";
import { ADMIN_TOKEN_FILE } from "../../storage/data-folder/member-key.js";
import { failedError, messageOf } from "../../terminal/exit.js";
import type { Io } from "../../terminal/io.js";

type Saved = Readonly<Record<string, string>>;

export function savedToken(env: Io["env"], url: string): string | undefined {
  const saved = readTokens(pathFor(env));
  return saved[url] ?? Object.entries(saved).findLast(([other]) => nodeAt(other) === nodeAt(url))?.[1];
}

/**
 * Normalizes a node's URL, so that a saved token is also found under another usual spelling, such as `localhost` for
 * `127.0.0.1`. The scheme is kept, so that a token saved for `https:` is never sent unencrypted.
 */
function nodeAt(url: string): string {
  const whole = url.includes("://") ? url : `http://${url}`;
  if (!URL.canParse(whole)) return url;
  const { protocol, host, pathname } = new URL(whole);
  return `${protocol}//${host.replace(/^localhost\b(?![.-])/, "127.0.0.1")}${pathname.replace(/(\/v1)?\/*$/, "")}`;
}

/**
 * Reads the administrator's token from the data directory in `KVORUM_DATA`, as in a node's container. That grants
 * nothing new, because a user who can read the directory has full access anyway. Undefined if the variable is not set,
 * or if the token's file cannot be read. The file is usually missing if another member bootstrapped the cluster.
 */
export function tokenOfNode(env: Io["env"]): string | undefined {
  const folder = env["KVORUM_DATA"];
  if (!folder) return undefined;
  try {
    return readFileSync(join(typedPath(folder), ADMIN_TOKEN_FILE), "utf8").trim();
  } catch {
    return undefined;
  }
}

/** Saves the token for a URL, or removes the saved one if `token` is undefined. Returns the path of the file. */
export function saveToken(env: Io["env"], url: string, token: string | undefined): string {
  const path = pathFor(env);
  const others = Object.fromEntries(
    Object.entries(readTokens(path)).filter(([other]) => nodeAt(other) !== nodeAt(url)),
  );
  const saved = token === undefined ? others : { ...others, [url]: token };
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileSync(`${path}.tmp`, `${JSON.stringify(saved, undefined, 2)}\n`, { mode: 0o600 });
    renameSync(`${path}.tmp`, path);
  } catch (error) {
    throw failedError("not-saved", "Not saved", `the token can't be saved: ${messageOf(error)}; use KVORUM_TOKEN`);
  }
  return path;
}

function pathFor(env: Io["env"]): string {
  return join(env["XDG_CONFIG_HOME"] || join(env["HOME"] || homedir(), ".config"), "kvorum", "tokens.json");
}

/** Reads the saved tokens. A missing or damaged file counts as empty. */
function readTokens(path: string): Saved {
  try {
    const found: unknown = JSON.parse(readFileSync(path, "utf8"));
    return typeof found === "object" && found !== null ? (found as Saved) : {};
  } catch {
    return {};
  }
}
