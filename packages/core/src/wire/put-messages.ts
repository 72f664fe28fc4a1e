/** A client's request to write one key, which goes to a coordinator, and the response. */
import { assert } from "../base/assert.js";
import { equalBytes, MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { documentActions, type DocumentAction, type OlderRelease } from "../base/document-action.js";
import type { QuorumArg } from "../base/quorum-arg.js";
import type { Trace } from "../base/trace.js";
import {
  hasFlag,
  OPERATION_ID_BYTES,
  readBits,
  readList,
  readQuorum,
  writeFlags,
  writeList,
  writeQuorum,
} from "./codec-parts.js";
import { clientRequest, reply } from "./descriptor.js";
import { getMessages, type Got } from "./get-messages.js";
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
  /**
   * A second operation id and check for the same write. Release 0.2 derives these from a request in another way, so a
   * retry that spans the upgrade from 0.2 must be looked up under both. Only a node sets this, never a client.
   */
  readonly alias?: Pick<OperationTag, "id" | "check"> | undefined;
}

/**
 * A value for `PutCommand.changes`. It means that the new version gets no change record, and that the coordinator must
 * not compute one either.
 */
export const NO_CHANGES = new Uint8Array();

/**
 * A placeholder for `DocumentWrite.read`, the state that the client of a document write has read. The owner compares
 * the new value with that state to find what has changed, but usually has the state itself. So to save bandwidth, the
 * client sends this placeholder. If the owner does need the state, it fails the write with `not-found`, and the client
 * sends the write again with the state.
 *
 * The placeholder also allows the response to leave the written value out of the key's new state (`PutDone.after`),
 * since the client has that value. It does not decode as a state, so earlier releases ignore it.
 */
export const READ_ON_REQUEST = /* @__PURE__ */ Uint8Array.of(0xff);

export function isReadOnRequest(read: Uint8Array | undefined): boolean {
  return read !== undefined && equalBytes(read, READ_ON_REQUEST);
}

export interface DocumentWrite {
  readonly action: DocumentAction;
  /** The read quorum: how many replicas the owner reads before it writes. */
  readonly r?: QuorumArg | undefined;
  /**
   * The encoded state of the key that the writer has read and edited, from the same response as the write's causal
   * context. The owner compares the new value with it, to find what the write has changed. If it is missing, the owner
   * looks for that state among the key's current and recently replaced versions.
   */
  readonly read?: Uint8Array | undefined;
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
   * True for an update whose client, of release 0.3, did not read the key first. It starts from the value and the
   * causal context that an earlier request returned. If those are outdated, the owner may reject the update with
   * {@link PutDone.declined}.
   */
  readonly isRemembered?: boolean | undefined;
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
   * Set if the writer is a client of an older release, and names that release. Such a client merged the siblings that
   * it read by that release's rules, so its value must be compared with that merge (I927). Only the decoder sets this.
   */
  readonly olderRelease?: OlderRelease | undefined;
}

/**
 * An update of a document normally reads the key first. A client of release 0.3 may instead start from the value that
 * an earlier request returned (`isRemembered`), which may be outdated. This says why the owner did not apply such an
 * update.
 * - `stale`: no attempt has taken effect, and none will. The client runs its change again, on the state in the
 *   response.
 * - `unconfirmed`: an earlier attempt may still take effect. The client retries the same write, as an ordinary update
 *   that has read the key.
 */
export type Declined = "stale" | "unconfirmed";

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
   * For a patch: the maximum size of the patched value, which is the `valueBytes` of the client's grant. Only a node
   * sets this, never a client.
   */
  readonly resultBytesMax?: number | undefined;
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

/**
 * Whether a node of release 0.1 would misunderstand this write. That release would store a patch as if it were the
 * value, and would ignore a version condition or `keepsValue`.
 */
function isBeyondProtocol1({ patch, ifMatch, ifNoneMatch, keepsValue }: Partial<PutCommand>): boolean {
  return patch !== undefined || ifMatch !== undefined || ifNoneMatch !== undefined || keepsValue === true;
}

/**
 * Sent in place of the causal context of a write that release 0.1 would misunderstand (a patch or a conditional write).
 * It is not a valid context, so that release rejects the write as malformed.
 */
const REFUSED_CONTEXT = /* @__PURE__ */ Uint8Array.of(0xff, 0xff);
/**
 * Sent in place of the causal context of a document write. It is not a valid context, so release 0.2, which has no
 * documents, rejects the write. The document's fields and the real context follow at the end of the message.
 */
const DOCUMENT_CONTEXT = /* @__PURE__ */ Uint8Array.of(0xff, 0xfe);
/**
 * Protocol version 4 added the fields `initial` and `isImmediate` to a write of a document. They are encoded behind
 * this prefix, in the place of the put's change record (`changes`), which a document write does not use. Appending them
 * to the message would need a newer version in the frame's header, on which release 0.2 closes the connection. Release
 * 0.3 forwards the bytes in `changes`, and otherwise ignores them.
 */
const DOCUMENT_FIELDS = /* @__PURE__ */ Uint8Array.of(0xff, 0xfd);
/**
 * A document write may carry one JSON value besides its new one, encoded in the place of the put's change record. After
 * the prefix `DOCUMENT_FIELDS`, that value is `DocumentWrite.initial`, the value to begin with if the key has none.
 * After this prefix it is `DocumentWrite.start`, which tells how a client's schema changed the stored value before the
 * program saw it. A flag could not make that distinction: release 0.4 would reject an unknown flag, whereas it forwards
 * bytes with an unknown prefix.
 */
const FIELDS_WITH_START = /* @__PURE__ */ Uint8Array.of(0xff, 0xfc);
/**
 * Marks a document write as coming from a client of release 0.5 or later. It is encoded in the place of the put's field
 * `touch`, which a document write does not use. Earlier releases check that this field is valid, forward it, and
 * otherwise ignore it. So these bytes are a valid value for `touch`, which refers to a version that no member can have
 * written.
 */
const MERGE_MARK = /* @__PURE__ */ Uint8Array.of(0, 1, 0, 0, 0, 0, 0, 0, 1, 0, 0, 1, 1, 1);
/**
 * An encoded put has two bytes of flags that say which fields it has. This mask selects, in the second byte, the fields
 * that release 0.1 would misunderstand: `patch`, `ifMatch`, `ifNoneMatch` and `keepsValue`.
 */
const BEYOND_PROTOCOL_1 = 0b0111_1100;
const NO_CONTEXT = /* @__PURE__ */ new Uint8Array();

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
  /**
   * A client of release 0.3 may update a document without reading it first, starting from the value that an earlier
   * request returned (`DocumentWrite.isRemembered`). This is set if the owner did not apply such an update, for example
   * because that value was outdated, and says why. Nothing was written, and `context` is empty.
   */
  readonly declined?: Declined | undefined;
  readonly needed: number;
  readonly received: number;
  readonly fallbacks: number;
  /** The request's trace, if the request asked for it with `explain`. */
  readonly trace?: Trace;
}

export const putMessages = {
  put: clientRequest<PutCommand>({
    number: 11,
    protocol: ({ document }) => (document === undefined ? 2 : 3),
    size: "any",
    senders: ["client", "member"],
    carries: "no-state",
    needs: "write",
    write(writer, message) {
      const { value, operation, writer: name, patch, ifMatch, ifNoneMatch } = message;
      const touch = (message.document && mergeMarkOf(message.document)) ?? message.touch;
      const changes = (message.document && laterFieldsOf(message.document)) ?? message.changes;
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
        message.replacesOwn === true || (message.document !== undefined && hasCurrentMerge(message.document)),
      );
      if (value !== undefined) {
        writer.blob(value);
        writer.string(message.contentType);
      }
      writer.blob(message.document ? DOCUMENT_CONTEXT : isBeyondProtocol1(message) ? REFUSED_CONTEXT : message.context);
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
      if (message.document !== undefined) writeDocument(writer, message.document, message.context);
    },
    read(reader, protocol) {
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
      const more = protocol > 1 ? readBits(reader, 8) : 0;
      const changes = hasFlag(more, 0) ? reader.blob() : undefined;
      const touch = hasFlag(more, 1) ? reader.blob() : undefined;
      const patch = hasFlag(more, 2) ? { r: readQuorum(reader) } : undefined;
      const listed = hasFlag(more, 4) ? readVersions(reader) : undefined;
      const ifMatch = hasFlag(more, 3) ? ("any" as const) : listed;
      const ifNoneMatch = hasFlag(more, 5) ? readVersions(reader) : undefined;
      const ageMs = hasFlag(more, 7) ? reader.uvarint() : undefined;
      const operation = tag && ageMs !== undefined ? { ...tag, ageMs } : tag;
      const isDocument = reader.remaining > 0 && equalBytes(context, DOCUMENT_CONTEXT);
      const later = isDocument ? laterFieldsIn(changes) : undefined;
      const isMarked = isDocument && touch !== undefined && equalBytes(touch, MERGE_MARK);
      const isCurrent = isMarked && hasFlag(bits, 7);
      const release = isCurrent ? undefined : isMarked ? "0.5" : later === undefined ? "0.3" : "0.4";
      const document = isDocument ? readDocument(reader, later, release) : undefined;
      // Always create the same properties, even if they are undefined. Objects of varying shapes are slower to create
      // and to read.
      const put = {
        kind: "put" as const,
        id,
        value,
        contentType,
        ttlSeconds,
        expiresAtMs,
        context: document !== undefined ? reader.blob() : (more & BEYOND_PROTOCOL_1) === 0 ? context : NO_CONTEXT,
        replacesOwn: hasFlag(bits, 7) && !isCurrent ? true : undefined,
        w,
        sloppy: hasFlag(bits, 1),
        ifAbsent: hasFlag(bits, 2),
        ifMatch,
        ifNoneMatch,
        keepsValue: hasFlag(more, 6) ? true : undefined,
        operation,
        writer,
        changes: later === undefined ? changes : undefined,
        touch: isMarked ? undefined : touch,
        patch,
        document,
        hops: countOf(passing),
      };
      return isTraced(passing) ? { ...put, explain: true } : put;
    },
  }),
  "put-done": reply<PutDone>({
    number: 12,
    protocol: ({ after }) => (after === undefined ? 2 : 3),
    size: "any",
    check: ({ after }, valid) => after && valid.state(after.body),
    write(writer, message) {
      writer.blob(message.context);
      writer.uvarint(message.siblings);
      writer.u8(message.needed);
      writer.u8(message.received);
      writeCount(writer, message.fallbacks, message.trace !== undefined);
      if (message.trace !== undefined) writeTrace(writer, message.trace);
      const { value, expiresAtMs, version, after, declined } = message;
      writeFlags(
        writer,
        value !== undefined,
        expiresAtMs !== undefined,
        version !== undefined,
        after !== undefined,
        declined === "stale",
        declined === "unconfirmed",
      );
      if (value !== undefined) writer.blob(value);
      if (expiresAtMs !== undefined) writer.uvarint(expiresAtMs);
      if (version !== undefined) writer.string(version);
      if (after !== undefined) getMessages.got.write(writer, after);
    },
    read(reader, protocol) {
      const context = reader.blob();
      const siblings = reader.uvarint();
      const needed = reader.u8();
      const received = reader.u8();
      const last = reader.u8();
      const trace = isTraced(last) ? readTrace(reader) : undefined;
      const more = protocol > 1 ? readBits(reader, 6) : 0;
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
        after: hasFlag(more, 3) ? getMessages.got.read(reader, protocol) : undefined,
        declined: declinedIn(more),
        needed,
        received,
        fallbacks,
      };
      return trace === undefined ? answer : { ...answer, trace };
    },
  }),
};

function declinedIn(bits: number): Declined | undefined {
  if (!hasFlag(bits, 4) && !hasFlag(bits, 5)) return undefined;
  if (!hasFlag(bits, 3) || hasFlag(bits, 4) === hasFlag(bits, 5))
    throw new MalformedError("a declined update has one reason, and the key's state");
  return hasFlag(bits, 4) ? "stale" : "unconfirmed";
}

function writeDocument(writer: Writer, document: DocumentWrite, context: Uint8Array): void {
  const { action, r, read, hasLost, only, isRemembered } = document;
  const start = isUpdateOfInitial(action, document.initial) ? document.start : undefined;
  writer.u8(documentActions.indexOf(action));
  writeFlags(
    writer,
    read !== undefined,
    hasLost === true,
    (only ?? start) !== undefined,
    isRemembered === true || isPatchOfInitial(document),
  );
  writeQuorum(writer, r);
  if (read !== undefined) writer.blob(read);
  if (start !== undefined) writer.blob(start);
  else if (only !== undefined) writer.string(only);
  writer.blob(context);
}

/**
 * Whether this write is an update of a document that had no value, so that it began from `initial`, the default that
 * the program has given.
 *
 * Such an update may also have to send `start`, which tells how the client's schema changed that default before the
 * program saw it. Earlier releases would reject an additional field. So `start` is sent in the place of `only`, the dot
 * of a single sibling to change, which an update that found no version never uses. Earlier releases ignore an `only`
 * that is not a dot.
 */
function isUpdateOfInitial(action: DocumentAction, initial: Uint8Array | undefined): boolean {
  return action === "update" && initial !== undefined;
}

/**
 * Whether this is a patch with an `initial` value, to which it applies if the key has none. Release 0.3 would ignore
 * that value, and patch `{}` instead. To prevent that, the encoder also sets the unrelated flag `isRemembered`, because
 * release 0.3 rejects any patch that has it.
 */
function isPatchOfInitial({ action, initial }: DocumentWrite): boolean {
  return action === "patch" && initial !== undefined;
}

/**
 * Whether the action builds on the client's own merge of the siblings, so that the client's release matters. Patches
 * and touches do not: the owner applies them to its own merge.
 */
function followsMerge(action: DocumentAction): boolean {
  return action !== "patch" && action !== "touch";
}

export function mergeMarkOf({ action, olderRelease }: DocumentWrite): Uint8Array | undefined {
  return (olderRelease ?? "0.5") === "0.5" && followsMerge(action) ? MERGE_MARK : undefined;
}

/**
 * Whether the document write builds on its client's merge of the siblings, and that client merges by the current rules,
 * and not by those of release 0.5 or earlier.
 *
 * On the wire, two things together say so. One is `MERGE_MARK`, which clients send from release 0.5 on. The other is
 * the put's flag `replacesOwn`, which has no other meaning for a document, and which a member of 0.5 forwards
 * unchanged. A new marker in place of `MERGE_MARK` would not work: a member of 0.5 takes a write without `MERGE_MARK`
 * for one from a client of 0.4.
 */
export function hasCurrentMerge({ action, olderRelease }: DocumentWrite): boolean {
  return olderRelease === undefined && followsMerge(action);
}

type LaterFields = Pick<DocumentWrite, "initial" | "start" | "isImmediate">;

/**
 * Encodes the fields of a document write that were added after release 0.3. They are sent in the place of the put's
 * change record (`changes`), which a document write does not use. Their presence also tells the owner that the client
 * has release 0.4 or later. The bytes are:
 *
 * 1. A prefix, `DOCUMENT_FIELDS` or `FIELDS_WITH_START`, which says which value comes last.
 * 2. A byte of flags: whether a value follows, and whether the write came directly after its read (`isImmediate`).
 * 3. Up to the end, either the default for a key without a value (`initial`), or the stored value together with the
 *    form in which the client's schema showed it (`start`).
 */
export function laterFieldsOf(document: DocumentWrite): Uint8Array | undefined {
  const { action, initial, start, isImmediate, olderRelease } = document;
  const value = initial ?? start;
  if (value === undefined && (olderRelease === "0.3" || !followsMerge(action))) return undefined;
  const at = DOCUMENT_FIELDS.length;
  const fields = new Uint8Array(at + 1 + (value?.length ?? 0));
  fields.set(value === initial ? DOCUMENT_FIELDS : FIELDS_WITH_START);
  fields[at] = (value === undefined ? 0 : 1) | (isImmediate === true ? 2 : 0);
  if (value !== undefined) fields.set(value, at + 1);
  return fields;
}

function laterFieldsIn(changes: Uint8Array | undefined): LaterFields | undefined {
  const at = DOCUMENT_FIELDS.length;
  if (changes === undefined) return undefined;
  const hasStart = equalBytes(changes.subarray(0, at), FIELDS_WITH_START);
  if (!hasStart && !equalBytes(changes.subarray(0, at), DOCUMENT_FIELDS)) return undefined;
  const bits = changes[at] ?? 0xff;
  if (bits > 0b11 || (!hasFlag(bits, 0) && changes.length > at + 1))
    throw new MalformedError("unknown fields of a document");
  const value = hasFlag(bits, 0) ? changes.subarray(at + 1) : undefined;
  return {
    initial: hasStart ? undefined : value,
    start: hasStart ? value : undefined,
    isImmediate: hasFlag(bits, 1) ? true : undefined,
  };
}

/** Reads the document's fields at the end of a put. The causal context follows them, and the caller reads it. */
function readDocument(
  reader: Reader,
  later: LaterFields | undefined,
  release: OlderRelease | undefined,
): DocumentWrite {
  const action = documentActions[reader.u8()];
  if (action === undefined) throw new MalformedError("an unknown action on a document");
  const bits = readBits(reader, 4);
  const r = readQuorum(reader);
  const read = hasFlag(bits, 0) ? reader.blob() : undefined;
  const hasStart = hasFlag(bits, 2) && isUpdateOfInitial(action, later?.initial);
  const start = hasStart ? reader.blob() : later?.start;
  const only = hasFlag(bits, 2) && !hasStart ? reader.string() : undefined;
  return {
    action,
    r,
    read,
    hasLost: hasFlag(bits, 1),
    only,
    isRemembered: hasFlag(bits, 3) && !isPatchOfInitial({ action, ...later }),
    initial: later?.initial,
    start,
    isImmediate: later?.isImmediate,
    olderRelease: followsMerge(action) ? release : undefined,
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
