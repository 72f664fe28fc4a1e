/**
 * The *scopes* of a live query: the bucket or collection on which it was started, those in its option `also`, and
 * whatever else its function has read. The query watches each of them for changes.
 */
import { sharedLimits } from "@kvorum/core/client";
import { shownKey } from "../base/key.js";
import { ValidationError } from "../base/errors.js";
import type { Transport } from "../port/transport.js";
import { onAbort } from "../base/waits/aborts.js";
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
/** If a function reads more keys of one bucket than this, the query watches their common prefix instead of each key. */
const KEYS_WATCHED_MAX = 64;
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

export function placeOf({ bucket, key }: LiveScope): string {
  return key === undefined ? bucket : shownKey(bucket, key);
}

/** Returns the scopes that cover those of a function's `reads` which the `given` scopes do not, by a unique name. */
function furtherScopes(given: readonly LiveScope[], reads: readonly Read[]): Map<string, LiveScope> {
  const byBucket = new Map<string, Map<string, LiveScope>>();
  for (const read of reads) {
    if (given.some((scope) => covers(scope, read))) continue;
    const { bucket, key, prefix } = read;
    const scope = { transport: read.transport as Transport, bucket, key, prefix };
    // A list accepts a prefix that no key can have. Its result never changes.
    if (watchProblem(scope) !== undefined) continue;
    const place = nameOf({ transport: scope.transport, bucket });
    byBucket.set(place, (byBucket.get(place) ?? new Map<string, LiveScope>()).set(nameOf(scope), scope));
  }
  const scopes = [...byBucket.values()].flatMap((named): LiveScope[] => {
    const all = [...named.values()];
    if (all.length <= KEYS_WATCHED_MAX) return all;
    const prefix = all.map((scope) => scope.key ?? scope.prefix ?? "").reduce(commonPrefix);
    return [{ ...(all[0] as LiveScope), key: undefined, prefix }];
  });
  return new Map(scopes.map((scope) => [nameOf(scope), scope]));
}

/**
 * A find in a whole bucket counts as covered by any part of that bucket, and a range query by any part of its
 * collection. The program has named that part, and only the program can know which items can match.
 */
function covers({ transport, bucket, key, prefix = "" }: LiveScope, read: Read): boolean {
  if (bucket !== read.bucket || transport.cluster !== (read.transport as Transport).cluster) return false;
  const start = read.key ?? read.prefix;
  if (start === undefined) return true;
  return key === undefined ? start.startsWith(prefix) : key === read.key && (read.sort ?? prefix).startsWith(prefix);
}

function nameOf({ transport, bucket, key, prefix = "" }: LiveScope): string {
  return JSON.stringify([transport.cluster, bucket, key, prefix]);
}

function commonPrefix(a: string, b: string): string {
  let common = "";
  for (const character of a) {
    if (!b.startsWith(character, common.length)) break;
    common += character;
  }
  return common;
}

/** The watches of one live query. */
export class ScopeWatches {
  /** The watches of the given scopes, followed by those of what else the function's latest run has read. */
  all: readonly ScopeWatch[];
  readonly #further = new Map<string, { readonly watch: ScopeWatch; readonly end: AbortController }>();

  /** All watches end when `signal` is aborted. */
  constructor(
    readonly given: readonly LiveScope[],
    signal: AbortSignal,
  ) {
    this.all = given.map((scope) => new ScopeWatch(scope, signal));
    onAbort(signal, () => this.follow([]));
  }

  /** Watches `reads` in addition to the given scopes, and ends the watches that only earlier runs have needed. */
  follow(reads: readonly Read[]): void {
    const wanted = furtherScopes(this.given, reads);
    for (const [name, { end }] of this.#further) {
      if (wanted.delete(name)) continue;
      end.abort();
      this.#further.delete(name);
    }
    for (const [name, scope] of wanted) {
      const end = new AbortController();
      this.#further.set(name, { watch: new ScopeWatch(scope, end.signal, true), end });
    }
    this.all = [...this.all.slice(0, this.given.length), ...Array.from(this.#further.values(), ({ watch }) => watch)];
  }
}

class ScopeWatch {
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
  #isUnconfirmed: boolean;

  /** `wasRead` says that the scope was read before this watch began, and so must be read again once it has. */
  constructor(
    readonly scope: LiveScope,
    readonly signal: AbortSignal,
    wasRead = false,
  ) {
    this.#isUnconfirmed = wasRead;
  }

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
