/** The hook for `live`. */
import { warnOfUnknown } from "../buckets/known-options.js";
import type { Live, LiveOptions } from "../buckets/live.js";
import type { KvorumError } from "../errors.js";
import { placeOf, useStore } from "./use-store.js";

/** Any kind of bucket, or a collection. */
export interface LiveSource {
  live<R>(read: () => R | Promise<R>, options: LiveOptions): AsyncIterable<Live<R>>;
}

export interface UseLiveOptions extends Omit<LiveOptions, "signal"> {
  /** The props and state that `read` uses. When one changes, the hook loads again. Plain data is compared by its content. */
  readonly deps?: readonly unknown[] | undefined;
}

export interface LiveState<R> {
  /** The last result of `read`, also while there is an `error`. */
  readonly value: R | undefined;
  readonly error: Error | undefined;
  /** True until the first result or error. */
  readonly isLoading: boolean;
}

const LOADING = { value: undefined, error: undefined, isLoading: true };
const RESTART_FIRST_MS = 1_000;
const RESTART_MAX_MS = 30_000;

/** Returns the result of `read`, and renders again when a change in `source` changes it. Without a `source`, it stays loading. */
export function useLive<Source extends LiveSource, R>(
  source: Source | null | undefined,
  read: (source: Source) => R | Promise<R>,
  options: UseLiveOptions = {},
): LiveState<R> {
  if (Array.isArray(options)) throw new TypeError("useLive takes its dependencies as an option: { deps: [...] }");
  warnOfUnknown("useLive()", options, ["key", "prefix", "deps"]);
  const { key, prefix, deps = [] } = options;
  return useStore<LiveState<R>, () => R | Promise<R>>(
    [...placeOf(source), key, prefix, ...deps],
    () => read(source as Source),
    () => ({
      loading: LOADING,
      start: (show, latest) => (source ? follow(source, () => latest()(), { key, prefix }, show) : () => {}),
    }),
  );
}

/** A component cannot start the loop again after an error such as `forbidden` has ended it, so this function does. */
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
        if (result.error === undefined) [value, pauseMs] = [result.value, RESTART_FIRST_MS];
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
