/** Looks for a text among the keys of all buckets. Keys are not stored by name, so what is certain and cheap comes first. */
import { bucketProblem, keyProblem } from "@kvorum/core/checks";
import { ApiError } from "../../data/api.js";
import type { KeyName } from "../../data/names.js";
import { listKeys, readPreviews, readRange, storedKey } from "./actions.js";
import type { Bucket, Listed } from "./types.js";

/** All keys of a bucket up to this size are looked at. In a larger one the node searches, and only for beginnings. */
export const SMALL_BUCKET_KEYS = 5_000;
const PAGE = 1_000;
const BUCKETS_AT_ONCE = 6;

/** The keys of exactly this name: `bucket/key`, or a key in any bucket. */
export async function keysNamed(text: string, buckets: readonly Bucket[], signal: AbortSignal): Promise<Listed[]> {
  const look = (name: KeyName): Promise<Listed[]> => keyIfThere(name, buckets, signal).catch(noneIfRefused);
  const whole = asWholeName(text, buckets);
  const found = whole === undefined ? [] : await look(whole);
  if (found.length > 0) return found;
  for (let at = 0; at < buckets.length && keyProblem(text) === undefined; at += BUCKETS_AT_ONCE) {
    const some = buckets.slice(at, at + BUCKETS_AT_ONCE);
    found.push(...(await Promise.all(some.map(({ name }) => look({ bucket: name, key: text })))).flat());
  }
  return found;
}

/** The text may be no key of that bucket, or the user may only list it. Any other error leaves open whether the key is there. */
function noneIfRefused(error: unknown): Listed[] {
  if (error instanceof ApiError && [400, 403, 404].includes(error.problem.status ?? 0)) return [];
  throw error;
}

async function keyIfThere(
  { bucket, key: typed }: KeyName,
  buckets: readonly Bucket[],
  signal: AbortSignal,
): Promise<Listed[]> {
  const { table, ordered } = buckets.find(({ name }) => name === bucket) ?? {};
  const key = table === undefined ? typed : await storedKey(table, typed, signal);
  if (key === undefined) return [];
  const name = {
    bucket,
    key,
    isCollection: ordered,
    ...(table !== undefined && { table: { name: table, key: typed } }),
  };
  if (ordered === true) return (await readRange(name, { limit: 1 }, signal)).rows.length > 0 ? [name] : [];
  const [preview] = await readPreviews(bucket, [name], signal);
  if (preview?.problem !== undefined) throw new Error(preview.problem);
  return preview?.newest === undefined ? [] : [name];
}

/** Keys that have the text in their name, a few at a time, the small buckets first. */
export async function* keysLike(
  text: string,
  buckets: readonly Bucket[],
  signal: AbortSignal,
): AsyncGenerator<Listed[]> {
  const whole = asWholeName(text, buckets);
  for (const { name: bucket, total, estimated, ordered } of buckets.toSorted((a, b) => a.total - b.total)) {
    const part = whole?.bucket === bucket ? whole.key : text;
    if ((total === 0 && !estimated) || keyProblem(part) !== undefined) continue;
    const prefix = total <= SMALL_BUCKET_KEYS ? "" : part;
    let cursor: string | null | undefined;
    while (cursor !== null) {
      const page = await listKeys(bucket, { prefix, limit: PAGE, cursor }, signal);
      const like = page.keys.filter((key) => key.toLowerCase().includes(part.toLowerCase()));
      yield like.map((key) => ({ bucket, key, isCollection: ordered }));
      cursor = page.cursor;
    }
  }
}

/** `bucket/key`, or `table/key` if no bucket has the table's name. */
export function asWholeName(text: string, buckets: readonly Bucket[]): KeyName | undefined {
  const [bucket = "", key = ""] = text.split(/\/(.*)/s);
  const found = buckets.find(({ name }) => name === bucket) ?? buckets.find(({ table }) => table === bucket);
  if (found?.table !== undefined) return keyProblem(key, true) === undefined ? { bucket: found.name, key } : undefined;
  return (bucketProblem(bucket) ?? keyProblem(key)) === undefined ? { bucket, key } : undefined;
}
