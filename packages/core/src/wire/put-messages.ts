/** A client's write of one key on its way to a coordinator, and the answer. */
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
  /** False if the client marked this as its first attempt: then owners need not be asked about an earlier one. */
  readonly maybeRetry: boolean;
  /** Of a retry: how many milliseconds ago the first attempt began. Without it, consistent buckets assume ten minutes. */
  readonly ageMs?: number | undefined;
  /** The write's name on the other side of the upgrade from 0.2. Only a node sets it. */
  readonly alias?: Pick<OperationTag, "id" | "check"> | undefined;
}

/** As `changes` of a write: the version gets no change record, not even from the coordinator. */
export const NO_CHANGES = new Uint8Array();

/**
 * As `read` of a document's write: the client has that state, and sends it only if the owner refuses with `not-found`. It has the
 * written value too, so that may be left empty in `after`. These bytes are no state, so earlier releases ignore them.
 */
export const READ_ON_REQUEST = /* @__PURE__ */ Uint8Array.of(0xff);

export function isReadOnRequest(read: Uint8Array | undefined): boolean {
  return read !== undefined && equalBytes(read, READ_ON_REQUEST);
}

export interface DocumentWrite {
  readonly action: DocumentAction;
  /** How many replicas are read first. */
  readonly r?: QuorumArg | undefined;
  /** The body of the answer that gave the context. Without it, the owner looks among the states that it remembers. */
  readonly read?: Uint8Array | undefined;
  /** Whether an update's read had a `lostForMs` above 0. */
  readonly hasLost?: boolean | undefined;
  /** The dot of the one version to change, from a client whose schema refuses the merge. The others stay beside it. */
  readonly only?: string | undefined;
  /** Of an update whose client has not waited for anything since its read. So no write that the program has seen end came after that read. */
  readonly isImmediate?: boolean | undefined;
  /** Of an update that has not read: its client, of release 0.3, has the context from an earlier call. The answer may be {@link PutDone.declined}. */
  readonly isRemembered?: boolean | undefined;
  /** The initial value, as JSON. The owner records an update against it, or patches it, if the key has no value. */
  readonly initial?: Uint8Array | undefined;
  /** Of a put or an update: what a schema has made of the value that was read, or of `initial`, as the JSON of a `Start`. */
  readonly start?: Uint8Array | undefined;
  /** The writer is a client of this release, and has merged its read as that does (I927). Only decoding sets it. */
  readonly olderRelease?: OlderRelease | undefined;
}

/**
 * Why an update from a remembered value was not applied.
 * - `stale`: no attempt has taken effect, and none will. The change runs again, on the state in the answer.
 * - `unconfirmed`: an earlier attempt may take effect. The write is retried as one that has read.
 */
export type Declined = "stale" | "unconfirmed";

/** A client's write as it travels; its coordinator decodes it into a `WritePlan`. `value: undefined` deletes the key. With an empty context the write replaces no existing version. */
export interface PutCommand {
  readonly kind: "put";
  readonly id: Uint8Array;
  readonly value: Uint8Array | undefined;
  readonly contentType: string;
  /** Seconds until the value expires; 0 for never; undefined for the bucket's default. */
  readonly ttlSeconds?: number | undefined;
  /** When the value expires, in milliseconds since the epoch; instead of `ttlSeconds`. */
  readonly expiresAtMs?: number | undefined;
  /** Empty: the write replaces nothing. `CURRENT_CONTEXT`: it replaces what a quorum sees now. */
  readonly context: Uint8Array;
  /** Also replaces earlier writes of the same client: those whose operation id has the same client part, and a lower count. */
  readonly replacesOwn?: boolean | undefined;
  readonly w: QuorumArg | undefined;
  readonly sloppy: boolean;
  readonly ifAbsent: boolean;
  /** The key must have a value, of any version or of one of these. An available bucket takes only `any`, for a patch or a document's update. */
  readonly ifMatch?: "any" | readonly string[] | undefined;
  /** In a consistent bucket: the key must not have a value of one of these versions. */
  readonly ifNoneMatch?: readonly string[] | undefined;
  /** In a consistent bucket: the key keeps its value, and only gets the new expiry. `value` must be empty. */
  readonly keepsValue?: boolean | undefined;
  readonly operation: OperationTag | undefined;
  /** The client's name, to be stored with the version. */
  readonly writer?: string | undefined;
  /** The change record, or {@link NO_CHANGES}. If it is undefined, the coordinator makes one where it can. */
  readonly changes?: Uint8Array | undefined;
  /** Marks the write as a touch, over which a concurrent delete wins; made by `touchOf`. */
  readonly touch?: Uint8Array | undefined;
  /** Set if `value` is a patch of the media type `contentType`. It has no context, but reads `r` replicas first. */
  readonly patch?: { readonly r: QuorumArg | undefined } | undefined;
  /** Set for a write of a document (decision 84). It has no `patch`, `changes`, `touch` or `replacesOwn`. */
  readonly document?: DocumentWrite | undefined;
  /** Of a patch: the `valueBytes` of its sender's grant. Only a node sets it. */
  readonly resultBytesMax?: number | undefined;
  readonly hops: number;
  /** Whether the answer must include the request's trace. */
  readonly explain?: boolean | undefined;
}

/** The name of a write in logs and metrics. */
export function writeKindOf({ value, patch, document }: PutCommand): "put" | "patch" | "delete" {
  return patch !== undefined || document?.action === "patch" ? "patch" : value === undefined ? "delete" : "put";
}

/** Patches and writes of documents are answered with the new value, so they need the right to read that. */
export function rightsFor({ patch, document }: PutCommand): "write" | readonly ["read", "write"] {
  return (patch ?? document) === undefined ? "write" : ["read", "write"];
}

/** Whether release 0.1 would misunderstand the write: it would store a patch as the value, and ignore a condition. */
function isBeyondProtocol1({ patch, ifMatch, ifNoneMatch, keepsValue }: Partial<PutCommand>): boolean {
  return patch !== undefined || ifMatch !== undefined || ifNoneMatch !== undefined || keepsValue === true;
}

/** Sent as the context of such a write, so that release 0.1 refuses it as malformed. */
const REFUSED_CONTEXT = /* @__PURE__ */ Uint8Array.of(0xff, 0xff);
/** The same for a document and release 0.2. The document's fields and its context end the message. */
const DOCUMENT_CONTEXT = /* @__PURE__ */ Uint8Array.of(0xff, 0xfe);
/**
 * A document has no `changes`, so its fields of protocol 4 stand in that place, behind these bytes. At the message's end they would need
 * a frame on which release 0.2 closes the connection. Release 0.3 passes them on, and ignores them.
 */
const DOCUMENT_FIELDS = /* @__PURE__ */ Uint8Array.of(0xff, 0xfd);
/** The same, with a `start` in the place of `initial`. Release 0.4 would refuse a further flag, but passes these bytes on. */
const FIELDS_WITH_START = /* @__PURE__ */ Uint8Array.of(0xff, 0xfc);
/**
 * A document has no `touch` either. These bytes in its place say that the writer has release 0.5 or a later one. Earlier releases check
 * that they are a touch, pass them on, and ignore them. So they are the touch of a version that no member can have written.
 */
const MERGE_MARK = /* @__PURE__ */ Uint8Array.of(0, 1, 0, 0, 0, 0, 0, 0, 1, 0, 0, 1, 1, 1);
/** The flags of the fields that release 0.1 would misunderstand. */
const BEYOND_PROTOCOL_1 = 0b0111_1100;
const NO_CONTEXT = /* @__PURE__ */ new Uint8Array();

export interface PutDone {
  readonly kind: "put-done";
  readonly context: Uint8Array;
  /** Values that the coordinator now holds of the key. */
  readonly siblings: number;
  /** After a patch: the new value, and when it expires. */
  readonly value?: Uint8Array | undefined;
  readonly expiresAtMs?: number | undefined;
  /** In a consistent bucket, the version of the value that was written. The context is then empty. */
  readonly version?: string | undefined;
  /** After a write of a document: the key as a read at its coordinator would show it. */
  readonly after?: Got | undefined;
  /** Set if nothing was written. The context is then empty. */
  readonly declined?: Declined | undefined;
  readonly needed: number;
  readonly received: number;
  readonly fallbacks: number;
  /** Present if the request asked for it. */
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
      // Always the same fields: a command that has some of them only at times is slow to make and to read.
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
 * Such an update has read no version, so its `start` stands in the place of `only`. Earlier releases ignore a text there that is
 * no dot, and would refuse a further field.
 */
function isUpdateOfInitial(action: DocumentAction, initial: Uint8Array | undefined): boolean {
  return action === "update" && initial !== undefined;
}

/** Release 0.3 would start it from `{}`. So it has the flag of a remembered value, for which that release refuses a patch. */
function isPatchOfInitial({ action, initial }: DocumentWrite): boolean {
  return action === "patch" && initial !== undefined;
}

/** Patches and touches work on the owner's merge, so it does not matter how their writer merges. */
function followsMerge(action: DocumentAction): boolean {
  return action !== "patch" && action !== "touch";
}

export function mergeMarkOf({ action, olderRelease }: DocumentWrite): Uint8Array | undefined {
  return (olderRelease ?? "0.5") === "0.5" && followsMerge(action) ? MERGE_MARK : undefined;
}

/**
 * Such a write also has the flag `replacesOwn`, which means nothing else for a document. A new mark would not do, because a
 * member of release 0.5 would take its writer for a client of 0.4. That member passes the flag on.
 */
export function hasCurrentMerge({ action, olderRelease }: DocumentWrite): boolean {
  return olderRelease === undefined && followsMerge(action);
}

type LaterFields = Pick<DocumentWrite, "initial" | "start" | "isImmediate">;

/** Flags (initial, immediate), and the initial value up to the end. Their presence says that the writer has release 0.4 or a later one. */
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

/** The context follows. */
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

/** `id` must have 16 bytes: another length would shift all fields behind it. */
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
