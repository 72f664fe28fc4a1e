/**
 * A put as release 0.6 encodes it. That release hides the fields of a document write in fields which such a write does
 * not use, so that its own predecessors would forward or refuse them:
 *
 * | the put's field | what it has for a document                                                    |
 * | --------------- | ----------------------------------------------------------------------------- |
 * | `context`       | `DOCUMENT_CONTEXT`. The real context ends the message                         |
 * | `changes`       | `isImmediate`, and `initial` or `start`                                       |
 * | `touch`         | `MERGE_MARK`, if the write builds on its client's merge of the siblings       |
 * | `replacesOwn`   | true in the same case                                                         |
 * | `document.read` | instead of a state, `ON_REQUEST`, or the `base` and `attempt` of an HTTP call |
 * | `document.only` | `start`, for an update that has `initial` too                                 |
 */
import { equalBytes, MalformedError, type Reader, type Writer } from "../../base/bytes.js";
import { documentActions } from "../../base/document-action.js";
import { hasFlag, readBits, readOneOf, readQuorum, writeFlags, writeOneOf, writeQuorum } from "../codec-parts.js";
import { READ_ON_REQUEST, readPutFields, writePutFields } from "../put-messages.js";
import type { DocumentWrite, PutCommand } from "../put-messages.js";

/** Stands for the context of a patch or a conditional write, which has none. */
const REFUSED_CONTEXT = /* @__PURE__ */ Uint8Array.of(0xff, 0xff);
const DOCUMENT_CONTEXT = /* @__PURE__ */ Uint8Array.of(0xff, 0xfe);
const NO_CONTEXT = /* @__PURE__ */ new Uint8Array();
/** Without this mark, a node of 0.6 takes the writer for a client of 0.4, and imitates that release's merge. */
const MERGE_MARK = /* @__PURE__ */ Uint8Array.of(0, 1, 0, 0, 0, 0, 0, 0, 1, 0, 0, 1, 1, 1);
/** The second byte in `changes`, after 0xff. It says which JSON value ends that field. */
const WITH_INITIAL = 0xfd;
const WITH_START = 0xfc;
/** The first byte in `document.read`, where that is no state. */
const ON_REQUEST = 0xff;
const FROM_HTTP = 0xfe;
const ATTEMPTS = [undefined, "first", "unknown"] as const;

export function writePut(writer: Writer, put: PutCommand): void {
  const { document } = put;
  if (document === undefined)
    return writePutFields(writer, lacksContext(put) ? { ...put, context: REFUSED_CONTEXT } : put);
  const { action, initial, only } = document;
  const followsMerge = action !== "patch" && action !== "touch";
  writePutFields(writer, {
    ...put,
    context: DOCUMENT_CONTEXT,
    changes: followsMerge || (initial ?? document.start) !== undefined ? changesFor(document) : undefined,
    touch: followsMerge ? MERGE_MARK : undefined,
    replacesOwn: followsMerge,
  });
  const read = readFor(document);
  const start = action === "update" && initial !== undefined ? document.start : undefined;
  const isPatchOfInitial = action === "patch" && initial !== undefined;
  writeOneOf(writer, documentActions, action);
  writeFlags(writer, read !== undefined, document.hasLost === true, (only ?? start) !== undefined, isPatchOfInitial);
  writeQuorum(writer, document.r);
  if (read !== undefined) writer.blob(read);
  if (start !== undefined) writer.blob(start);
  else if (only !== undefined) writer.string(only);
  writer.blob(put.context);
}

export function readPut(reader: Reader): PutCommand {
  const put = readPutFields(reader);
  if (reader.remaining === 0 || !equalBytes(put.context, DOCUMENT_CONTEXT)) {
    if (lacksContext(put)) put.context = NO_CONTEXT;
    return put;
  }
  const { initial, start, isImmediate } = fieldsIn(put.changes);
  const action = readOneOf(reader, documentActions);
  const bits = readBits(reader, 4);
  const r = readQuorum(reader);
  const sent = hasFlag(bits, 0) ? reader.blob() : undefined;
  const isFromHttp = sent?.[0] === FROM_HTTP;
  const hasStart = hasFlag(bits, 2) && action === "update" && initial !== undefined;
  put.document = {
    action,
    r,
    hasLost: hasFlag(bits, 1),
    isImmediate,
    read: isFromHttp ? undefined : sent?.[0] === ON_REQUEST && sent.length === 1 ? READ_ON_REQUEST : sent,
    only: hasFlag(bits, 2) && !hasStart ? reader.string() : undefined,
    initial,
    start: hasStart ? reader.blob() : start,
    base: isFromHttp && sent.length > 2 ? sent.subarray(2) : undefined,
    attempt: isFromHttp ? ATTEMPTS[sent[1] ?? 0] : undefined,
  };
  put.context = reader.blob();
  put.changes = undefined;
  put.touch = undefined;
  put.replacesOwn = undefined;
  return put;
}

function lacksContext({ patch, ifMatch, ifNoneMatch, keepsValue }: PutCommand): boolean {
  return patch !== undefined || ifMatch !== undefined || ifNoneMatch !== undefined || keepsValue === true;
}

function changesFor({ initial, start, isImmediate }: DocumentWrite): Uint8Array {
  const value = initial ?? start;
  const flags = (value === undefined ? 0 : 1) | (isImmediate === true ? 2 : 0);
  return behind([0xff, value === initial ? WITH_INITIAL : WITH_START, flags], value);
}

function fieldsIn(changes: Uint8Array | undefined): Pick<DocumentWrite, "initial" | "start" | "isImmediate"> {
  if (changes === undefined) return {};
  const [first, which, flags = 0xff] = changes;
  const isKnown = first === 0xff && (which === WITH_INITIAL || which === WITH_START) && flags <= 0b11;
  if (!isKnown || (!hasFlag(flags, 0) && changes.length > 3)) throw new MalformedError("unknown fields of a document");
  const value = hasFlag(flags, 0) ? changes.subarray(3) : undefined;
  return {
    initial: which === WITH_INITIAL ? value : undefined,
    start: which === WITH_START ? value : undefined,
    isImmediate: hasFlag(flags, 1) ? true : undefined,
  };
}

function readFor({ read, base, attempt }: DocumentWrite): Uint8Array | undefined {
  if ((base ?? attempt) !== undefined) return behind([FROM_HTTP, ATTEMPTS.indexOf(attempt)], base);
  return read === READ_ON_REQUEST ? Uint8Array.of(ON_REQUEST) : read;
}

function behind(head: readonly number[], rest: Uint8Array | undefined): Uint8Array {
  const bytes = new Uint8Array(head.length + (rest?.length ?? 0));
  bytes.set(head);
  if (rest !== undefined) bytes.set(rest, head.length);
  return bytes;
}
