/**
 * The React hook `useLive`, which runs a function that reads from a bucket, and runs it again when the data changes.
 */
import { useInsertionEffect, useMemo, useRef } from "react";
import { refuseUnknown } from "../options/known-options.js";
import type { LiveOptions, LiveSource } from "../calls/live.js";
import type { KvorumError } from "../base/errors.js";
import { placeOf, useStore } from "./use-store.js";

export interface UseLiveOptions extends Omit<LiveOptions, "signal" | "also"> {
  /**
   * Further buckets or collections that `read` uses, so that their changes also run it again. An entry that is null or
   * undefined is left out.
   */
  readonly also?: readonly (LiveSource | null | undefined)[] | undefined;
  /**
   * If true, `value` keeps the previous result while the hook loads again, unless the client has changed or `source` is
   * missing.
   */
  readonly keepPrevious?: boolean | undefined;
  /**
   * The props and state that `read` uses. When one changes, the hook loads again. Plain data is compared by its
   * content.
   */
  readonly deps?: readonly unknown[] | undefined;
}

export interface LiveState<R> {
  /** The last result of `read`, also while there is an `error`. */
  readonly value: R | undefined;
  readonly error: Error | undefined;
  /** True until the first result or error for the current source, options and `deps`. */
  readonly isLoading: boolean;
}

const LOADING = { value: undefined, error: undefined, isLoading: true };
const RESTART_FIRST_MS = 1_000;
const RESTART_MAX_MS = 30_000;

/**
 * Returns the result of `read`, a function that reads from the bucket or collection `source`. It runs `read` again when
 * the data in `source` changes, and renders again if the result differs. Without a `source`, it stays loading.
 */
export function useLive<Source extends LiveSource, R>(
  source: Source | null | undefined,
  read: (source: Source) => R | Promise<R>,
  options: UseLiveOptions = {},
): LiveState<R> {
  if (Array.isArray(options)) throw new TypeError("useLive takes its dependencies as an option: { deps: [...] }");
  refuseUnknown("useLive()", options, ["key", "prefix", "also", "deps", "keepPrevious"]);
  const { key, prefix, also: given = [], deps = [], keepPrevious } = options;
  if (!Array.isArray(given)) throw new TypeError("useLive takes further sources as a list: { also: [...] }");
  const also = given.filter((each): each is LiveSource => Boolean(each));
  const place = placeOf(source);
  const state = useStore<LiveState<R>, () => R | Promise<R>>(
    [...place, key, prefix, also.length, ...also.flatMap(placeOf), ...deps],
    () => read(source as Source),
    () => ({
      loading: LOADING,
      start: (show, latest) => (source ? follow(source, () => latest()(), { key, prefix, also }, show) : () => {}),
    }),
  );
  return usePrevious(state, source && keepPrevious ? (place[0] ?? true) : undefined);
}

/**
 * Implements `keepPrevious`: while `state` has no result, it gets the value that was last rendered. That happens only
 * if `client` is still the same, because another client may belong to another user.
 */
function usePrevious<R>(state: LiveState<R>, client: unknown): LiveState<R> {
  const last = useRef<{ readonly client: unknown; readonly value: R | undefined }>(undefined);
  const hasResult = state.value !== undefined || !(state.isLoading || state.error);
  const isKept = !hasResult && client !== undefined && last.current?.client === client;
  const value = isKept ? last.current?.value : state.value;
  useInsertionEffect(() => void (last.current = { client, value }));
  return useMemo(() => (value === state.value ? state : { ...state, value }), [state, value]);
}

/**
 * Runs `read` now and after each change in `source` (a live query), and passes each result to `show`, until the
 * returned function is called. If an error such as `forbidden` ends the query, it is restarted after a pause, because a
 * component could not do that itself. It is not restarted if the client has been closed.
 */
function follow<R>(
  source: LiveSource,
  read: () => R | Promise<R>,
  scope: LiveOptions,
  show: (state: LiveState<R>) => void,
): () => void {
  const stop = new AbortController();
  let value: R | undefined;
  let restart: ReturnType<typeof setTimeout> | undefined;
  async function run(pauseMs: number): Promise<void> {
    try {
      for await (const result of source.live(read, { ...scope, signal: stop.signal })) {
        if (stop.signal.aborted) return;
        if (result.error === undefined) {
          value = result.value;
          pauseMs = RESTART_FIRST_MS;
        }
        show({ value, error: result.error, isLoading: false });
      }
    } catch (error) {
      if (stop.signal.aborted) return;
      if ((error as KvorumError | undefined)?.code !== "closed")
        restart = setTimeout(() => void run(Math.min(2 * pauseMs, RESTART_MAX_MS)), pauseMs);
      show({ value, error: error as Error, isLoading: false });
    }
  }
  void run(RESTART_FIRST_MS);
  return () => {
    stop.abort();
    clearTimeout(restart);
  };
}
