/** The steps of which the calls on documents consist: requests, and values through the codec. */
import { sharedLimits, type DocumentWrite, type Trace } from "@kvorum/core/client";
import { readingOf, writingOf } from "../buckets/asked.js";
import { msOf } from "../buckets/durations.js";
import type { BucketOptions, CallOptions, PatchOptions, PutOptions, ReadOptions } from "../buckets/options.js";
import { rememberSource } from "../buckets/sources.js";
import { encodedEdit } from "../buckets/values.js";
import type { Codec } from "../codecs/codec.js";
import type { Source } from "../codecs/edits/source.js";
import { startOf } from "../codecs/edits/start.js";
import { schemaOf } from "../codecs/merge-aids.js";
import { contextText } from "../results/context-text.js";
import { ValidationError } from "../errors.js";
import type { Key } from "../base/key.js";
import { recall } from "../merging/memory.js";
import { recordOfCreation, rememberRead, rememberState, rememberWritten } from "../merging/recent-reads.js";
import { Saves } from "../merging/saves.js";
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

export type Edit = Pick<Held, "bytes" | "contentType"> & Omit<DocumentWrite, "r">;
export type Edited = WriteResult & { readonly after: ReadResult };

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
    const timeoutMs = msOf(timeout ?? this.options.timeout) ?? this.transport.defaultTimeoutMs;
    return new Deadline(timeoutMs, { signal, closed: this.transport.closed });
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
    const start = initial === undefined ? startOf(bytes)?.bytes : undefined;
    const before = initial ?? start;
    const room = sharedLimits.clientFrameBytesMax - FRAME_SPARE_BYTES - bytes.length - (before?.length ?? 0);
    if (before !== undefined && room < 0) {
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
    const done = (await this.transport.put(this.name, key, bytes, writing)) as Edited;
    const context = contextText(done.context);
    // A put with this write's context sends these versions along, since the owner may have forgotten them by then.
    rememberState(context, done.after);
    if (action === "put" || action === "update")
      rememberWritten(context, bytes, schemaOf(this.codec) ? undefined : done.after);
    return done;
  }

  /** The write of an editor. An empty context means that it has found nothing, so the write replaces nothing. */
  async save(key: Key, edit: Edit, context: string, idempotencyKey: string): Promise<Edited> {
    const options = { context, idempotencyKey };
    const deadline = this.deadline({});
    if (context !== "" || edit.initial !== undefined) return this.write(key, edit, options, deadline);
    const { bytes: value, contentType } = edit;
    const writing = writingOf({ context: null, idempotencyKey }, this.options, contentType);
    writing.changes = recordOfCreation(await this.read(key, {}, deadline), { value, contentType }, idempotencyKey);
    const done = await this.transport.put(this.name, key, value, writing);
    const after = await this.read(key, {}, this.deadline({})).catch((error: unknown) => {
      throw Object.defineProperty(error, "effect", { value: "unknown" });
    });
    return { ...done, after };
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
