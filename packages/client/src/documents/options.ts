/** The options and results of the calls on documents. */
import type { Trace } from "@kvorum/core/client";
import type { BucketDefaults, BucketModel, ReadOptions, UpdateOptions, WriteOptions } from "../buckets/options.js";
import type { JsonOptions } from "../codecs/options.js";
import type { InputOf } from "../codecs/codec.js";
import type { Question } from "../results/question.js";

/** Without a schema, `T` is only a claim. */
export interface DocumentsOptions<T, In = unknown, Index extends string = string>
  extends BucketDefaults, BucketModel<Index>, JsonOptions<T, In> {
  /**
   * The value from which `update` and `patch` start if the key has none. Concurrent creations are merged as edits of it.
   * `get` still gives undefined for a missing key.
   */
  readonly initial?: NoInfer<T | InputOf<In, T>> | undefined;
}

/** A JSON value, read through the merge. */
export interface Document<T> {
  /** It has the newest candidate at each question. */
  readonly value: T;
  /** The paths that the merge could not decide. */
  readonly questions: readonly Question<T>[];
  /** A `put` with it is an edit of `value`. */
  readonly context: string;
  /** When the value expires, in milliseconds since the epoch; absent if it does not. */
  readonly expires?: number;
  /** Only with `explain`. */
  readonly trace?: Trace;
}

/** The timeout covers all runs of the change, with their reads and writes. */
export type DocumentUpdateOptions = Omit<UpdateOptions<never>, "resolve" | "hedge">;

export interface InitialOptions<T> extends DocumentUpdateOptions {
  /** The value from which this update starts if the key has none, instead of the `initial` of `kv.documents`. */
  readonly initial?: T | undefined;
}

export interface DecideOptions extends WriteOptions, Pick<ReadOptions, "r"> {
  /** That of the read which showed the questions. A candidate that came later stays open. Without it, all candidates are closed. */
  readonly context?: string | undefined;
}
