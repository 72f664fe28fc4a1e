/** One key over HTTP: GET, HEAD, PUT, PATCH and DELETE on `/v1/kv/:bucket/:key` (Dynamo §4.3). */
import type { OutgoingHttpHeaders } from "node:http";
import { compute, entityTag, isRegister, NO_VERSIONS, patchTypes, shownNames, stampMs } from "@kvorum/core";
import type { Got, KeyNames, PutDone, Sibling } from "@kvorum/core";
import { lastExpiry } from "@kvorum/core/checks";
import { DEFAULT_CONTENT_TYPE, guessedType } from "../../../content-type.js";
import { readBody } from "../../../http/body.js";
import { jsonPieces } from "../../../json-pieces.js";
import { conditionsOf, statusOfRead, type Conditions } from "./conditions.js";
import { ENVELOPE_TYPE, contextText, envelopeOf, siblingsOf, wantsEnvelope } from "./envelope.js";
import { asBuffer } from "../../../value-document.js";
import type { Exchange } from "../exchange.js";
import { reading, writing, type Write, type Written } from "./key-calls.js";
import { MERGE_READ, mergedEnvelope, type MergedRead } from "./merge-document.js";
import { keyNamesOf, quorumParametersOf } from "../parameters.js";
import type { SiblingsAnswer } from "../parameters.js";
import { PROBLEM_TYPE, ProblemError, problemDocument, Denial } from "../problem.js";
import type { Route } from "../routes.js";
import type { Target } from "../target.js";
import {
  changesOf,
  contentTypeOf,
  expiryOf,
  isContentType,
  patchTypeOf,
  refuseContext,
  refuseExpiry,
  writeHeadersOf,
} from "./write-headers.js";

const PATH = "/v1/kv/:bucket/:key";

export const kvRoutes: readonly Route[] = [
  { method: "GET", path: PATH, needs: "read", operation: "get", handle: get },
  { method: "PUT", path: PATH, needs: "write", operation: "put", handle: put },
  // A patch answers with the new value, so it needs the right to read it.
  { method: "PATCH", path: PATH, needs: ["read", "write"], operation: "patch", handle: patch },
  { method: "DELETE", path: PATH, needs: "write", operation: "delete", handle: remove },
];

function get(exchange: Exchange, target: Target): void {
  const { door, request } = exchange;
  const names = namesOf(exchange, target);
  const quorum = quorumParametersOf(exchange, target, names.bucket, true);
  const asEnvelope = quorum.explain || wantsEnvelope(request.headers.accept);
  const { id } = door.node.keyOf(names.bucket, names.key, undefined, names.sort);
  const conditions = conditionsOf(request.headers);
  if (conditions.ifMatch !== undefined && !isRegister(id)) throw new Denial("bad-parameter", NO_VERSIONS);
  exchange.ask<Got>(reading(exchange, id, quorum), (got) =>
    answerRead(exchange, names, got, { form: quorum.siblings, asEnvelope, conditions }),
  );
}

function put(exchange: Exchange, target: Target): void {
  const { limits } = exchange.door;
  const { headers } = exchange.request;
  const write = writeOf(exchange, target);
  const contentType = contentTypeOf(headers, limits);
  const changes = changesOf(headers);
  const expiry = expiryOf(headers);
  readBody(exchange, limits.valueBytesMax, (value) =>
    submit(exchange, write, { value, contentType: contentType ?? guessedType(value), changes, ...expiry }),
  );
}

function patch(exchange: Exchange, target: Target): void {
  const { headers } = exchange.request;
  const write = writeOf(exchange, target);
  refuseContext(headers);
  const expiry = expiryOf(headers);
  const contentType = patchTypeOf(headers);
  if (contentType === undefined) {
    const detail = `the Content-Type of a PATCH is ${patchTypes.join(" or ")}`;
    const problem = { code: "unsupported-media-type", detail, effect: "none" } as const;
    return exchange.fail(problem, { "Accept-Patch": patchTypes.join(", ") });
  }
  readBody(exchange, exchange.door.limits.valueBytesMax, (value) =>
    submit(exchange, write, { value, contentType, patch: { r: write.quorum.r }, ...expiry }),
  );
}

/** The body of a DELETE is ignored. */
function remove(exchange: Exchange, target: Target): void {
  refuseExpiry(exchange.request.headers);
  const write = writeOf(exchange, target);
  submit(exchange, write, { value: undefined, contentType: "" });
}

function namesOf(exchange: Exchange, target: Target): KeyNames {
  const names = keyNamesOf(exchange.door, target);
  exchange.subject = shownNames(names);
  return names;
}

/** Reads and checks everything except the body. */
function writeOf(exchange: Exchange, target: Target): Write {
  const { door, request } = exchange;
  const { bucket, key, sort } = namesOf(exchange, target);
  const quorum = quorumParametersOf(exchange, target, bucket, false);
  const headers = writeHeadersOf(request.headers, door.limits);
  const { id } = door.node.keyOf(bucket, key, undefined, sort);
  return { id, headers, conditions: conditionsOf(request.headers), quorum };
}

function submit(exchange: Exchange, write: Write, what: Written): void {
  exchange.ask<PutDone>(writing(exchange, write, what), (done) => answerWrite(exchange, done));
}

function answerWrite(exchange: Exchange, done: PutDone): void {
  if (done.trace !== undefined) return answerTrace(exchange, done);
  if (done.value === undefined) return exchange.send(204, writtenHeaders(done), undefined);
  answerValue(exchange, { value: done.value, contentType: "application/json" }, writtenHeaders(done));
}

/** Writes are answered with 204, which has no body. An explained write has a document, so its status is 200. */
function answerTrace(exchange: Exchange, done: PutDone): void {
  const { context, version, needed, received, fallbacks, trace } = done;
  const headers = writtenHeaders(done);
  headers["Content-Type"] = "application/json";
  const document = { context: contextText(context) ?? null, version, quorum: { needed, received, fallbacks }, trace };
  const value = done.value && asBuffer(done.value).toString();
  exchange.send(200, headers, Buffer.from(JSON.stringify({ value, ...document })));
}

/** How the client wants a read to be answered. */
interface Wishes {
  readonly form: SiblingsAnswer;
  readonly asEnvelope: boolean;
  readonly conditions: Conditions;
}

function answerRead(exchange: Exchange, names: KeyNames, got: Got, wishes: Wishes): void {
  const { node, primitives } = exchange.door;
  const { form, asEnvelope } = wishes;
  const siblings = siblingsOf(primitives, got);
  if (form !== "merge" || siblings.length < (asEnvelope ? 1 : 2))
    return answerFound(exchange, names, { got, siblings }, wishes);
  const input = { versions: siblings, rules: node.bucketConfig(names.bucket).merge ?? {}, asEnvelope };
  exchange.ask<MergedRead>(
    (reply) => void compute(primitives, MERGE_READ, input, reply),
    (merge) => answerFound(exchange, names, { got, siblings, merge }, wishes),
  );
}

interface Found {
  readonly got: Got;
  readonly siblings: readonly Sibling[];
  readonly merge?: MergedRead;
}

function answerFound(
  exchange: Exchange,
  names: KeyNames,
  { got, siblings, merge }: Found,
  { form, asEnvelope, conditions }: Wishes,
): void {
  const headers = causalHeaders(got);
  if (siblings.length === 0) return answerNothing(exchange, names, got, { headers, asEnvelope });

  exchange.door.metrics.observeSiblings(siblings.length);
  headers["Kvorum-Siblings"] = String(siblings.length);
  if (siblings.length === 1 || merge?.bytes !== undefined) {
    const expires = lastExpiry(siblings.map(({ expiresAtMs }) => ({ expires: expiresAtMs })));
    if (expires !== undefined) headers["Kvorum-Expires"] = String(expires);
  }
  const status = statusOfRead(conditions, got.version);
  if (status === 304) return exchange.send(304, headers, undefined);
  if (status === 412) {
    const detail = "the value has another version than If-Match names";
    return exchange.fail({ code: "condition-failed", detail, effect: "none" }, { ETag: headers["ETag"] });
  }
  if (!asEnvelope && siblings.length === 1) return answerValue(exchange, siblings[0] as Sibling, headers);
  if (!asEnvelope && form === "refuse") {
    const detail = `${shownNames(names)} has ${siblings.length} versions, and one was asked for; resolve them, or ask with siblings=merge or siblings=newest`;
    throw new ProblemError("siblings", detail);
  }
  if (!asEnvelope && form === "newest") return answerValue(exchange, newestOf(siblings), headers);
  if (!asEnvelope && merge?.bytes !== undefined)
    return answerValue(exchange, { value: merge.bytes, contentType: merge.contentType }, headers);
  headers["Content-Type"] = ENVELOPE_TYPE;
  const envelope = envelopeOf(names, got, siblings);
  exchange.sendPieces(
    asEnvelope ? 200 : 300,
    jsonPieces(merge === undefined ? envelope : mergedEnvelope(envelope, merge)),
    headers,
  );
}

function newestOf(siblings: readonly Sibling[]): Sibling {
  return siblings.reduce((newest, each) => (stampMs(each.stamp) > stampMs(newest.stamp) ? each : newest));
}

function answerValue(
  exchange: Exchange,
  { value, contentType }: Pick<Sibling, "value" | "contentType">,
  headers: OutgoingHttpHeaders,
): void {
  headers["Content-Type"] = isContentType(contentType) ? contentType : DEFAULT_CONTENT_TYPE;
  // Any client can store HTML. These headers prevent a browser from running it as a page of this node.
  headers["X-Content-Type-Options"] = "nosniff";
  headers["Content-Security-Policy"] = "sandbox";
  exchange.send(200, headers, value);
}

function answerNothing(
  exchange: Exchange,
  names: KeyNames,
  got: Got,
  { headers, asEnvelope }: { readonly headers: OutgoingHttpHeaders; readonly asEnvelope: boolean },
): void {
  headers["Content-Type"] = asEnvelope ? ENVELOPE_TYPE : PROBLEM_TYPE;
  const detail = `${shownNames(names)} has no value${names.sort === "" ? " under the empty sort key; the bucket is ordered, and ?sort= names its other items" : ""}`;
  const document = asEnvelope
    ? envelopeOf(names, got, [])
    : problemDocument({ code: "not-found", detail, effect: "none" }, exchange.request.method);
  exchange.send(404, headers, Buffer.from(JSON.stringify(document)), "not-found");
}

/** Tells the client also how many values the key has now: more than one is a conflict. */
function writtenHeaders(done: PutDone): OutgoingHttpHeaders {
  const headers = causalHeaders(done);
  headers["Kvorum-Siblings"] = String(done.siblings);
  if (done.expiresAtMs !== undefined) headers["Kvorum-Expires"] = String(done.expiresAtMs);
  return headers;
}

/**
 * The context or the version for the client's next write and, if there were any, the number of fallbacks that counted towards the
 * quorum.
 */
function causalHeaders({ context, version, fallbacks }: Got | PutDone): OutgoingHttpHeaders {
  const headers: OutgoingHttpHeaders = { "Cache-Control": "no-store" };
  const text = contextText(context);
  if (text !== undefined) headers["Kvorum-Context"] = text;
  if (version !== undefined) headers["ETag"] = entityTag(version);
  if (fallbacks > 0) headers["Kvorum-Fallbacks"] = String(fallbacks);
  return headers;
}
