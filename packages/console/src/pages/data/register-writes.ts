/** Changes of keys in consistent buckets. Each holds only if the key is still as it was shown, and so does its undo. */
import { entityTag, versionOfTag, type WrittenValue } from "@kvorum/core/checks";
import { tell } from "../../app/undo.js";
import { ApiError, keyPath, send } from "../../data/api.js";
import { titleOf } from "../../data/names.js";
import { bytesOf } from "../../parts/content.js";
import type { StoredKey } from "./types.js";

/**
 * Deletes the key if `value` is undefined, and otherwise returns its new version.
 * @throws ApiError for which {@link isOvertaken} holds, if the key has changed
 */
export async function writeRegister(shown: StoredKey, value: WrittenValue | undefined): Promise<string | undefined> {
  const version = await replace(shown, value);
  const [before] = shown.siblings;
  const undo = async (): Promise<void> => {
    await replace({ ...shown, version }, before && { ...before, expires: before.expires ?? null }).catch(
      (error: unknown) => {
        throw isOvertaken(error) ? new Error("the key has changed since") : error;
      },
    );
  };
  tell({ done: `${value === undefined ? "Deleted" : "Saved"} ${titleOf(shown)}.`, undo });
  return version;
}

/** Whether a write was refused because another one came first. */
export function isOvertaken(error: unknown): boolean {
  return error instanceof ApiError && (error.problem.status === 412 || error.problem.code === "context-used");
}

/** Returns the new version; undefined after a delete. */
async function replace({ version, ...name }: StoredKey, value: WrittenValue | undefined): Promise<string | undefined> {
  const headers: Record<string, string> =
    version === undefined ? { "If-None-Match": "*" } : { "If-Match": entityTag(version) };
  const to = keyPath("kv", name);
  if (value === undefined) return send("DELETE", to, { headers }).then(() => undefined);
  const { contentType, expires } = value;
  if (expires === null) headers["Kvorum-TTL"] = "none";
  else if (expires !== undefined && expires <= Date.now())
    throw new Error("the value has expired, so writing it would delete the key");
  else if (expires !== undefined) headers["Kvorum-Expires"] = String(expires);
  const answer = await send("PUT", to, { headers: { ...headers, "Content-Type": contentType }, body: bytesOf(value) });
  const tag = answer.headers.get("ETag");
  return tag === null ? undefined : versionOfTag(tag);
}
