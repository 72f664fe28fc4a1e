/** Every change of a key that a person makes is a decision: the node stores what it replaces, and can undo it. */
import type { WriteBack, WrittenValue } from "@kvorum/core/checks";
import { bytesOf } from "../parts/content.js";
import { ApiError, ask, get, keyPath, path } from "./api.js";
import type { KeyName } from "./names.js";

export interface Shown extends KeyName {
  /** Null for a key that was never written. */
  readonly context: string | null;
  /** With it, a decision merges with all that was written since. */
  readonly state?: string | undefined;
}

/** Names a decision. Without a key it is that of a rule about many keys. */
export interface DecisionName {
  readonly id: string;
  readonly bucket: string | null;
  readonly key: string | null;
  readonly sort?: string | undefined;
  readonly table?: KeyName["table"];
}

export interface Resolution extends DecisionName {
  readonly at: number;
  readonly by: string | null;
  readonly how: string;
  readonly rule: string | null;
  readonly versions: number;
  /** The keys that a rule has decided. */
  readonly count: number;
  /** The node may still refuse, if the key was written since. */
  readonly undoable: boolean;
  readonly undone: { readonly at: number; readonly by: string | null } | null;
}

export interface Resolved {
  readonly resolution: Resolution;
  readonly context: string;
  /** Versions that were not shown, and remain. */
  readonly newer: number;
  /** Versions that were not shown, and were replaced because the bucket keeps only the last write. */
  readonly overwritten: number;
  /** 0 if the key's versions merge now. */
  readonly questions?: number;
}

/** Undefined for the decision of a rule about many keys. */
export function keyDecidedBy({ bucket, key, sort, table }: DecisionName): KeyName | undefined {
  return bucket === null || key === null ? undefined : { bucket, key, sort, table };
}

/** A large conflict takes many writes, and the node limits the time of each. */
const PATIENCE_MS = 300_000;

export function post<T>(to: string, body: object, method = "POST"): Promise<T> {
  const headers = { "Content-Type": "application/json" };
  return ask<T>(method, to, { headers, body: JSON.stringify(body), timeoutMs: PATIENCE_MS });
}

export function conflictPath(name: KeyName, ...more: readonly string[]): string {
  return keyPath("conflicts", name, ...more);
}

export interface ReadVersion extends Omit<WrittenValue, "expires"> {
  readonly dot: string;
  readonly expires?: number | undefined;
  readonly deleted?: boolean;
}

/**
 * The values that a key has just before a decision. The page may be seconds old and a draft days, and a write that is
 * concurrent with a delete survives it. So without this read, a save would bring a deleted or purged key back.
 * @throws ApiError with the code `not-found` if the key has no value
 */
export async function valuesNow(name: KeyName): Promise<readonly ReadVersion[]> {
  const { siblings } = await get<{ readonly siblings: readonly ReadVersion[] }>(conflictPath(name)).catch(
    (error: unknown) => {
      throw error instanceof ApiError ? new ApiError({ ...error.problem, effect: "none" }) : error;
    },
  );
  const values = siblings.filter(({ deleted }) => deleted !== true);
  if (values.length > 0) return values;
  const detail = "the key was deleted meanwhile, or has expired";
  throw new ApiError({ code: "not-found", status: 404, detail, effect: "none" });
}

/** Whether writing `value` gives this version. */
export function isSameValue(version: ReadVersion, value: WrittenValue): boolean {
  const isSameEnd = value.expires === undefined || value.expires === (version.expires ?? null);
  if (!isSameEnd || version.contentType !== value.contentType) return false;
  if (version.encoding === value.encoding) return version.value === value.value;
  return bytesOf(version).join() === bytesOf(value).join();
}

/** Writes `result` in the place of what was shown. `how`: for the history. An edit of a `document` leaves other questions open. */
export function decide(shown: Shown, result: WriteBack, how: string, document = false): Promise<Resolved> {
  return post(conflictPath(shown, "resolve"), { context: shown.context, state: shown.state, ...result, how, document });
}

/** Returns the number of keys that a rule had decided, and that stay as they are because they were written since. */
export async function undoDecision({ id, bucket, key, sort }: DecisionName): Promise<number> {
  if (bucket !== null && key !== null) {
    await post(conflictPath({ bucket, key, sort }, "undo"), { resolution: id });
    return 0;
  }
  let cursor = null as string | null;
  let left = 0;
  do {
    const to = path("v1", "resolutions", id, "undo");
    const page = await post<{ readonly changed: number; readonly cursor: string | null }>(to, { cursor });
    cursor = page.cursor;
    left = left + page.changed;
  } while (cursor !== null);
  return left;
}
