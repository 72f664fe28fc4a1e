/** The steps of which the calls on documents consist: requests, and values through the codec. */
import {
  followingContext,
  operationIdOf,
  READ_ON_REQUEST,
  sharedLimits,
  type DocumentWrite,
  type Trace,
} from "@kvorum/core/client";
import { readingOf, writingOf } from "../buckets/asked.js";
import { msOf } from "../buckets/durations.js";
import type { BucketOptions, CallOptions, PatchOptions, PutOptions, ReadOptions } from "../buckets/options.js";
import { rememberSource } from "../buckets/sources.js";
import { encodedEdit } from "../buckets/values.js";
import type { Codec } from "../codecs/codec.js";
import type { Source } from "../codecs/edits/source.js";
import { startOf } from "../codecs/edits/start.js";
import { schemaOf } from "../codecs/merge-aids.js";
import { contextBytes, contextText } from "../results/context-text.js";
import { KvorumError, ValidationError } from "../errors.js";
import type { Key } from "../base/key.js";
import { recall } from "../merging/memory.js";
import { recordOfCreation, rememberRead, rememberState, rememberWritten } from "../merging/recent-reads.js";
import { Saves } from "../merging/saves.js";
import { isPageEnding } from "../platform/page-end.js";
import type { ReadResult } from "../results/read-result.js";
import type { GetOptions, WriteResult } from "../connection/request-options.js";
import type { Transport } from "../transports/transport.js";
import type { Held, Initial, Target } from "../updating/target.js";
import { after } from "../waits/after.js";
import { Deadline, inTime } from "../waits/deadline.js";
import type { Document } from "./options.js";
import { documentOf, valueIn, viewOf, type View } from "./view.js";

/** What a request needs beside its value and the versions that were read. */
const FRAME_SPARE_BYTES = 256 * 1024;
/** A page that ends can answer no request for a state, so it sends that along. A larger one would take the room of the values. */
const LAST_STATE_BYTES_MAX = 4 * 1024;

export type Edit = Pick<Held, "bytes" | "contentType"> & Omit<DocumentWrite, "r">;
export type Edited = WriteResult & { readonly after: ReadResult };

interface Saving {
  /** The context that the save edits, and a state that has its versions. */
  readonly from: { readonly context: string; readonly read: ReadResult };
  readonly idempotencyKey: string;
  /** The idempotency key of a save without a response, whose value this one edits. `from` is then that of the earlier save. */
  readonly follows?: string | undefined;
}

export class DocumentSteps<T> implements Target<T> {
  readonly codec: Codec<T>;
  readonly saves: Saves;

  constructor(
    readonly name: string,
    readonly transport: Transport,
    readonly options: Omit<BucketOptions<T>, "resolve">,
    readonly initial: Initial | undefined,
  ) {
    this.codec = options.codec;
    this.saves = Saves.of(transport);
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

  /** `turn`: only for the read of an update. That waits for its turn at one member, so it is not hedged. */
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
    const { bytes, contentType, action, hasLost, only, isImmediate, initial } = edit;
    const start = edit.start ?? startOf(bytes)?.bytes;
    const before = (initial?.length ?? 0) + (start?.length ?? 0);
    const room = sharedLimits.clientFrameBytesMax - FRAME_SPARE_BYTES - bytes.length - before;
    if (before > 0 && room < 0) {
      const what = initial ? "initial" : "the fields that the schema has migrated";
      throw new ValidationError("too-large", `the value and ${what} are together too large for one request`);
    }
    const state = edit.read ?? recall(options.context, "state")?.read.body;
    const read = (state?.length ?? 0) <= room ? state : undefined;
    // A decision keeps the expiry.
    const defaults = action === "decide" ? { ...this.options, ttl: undefined } : this.options;
    const writing = writingOf(options, defaults, contentType);
    writing.signal = deadline.ends.signal;
    writing.timeoutMs = deadline.left("write");
    if (options.ifExists === true) writing.ifVersion = "*";
    writing.isNextStep = action === "update";
    writing.document = { action, hasLost, only, isImmediate, initial, start, r: options.r ?? this.options.r, read };
    writing.mayGrow = deadline.mayGrow;
    let done = (await this.transport.put(this.name, key, bytes, writing)) as Edited;
    if (read === READ_ON_REQUEST) done = { ...done, after: done.after.withValue(bytes) };
    const context = contextText(done.context);
    // A put with this write's context sends these versions along, since the owner may have forgotten them by then.
    rememberState(context, done.after);
    if (action === "put" || action === "update")
      rememberWritten(context, bytes, schemaOf(this.codec) ? undefined : done.after);
    return done;
  }

  /**
   * The write of an editor. `isRecent`: the state of `context` was the newest a moment ago, so the owner is likely to have it, and asks
   * for it otherwise (SPEC, I1253).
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

  /** The writer has found nothing, so it replaces nothing. That read has told the bucket's rules. */
  async #create(key: Key, { bytes: value, contentType }: Edit, { from, idempotencyKey }: Saving): Promise<Edited> {
    const writing = writingOf({ context: null, idempotencyKey }, this.options, contentType);
    writing.changes = recordOfCreation(from.read, { value, contentType }, idempotencyKey);
    const done = await this.transport.put(this.name, key, value, writing);
    return { ...done, after: await this.read(key, {}, this.deadline({})).catch(inDoubt) };
  }

  /** The delete of an editor. It may be repeated at any time, because it removes only what its context covers. */
  async delete(key: Key, context: string): Promise<void> {
    await this.transport.delete(this.name, key, writingOf({ context }, { ...this.options, ttl: undefined }, ""));
  }

  /** What `get` gives for a read. */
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
      return documentOf(value, view, trace);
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

/** A later request that has had no effect says nothing about an earlier one. */
function inDoubt(error: unknown): never {
  throw Object.defineProperty(error, "effect", { value: "unknown" });
}
