/**
 * The *scopes* of a live query: the bucket or collection on which it was started, and those in its option `also`. The
 * query watches each of them for changes.
 */
import { sharedLimits } from "@kvorum/core/client";
import { warn } from "#platform";
import { shownKey } from "../base/key.js";
import { ValidationError } from "../base/errors.js";
import type { Transport } from "../port/transport.js";
import type { Read } from "../base/waits/read-tracking.js";
import { nextPage, watchProblem } from "./watch.js";

export interface LiveScope {
  readonly bucket: string;
  readonly transport: Transport;
  readonly key?: string | undefined;
  readonly prefix?: string | undefined;
  /**
   * Runs before each of a live query's requests for this bucket's changes, until one of those has succeeded. A bucket
   * from `kv.consistentBucket` uses it to have the cluster make the bucket strongly consistent at its first use.
   */
  readonly prepare?: (signal: AbortSignal) => Promise<unknown>;
}

/**
 * An element of a live query's option `also`, which lists further data to watch. It is either a bucket, whose
 * `liveScope` says what to watch, or an object that wraps a `bucket`: the result of `kv.documents`, or a collection,
 * which stands for the items under one `key`.
 */
interface Handle {
  readonly bucket?: Handle;
  readonly key?: string;
  liveScope?(key?: string): LiveScope;
}

/**
 * A live query runs the program's read function whenever the data that it watches changes. After a change, it reads at
 * once, and once more when there has been no further change for this long. The second read is needed because a watch
 * may report a write before a quorum has stored it, and need not report it again. The first read can then miss that
 * write.
 */
const CONFIRM_MS = 1_000;
const NOT_A_LIST = "also takes a list of buckets or collections, such as { also: [kv.documents(name)] }";

/**
 * Returns what a live query must watch: the bucket or collection on which it was started (`own`), followed by each one
 * in its option `also`.
 * @throws ValidationError if `also` is not a list of buckets and collections, or if a key or prefix is invalid.
 */
export function scopesOf(own: LiveScope, also: unknown = []): LiveScope[] {
  if (!Array.isArray(also)) throw new ValidationError("bad-parameter", NOT_A_LIST);
  const scopes = [own, ...(also as Handle[]).map((each) => scopeOf(each))];
  for (const scope of scopes) {
    const problem = watchProblem(scope);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  }
  return scopes;
}

function scopeOf(handle: Handle | undefined, key?: string): LiveScope {
  if (typeof handle?.liveScope === "function") return handle.liveScope(key);
  if (!handle?.bucket) throw new ValidationError("bad-parameter", NOT_A_LIST);
  // A handle with the property `key` is a collection, the items under one key. If the program has passed undefined as
  // that key by mistake, use `""`, which is rejected as invalid. An undefined `key` would watch the whole bucket.
  return scopeOf(handle.bucket, "key" in handle ? (handle.key ?? "") : key);
}

export function placeOf({ bucket, key }: Read | LiveScope): string {
  return key === undefined ? bucket : shownKey(bucket, key);
}

/**
 * Warns if a live query's function reads something that the query does not watch (`scopes`), so that its result can
 * become stale. It warns once for each pair of the query's own bucket and the bucket that is read. A list of a whole
 * bucket counts as watched if any part of that bucket is, because the program may know that only this part matters.
 */
export function warnIfUnfollowed(scopes: readonly LiveScope[], read: Read): void {
  const covers = ({ bucket, key, prefix = "" }: LiveScope): boolean => {
    if (bucket !== read.bucket || read.key === undefined) return bucket === read.bucket;
    return key === undefined
      ? read.key.startsWith(prefix)
      : key === read.key && (read.sort ?? prefix).startsWith(prefix);
  };
  // Do not warn of an invalid key. The read itself will fail with a better error.
  if (typeof (read.key ?? "") !== "string" || typeof (read.sort ?? "") !== "string" || scopes.some(covers)) return;
  const own = scopes[0] as LiveScope;
  const pairs = own.transport.state.unfollowed;
  const pair = `${own.bucket} ${read.bucket}`;
  if (pairs.has(pair)) return;
  pairs.add(pair);
  warn(
    "KVORUM_NOT_FOLLOWED",
    `a live query of ${placeOf(own)} reads ${placeOf(read)}, but does not follow its changes, so the result can be stale: ` +
      "add that bucket or collection to the option also. (This warning is shown once.)",
  );
}

export class ScopeWatch {
  /** The watch's pending request, if there is one. This promise never rejects. */
  asking: Promise<void> | undefined;
  /**
   * Whether the live query must run its read function again, because this watch has reported a change, may have missed
   * one, or is due to confirm an earlier one with a second read. The query resets the field before it reads.
   */
  hasNews = false;
  /** The error of the watch's last request, if it failed. The live query clears it when it handles the error. */
  failure: { readonly error: unknown } | undefined;
  #cursor = "";
  #isUnconfirmed = false;

  constructor(
    readonly scope: LiveScope,
    readonly signal: AbortSignal,
  ) {}

  /**
   * Requests the watch's next page of changes, unless a request is pending. Resolves when the page has arrived, or the
   * request has failed. With `mayWait`, the member may hold the request until there is a change.
   */
  ask(mayWait: boolean): Promise<void> {
    return (this.asking ??= this.#next(mayWait).finally(() => (this.asking = undefined)));
  }

  async #next(mayWait: boolean): Promise<void> {
    const { bucket, transport, key = "", prefix = "", prepare } = this.scope;
    this.failure = undefined;
    try {
      if (this.#cursor === "") await prepare?.(this.signal);
      const waitMs = !mayWait ? 0 : this.#isUnconfirmed ? CONFIRM_MS : sharedLimits.watchWaitMs;
      const page = await nextPage(transport, { bucket, key, prefix, cursor: this.#cursor, waitMs }, this.signal);
      this.#cursor = page.cursor;
      const hasChanges = page.isReset || page.changes.length > 0;
      this.hasNews ||= hasChanges || this.#isUnconfirmed;
      this.#isUnconfirmed = hasChanges;
    } catch (error) {
      this.failure = { error };
    }
  }
}
