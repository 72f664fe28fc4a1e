/** The changes of a bucket as an async iterable. It asks for the next page when the program has consumed the last, so memory holds one page. */
import { sharedLimits, sortProblem, keyProblem, type WatchQuery } from "@kvorum/core/client";
import { failureReasonOf, ValidationError, type KvorumError } from "../errors.js";
import { itemKeyOf, shownKey, type ItemKey } from "../base/key.js";
import { isOutlasted, untilAnswered } from "../base/retryable.js";
import type { ReadResult } from "../results/read-result.js";
import type { ChangePage, Transport } from "../transports/transport.js";
import { Age } from "../waits/time.js";
import { errorAt } from "./error-at.js";
import { refuseOtherKind, type ValueSource } from "./value-lists.js";

export interface WatchOptions {
  /** Only this key; in an ordered bucket, all its items. */
  readonly key?: string | undefined;
  /** Only keys that begin with it. Together with `key`, in an ordered bucket: only sort keys that begin with it. */
  readonly prefix?: string | undefined;
  /** Continues after the event with this `cursor`, of a watch with the same bucket, key and prefix. */
  readonly cursor?: string | undefined;
  /** Aborting ends the loop, without an error. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * - `ready` comes first. Each write that begins after it is followed by a `change` with that state or a later one, or by a `reset`.
 * - `change`: the key has what `get` would give, or was deleted or has expired. Versions may be skipped or repeated.
 * - `reset`: changes may have been missed. Read or list again; the watch goes on.
 * - `unreadable`: the key has changed, but the codec or the resolver has failed on it, as in `get`. The watch goes on.
 */
export type WatchEvent<Found> = { readonly cursor: string } & (
  | { readonly type: "ready" | "reset" }
  | ({ readonly type: "change"; readonly deleted: false } & ItemKey & Found)
  | ({ readonly type: "change"; readonly deleted: true } & ItemKey)
  | ({ readonly type: "unreadable"; readonly error: unknown } & ItemKey)
);

/** A position of the largest cluster is shorter. A member would close the connection for a much longer text. */
const CURSOR_LENGTH_MAX = 16 * 1024;

/** A watch has no event for an error. So it reports a permission that stays away for this long, by ending. */
const FORBIDDEN_MAX_MS = 60_000;
/** The same for a new watch that is over its user's share. By then the node has freed the places of watches that ended between two pages. */
const OVER_SHARE_MAX_MS = 2_500;

/** One request. */
export function nextPage(transport: Transport, query: WatchQuery, signal?: AbortSignal): Promise<ChangePage> {
  const timeoutMs = query.waitMs + sharedLimits.requestTimeoutMs;
  return transport.watch(query, { signal, timeoutMs });
}

/** `prepare` runs before the first request. Like that, it is repeated while the cluster cannot be reached. */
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
        if (change.read.siblings.length > 0) refuseOtherKind(source.consistent, change.read);
        // A page's cursor lies behind all its changes.
        yield await eventOf(
          source,
          itemKeyOf(change),
          change.read,
          at === page.changes.length - 1 ? page.cursor : cursor,
        );
      }
      cursor = page.cursor;
      page = await next(sharedLimits.watchWaitMs);
    }
  } catch (error) {
    if (signal?.aborted !== true) throw errorAt(bucket, error);
  }
}

/** The members check the rest. These texts would not reach them unchanged. */
export function watchProblem({ key, prefix = "", cursor = "" }: WatchOptions): string | undefined {
  if (typeof cursor !== "string" || cursor.length > CURSOR_LENGTH_MAX)
    return "cursor must come from an event of this watch";
  if (key !== undefined) return keyProblem(key, true) ?? sortProblem(prefix);
  return prefix === "" ? undefined : keyProblem(prefix, true);
}

async function eventOf<Found extends object>(
  source: ValueSource<Found>,
  names: ItemKey,
  read: ReadResult,
  cursor: string,
): Promise<WatchEvent<Found>> {
  try {
    const found = await source.foundOf(names, read);
    if (found === undefined) return { type: "change", ...names, deleted: true, cursor };
    return Object.assign(found, { type: "change", ...names, deleted: false, cursor } as const);
  } catch (error) {
    return { type: "unreadable", ...names, error: errorAt(shownKey(source.bucket, names), error), cursor };
  }
}
