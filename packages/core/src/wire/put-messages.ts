/** A client's request to write one key, which goes to a coordinator, and the response. */
import { assert } from "../base/assert.js";
import { type Reader, type Writer } from "../base/bytes.js";
import { documentActions, type DocumentAction } from "../base/document-action.js";
import type { QuorumArg } from "../base/quorum-arg.js";
import type { Trace } from "../base/trace.js";
import {
  hasFlag,
  OPERATION_ID_BYTES,
  readBits,
  readList,
  readOneOf,
  readQuorum,
  writeFlags,
  writeList,
  writeOneOf,
  writeQuorum,
} from "./codec-parts.js";
import { clientRequest, reply } from "./descriptor.js";
import { readGot, writeGot, type Got } from "./get-messages.js";
import { countOf, isTraced, readTrace, writeCount, writeTrace } from "./trace-codec.js";

/** Identifies a write, so that its retries are recognised. */
export interface OperationTag {
  /** 16 bytes: a hash of the client's idempotency key. */
  readonly id: Uint8Array;
  /** A hash of the write's kind, key, context and value. The same id with another `check` is an error of the client. */
  readonly check: bigint;
  /**
   * False if the client marked this as its first attempt. The coordinator then need not ask the owners whether an
   * earlier attempt took effect.
   */
  readonly maybeRetry: boolean;
  /**
   * For a retry: how many milliseconds ago the first attempt began. If it is missing, strongly consistent buckets
   * assume ten minutes.
   */
  readonly ageMs?: number | undefined;
}

/**
 * A value for `PutCommand.changes`. It means that the new version gets no change record, and that the coordinator must
 * not compute one either.
 */
export const NO_CHANGES = new Uint8Array();

/**
 * A value for `DocumentWrite.read`, the state that the client of a document write has read. The owner compares the new
 * value with that state to find what has changed, but usually has the state itself. So to save bandwidth, the client
 * sends only this flag. If the owner does need the state, it fails the write with `not-found`, and the client sends the
 * write again with the state.
 *
 * The flag also allows the response to leave the written value out of the key's new state (`PutDone.after`), since the
 * client has that value. A patch has read nothing, and has the flag if its caller declines the result.
 */
export const READ_ON_REQUEST = "on-request";

const httpAttempts = ["first", "unknown"] as const;

export interface DocumentWrite {
  readonly action: DocumentAction;
  /** The read quorum: how many replicas the owner reads before it writes. */
  readonly r?: QuorumArg | undefined;
  /**
   * The encoded state of the key that the writer has read and edited, from the same response as the write's causal
   * context. The owner compares the new value with it, to find what the write has changed. If it is missing, the owner
   * looks for that state among the key's current and recently replaced versions.
   */
  readonly read?: Uint8Array | typeof READ_ON_REQUEST | undefined;
  /**
   * Whether the client is running this update again, because a concurrent write came between an earlier attempt's read
   * and write. The update has then already waited in the key's queue before its read. So the owner runs its write even
   * while other updates are queued for the key.
   */
  readonly hasLost?: boolean | undefined;
  /**
   * Set if the write changes only one of the key's siblings, and not their merge: the dot of that sibling. A client
   * does this if the merged value fails its schema's validation. The other siblings stay as concurrent versions.
   */
  readonly only?: string | undefined;
  /**
   * True for an update whose client has not awaited anything between its read and this write. The owner normally reads
   * the replicas again, so that an update does not miss a write which its program knows to be complete. Without
   * awaiting anything, the program cannot have learned of such a write since its own read, so the owner may skip that.
   */
  readonly isImmediate?: boolean | undefined;
  /**
   * True for a put whose read has found nothing, if neither that read nor the program has named the save. Its operation
   * id then does not tell a resend by the program from another user's save (merging/write/repeated-creations.ts).
   */
  readonly isUnnamed?: boolean | undefined;
  /**
   * The initial value, as JSON. If the key has no value, the owner computes an update's changes relative to this value,
   * or applies a patch to it.
   */
  readonly initial?: Uint8Array | undefined;
  /**
   * A client with a schema may show the program another value than the stored one (or than `initial`), for example with
   * defaults filled in. For a put or an update from such a client, this is a JSON list of both: the stored value, and
   * the shown value from which the writer started.
   */
  readonly start?: Uint8Array | undefined;
  /**
   * The JSON that a save has started from, in place of `read`: the document that its writer has read, or over HTTP its
   * initial value if the read found no document (decision 106).
   */
  readonly base?: Uint8Array | undefined;
  /**
   * Set for an update over HTTP. The client library tells the key's owner whether an earlier attempt may still take
   * effect, but an HTTP caller cannot, so the owner must find that out from the other owners. `first` means that the
   * HTTP caller says this is its first attempt. `unknown` means that the caller does not count its attempts, so this
   * one may be a retry. In both cases, the owner asks the other owners if the update has an idempotency key: they
   * remember the question, and so can tell a later retry that an attempt has begun.
   */
  readonly attempt?: (typeof httpAttempts)[number] | undefined;
}

/**
 * A client's write, as it is sent over the network. Its coordinator decodes it into a `WritePlan`. An undefined `value`
 * deletes the key. With an empty `context`, the write replaces no existing version.
 */
export interface PutCommand {
  readonly kind: "put";
  readonly id: Uint8Array;
  readonly value: Uint8Array | undefined;
  readonly contentType: string;
  /** Seconds until the value expires; 0 for never; undefined for the bucket's default. */
  readonly ttlSeconds?: number | undefined;
  /** When the value expires, in milliseconds since the epoch; instead of `ttlSeconds`. */
  readonly expiresAtMs?: number | undefined;
  /**
   * The causal context, which says which versions the write replaces. If it is empty, the write replaces nothing. With
   * `CURRENT_CONTEXT`, the write replaces whatever a quorum read finds now.
   */
  readonly context: Uint8Array;
  /**
   * If true, the write also replaces earlier writes of the same client. An operation id consists of a random client
   * part and a counter, so these are the writes with the same client part and a lower counter.
   */
  readonly replacesOwn?: boolean | undefined;
  readonly w: QuorumArg | undefined;
  readonly sloppy: boolean;
  readonly ifAbsent: boolean;
  /**
   * A condition: the key must have a value, either of `any` version or of one of the listed versions. An eventually
   * consistent bucket accepts only `any`, and only for a patch or a document update.
   */
  readonly ifMatch?: "any" | readonly string[] | undefined;
  /** A condition for strongly consistent buckets: the key's current value must not have any of these versions. */
  readonly ifNoneMatch?: readonly string[] | undefined;
  /**
   * Only in a strongly consistent bucket: the key keeps its value, and only gets the new expiry. `value` must be empty.
   */
  readonly keepsValue?: boolean | undefined;
  readonly operation: OperationTag | undefined;
  /** The client's name, to be stored with the version. */
  readonly writer?: string | undefined;
  /**
   * The change record, which says what this write changed, or {@link NO_CHANGES}. If it is undefined, the coordinator
   * computes one where it can.
   */
  readonly changes?: Uint8Array | undefined;
  /**
   * Set if the write is a *touch*: it repeats the value only to change its expiry, so a concurrent delete wins over it.
   * `touchOf` creates these bytes.
   */
  readonly touch?: Uint8Array | undefined;
  /**
   * Set if `value` is a patch, whose media type is `contentType`. A patch has no causal context: it is applied to the
   * value that a read of `r` replicas finds.
   */
  readonly patch?: { readonly r: QuorumArg | undefined } | undefined;
  /** Set for a write of a document (decision 84). Such a write has no `patch`, `changes`, `touch` or `replacesOwn`. */
  readonly document?: DocumentWrite | undefined;
  /**
   * For a patch: the maximum size of the patched value, which is the `valueBytes` of the client's grant. The node that
   * knows the grant sets this.
   */
  readonly resultBytesMax?: number | undefined;
  /** Set for a value from a backup, which the bucket's schema must not refuse. It is never encoded, so no client can send it. */
  readonly isRestored?: boolean | undefined;
  readonly hops: number;
  /** Whether the response must include the request's trace. */
  readonly explain?: boolean | undefined;
}

/** The kind of a write, as logs and metrics label it. */
export function writeKindOf({ value, patch, document }: PutCommand): "put" | "patch" | "delete" {
  return patch !== undefined || document?.action === "patch" ? "patch" : value === undefined ? "delete" : "put";
}

/**
 * The permissions that a write needs. The response to a patch or a document write contains the new value, so these also
 * need the read permission.
 */
export function rightsFor({ patch, document }: PutCommand): "write" | readonly ["read", "write"] {
  return (patch ?? document) === undefined ? "write" : ["read", "write"];
}

export interface PutDone {
  readonly kind: "put-done";
  readonly context: Uint8Array;
  /** The number of values that the coordinator holds for the key after the write. */
  readonly siblings: number;
  /** After a patch: the new value, and when it expires. */
  readonly value?: Uint8Array | undefined;
  readonly expiresAtMs?: number | undefined;
  /** In a strongly consistent bucket, the version of the value that was written. `context` is then empty. */
  readonly version?: string | undefined;
  /** After a write of a document: the key as a read at its coordinator would show it. */
  readonly after?: Got | undefined;
  readonly needed: number;
  readonly received: number;
  readonly fallbacks: number;
  /** The request's trace, if the request asked for it with `explain`. */
  readonly trace?: Trace;
}

export const putMessages = {
  put: clientRequest<PutCommand>({
    number: 11,
    size: "any",
    senders: ["client", "member"],
    carries: "no-state",
    needs: "write",
    write(writer, message) {
      const { resultBytesMax, document } = message;
      writePutFields(writer, message);
      writeFlags(writer, resultBytesMax !== undefined, document !== undefined);
      if (resultBytesMax !== undefined) writer.uvarint(resultBytesMax);
      if (document !== undefined) writeDocument(writer, document);
    },
    read(reader) {
      const put = readPutFields(reader);
      const bits = readBits(reader, 2);
      if (hasFlag(bits, 0)) put.resultBytesMax = reader.uvarint();
      if (hasFlag(bits, 1)) put.document = readDocument(reader);
      return put;
    },
  }),
  "put-done": reply<PutDone>({
    number: 12,
    size: "any",
    check: ({ after }, valid) => after && valid.state(after.body),
    write(writer, message) {
      writer.blob(message.context);
      writer.uvarint(message.siblings);
      writer.u8(message.needed);
      writer.u8(message.received);
      writeCount(writer, message.fallbacks, message.trace !== undefined);
      if (message.trace !== undefined) writeTrace(writer, message.trace);
      const { value, expiresAtMs, version, after } = message;
      writeFlags(writer, value !== undefined, expiresAtMs !== undefined, version !== undefined, after !== undefined);
      if (value !== undefined) writer.blob(value);
      if (expiresAtMs !== undefined) writer.uvarint(expiresAtMs);
      if (version !== undefined) writer.string(version);
      if (after !== undefined) writeGot(writer, after);
    },
    read(reader) {
      const context = reader.blob();
      const siblings = reader.uvarint();
      const needed = reader.u8();
      const received = reader.u8();
      const last = reader.u8();
      const trace = isTraced(last) ? readTrace(reader) : undefined;
      const more = readBits(reader, 4);
      const value = hasFlag(more, 0) ? reader.blob() : undefined;
      const expiresAtMs = hasFlag(more, 1) ? reader.uvarint() : undefined;
      const fallbacks = countOf(last);
      const version = hasFlag(more, 2) ? reader.string() : undefined;
      const answer = {
        kind: "put-done" as const,
        context,
        siblings,
        value,
        expiresAtMs,
        version,
        after: hasFlag(more, 3) ? readGot(reader) : undefined,
        needed,
        received,
        fallbacks,
      };
      return trace === undefined ? answer : { ...answer, trace };
    },
  }),
};

/** Writes all fields of a put except `resultBytesMax` and `document`. */
export function writePutFields(writer: Writer, message: PutCommand): void {
  const { value, operation, writer: name, changes, touch, patch, ifMatch, ifNoneMatch } = message;
  const expiry = expiryOf(message);
  writer.blob(message.id);
  writeFlags(
    writer,
    value !== undefined,
    message.sloppy,
    message.ifAbsent,
    operation !== undefined,
    operation?.maybeRetry ?? false,
    expiry !== undefined,
    name !== undefined,
    message.replacesOwn === true,
  );
  if (value !== undefined) {
    writer.blob(value);
    writer.string(message.contentType);
  }
  writer.blob(message.context);
  writeQuorum(writer, message.w);
  if (operation !== undefined) writeOperation(writer, operation);
  if (expiry !== undefined) writer.uvarint(expiry);
  if (name !== undefined) writer.string(name);
  writeCount(writer, message.hops, message.explain === true);
  writeFlags(
    writer,
    changes !== undefined,
    touch !== undefined,
    patch !== undefined,
    ifMatch === "any",
    typeof ifMatch === "object",
    ifNoneMatch !== undefined,
    message.keepsValue === true,
    operation?.ageMs !== undefined,
  );
  if (changes !== undefined) writer.blob(changes);
  if (touch !== undefined) writer.blob(touch);
  if (patch !== undefined) writeQuorum(writer, patch.r);
  if (typeof ifMatch === "object") writeVersions(writer, ifMatch);
  if (ifNoneMatch !== undefined) writeVersions(writer, ifNoneMatch);
  if (operation?.ageMs !== undefined) writer.uvarint(Math.ceil(operation.ageMs));
}

/** Reads what {@link writePutFields} has written. The caller fills in the remaining fields. */
export function readPutFields(reader: Reader): { -readonly [Field in keyof PutCommand]: PutCommand[Field] } {
  const id = reader.blob();
  const bits = readBits(reader, 8);
  const value = hasFlag(bits, 0) ? reader.blob() : undefined;
  const contentType = value === undefined ? "" : reader.string();
  const context = reader.blob();
  const w = readQuorum(reader);
  const tag = hasFlag(bits, 3) ? readOperation(reader, hasFlag(bits, 4)) : undefined;
  const { ttlSeconds, expiresAtMs } = hasFlag(bits, 5) ? readExpiry(reader) : NO_EXPIRY;
  const writer = hasFlag(bits, 6) ? reader.string() : undefined;
  const passing = reader.u8();
  const more = readBits(reader, 8);
  const changes = hasFlag(more, 0) ? reader.blob() : undefined;
  const touch = hasFlag(more, 1) ? reader.blob() : undefined;
  const patch = hasFlag(more, 2) ? { r: readQuorum(reader) } : undefined;
  const listed = hasFlag(more, 4) ? readVersions(reader) : undefined;
  const ifMatch = hasFlag(more, 3) ? ("any" as const) : listed;
  const ifNoneMatch = hasFlag(more, 5) ? readVersions(reader) : undefined;
  const ageMs = hasFlag(more, 7) ? reader.uvarint() : undefined;
  const operation = tag && ageMs !== undefined ? { ...tag, ageMs } : tag;
  // Always create the same properties, even if they are undefined. Objects of varying shapes are slower to create and
  // to read.
  const put = {
    kind: "put" as const,
    id,
    value,
    contentType,
    ttlSeconds,
    expiresAtMs,
    context,
    replacesOwn: hasFlag(bits, 7) ? true : undefined,
    w,
    sloppy: hasFlag(bits, 1),
    ifAbsent: hasFlag(bits, 2),
    ifMatch,
    ifNoneMatch,
    keepsValue: hasFlag(more, 6) ? true : undefined,
    operation,
    writer,
    changes,
    touch,
    patch,
    document: undefined,
    resultBytesMax: undefined,
    hops: countOf(passing),
  };
  return isTraced(passing) ? { ...put, explain: true } : put;
}

function writeDocument(writer: Writer, document: DocumentWrite): void {
  const { read, only, initial, start, base, attempt } = document;
  const state = read === READ_ON_REQUEST ? undefined : read;
  writeOneOf(writer, documentActions, document.action);
  writeQuorum(writer, document.r);
  // These two fields share a flag, because each is for another action.
  const isMarked = (document.action === "put" ? document.isUnnamed : document.isImmediate) === true;
  writeFlags(writer, document.hasLost === true, isMarked, read === READ_ON_REQUEST);
  writeFlags(
    writer,
    state !== undefined,
    only !== undefined,
    initial !== undefined,
    start !== undefined,
    base !== undefined,
    attempt !== undefined,
  );
  if (state !== undefined) writer.blob(state);
  if (only !== undefined) writer.string(only);
  if (initial !== undefined) writer.blob(initial);
  if (start !== undefined) writer.blob(start);
  if (base !== undefined) writer.blob(base);
  if (attempt !== undefined) writeOneOf(writer, httpAttempts, attempt);
}

function readDocument(reader: Reader): DocumentWrite {
  const action = readOneOf(reader, documentActions);
  const r = readQuorum(reader);
  const is = readBits(reader, 3);
  const has = readBits(reader, 6);
  return {
    action,
    r,
    hasLost: hasFlag(is, 0),
    isImmediate: hasFlag(is, 1) && action !== "put" ? true : undefined,
    isUnnamed: hasFlag(is, 1) && action === "put" ? true : undefined,
    read: hasFlag(has, 0) ? reader.blob() : hasFlag(is, 2) ? READ_ON_REQUEST : undefined,
    only: hasFlag(has, 1) ? reader.string() : undefined,
    initial: hasFlag(has, 2) ? reader.blob() : undefined,
    start: hasFlag(has, 3) ? reader.blob() : undefined,
    base: hasFlag(has, 4) ? reader.blob() : undefined,
    attempt: hasFlag(has, 5) ? readOneOf(reader, httpAttempts) : undefined,
  };
}

function writeVersions(writer: Writer, versions: readonly string[]): void {
  writeList(writer, versions, (version) => writer.string(version));
}

function readVersions(reader: Reader): string[] {
  return readList(reader, () => reader.string());
}

/**
 * Writes what identifies a write across its retries: its idempotency key (`id`), and the fingerprint of what it does
 * (`check`). The `id` must have 16 bytes, because no length is written, and another size would shift all later fields.
 */
export function writeOperation(writer: Writer, operation: OperationTag): void {
  assert(operation.id.length === OPERATION_ID_BYTES, "an operation id has 16 bytes");
  writer.raw(operation.id);
  writer.u64(operation.check);
}

export function readOperation(reader: Reader, maybeRetry: boolean): OperationTag {
  return { id: reader.raw(OPERATION_ID_BYTES), check: reader.u64(), maybeRetry };
}

type Expiry = Pick<PutCommand, "ttlSeconds" | "expiresAtMs">;

/**
 * When a value expires, as one number: seconds from now, doubled (0: never), or a moment in milliseconds since the epoch, doubled, plus one. Undefined if the
 * bucket's setting applies.
 */
function expiryOf({ ttlSeconds, expiresAtMs }: Expiry): number | undefined {
  if (expiresAtMs !== undefined) return expiresAtMs * 2 + 1;
  return ttlSeconds === undefined ? undefined : ttlSeconds * 2;
}

const NO_EXPIRY: Expiry = { ttlSeconds: undefined, expiresAtMs: undefined };

function readExpiry(reader: Reader): Expiry {
  const expiry = reader.uvarint();
  const isMoment = expiry % 2 === 1;
  return {
    ttlSeconds: isMoment ? undefined : expiry / 2,
    expiresAtMs: isMoment ? (expiry - 1) / 2 : undefined,
  };
}
