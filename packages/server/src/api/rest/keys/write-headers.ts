/** Reads the headers of a PUT, PATCH or DELETE, such as the context, the idempotency key, the writer and the expiry. */
import { isUtf8 } from "node:buffer";
import type { IncomingHttpHeaders } from "node:http";
import { CURRENT_CONTEXT, EXPIRES_WORDS, expiresProblem, NO_CHANGES, writerProblem } from "@kvorum/core";
import type { PutCommand } from "@kvorum/core";
import { READ_NAME_CHARS } from "@kvorum/client/internal";
import { parseLifetime } from "@kvorum/core/checks";
import { DEFAULT_CONTENT_TYPE } from "../../../values/content-type.js";
import type { HttpLimits } from "../../../network/http/context.js";
import type { Exchange } from "../exchange.js";
import { ProblemError } from "../problem.js";
import { splitContext } from "./named-reads.js";

export interface WriteHeaders {
  /**
   * The causal context from the header `Kvorum-Context`, which the client has received with a read. Without the header
   * it is an empty array. The header's value `current` gives `CURRENT_CONTEXT`, with which the write replaces what a
   * quorum read returns now. An empty header gives "nothing": the client has read the key, and found no value.
   */
  readonly context: Uint8Array | "nothing";
  /**
   * The random prefix of `Kvorum-Context` that identifies the read of a document (named-reads.ts), if there was one.
   * Without an idempotency key, a resend of the document's PUT is recognized by it.
   */
  readonly readName: string | undefined;
  readonly idempotencyKey: string | undefined;
  /** The attempt's number from `Kvorum-Attempt`, where 1 is the first; undefined if the client does not say. */
  readonly attempt: number | undefined;
  /**
   * The name of the person or application that writes, to store with the version: the user of a grant, or else the
   * header `Kvorum-Writer`. Undefined if there is neither.
   */
  readonly writer: string | undefined;
}

const NO_CONTEXT = new Uint8Array(0);
const PRINTABLE = /^[\x20-\x7e]+$/;

/**
 * Standard headers that are not supported on a key's PUT, PATCH or DELETE, or on a batch, each with the advice for the
 * error. They are refused and not ignored, because a client that sends them relies on their effect.
 */
const REFUSED: readonly (readonly [keyof IncomingHttpHeaders, string])[] = [
  ["content-range", "a value is written whole"],
  ["content-encoding", "a value is kept as it comes, with its Content-Type and nothing else: name the coding there"],
];

export function writeHeadersOf(exchange: Exchange): WriteHeaders {
  const { headers } = exchange.request;
  const { limits } = exchange.api;
  for (const [name, advice] of REFUSED) {
    if (headers[name] !== undefined)
      throw new ProblemError("bad-parameter", `the header ${name} is not taken: ${advice}`);
  }
  const { context, readName } = contextOf(headers["kvorum-context"], limits);
  return {
    context,
    readName,
    idempotencyKey: idempotencyKeyOf(headers["idempotency-key"], limits),
    attempt: attemptOf(headers["kvorum-attempt"]),
    writer: writerOf(exchange),
  };
}

/**
 * The content type of a PUT's value, which is `application/octet-stream` if the request has none. Undefined if it is
 * the default that curl sends with `-d`, which says nothing about the value. The caller then guesses the type from the
 * value, or uses JSON for a document.
 */
export function contentTypeOf(headers: IncomingHttpHeaders, limits: HttpLimits): string | undefined {
  const type = headers["content-type"];
  if (type === "application/x-www-form-urlencoded" && headers["user-agent"]?.startsWith("curl/") === true)
    return undefined;
  if (type === undefined || type === "") return DEFAULT_CONTENT_TYPE;
  if (isContentType(type) && type.length <= limits.contentTypeBytesMax) return type;
  const detail = `the Content-Type is at most ${limits.contentTypeBytesMax} printable ASCII characters`;
  throw new ProblemError("bad-parameter", detail);
}

/**
 * The media type of a patch, without the parameters of its Content-Type. A charset does not matter, because JSON is
 * always UTF-8.
 */
export function mediaTypeOf(headers: IncomingHttpHeaders): string {
  return headers["content-type"]?.split(";")[0]?.trim().toLowerCase() ?? "";
}

/**
 * Rejects any `Kvorum-Context` but `current` on a patch or a touch (a change of only the expiry). These always apply to
 * the current value, but their client might expect the context to act as a condition. This is not called for a PATCH
 * that resolves conflicts.
 */
/** Whether the caller of a PATCH declines the new value (RFC 7240). */
export function declinesResult({ prefer }: IncomingHttpHeaders): boolean {
  return prefer !== undefined && /\breturn="?minimal\b/i.test(String(prefer));
}

export function refuseContext(headers: IncomingHttpHeaders): void {
  if (headers["kvorum-context"] === undefined || headers["kvorum-context"] === "current") return;
  throw new ProblemError("bad-parameter", "a PATCH changes the current value, and takes no Kvorum-Context");
}

/**
 * Parses `Kvorum-TTL` or `Kvorum-Expires`, which say when the value expires. The result is empty if neither was sent.
 */
export function expiryOf(headers: IncomingHttpHeaders): Pick<PutCommand, "ttlSeconds" | "expiresAtMs"> {
  const { "kvorum-ttl": text, "kvorum-expires": expires } = headers;
  if (expires !== undefined) {
    if (text === undefined) return { expiresAtMs: expiresOf(expires) };
    throw new ProblemError("bad-parameter", "Kvorum-TTL and Kvorum-Expires both set the value's expiry: send only one");
  }
  if (text === undefined) return {};
  const ttlSeconds = parseLifetime(String(text));
  if (typeof ttlSeconds === "number") return { ttlSeconds };
  throw new ProblemError("bad-parameter", `Kvorum-TTL ${ttlSeconds}`);
}

function expiresOf(text: string | readonly string[]): number {
  if (typeof text !== "string" || !/^\d{1,16}(\.\d+)?$/.test(text)) {
    throw new ProblemError("bad-parameter", `Kvorum-Expires is ${EXPIRES_WORDS}, not ${JSON.stringify(text)}`);
  }
  const problem = expiresProblem(Number(text));
  if (problem === undefined) return Number(text);
  throw new ProblemError("bad-parameter", `Kvorum-Expires: ${problem}`);
}

/**
 * Parses the header `Kvorum-Changes`. A client sends `unknown` for a value that is not an edit of the one that it
 * replaces. That value is stored without a change record, so that merges do not take its differences for edits. Without
 * the header the result is undefined, and the node decides whether the version needs a change record, and computes it.
 */
export function changesOf({ "kvorum-changes": text }: IncomingHttpHeaders): PutCommand["changes"] {
  if (text === undefined) return undefined;
  if (text === "unknown") return NO_CHANGES;
  throw new ProblemError("bad-parameter", `Kvorum-Changes can only be "unknown", not ${JSON.stringify(text)}`);
}

/** Refuses an expiry on a DELETE, which would have no effect. */
export function refuseExpiry(headers: IncomingHttpHeaders): void {
  const name = ["Kvorum-TTL", "Kvorum-Expires"].find((each) => headers[each.toLowerCase()] !== undefined);
  if (name === undefined) return;
  throw new ProblemError("bad-parameter", `${name} is for PUT: what a DELETE removes is gone at once`);
}

/** Whether a content type can be sent in an HTTP header. Clients that do not use HTTP can store types that cannot. */
export function isContentType(type: string): boolean {
  return PRINTABLE.test(type);
}

export function contextOf(
  text: string | readonly string[] | undefined,
  limits: HttpLimits,
): Pick<WriteHeaders, "context" | "readName"> {
  if (text === undefined) return { context: NO_CONTEXT, readName: undefined };
  if (text === "current") return { context: CURRENT_CONTEXT, readName: undefined };
  if (typeof text === "string" && text.length <= limits.contextCharsMax + READ_NAME_CHARS) {
    const bytes = Buffer.from(text, "base64url");
    const { readName, token } = splitContext(bytes);
    // Node.js ignores invalid characters in base64. So the text is valid only if encoding the bytes again gives the
    // same text.
    if (bytes.toString("base64url") === text) return { context: token.length === 0 ? "nothing" : token, readName };
  }
  const detail = 'the context is neither one that Kvorum has returned nor "current", which replaces the current value';
  throw new ProblemError("bad-context", detail);
}

export function idempotencyKeyOf(key: string | readonly string[] | undefined, limits: HttpLimits): string | undefined {
  if (key === undefined) return undefined;
  if (typeof key === "string" && PRINTABLE.test(key) && key.length <= limits.idempotencyKeyBytesMax) return key;
  const detail = `the Idempotency-Key is 1-${limits.idempotencyKeyBytesMax} printable ASCII characters, for example a UUID`;
  throw new ProblemError("bad-parameter", detail);
}

/**
 * The writer's name to store with a version. With a grant it is the grant's user (I1283). Otherwise it comes from the
 * header `Kvorum-Writer`, in UTF-8 or percent-encoded, since browsers cannot send raw UTF-8 in a header.
 */
export function writerOf({ caller, request }: Exchange): string | undefined {
  const header = request.headers["kvorum-writer"];
  if (header === undefined || caller.writer !== undefined) return caller.writer;
  const name = typeof header === "string" ? percentDecoded(utf8Of(header)) : header.join(", ");
  const problem = writerProblem(name);
  if (problem !== undefined) throw new ProblemError("bad-parameter", `Kvorum-Writer: ${problem}`);
  return name;
}

/** Decodes a header as UTF-8, if it is valid. Node.js returns each byte of a header as one character. */
function utf8Of(header: string): string {
  const bytes = Buffer.from(header, "latin1");
  return isUtf8(bytes) ? bytes.toString("utf8") : header;
}

/** Percent-decodes the text. If it is not valid percent-encoded UTF-8, as "100%" is not, it is returned unchanged. */
function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export function attemptOf(attempt: string | readonly string[] | undefined): number | undefined {
  if (attempt === undefined) return undefined;
  if (typeof attempt === "string" && /^[1-9]\d{0,8}$/.test(attempt)) return Number(attempt);
  throw new ProblemError(
    "bad-parameter",
    "Kvorum-Attempt is a whole number: 1 for the first attempt, 2 for the first retry",
  );
}
