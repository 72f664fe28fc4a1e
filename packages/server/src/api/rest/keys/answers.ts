/** The responses to a read and to a write of one key. */
import type { OutgoingHttpHeaders } from "node:http";
import { entityTag, shownNames, stampMs } from "@kvorum/core";
import type { Got, KeyNames, PutDone, Sibling } from "@kvorum/core";
import { lastExpiry } from "@kvorum/core/checks";
import { DEFAULT_CONTENT_TYPE } from "../../../values/content-type.js";
import { jsonPieces } from "../../../values/json-pieces.js";
import { asBuffer } from "../../../values/value-document.js";
import type { Exchange } from "../exchange.js";
import type { SiblingsAnswer } from "../parameters.js";
import { PROBLEM_TYPE, ProblemError, problemDocument } from "../problem.js";
import { statusOfRead, type Conditions } from "./conditions.js";
import { ENVELOPE_TYPE, contextText, envelopeOf, siblingsOf } from "./envelope.js";
import { mergedEnvelope, type MergedRead } from "./merge-document.js";
import { mergeOf } from "./merged-reads.js";
import { isContentType } from "./write-headers.js";

export function answerWrite(exchange: Exchange, done: PutDone, questions?: number): void {
  const headers = writtenHeaders(done, questions);
  if (done.trace !== undefined) return answerTrace(exchange, done, headers);
  if (done.value === undefined) return exchange.send(204, headers, undefined);
  answerValue(exchange, { value: done.value, contentType: "application/json" }, headers);
}

/**
 * Responds to a patch whose caller has declined the result. The response has no context or version, because a write with
 * either would replace changes that its caller has never seen.
 */
export function answerMinimal(exchange: Exchange): void {
  exchange.send(204, { "Preference-Applied": "return=minimal" }, undefined);
}

/**
 * Responds to a write with `explain=true`, which asks for a trace of the replicas that were contacted. The trace needs
 * a body, so the status is 200 even for a PUT or a DELETE, which otherwise get 204.
 */
function answerTrace(exchange: Exchange, done: PutDone, headers: OutgoingHttpHeaders): void {
  const { context, version, needed, received, fallbacks, trace } = done;
  headers["Content-Type"] = "application/json";
  const document = { context: contextText(context) ?? null, version, quorum: { needed, received, fallbacks }, trace };
  const value = done.value && asBuffer(done.value).toString();
  exchange.send(200, headers, Buffer.from(JSON.stringify({ value, ...document })));
}

/**
 * What the client has asked of a read's response: how several siblings are returned (`form`), whether as JSON with all
 * siblings and their metadata (`asEnvelope`), and the conditions in `If-Match` and `If-None-Match`.
 */
interface Wishes {
  readonly form: SiblingsAnswer;
  readonly asEnvelope: boolean;
  readonly conditions: Conditions;
}

export function answerRead(exchange: Exchange, names: KeyNames, got: Got, wishes: Wishes): void {
  const { api } = exchange;
  const { form, asEnvelope } = wishes;
  const siblings = siblingsOf(api.primitives, got);
  const merging =
    form === "merge" || form === "document"
      ? mergeOf(api, { bucket: names.bucket, got, siblings }, form, asEnvelope ? "envelope" : "value")
      : undefined;
  if (merging === undefined) return answerFound(exchange, names, { got, siblings }, wishes);
  exchange.awaits(merging, (merge) => answerFound(exchange, names, { got, siblings, merge }, wishes));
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
  if (form === "document") headers["Kvorum-Questions"] = String(merge?.questions ?? 0);
  if (siblings.length === 0 || merge?.status === 404)
    return answerNothing(exchange, names, got, { headers, asEnvelope });

  exchange.api.metrics.observeSiblings(siblings.length);
  headers["Kvorum-Siblings"] = String(siblings.length);
  if (siblings.length === 1 || merge?.status === 200) {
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

/**
 * The response headers of a write. They include how many values the write's coordinator now has for the key, so that
 * the client can notice a conflict. Other replicas may have siblings that the coordinator has not seen.
 */
export function writtenHeaders(done: PutDone, questions: number | undefined): OutgoingHttpHeaders {
  const headers = causalHeaders(done);
  headers["Kvorum-Siblings"] = String(done.siblings);
  if (questions !== undefined) headers["Kvorum-Questions"] = String(questions);
  if (done.expiresAtMs !== undefined) headers["Kvorum-Expires"] = String(done.expiresAtMs);
  return headers;
}

/**
 * The response headers that reads and writes have in common: the causal context or the ETag for the client's next write
 * and, if there were any, the number of fallbacks that counted towards the quorum.
 */
export function causalHeaders({ context, version, fallbacks }: Got | PutDone): OutgoingHttpHeaders {
  const headers: OutgoingHttpHeaders = { "Cache-Control": "no-store" };
  const text = contextText(context);
  if (text !== undefined) headers["Kvorum-Context"] = text;
  if (version !== undefined) headers["ETag"] = entityTag(version);
  if (fallbacks > 0) headers["Kvorum-Fallbacks"] = String(fallbacks);
  return headers;
}
