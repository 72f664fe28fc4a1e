/** Reads and changes of keys and buckets, as requests. A change of a key can be taken back while nothing follows it. */
import type { IndexView } from "@kvorum/core";
import type { WrittenValue } from "@kvorum/core/checks";
import { pausingUndo, tell, tellDecided } from "../../app/undo.js";
import { ApiError, ask, get, keyPath, path, send, userName, type Ask } from "../../data/api.js";
import { conflictPath, decide, post, valuesNow, type Resolved } from "../../data/decisions.js";
import { titleOf, type KeyName } from "../../data/names.js";
import { isJson, isJsonType } from "../../parts/readable.js";
import { writeRegister } from "./register-writes.js";
import type {
  BucketChange,
  BucketConfig,
  BucketPatch,
  ListedItem,
  KeyPage,
  Page,
  Preview,
  StoredKey,
  Version,
} from "./types.js";

/** Longer texts are changed in an editor of one's own. */
export const EDITED_CHARS_MAX = 200_000;
const ENVELOPE = "application/vnd.kvorum+json";
const JSON_TYPE = { "Content-Type": "application/json" };
/** The node answers after this time with the keys that it has found so far. */
const LIST_WITHIN_MS = 100;

/** All versions of a key; none if it has no value. */
export async function readKey(name: KeyName, signal?: AbortSignal): Promise<StoredKey> {
  const options = { headers: { Accept: ENVELOPE }, signal, statuses: [404] };
  return (await (await send("GET", keyPath("kv", name), options)).json()) as StoredKey;
}

/** The same, and of several versions also what programs read. */
export async function readMerged(name: KeyName, signal?: AbortSignal): Promise<StoredKey> {
  const stored = await readKey(name, signal);
  const [first, second] = stored.siblings;
  // An edit of JSON needs the state too, because programs may write the key many times before it is saved.
  const needsState =
    stored.context !== null && first?.contentType.includes("json") === true && first.value.length <= EDITED_CHARS_MAX;
  return second !== undefined || needsState ? await readVersions(name, signal) : stored;
}

/** Also the deletes that have raced a value. */
export async function readVersions(name: KeyName, signal?: AbortSignal): Promise<StoredKey> {
  const stored = await get<StoredKey>(conflictPath(name), { signal, query: { reading: "true" } });
  return stored.siblings.every(({ deleted }) => deleted) ? { ...stored, siblings: [] } : stored;
}

export function readConfig(bucket: string, signal?: AbortSignal): Promise<BucketConfig> {
  return get(path("v1", "buckets", bucket), { signal });
}

/** `cursor`: that of the page before. */
export function listKeys(
  bucket: string,
  query: { readonly prefix: string; readonly limit: number; readonly cursor: string | undefined },
  signal: AbortSignal,
): Promise<KeyPage> {
  return get(path("v1", "kv", bucket), { query: { ...query, within: LIST_WITHIN_MS }, signal });
}

export async function readRange(
  { bucket, key }: KeyName,
  query: NonNullable<Ask["query"]>,
  signal?: AbortSignal,
): Promise<Page<ListedItem>> {
  const page = await get<{ items: ListedItem[]; cursor: string | null }>(path("v1", "ranges", bucket, key), {
    query,
    signal,
  });
  return { rows: page.items.map((item) => ({ ...item, key })), cursor: page.cursor };
}

/** The text under which a table stores this value of its partition key; undefined if the key cannot have it. */
export async function storedKey(table: string, key: string, signal?: AbortSignal): Promise<string | undefined> {
  return (await get<{ key?: string }>(path("v1", "tables", table), { query: { key }, statuses: [400], signal })).key;
}

export async function readEntries(
  bucket: string,
  query: NonNullable<Ask["query"]>,
  signal: AbortSignal,
): Promise<Page<ListedItem>> {
  const options = { query: { ...query, values: "true" }, signal };
  const { entries, cursor } = await get<{ entries: ListedItem[]; cursor: string | null }>(
    path("v1", "kv", bucket),
    options,
  );
  return { rows: entries, cursor };
}

export async function readIndexes(bucket: string, signal: AbortSignal): Promise<readonly IndexView[]> {
  const options = { query: { progress: "true" }, signal };
  return (await get<{ indexes: IndexView[] }>(path("v1", "indexes", bucket), options)).indexes;
}

export async function findByIndex(
  bucket: string,
  index: string,
  query: NonNullable<Ask["query"]>,
  signal: AbortSignal,
): Promise<Page<KeyName>> {
  const to = path("v1", "indexes", bucket, index);
  const { entries, cursor } = await get<{ entries: ListedItem[]; cursor: string | null }>(to, { query, signal });
  return { rows: entries.map(({ key, sort }) => ({ bucket, key, sort })), cursor };
}

export async function readPreviews(
  bucket: string,
  names: readonly KeyName[],
  signal?: AbortSignal,
): Promise<readonly Preview[]> {
  const keys = names.map(({ key }) => key);
  const sorts = names[0]?.sort === undefined ? undefined : names.map(({ sort }) => sort);
  const options = { headers: JSON_TYPE, body: JSON.stringify({ keys, sorts }), signal };
  return (await ask<{ previews: Preview[] }>("POST", path("v1", "buckets", bucket, "previews"), options)).previews;
}

/** Writes a value in the place of what was shown. Returns the key with only that value, as the next save may replace it. */
export function writeKey(shown: StoredKey, value: WrittenValue): Promise<StoredKey> {
  return pausingUndo(async () => {
    // A key without a value does not tell the kind of its bucket.
    const mayBeRegister = shown.context === null;
    if (mayBeRegister && (await readConfig(shown.bucket)).consistency === "consistent")
      return asWritten(shown, value, { context: null, version: await writeRegister(shown, value) });
    const how = shown.siblings.length === 0 ? "wrote the first value" : "changed the value";
    if (shown.siblings.length > 0) await valuesNow(shown);
    const isDocument = await isDocumentEdit(shown, value);
    const resolved = await decide(shown, value, how, isDocument);
    tellOf(shown, "Saved", resolved);
    const reading = { contentType: value.contentType, isDocument, questions: resolved.questions ?? 0 };
    return { ...asWritten(shown, value, { context: resolved.context }), reading };
  });
}

/** Whether a value is saved as the edit of a document, which the node applies once however often it is sent. */
export async function isDocumentEdit(shown: StoredKey, { contentType }: WrittenValue): Promise<boolean> {
  if (!isJsonType(contentType)) return false;
  if (shown.reading !== undefined) return shown.reading.isDocument;
  const [only, second] = shown.siblings;
  if (shown.state === undefined || only === undefined || second !== undefined) return false;
  return isJsonType(only.contentType) && isJson(only.value) && !(await keepsLastWrite(shown));
}

async function keepsLastWrite({ bucket }: KeyName): Promise<boolean> {
  return (await readConfig(bucket)).conflicts === "lww";
}

function asWritten(
  { bucket, key, sort }: KeyName,
  { expires, ...value }: WrittenValue,
  { context, version }: Pick<StoredKey, "context" | "version">,
): StoredKey {
  const origin = { node: location.host, writer: userName.value || "you" };
  const only = { ...value, ...(expires && { expires }), dot: version ?? context ?? "", timestamp: Date.now(), origin };
  return { bucket, key, sort, context, version, siblings: [only] };
}

/** @throws ApiError with the status 412 if the key has a value that was not shown, which applications still read */
export function deleteKey(shown: StoredKey): Promise<void> {
  const overtaken = (code: "changed" | "raced"): ApiError =>
    new ApiError({ code, status: 412, detail: "the key has a newer value" });
  return pausingUndo(async () => {
    if (shown.version !== undefined) return void (await writeRegister(shown, undefined));
    const isNew = ({ dot }: Pick<Version, "dot">): boolean => !shown.siblings.some((each) => each.dot === dot);
    // Where the last write wins, the delete also removes a newer value, and its undo restores that.
    if ((await valuesNow(shown)).some(isNew) && !(await keepsLastWrite(shown))) throw overtaken("changed");
    const resolved = await decide(shown, { delete: true }, "deleted the key");
    if (resolved.newer === 0) return tellOf(shown, "Deleted", resolved);
    tell({ done: `Applications still read ${titleOf(shown)}: it was written at the moment of your delete.` });
    throw overtaken("raced");
  });
}

/** Writes an overwritten version again, in the place of what was shown, or a discarded candidate at its path. */
export function restoreVersion(shown: StoredKey, { dot }: Version): Promise<void> {
  return pausingUndo(async () => {
    tellOf(shown, "Restored", await post<Resolved>(keyPath("kv", shown, "restore"), { dot, context: shown.context }));
  });
}

function tellOf(name: KeyName, what: string, resolved: Resolved): void {
  const done = `${what} ${titleOf(name)}`;
  const { newer, overwritten, resolution } = resolved;
  // A newer version forbids an undo, also if it came too late for the node to record that with the decision.
  if (newer > 0) return tellDecided(`${done}.`, { ...resolution, undoable: false });
  tellDecided(overwritten > 0 ? `${done}, replacing a newer value. Undo restores that value.` : `${done}.`, resolution);
}

/** @throws ApiError with the code `exists` if the bucket has settings or keys */
export async function createBucket(name: string, config: BucketChange): Promise<void> {
  const headers = { ...JSON_TYPE, "If-None-Match": "*" };
  await send("PUT", path("v1", "buckets", name), { headers, body: JSON.stringify(config) });
}

/** Changes only the settings and the merge rules that `patch` names. */
export async function changeBucket(name: string, patch: BucketPatch): Promise<void> {
  const headers = { "Content-Type": "application/merge-patch+json" };
  await send("PATCH", path("v1", "buckets", name), { headers, body: JSON.stringify(patch) });
}

export async function deleteBucket(name: string): Promise<void> {
  await send("DELETE", path("v1", "buckets", name));
}

/** Deletes all keys, a page at a time, and returns how many. `told`: how many are gone so far. */
export async function emptyBucket(name: string, told: (deleted: number) => void): Promise<number> {
  let cursor: string | null = null;
  let deleted = 0;
  let failed = 0;
  do {
    const page: { deleted: number; failed: number; cursor: string | null } = await ask(
      "POST",
      `${path("v1", "buckets", name)}/empty`,
      { headers: JSON_TYPE, body: JSON.stringify({ cursor }) },
    );
    deleted += page.deleted;
    failed += page.failed;
    cursor = page.cursor;
    told(deleted);
  } while (cursor !== null);
  if (failed > 0) throw new Error(`${failed} keys were not deleted, because too few replicas responded`);
  return deleted;
}
