/**
 * The changes of a bucket as an async iterable. It asks for the next page when the program has consumed the last, so
 * memory holds one page.
 */
import { cursorAfter, sharedLimits, sortProblem, keyProblem, type WatchQuery } from "@kvorum/core/client";
import { failureReasonOf, ValidationError, type KvorumError } from "../base/errors.js";
import { itemKeyOf, shownKey, type ItemKey } from "../base/key.js";
import { isOutlasted, untilAnswered } from "../base/retryable.js";
import type { ChangePage, Transport } from "../port/transport.js";
import { Age } from "../base/waits/time.js";
import { errorAt } from "../base/error-at.js";
import { refuseOtherKind, type ValueSource } from "./value-lists.js";

export interface WatchOptions {
  /** Watch only this key. In an ordered bucket, that includes all its items. */
  readonly key?: string | undefined;
  /**
   * Watch only the keys that begin with this text. Together with `key` in an ordered bucket, it applies to the sort
   * keys of that key's items.
   */
  readonly prefix?: string | undefined;
  /**
   * Continues after the event that had this `cursor`. The event must come from a watch with the same bucket, key and
   * prefix.
   */
  readonly cursor?: string | undefined;
  /** Aborting ends the loop, without an error. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * An event of a watch. Its `type` is one of these:
 * - `ready` comes first. Each write that begins after it is followed by a `change` with that state or a later one, or
 *   by a `reset`.
 * - `change`: the key has changed. The event has what `get` would return, or `deleted: true` if the key was deleted or
 *   has expired. Versions may be skipped or repeated.
 * - `reset`: changes may have been missed, so read or list the keys again. The watch continues.
 * - `unreadable`: the key has changed, but the codec or the resolver has failed on it, as it would in `get`. The watch
 *   continues.
 */
export type WatchEvent<Found> = { readonly cursor: string } & (
  | { readonly type: "ready" | "reset" }
  | Change<Found>
  | Unreadable
);

/** A key that has changed, with what `get` would return, or with `deleted: true` if it was deleted or has expired. */
export type Change<Found> =
  | ({ readonly type: "change"; readonly deleted: false } & ItemKey & Found)
  | ({ readonly type: "change"; readonly deleted: true } & ItemKey);

type Unreadable = { readonly type: "unreadable"; readonly error: unknown } & ItemKey;

/**
 * The longest cursor that the client accepts as the option of a watch. A much longer text would make the request so
 * large that a member closes the connection.
 */
const CURSOR_LENGTH_MAX = 16 * 1024;

/**
 * How long a running watch retries after a `forbidden` error, in case the program's token function returns a new grant
 * that allows the watch again. After this time it throws, because otherwise the program would never learn that it gets
 * no more changes. It throws without retrying if there is no token function, or if its first request is forbidden.
 */
const FORBIDDEN_MAX_MS = 60_000;
/**
 * How long a new watch retries if its user has reached the limit of watches on a node. A watch is a series of long
 * polls. If an earlier watch has stopped between two polls, the node counts it until it notices that no further poll
 * comes, so a retry may succeed.
 */
const OVER_SHARE_MAX_MS = 2_500;

/**
 * Requests the next page of changes. If that fails, it is up to the caller to retry. The member may hold the request
 * for `query.waitMs`, so that time is added to the timeout.
 */
export function nextPage(transport: Transport, query: WatchQuery, signal?: AbortSignal): Promise<ChangePage> {
  const timeoutMs = query.waitMs + sharedLimits.requestTimeoutMs;
  return transport.watch(query, { signal, timeoutMs });
}

/**
 * Yields the events of a watch. `prepare` runs before the first request: a strongly consistent bucket uses it to make
 * sure that the cluster knows the bucket as strongly consistent. Like the requests, it is retried during outages.
 */
export async function* watchOf<Found extends object>(
  source: ValueSource<Found>,
  options: WatchOptions,
  prepare?: () => Promise<unknown>,
): AsyncGenerator<WatchEvent<Found>, void, undefined> {
  const { bucket, transport } = source;
  const { key = "", prefix = "", signal } = options;
  let cursor = options.cursor ?? "";
  const ends = { signal, closed: transport.closed };
  const next = (waitMs: number): Promise<ChangePage> => {
    let forbidden: Age | undefined;
    let overShare: Age | undefined;
    const goesOn = (error: KvorumError): boolean =>
      isOutlasted(error, transport.hasTokenFunction, waitMs > 0) &&
      (waitMs > 0 || failureReasonOf(error) !== "user-share" || (overShare ??= new Age()).ms < OVER_SHARE_MAX_MS) &&
      (error.code !== "forbidden" || (forbidden ??= new Age()).ms < FORBIDDEN_MAX_MS);
    return untilAnswered(() => nextPage(transport, { bucket, key, prefix, cursor, waitMs }, signal), ends, goesOn);
  };
  try {
    const problem = watchProblem(options);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
    if (prepare !== undefined)
      await untilAnswered(prepare, ends, (error) => isOutlasted(error, transport.hasTokenFunction));
    let page = await next(0);
    yield { type: "ready", cursor: (cursor ||= page.cursor) };
    for (;;) {
      if (page.isReset) yield { type: "reset", cursor: page.cursor };
      for (const [at, change] of page.changes.entries()) {
        signal?.throwIfAborted();
        yield await eventOf(source, change, { cursor: cursorAfter(page, at, cursor) });
      }
      cursor = page.cursor;
      page = await next(sharedLimits.watchWaitMs);
    }
  } catch (error) {
    if (signal?.aborted !== true) throw errorAt(bucket, error);
  }
}

/**
 * Validates the options of a watch, and returns the problem if there is one. It checks only the form of the key, the
 * prefix and the cursor, so that nothing overlong or malformed is sent. The members check the rest.
 */
export function watchProblem({ key, prefix = "", cursor = "" }: WatchOptions): string | undefined {
  if (typeof cursor !== "string" || cursor.length > CURSOR_LENGTH_MAX)
    return "cursor must come from an event of this watch";
  if (key !== undefined) return keyProblem(key, true) ?? sortProblem(prefix);
  return prefix === "" ? undefined : keyProblem(prefix, true);
}

/**
 * Decodes a changed key into the event of a watch or a subscription. The fields of `more`, such as a cursor, are added
 * to the event.
 */
export async function eventOf<Found extends object, More extends object>(
  source: ValueSource<Found>,
  change: ChangePage["changes"][number],
  more: More,
): Promise<More & (Change<Found> | Unreadable)> {
  const names = itemKeyOf(change);
  if (change.read.siblings.length > 0) refuseOtherKind(source.consistent, change.read);
  try {
    const found = await source.foundOf(names, change.read);
    if (found === undefined) return { type: "change", ...names, deleted: true, ...more };
    return Object.assign(found, { type: "change", ...names, deleted: false } as const, more);
  } catch (error) {
    return { type: "unreadable", ...names, error: errorAt(shownKey(source.bucket, names), error), ...more };
  }
}
