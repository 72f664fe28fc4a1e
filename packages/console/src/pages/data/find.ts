/** Looks for a text among the keys of all buckets. Keys are not stored by name, so what is certain and cheap comes first. */
import { bucketProblem, keyProblem } from "@kvorum/core/checks";
import type { KeyName } from "../../data/names.js";
import { listKeys, readPreviews, readRange } from "./actions.js";
import type { Bucket, Listed } from "./types.js";

/** All keys of a bucket up to this size are looked at. In a larger one the node searches, and only for beginnings. */
export const SMALL_BUCKET_KEYS = 5_000;
const PAGE = 1_000;
const BUCKETS_AT_ONCE = 6;

/** The keys of exactly this name: `bucket/key`, or a key in any bucket. */
export async function keysNamed(text: string, buckets: readonly Bucket[], signal: AbortSignal): Promise<Listed[]> {
  const exists = async (name: Listed): Promise<boolean> => {
    // The user may have no right to read this bucket. Its keys are then found by listing them.
    if (name.isCollection === true)
      return readRange(name, { limit: 1 }, signal).then(
        ({ rows }) => rows.length > 0,
        () => false,
      );
    const [preview] = await readPreviews(name.bucket, [name], signal).catch(() => []);
    return preview?.newest !== undefined;
  };
  const named = asWholeName(text, buckets);
  const whole = named && { ...named, isCollection: buckets.find(({ name }) => name === named.bucket)?.ordered };
  if (whole !== undefined && (await exists(whole))) return [whole];
  const found: Listed[] = [];
  for (let at = 0; at < buckets.length && keyProblem(text) === undefined; at += BUCKETS_AT_ONCE) {
    const names = buckets
      .slice(at, at + BUCKETS_AT_ONCE)
      .map(({ name, ordered }) => ({ bucket: name, key: text, isCollection: ordered }));
    const isThere = await Promise.all(names.map(exists));
    found.push(...names.filter((_, place) => isThere[place]));
  }
  return found;
}

/** Keys that have the text in their name, a few at a time, the small buckets first. */
export async function* keysLike(
  text: string,
  buckets: readonly Bucket[],
  signal: AbortSignal,
): AsyncGenerator<Listed[]> {
  const whole = asWholeName(text, buckets);
  for (const { name: bucket, total, ordered } of buckets.toSorted((a, b) => a.total - b.total)) {
    const part = whole?.bucket === bucket ? whole.key : text;
    if (total === 0 || keyProblem(part) !== undefined) continue;
    const prefix = total <= SMALL_BUCKET_KEYS ? "" : part;
    let cursor: string | null | undefined;
    while (cursor !== null) {
      const page = await listKeys(bucket, { prefix, limit: PAGE, cursor }, signal);
      const like = page.keys.filter((key) => key.toLowerCase().includes(part.toLowerCase()));
      yield like.toSorted().map((key) => ({ bucket, key, isCollection: ordered }));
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
