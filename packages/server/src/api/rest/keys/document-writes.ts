/**
 * Handles a PUT or a PATCH with `?siblings=document`, which writes the value as a document whose concurrent edits are
 * merged. It builds the write for the node, and the response (decision 84).
 */
import type { OutgoingHttpHeaders } from "node:http";
import { BASE_NEEDED, readKinds } from "@kvorum/client/internal";
import { CURRENT_CONTEXT, documentBytesMax } from "@kvorum/core";
import type { Got, KeyNames, PutDone } from "@kvorum/core";
import { jsonPieces } from "../../../values/json-pieces.js";
import { asked, NodeFailure } from "../../../base/node-failure.js";
import type { RestContext, Exchange } from "../exchange.js";
import { ProblemError, type Problem } from "../problem.js";
import { answerMinimal, answerWrite, causalHeaders, writtenHeaders } from "./answers.js";
import { ENVELOPE_TYPE, envelopeOf, siblingsOf, wantsEnvelope } from "./envelope.js";
import { problemOfWrite, reading, writing, type Write, type Written } from "./key-calls.js";
import { mergedEnvelope, mergedFields, type MergedRead } from "./merge-document.js";
import { mergeOf, type Found } from "./merged-reads.js";
import { isSaveType, SAVE_TYPE, saveIn } from "./save-body.js";

export const DECISION_TYPE = "application/vnd.kvorum.decision+json";

/**
 * The content types that HTTP libraries send for a string or for bytes if their caller names none. A document that is
 * sent with one of these is stored as `application/json`.
 */
const DEFAULT_TYPES = /^(?:text\/plain|application\/(?:octet-stream|x-www-form-urlencoded))\s*(?:;|$)/i;
/**
 * The body of the response to a document's write if the key has no value afterwards, as when it was deleted between a
 * patch and its retry. It is `{}`, which is also what a patch by default takes a missing document to be.
 */
const MISSING = Buffer.from("{}");

/**
 * The content type to store with a document: the client's, or JSON if that is missing or only an HTTP library's
 * default. The body is not examined here, because the key's owner checks that it is JSON.
 */
function documentTypeOf(contentType: string | undefined): string {
  return contentType === undefined || DEFAULT_TYPES.test(contentType) ? "application/json" : contentType;
}

/**
 * The size limit for the body of a document's PUT. With the content type `SAVE_TYPE`, the body is a JSON object with up
 * to three documents: the new `value`, the `base` that the writer has read, and that base with the writer's defaults
 * filled in (`shown`). The extra kilobyte is for the JSON around them.
 */
export function putBytesMax({ limits }: RestContext, contentType: string | undefined): number {
  const most = documentBytesMax(limits.valueBytesMax);
  return isSaveType(contentType) ? 3 * most + 1_024 : most;
}

/**
 * Returns a function that builds a document's write from the body of its put, which may be part of a batch. The put is
 * a *save* if its content type says that the body has both the new value and the `base` that was edited.
 * @throws ProblemError if the context or the conditions do not suit this kind of put, as for a save without a context.
 * The returned function throws one for a save with a malformed body.
 */
export function documentPut(
  api: RestContext,
  { quorum, headers, conditions }: Write,
  contentType: string | undefined,
): (body: Uint8Array) => Pick<Written, "value" | "contentType" | "document"> {
  const { rebase, r } = quorum;
  const { context } = headers;
  const isSave = isSaveType(contentType);
  const followsNoRead = conditions.ifAbsent || context === CURRENT_CONTEXT;
  if (rebase && followsNoRead) {
    const detail =
      'rebase=true takes the Kvorum-Context of a read, or none for a new key; not "current" or If-None-Match';
    throw new ProblemError("bad-parameter", detail);
  }
  if (isSave && !rebase && (context === CURRENT_CONTEXT || context.length === 0)) {
    const detail = "a save needs the context of the read that has returned its base, or that of the 404";
    throw new ProblemError("bad-parameter", detail);
  }
  if (!isSave && headers.readName?.[0] === readKinds.unstored) throw new ProblemError("bad-parameter", BASE_NEEDED);
  const attempt = rebase ? api.updateAttempts.of(headers) : undefined;
  return (body) => {
    const { base, value, start } = isSave ? saveIn(body) : { base: undefined, value: body, start: undefined };
    const document = {
      action: rebase ? "update" : "put",
      r,
      base,
      start,
      attempt,
      hasLost: Boolean(quorum.lostForMs),
      isUnnamed: !rebase && isUnnamed(headers),
    } as const;
    return { value, contentType: isSave ? "application/json" : documentTypeOf(contentType), document };
  };
}

/**
 * Whether a put follows a read that found nothing, and neither that read nor the program has named it. A client library
 * marks an idempotency key that it has made up for its own retries with a prefix.
 */
function isUnnamed({ context, readName, idempotencyKey }: Write["headers"]): boolean {
  return context === "nothing" && readName === undefined && (idempotencyKey?.startsWith("unnamed:") ?? true);
}

/**
 * Rejects the content type `SAVE_TYPE`, which marks a body `{base, value}` with a document's old and new value. Only
 * the put of a document unpacks such a body. This is called for other writes, which would store the whole object.
 * @throws ProblemError
 */
export function refuseSave(contentType: string | undefined): void {
  if (isSaveType(contentType))
    throw new ProblemError("bad-parameter", `${SAVE_TYPE} is for the put of a document: it needs siblings=document`);
}

export function submitDocument(exchange: Exchange, names: KeyNames, write: Write, what: Written): void {
  const { clock } = exchange.api;
  const deadlineAtMs = clock.monotonicMs() + write.quorum.timeoutMs;
  const { only } = write.quorum;
  const edit = only === undefined ? what : { ...what, document: what.document && { ...what.document, only } };
  const answer = asked<PutDone>(writing(exchange, write, edit)).then(
    (done) => answerDone(exchange, names, done, what),
    async (error: unknown) => {
      if (!(error instanceof NodeFailure)) throw error;
      const problem = problemOfWrite(write, error.problem);
      if (problem.code !== "condition-failed") return exchange.fail(problem);
      const quorum = {
        ...write.quorum,
        explain: false,
        lostForMs: undefined,
        timeoutMs: Math.max(1, deadlineAtMs - clock.monotonicMs()),
      };
      await answerStale(exchange, names, problem, await asked(reading(exchange, write.id, quorum)));
    },
  );
  exchange.awaits(answer, () => {});
}

/**
 * The number of unresolved conflicts in a document after a write. Undefined if they cannot be counted now, which must
 * not fail a write that has succeeded.
 */
export async function questionsAfter(api: RestContext, bucket: string, done: PutDone): Promise<number | undefined> {
  try {
    return (await mergeOf(api, foundIn(api, bucket, done.after as Got), "document", "value"))?.questions ?? 0;
  } catch (error) {
    if (error instanceof NodeFailure) return undefined;
    throw error;
  }
}

/**
 * Responds to a document's successful write. A PUT that does not ask for the envelope (the JSON with all siblings) is
 * not shown the merged document, and so gets only the write's own context. A client that got a wider one without seeing
 * the others' changes would undo them with its next write (I637). All other responses have a context that covers all
 * the key's versions.
 */
async function answerDone(exchange: Exchange, names: KeyNames, done: PutDone, { document }: Written): Promise<void> {
  const { api, request } = exchange;
  if (document?.action === "patch" && document.read !== undefined) return answerMinimal(exchange);
  const asEnvelope = wantsEnvelope(request.headers.accept);
  if (!asEnvelope && (document?.action === "put" || document?.action === "update"))
    return answerWrite(exchange, done, await questionsAfter(api, names.bucket, done));

  const found = foundIn(api, names.bucket, done.after as Got);
  const { got, siblings } = found;
  // There is no document to show: the resolution of a conflict has deleted it, or a touch (a write that changes only
  // the expiry) has found none.
  if (!asEnvelope && (document?.action === "decide" || document?.action === "touch") && siblings.length === 0)
    return answerWrite(exchange, { ...done, context: got.context }, 0);
  const merge = await mergeOf(api, found, "document", asEnvelope ? "envelope" : "value")?.catch(notShown);
  const shown = { ...done, context: got.context, value: merge?.bytes ?? siblings.at(-1)?.value ?? MISSING };
  if (!asEnvelope) return answerWrite(exchange, shown, merge?.questions ?? 0);
  const envelope = { ...envelopeOf(names, got, siblings), trace: done.trace };
  const headers = { ...writtenHeaders(shown, merge?.questions ?? 0), "Content-Type": ENVELOPE_TYPE };
  exchange.sendPieces(200, jsonPieces(merge === undefined ? envelope : mergedEnvelope(envelope, merge)), headers);
}

function notShown(error: unknown): MergedRead {
  if (!(error instanceof NodeFailure)) throw error;
  const detail = `the write is stored, but the document cannot be shown: ${error.message}`;
  throw new NodeFailure({ ...error.problem, detail, effect: "unknown" });
}

/**
 * Responds to a document's write whose condition has failed. The error carries the key's current context and, if the
 * key has a value, the current document, so that the client can try again without another read.
 */
async function answerStale(exchange: Exchange, { bucket }: KeyNames, failure: Problem, got: Got): Promise<void> {
  const merge = await mergeOf(exchange.api, foundIn(exchange.api, bucket, got), "document", "item");
  const headers: OutgoingHttpHeaders = { ...causalHeaders(got), "Kvorum-Questions": String(merge?.questions ?? 0) };
  exchange.fail({ ...failure, effect: "none", current: merge && mergedFields(merge) }, headers);
}

function foundIn({ primitives }: RestContext, bucket: string, got: Got): Found {
  return { bucket, got, siblings: siblingsOf(primitives, got) };
}
