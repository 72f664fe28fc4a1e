/** What a live query follows: its own bucket or collection, and those of the option `also`. Each has a watch. */
import { sharedLimits } from "@kvorum/core/client";
import { warn } from "#platform";
import { shownKey } from "../base/key.js";
import { ValidationError } from "../errors.js";
import type { Transport } from "../transports/transport.js";
import type { Read } from "../waits/read-tracking.js";
import { nextPage, watchProblem } from "./watch.js";

export interface LiveScope {
  readonly bucket: string;
  readonly transport: Transport;
  readonly key?: string | undefined;
  readonly prefix?: string | undefined;
  /** As in `watchOf`. */
  readonly prepare?: (signal: AbortSignal) => Promise<unknown>;
}

/** A `Documents` and a collection have a `bucket`, and a bucket has a `liveScope`. */
interface Handle {
  readonly bucket?: Handle;
  readonly key?: string;
  liveScope?(key?: string): LiveScope;
}

/**
 * A watch reports a write once, perhaps before a quorum has it, and the read that follows can miss it. So one more read comes when
 * the changes have paused for this long.
 */
const CONFIRM_MS = 1_000;
const NOT_A_LIST = "also takes a list of buckets or collections, such as { also: [kv.documents(name)] }";

/** @throws ValidationError */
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
  // A key that is undefined by mistake must not turn this into a watch of the whole bucket.
  return scopeOf(handle.bucket, "key" in handle ? (handle.key ?? "") : key);
}

export function placeOf({ bucket, key }: Read | LiveScope): string {
  return key === undefined ? bucket : shownKey(bucket, key);
}

/** By the signal of a client's end: the pairs of buckets that it has warned of. */
const warned = new WeakMap<AbortSignal, Set<string>>();

/** A list of a whole bucket passes if any part of that is followed: the program may know that only this part can match. */
export function warnIfUnfollowed(scopes: readonly LiveScope[], read: Read): void {
  const covers = ({ bucket, key, prefix = "" }: LiveScope): boolean => {
    if (bucket !== read.bucket || read.key === undefined) return bucket === read.bucket;
    return key === undefined
      ? read.key.startsWith(prefix)
      : key === read.key && (read.sort ?? prefix).startsWith(prefix);
  };
  // An invalid key gets its error from the read.
  if (typeof (read.key ?? "") !== "string" || typeof (read.sort ?? "") !== "string" || scopes.some(covers)) return;
  const own = scopes[0] as LiveScope;
  const pairs = warned.get(own.transport.closed) ?? new Set<string>();
  const pair = `${own.bucket} ${read.bucket}`;
  if (pairs.has(pair)) return;
  warned.set(own.transport.closed, pairs.add(pair));
  warn(
    "KVORUM_NOT_FOLLOWED",
    `a live query of ${placeOf(own)} reads ${placeOf(read)}, but does not follow its changes, so the result can be stale: ` +
      "add that bucket or collection to the option also. (This warning is shown once.)",
  );
}

export class ScopeWatch {
  /** Set while a request waits. It never rejects. */
  asking: Promise<void> | undefined;
  /** Whether the query must read again because of this watch. The query resets it. */
  hasNews = false;
  /** That of the last request, until the query has taken it. */
  failure: { readonly error: unknown } | undefined;
  #cursor = "";
  #isUnconfirmed = false;

  constructor(
    readonly scope: LiveScope,
    readonly signal: AbortSignal,
  ) {}

  /** Resolves when the next page has arrived, or its request has failed. */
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
