/** The building blocks of all calls on documents: sending reads and writes, and encoding and decoding values. */
import {
  followingContext,
  operationIdOf,
  READ_ON_REQUEST,
  sharedLimits,
  type DocumentWrite,
  type Trace,
} from "@kvorum/core/client";
import { readingOf, writingOf } from "../../options/asked.js";
import { msOf } from "../../base/durations.js";
import type { BucketOptions, CallOptions, PatchOptions, PutOptions, ReadOptions } from "../../options/buckets.js";
import { rememberSource } from "../../calls/sources.js";
import { encodedEdit } from "../../calls/values.js";
import type { Codec } from "../../values/codecs/codec.js";
import type { Source } from "../../values/codecs/edits/source.js";
import { startOf } from "../../values/codecs/edits/start.js";
import { schemaOf } from "../../values/codecs/merge-aids.js";
import { contextBytes, contextText } from "../../base/results/context-text.js";
import { KvorumError, ValidationError } from "../../base/errors.js";
import type { Key } from "../../base/key.js";
import { recall } from "../../values/merging/memory.js";
import { recordOfCreation, rememberRead, rememberState, rememberWritten } from "../../values/merging/recent-reads.js";
import { isPageEnding } from "../../base/platform/page-end.js";
import type { ReadResult } from "../../base/results/read-result.js";
import type { GetOptions, WriteResult } from "../../port/request-options.js";
import type { Transport } from "../../port/transport.js";
import type { Held, Initial, Target } from "../../calls/updating/target.js";
import { after } from "../../base/waits/after.js";
import { Deadline, inTime } from "../../base/waits/deadline.js";
import { now } from "../../base/waits/time.js";
import type { Document } from "../../options/documents.js";
import { documentOf, valueIn, viewOf, type View } from "./view.js";
import { writeBack, writeBackLater } from "./write-backs.js";

/**
 * The bytes of a frame that are reserved for the small fields of a document's write, such as its key and context. The
 * rest is for the values in the request, and for the versions that were read, which are left out if they do not fit.
 */
const FRAME_SPARE_BYTES = 256 * 1024;
/**
 * An editor keeps a document open, and saves its changes in the background. To tell what a save has changed, the owner
 * needs the state of the key that was edited. Soon after a read it normally has that state, so the save leaves it out,
 * and the owner asks for it if necessary. But a web page that is unloading could no longer respond, so its saves
 * include the state if that has at most this many bytes. A larger one could keep the page from sending its remaining
 * values in time.
 */
const LAST_STATE_BYTES_MAX = 4 * 1024;

export interface Edit extends Pick<Held, "bytes" | "contentType">, Omit<DocumentWrite, "r"> {
  /**
   * The ID by which the cluster recognizes a repeated `put` that has no idempotency key. It is derived from the random
   * ID in the context of the read that the put is based on.
   */
  readonly operationId?: Uint8Array | undefined;
}
export type Edited = WriteResult & { readonly after: ReadResult };

interface Saving {
  /**
   * The value from which the edit started, given as its causal context and a state of the key that includes the
   * versions which the context covers. The owner needs those versions to tell what the save, a background write of a
   * document's editor, has changed.
   */
  readonly from: { readonly context: string; readonly read: ReadResult };
  readonly idempotencyKey: string;
  /**
   * Set if this save, a background write of a document's editor, builds on an earlier save whose response has not
   * arrived yet, so that its context is unknown. That happens when the web page is about to unload. It is the earlier
   * save's idempotency key, by which the owner finds that write. `from` is then what the earlier save started from.
   */
  readonly follows?: string | undefined;
}

export class DocumentSteps<T> implements Target<T> {
  readonly codec: Codec<T>;

  constructor(
    readonly name: string,
    readonly transport: Transport,
    readonly options: Omit<BucketOptions<T>, "resolve">,
    readonly initial: Initial | undefined,
  ) {
    this.codec = options.codec;
  }

  deadline({ timeout, signal }: CallOptions): Deadline {
    const givenMs = msOf(timeout ?? this.options.timeout);
    const deadline = new Deadline(givenMs ?? this.transport.defaultTimeoutMs, {
      signal,
      closed: this.transport.closed,
    });
    deadline.mayGrow = givenMs === undefined;
    return deadline;
  }

  /**
   * Reads a key. `turn` is given only for the read of an update. Its `lostForMs` is 0 in the first attempt, and once a
   * concurrent write has made an attempt fail, the milliseconds since the update began. Under contention, one node
   * queues the key's updates, and uses this time to let the oldest go first. Such a read may wait in that queue, so it
   * ignores the option `hedge`, which would send it to a second node after a fixed delay.
   */
  async read(
    key: Key,
    options: ReadOptions,
    deadline: Deadline,
    turn?: Pick<GetOptions, "lostForMs" | "onRetry">,
  ): Promise<ReadResult> {
    const reading = readingOf(options, this.options);
    reading.signal = deadline.ends.signal;
    reading.timeoutMs = deadline.left("read");
    reading.mayGrow = deadline.mayGrow;
    reading.isOfDocument = true;
    if (turn !== undefined) Object.assign(reading, turn, { hedgeMs: undefined, isNextStep: turn.lostForMs !== 0 });
    return this.transport.get(this.name, key, reading);
  }

  async write(
    key: Key,
    edit: Edit,
    options: PutOptions & Pick<PatchOptions, "r" | "ifExists">,
    deadline: Deadline,
  ): Promise<Edited> {
    const { bytes, contentType, action, hasLost, only, isImmediate, initial, base } = edit;
    const start = edit.start ?? startOf(bytes)?.bytes;
    const before = ((initial ?? base)?.length ?? 0) + (start?.length ?? 0);
    const room = sharedLimits.clientFrameBytesMax - FRAME_SPARE_BYTES - bytes.length - before;
    if (before > 0 && room < 0) {
      const what = initial ? "initial" : base ? "its base" : "the fields that the schema has migrated";
      throw new ValidationError("too-large", `the value and ${what} are together too large for one request`);
    }
    const state = edit.read ?? recall(options.context, "state")?.read.body;
    const read = base === undefined && (state?.length ?? 0) <= room ? state : undefined;
    // Resolving a conflict keeps the document's expiry, so the default TTL does not apply.
    const defaults = action === "decide" ? { ...this.options, ttl: undefined } : this.options;
    const writing = writingOf(options, defaults, contentType);
    writing.signal = deadline.ends.signal;
    writing.timeoutMs = deadline.left("write");
    if (options.ifExists === true) writing.ifVersion = "*";
    writing.isNextStep = action === "update";
    writing.operationId = edit.operationId;
    writing.document = {
      action,
      hasLost,
      only,
      isImmediate,
      initial,
      start,
      base,
      r: options.r ?? this.options.r,
      read,
    };
    writing.mayGrow = deadline.mayGrow;
    let done = (await this.transport.put(this.name, key, bytes, writing)) as Edited;
    // A patch whose caller has declined the result gets a single version without its value.
    if (read === READ_ON_REQUEST && action === "patch" && done.after.siblings.length <= 1) return done;
    if (read === READ_ON_REQUEST) done = { ...done, after: done.after.withValue(bytes) };
    if (done.after.siblings.length > 1) done = { ...done, siblings: await this.writeBack(key, done.after, deadline) };
    const context = contextText(done.context);
    // If the owner has applied a put's changes to a newer document, no stored version has the caller's value, and the
    // put returns the context that it was given. That context still stands for the earlier read, so return here, and do
    // not overwrite this process's cached copy of that read with the new state.
    if (action === "put" && context === options.context) return done;
    // Remember the key's versions after this write. A later put with this write's context normally sends them along,
    // because the owner needs them to tell what that put has changed, and may no longer have them.
    rememberState(context, done.after);
    if (action === "put" || action === "update")
      rememberWritten(context, bytes, schemaOf(this.codec) ? undefined : done.after);
    return done;
  }

  /** Stores the key's versions after a write as one. That takes at most half of the time that the call has left. */
  writeBack(key: Key, after: ReadResult, { endMs }: Deadline): Promise<number> {
    return writeBack(this, key, after, (endMs - now()) / 2);
  }

  /**
   * Sends one save of an editor, the object that keeps a document open and writes its changes in the background. The
   * owner needs the key's state from before the edit to tell what the save has changed. With `isRecent`, that state was
   * the newest a moment ago, so the owner probably still has it. The save is then sent without it, and sent again with
   * it only if the owner responds with `not-found` (I1253). This first attempt is skipped if the save creates the
   * document, or if the state is small and the web page is unloading, and so could not send a second request.
   */
  async save(key: Key, edit: Edit, saving: Saving, isRecent: boolean): Promise<Edited> {
    const options = { context: this.#contextOf(saving), idempotencyKey: saving.idempotencyKey };
    if (options.context === "" && edit.initial === undefined) return this.#create(key, edit, saving);
    const send = (read = edit.read): Promise<Edited> => this.write(key, { ...edit, read }, options, this.deadline({}));
    const isLast = isPageEnding() && saving.from.read.body.length <= LAST_STATE_BYTES_MAX;
    if (!isRecent || isLast || edit.initial !== undefined) return send();
    try {
      return await send(READ_ON_REQUEST);
    } catch (error) {
      if (!(error instanceof KvorumError) || error.code !== "not-found") throw error;
      return error.effect === "none" ? send() : send().catch(inDoubt);
    }
  }

  #contextOf({ from: { context }, follows }: Saving): string {
    if (follows === undefined) return context;
    const id = operationIdOf(this.transport.primitives, follows);
    return contextText(followingContext({ follows: id, token: contextBytes(context) }));
  }

  /**
   * Creates a document for an editor (the object that keeps a document open and saves it in the background) whose read
   * `from.read` has found none. The write replaces no version. Its change record needs the bucket's merge rules, which
   * came with that read. The response to such a write lacks the key's new state, so the key is read afterwards.
   */
  async #create(key: Key, { bytes: value, contentType }: Edit, { from, idempotencyKey }: Saving): Promise<Edited> {
    const writing = writingOf({ context: null, idempotencyKey }, this.options, contentType);
    writing.changes = recordOfCreation(from.read, { value, contentType }, idempotencyKey);
    const done = await this.transport.put(this.name, key, value, writing);
    const after = await this.read(key, {}, this.deadline({})).catch(inDoubt);
    writeBackLater(this, key, after);
    return { ...done, after };
  }

  /**
   * Sends the delete of a document that the program has open in an editor. The request needs no idempotency key. It
   * removes only the versions that `context` covers, so even a late repetition cannot remove a newer write. Returns the
   * context that covers the delete.
   */
  async delete(key: Key, context: string): Promise<Uint8Array> {
    const options = writingOf({ context }, { ...this.options, ttl: undefined }, "");
    return (await this.transport.delete(this.name, key, options)).context;
  }

  /**
   * Turns a read into the result of `get`. It also caches the read's versions, because a later put with its context
   * sends them along, so that the owner can tell what that put has changed.
   */
  foundOf(
    read: ReadResult,
    deadline: Deadline,
    trace: Trace | undefined = read.trace,
  ): Document<T> | undefined | Promise<Document<T> | undefined> {
    rememberRead({ read, rules: undefined });
    return after(this.viewOf(read, deadline), (view) => view && this.documentOf(view, deadline, trace));
  }

  documentOf(view: View, deadline: Deadline, trace: Trace | undefined): Document<T> | Promise<Document<T>> {
    return after(this.decoded(view, deadline), (value) => {
      rememberSource(this.codec, view.version, view.bytes, value);
      return documentOf(this.codec, value, view, trace);
    });
  }

  viewOf(read: ReadResult, deadline: Deadline): View | undefined | Promise<View | undefined> {
    return inTime(viewOf(this.codec, read), deadline);
  }

  decoded(held: Held, deadline: Deadline): T | Promise<T> {
    return inTime(valueIn(this.codec, held), deadline);
  }

  encoded(
    value: T,
    context: string | undefined,
    deadline: Deadline,
    source?: Source,
  ): Uint8Array | Promise<Uint8Array> {
    return encodedEdit(this, value, context, deadline, source);
  }
}

/**
 * Rethrows `error` with the effect `unknown`. It is for a request that follows a write in the same call, such as a read
 * of the result. That request may have had no effect, but the write may have been applied, so the program must not be
 * told that nothing was written.
 */
export function inDoubt(error: unknown): never {
  throw Object.defineProperty(error, "effect", { value: "unknown" });
}
