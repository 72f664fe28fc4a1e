/**
 * The requests that a client of release 0.7 sends before the node's greeting has arrived. Their frames have a version
 * below 7, and two kinds have other bytes than later. A put hides the fields of a document write in fields which such a
 * write does not use:
 *
 * | the put's field | what it has for a document                                                    |
 * | --------------- | ----------------------------------------------------------------------------- |
 * | `context`       | `DOCUMENT_CONTEXT`. The real context ends the message                         |
 * | `changes`       | `isImmediate`, and `initial` or `start`                                       |
 * | `document.read` | instead of a state, `ON_REQUEST`, or the `base` and `attempt` of an HTTP call |
 * | `document.only` | `start`, for an update that has `initial` too                                 |
 */
import { equalBytes, MalformedError, type Reader } from "../../base/bytes.js";
import { documentActions } from "../../base/document-action.js";
import { hasFlag, readBits, readOneOf, readQuorum } from "../codec-parts.js";
import { optionalFlag } from "../fields.js";
import type { MessageOf } from "../messages.js";
import { READ_ON_REQUEST, readPutFields } from "../put-messages.js";
import type { DocumentWrite, PutCommand } from "../put-messages.js";

export const earlyRequests = { put: readPut, "client-conflicts": readConflicts };

const DOCUMENT_CONTEXT = /* @__PURE__ */ Uint8Array.of(0xff, 0xfe);
const NO_CONTEXT = /* @__PURE__ */ new Uint8Array();
/** The second byte in `changes`, after 0xff. It says which JSON value ends that field. */
const WITH_INITIAL = 0xfd;
const WITH_START = 0xfc;
/** The first byte in `document.read`, where that is no state. */
const ON_REQUEST = 0xff;
const FROM_HTTP = 0xfe;
const ATTEMPTS = [undefined, "first", "unknown"] as const;

function readConflicts(reader: Reader): MessageOf<"client-conflicts"> {
  const page = { bucket: reader.string(), limit: reader.uvarint(), cursor: reader.string() };
  return { kind: "client-conflicts", ...page, deletes: reader.remaining > 0 ? optionalFlag.read(reader) : undefined };
}

function readPut(reader: Reader): PutCommand {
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
