/** One key over HTTP: GET, HEAD, PUT, PATCH and DELETE on `/v1/kv/:bucket/:key` (Dynamo §4.3). */
import {
  documentBytesMax,
  isRegister,
  NO_VERSIONS,
  patchTypes,
  READ_ON_REQUEST,
  purgeOfCollectionText,
  shownNames,
} from "@kvorum/core";
import type { Got, KeyNames, PutDone } from "@kvorum/core";
import { guessedType } from "../../../values/content-type.js";
import { readBody } from "../../../network/http/body.js";
import { answerMinimal, answerRead, answerWrite } from "./answers.js";
import { conditionsOf } from "./conditions.js";
import { DECISION_TYPE, documentPut, putBytesMax, refuseSave, submitDocument } from "./document-writes.js";
import { wantsEnvelope } from "./envelope.js";
import type { Exchange } from "../exchange.js";
import { reading, writing, type Write, type Written } from "./key-calls.js";
import { keyNamesOf, quorumParametersOf } from "../parameters.js";
import { ProblemError, UnconfirmedRefusal } from "../problem.js";
import type { Target } from "../target.js";
import {
  changesOf,
  contentTypeOf,
  declinesResult,
  expiryOf,
  mediaTypeOf,
  refuseContext,
  refuseExpiry,
  writeHeadersOf,
} from "./write-headers.js";

const PATH = "/v1/kv/:bucket/:key";

export function get(exchange: Exchange, target: Target): void {
  const { api, request } = exchange;
  const names = namesOf(exchange, target);
  const quorum = quorumParametersOf(exchange, target, names.bucket, true);
  const asEnvelope = quorum.explain || wantsEnvelope(request.headers.accept);
  const { id } = api.node.keyOf(names.bucket, names.key, undefined, names.sort);
  const conditions = conditionsOf(request.headers);
  if (conditions.ifMatch !== undefined && !isRegister(id)) throw new UnconfirmedRefusal("bad-parameter", NO_VERSIONS);
  exchange.ask<Got>(reading(exchange, id, quorum), (got) =>
    answerRead(exchange, names, got, { form: quorum.siblings, asEnvelope, conditions }),
  );
}

export function put(exchange: Exchange, target: Target): void {
  const { limits } = exchange.api;
  const { headers } = exchange.request;
  const write = writeOf(exchange, target);
  const contentType = contentTypeOf(headers, limits);
  const changes = changesOf(headers);
  const expiry = expiryOf(headers);
  if (write.quorum.siblings === "document") {
    exchange.needs("read", write.names.bucket, PATH, { key: write.names.key });
    if (changes !== undefined)
      throw new ProblemError("bad-parameter", "a document always records its changes: leave out Kvorum-Changes");
    const writtenOf = documentPut(exchange.api, write, contentType);
    return readBody(exchange, putBytesMax(exchange.api, contentType), (body) =>
      submitDocument(exchange, write.names, write, Object.assign(writtenOf(body), expiry)),
    );
  }
  refuseSave(contentType);
  readBody(exchange, limits.valueBytesMax, (value) =>
    submit(exchange, write, { value, contentType: contentType ?? guessedType(value), changes, ...expiry }),
  );
}

export function patch(exchange: Exchange, target: Target): void {
  const { headers } = exchange.request;
  const write = writeOf(exchange, target);
  const { siblings, r } = write.quorum;
  if (write.quorum.touch) return touch(exchange, write);
  const contentType = mediaTypeOf(headers);
  const isDecision = contentType === DECISION_TYPE;
  if (!isDecision) refuseContext(headers);
  const expiry = expiryOf(headers);
  const types: readonly string[] = siblings === "document" ? [...patchTypes, DECISION_TYPE] : patchTypes;
  if (!types.includes(contentType)) {
    const detail = isDecision
      ? "resolving conflicts needs siblings=document"
      : `the Content-Type of a PATCH is ${types.join(" or ")}`;
    const problem = { code: "unsupported-media-type", detail, effect: "none" } as const;
    return exchange.fail(problem, { "Accept-Patch": types.join(", ") });
  }
  if (isDecision)
    return readDocument(exchange, write, {
      contentType: "application/json",
      document: { action: "decide", r },
      ...expiry,
    });
  const isMinimal = declinesResult(headers) && !write.quorum.explain;
  const read = isMinimal ? READ_ON_REQUEST : undefined;
  if (siblings === "document")
    return readDocument(exchange, write, { contentType, document: { action: "patch", r, read }, ...expiry });
  readBody(exchange, exchange.api.limits.valueBytesMax, (value) =>
    submit(exchange, write, { value, contentType, patch: { r }, ...expiry }, isMinimal ? answerMinimal : answerWrite),
  );
}

/** Handles `PATCH ?touch=true`, which changes only the value's expiry, or with a context is a write-back. The body is ignored. */
function touch(exchange: Exchange, write: NamedWrite): void {
  const { headers } = exchange.request;
  const { siblings, r } = write.quorum;
  const what = { value: new Uint8Array(), contentType: "application/json", ...expiryOf(headers) };
  if (what.ttlSeconds !== undefined || what.expiresAtMs !== undefined) refuseContext(headers);
  else if (siblings !== "document" || write.headers.readName === undefined)
    throw new ProblemError("bad-parameter", "touch=true needs the header Kvorum-TTL or Kvorum-Expires");
  if (siblings === "document")
    submitDocument(exchange, write.names, write, { ...what, document: { action: "touch", r } });
  else if (isRegister(write.id)) submit(exchange, write, { ...what, keepsValue: true });
  else throw new UnconfirmedRefusal("bad-parameter", "touch=true needs siblings=document, or a consistent bucket");
}

function readDocument(exchange: Exchange, write: NamedWrite, what: Omit<Written, "value">): void {
  const { valueBytesMax } = exchange.api.limits;
  readBody(exchange, what.document?.action === "patch" ? valueBytesMax : documentBytesMax(valueBytesMax), (value) =>
    submitDocument(exchange, write.names, write, { value, ...what }),
  );
}

/**
 * Handles the DELETE of a key. With `purge=prefix`, it also erases the replaced values that nodes keep of all keys
 * which begin with this one, so it needs the permission to write them all. The request's body is ignored.
 */
export function remove(exchange: Exchange, target: Target): void {
  refuseExpiry(exchange.request.headers);
  const write = writeOf(exchange, target);
  if (write.quorum.purge === "key" && write.names.sort !== undefined && !target.query.has("sort"))
    throw new ProblemError("bad-parameter", purgeOfCollectionText(write.bucket));
  if (write.quorum.purge === "prefix") exchange.needs("write", write.bucket, PATH, { prefix: write.names.key });
  submit(exchange, write, { value: undefined, contentType: "" });
}

function namesOf(exchange: Exchange, target: Target): KeyNames {
  const names = keyNamesOf(exchange.api, target);
  exchange.subject = shownNames(names);
  return names;
}

interface NamedWrite extends Write {
  readonly names: KeyNames;
}

/**
 * Parses what PUT, PATCH and DELETE have in common: the key, the query parameters, the conditions and the headers in
 * `WriteHeaders`. The content type, the expiry and the body are left to each method's handler.
 */
function writeOf(exchange: Exchange, target: Target): NamedWrite {
  const { api, request } = exchange;
  const names = namesOf(exchange, target);
  const { bucket, key, sort } = names;
  const quorum = quorumParametersOf(exchange, target, bucket, false);
  const headers = writeHeadersOf(exchange);
  const { id } = api.node.keyOf(bucket, key, undefined, sort);
  return { names, bucket, id, headers, conditions: conditionsOf(request.headers), quorum };
}

function submit(exchange: Exchange, write: Write, what: Written, answer = answerWrite): void {
  exchange.ask<PutDone>(writing(exchange, write, what), (done) => answer(exchange, done));
}
