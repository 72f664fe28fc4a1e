/**
 * Lets all readers of the same state of a key share one merge by a worker process. A reader gets the cached result, or
 * waits for the merge that is already running (I2525). Computations that write, and merges that are too cheap to cache,
 * are passed on without sharing.
 */
import { setImmediate } from "node:timers";
import {
  KeptMerge,
  NOT_COMPUTED,
  type Computation,
  type KeptMerges,
  type MergeInput,
  type Offload,
  type Outcome,
} from "@kvorum/core";

interface Reader {
  readonly input: MergeInput;
  readonly done: (outcome: Outcome<unknown>) => void;
}

interface Running {
  readonly readers: Set<Reader>;
  readonly cancel: () => void;
}

export function sharingMerges(offload: Offload, kept: KeptMerges): Offload {
  const running = new Map<string, Running>();

  function start(digest: string, computation: Computation<unknown, unknown>, input: MergeInput): Running {
    const readers = new Set<Reader>();
    const cancel = offload(computation, input, (outcome) => {
      // Remove the entry only if it is still ours. If all readers of this merge had cancelled, a new merge of the same
      // state may have taken its place.
      if (running.get(digest) === merge) running.delete(digest);
      const result = new KeptMerge(outcome, input);
      // A failure is not cached: it may be due to the worker's load, so the next reader tries again.
      if (outcome.ok) kept.keep(digest, result);
      for (const reader of readers) answer(reader, result);
      readers.clear();
    });
    const merge = { readers, cancel };
    running.set(digest, merge);
    return merge;
  }

  function join(digest: string, merge: Running, reader: Reader): () => void {
    merge.readers.add(reader);
    return () => {
      if (!merge.readers.delete(reader)) return;
      setImmediate(reader.done, { ok: false, failure: NOT_COMPUTED });
      if (merge.readers.size > 0) return;
      running.delete(digest);
      merge.cancel();
    };
  }

  return (computation, input, done) => {
    const digest = kept.covers(computation) ? kept.digestOf(computation.name, input as MergeInput) : undefined;
    if (digest === undefined) return offload(computation, input, done);
    const reader = { input, done } as Reader;
    const known = kept.find(digest);
    if (known === undefined)
      return join(digest, running.get(digest) ?? start(digest, computation, reader.input), reader);
    answer(reader, known);
    return () => {};
  };
}

/**
 * Gives one of the requests that share a merge its own copy of the result. The copy is made only when that reader's
 * callback runs, so that the copies for many readers are not all in memory at once.
 */
function answer({ input, done }: Reader, result: KeptMerge): void {
  setImmediate(() => done(result.copyFor(input) as Outcome<unknown>));
}
