/** The options and results of the calls on documents. */
import type { Trace } from "@kvorum/core/client";
import type {
  BucketDefaults,
  BucketModel,
  PatchOptions,
  PutOptions,
  ReadOptions,
  UpdateOptions,
  WriteOptions,
} from "./buckets.js";
import type { JsonOptions } from "../values/codecs/options.js";
import type { InputOf } from "../values/codecs/codec.js";
import type { Question } from "../base/results/question.js";

/** The options of `kv.documents`. Without a schema, nothing checks that the stored values have the type `T`. */
export interface DocumentsOptions<T, In = unknown, Index extends string = string>
  extends BucketDefaults, BucketModel<Index>, JsonOptions<T, In> {
  /**
   * The value from which `update` and `patch` start if the key has no value. If several clients create the document
   * concurrently, their values are merged as edits of this initial value. `get` still returns undefined for a missing
   * key.
   */
  readonly initial?: NoInfer<T | InputOf<In, T>> | undefined;
}

/** A JSON value whose concurrent versions were merged when it was read. */
export interface Document<T> {
  /**
   * The merged value. Where there is a conflict, it has the newest of the conflicting values, but a concurrent delete
   * never hides the document. If the schema rejects the merged value, this is the newest version that it accepts, if
   * there is one.
   */
  readonly value: T;
  /**
   * The conflicts: the paths that concurrent writes have changed in different ways, and that no merge rule resolves. A
   * delete that was concurrent with a change is a conflict at the path `""`, which stands for the whole document. If
   * the schema rejects the merged value, the only conflict is at that path.
   */
  readonly questions: readonly Question<T>[];
  /**
   * The causal context of this read. To save an edit of `value`, pass this context to `put`, or pass this whole result
   * as its option `base`. That keeps the changes that others have made since. Use a context for one such put only, and
   * base the next put on the result of that one. Unless a put has an `idempotencyKey`, the cluster recognizes a repeat
   * of it by its context for ten minutes, and rejects a different put with the same context.
   */
  readonly context: string;
  /** When the value expires, in milliseconds since the epoch; absent if it does not. */
  readonly expires?: number;
  /** A report of how the cluster has handled the request, for debugging. It is set only with the option `explain`. */
  readonly trace?: Trace;
}

/**
 * The options of a document's `update`, which reads the document, calls your function with it, and writes the result.
 * That may be repeated after a concurrent write, and the timeout covers all repetitions together.
 */
export type DocumentUpdateOptions = Omit<UpdateOptions<never>, "resolve" | "hedge">;

export interface InitialOptions<T> extends DocumentUpdateOptions {
  /** The value from which this update starts if the key has none, instead of the `initial` of `kv.documents`. */
  readonly initial?: T | undefined;
}

/**
 * The type of the option `base`, which tells a write which value of a document the program has edited: what a read or a
 * write of that document has returned, or a JSON copy of that.
 */
export interface SaveBase {
  readonly context: string;
}

export interface BaseOption {
  /**
   * The result of the read or write that this write is based on, to be passed instead of its `context`. It normally
   * includes the value that was edited, so the nodes can tell exactly what the program has changed, even if they no
   * longer have that version. Only its context is used if the schema is asynchronous, or hides or changes a part of the
   * stored value. If the option is present but undefined, the read found nothing.
   */
  readonly base?: SaveBase | null | undefined;
}

/** The options of a document's `put`. */
export interface SaveOptions extends PutOptions, BaseOption {}

export interface DecideOptions extends WriteOptions, BaseOption, Pick<ReadOptions, "r"> {
  /**
   * The causal context of the read that showed the conflicts which `decide` is to resolve. A conflicting value that was
   * written after that read stays in conflict. Without a context, `decide` replaces all conflicting values at the paths
   * that it is given.
   */
  readonly context?: string | undefined;
}

/** Options of a document's `patch`. */
export interface DocumentPatchOptions<Returning extends boolean = true> extends PatchOptions {
  /** With `false`, the call returns nothing. That saves sending and parsing the whole document. */
  readonly returning?: Returning | undefined;
}
