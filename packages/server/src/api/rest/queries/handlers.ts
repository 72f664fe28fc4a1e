/** Queries and bulk changes over HTTP. The body goes to the node as it is, which validates it for every API. */
import { isUtf8 } from "node:buffer";
import { askerOf, isBulk, keysToQuery, requestBytesMax, rightsToQuery, summaryFields, workOfQuery } from "@kvorum/core";
import type { QueryAction, QueryPage, Reply } from "@kvorum/core";
import { readBody } from "../../../network/http/body.js";
import { refuseHeadersOfOneKey } from "../keys/operation-body.js";
import { answerPage, optionsOf } from "../keys/pages.js";
import { idempotencyKeyOf, writerOf } from "../keys/write-headers.js";
import type { Reach, Route } from "../operation.js";
import { bucketOf, mergedFormOf, quorumsOf } from "../parameters.js";
import { ProblemError } from "../problem.js";
import { parameterOf, type RawTarget } from "../target.js";
import { inTurn } from "../user-share.js";

const PATH = "/v1/queries/:bucket";
const utf8 = new TextDecoder();

/** Beside the name of an index, the prefix is that of a value. The node then refuses a grant that is limited to some keys. */
export function queried({ query }: RawTarget): Reach {
  return {
    keys: keysToQuery({ action: "find", key: parameterOf(query, "key"), prefix: parameterOf(query, "prefix") }),
  };
}

export function handlerOf(action: Exclude<QueryAction, "indexes">): Route["handle"] {
  return (exchange, target) => {
    const { api, caller, request } = exchange;
    const { query } = target;
    const bucket = bucketOf(target);
    const form = mergedFormOf(query);
    const { r, w, timeoutMs } = quorumsOf(exchange, query, bucket);
    // An empty key stays, and is refused: to drop it would select the whole bucket.
    const scope = { action, key: query.get("key"), prefix: query.get("prefix") || undefined };
    exchange.needs(rightsToQuery(scope), bucket, PATH, keysToQuery(scope));
    refuseHeadersOfOneKey(request.headers);
    const writing = isBulk(action) && {
      w,
      writer: writerOf(exchange),
      idempotencyKey: idempotencyKeyOf(request.headers["idempotency-key"], api.limits),
    };
    const answer = (page: QueryPage): void => {
      if (page.items.length > 0 || (action === "find" && page.summary["entries"] === undefined))
        return answerPage(exchange, bucket, "entries", page, {
          form,
          query,
          cursorBehind: (_item, at) => page.items[at]?.cursor,
        });
      const cursor = action === "explain" ? {} : { cursor: JSON.stringify(page.cursor) };
      exchange.sendPieces(200, [`{${summaryFields({ ...page.summary, ...cursor })}}`].values());
    };
    readBody(exchange, requestBytesMax("patch"), (bytes) => {
      if (!isUtf8(bytes)) throw new ProblemError("bad-parameter", "the body is not UTF-8; it must be a JSON object");
      const asked = { bucket, ...scope, ...writing, r, body: utf8.decode(bytes), asker: askerOf(caller, bucket) };
      const run = (leftMs: number, reply: Reply<QueryPage>): void =>
        api.node.query(asked, optionsOf(exchange, leftMs), reply);
      exchange.ask(
        (reply) => (writing ? inTurn(exchange, workOfQuery(asked), timeoutMs, reply, run) : run(timeoutMs, reply)),
        answer,
      );
    });
  };
}
