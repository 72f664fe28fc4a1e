/** Prepares a read or a write of one key, from a request of its own or from a batch. */
import { httpEditIn, isRegister, ok, refusalOfValue, withResultLimit } from "@kvorum/core";
import type { Got, PutCommand, PutDone, Reply } from "@kvorum/core";
import type { Exchange } from "../exchange.js";
import type { QuorumParameters } from "../parameters.js";
import type { Conditions } from "./conditions.js";
import { warnOfRules } from "./rule-warnings.js";
import type { WriteHeaders } from "./write-headers.js";

/** A write without its value. */
export interface Write {
  readonly bucket: string;
  readonly id: Uint8Array;
  readonly headers: WriteHeaders;
  readonly conditions: Conditions;
  readonly quorum: QuorumParameters;
}

export type Written = Pick<
  PutCommand,
  "value" | "contentType" | "changes" | "patch" | "document" | "ttlSeconds" | "expiresAtMs"
>;

/** Gives the request to the node. */
export type NodeCall<T> = (reply: Reply<T>) => void;

export function reading(exchange: Exchange, id: Uint8Array, quorum: QuorumParameters): NodeCall<Got> {
  const { node, metrics } = exchange.api;
  const { r, sloppy, local, explain, timeoutMs } = quorum;
  metrics.hotKeys.saw(id, false);
  const asked = node.request(id, {
    via: "http",
    timeoutMs,
    explain,
    requestId: exchange.id,
    caller: exchange.caller.name,
    hangup: exchange.connection.hangup,
  });
  return (reply) =>
    node.get(asked, { kind: "get", id, r, sloppy, local, hops: 0, explain }, (outcome) => {
      // A write without a context would overwrite a document that another client has created since (I1130).
      // A local read is for operators, who learn from the missing context that this node has no trace of the key.
      const lacksContext = outcome.ok && outcome.value.context.length === 0 && !local && !isRegister(id);
      reply(lacksContext ? ok({ ...outcome.value, context: node.contextOfNothing(id) }) : outcome);
    });
}

export function writing(
  exchange: Exchange,
  { bucket, id, headers, conditions, quorum }: Write,
  what: Written,
): NodeCall<PutDone> {
  const { value, contentType, ttlSeconds, expiresAtMs } = what;
  const tooLarge = exchange.caller.limits && refusalOfValue(exchange.caller, what);
  if (tooLarge !== undefined) return (reply) => reply(tooLarge);
  const { ifAbsent, ifMatch, ifNoneMatch } = conditions;
  const { node, metrics } = exchange.api;
  metrics.hotKeys.saw(id, true);
  const { idempotencyKey, writer } = headers;
  // The owner judges the attempts of such an update.
  const attempt = httpEditIn(what.document?.read)?.attempt === undefined ? headers.attempt : 1;
  const context = headers.context === "nothing" ? node.contextOfNothing(id) : headers.context;
  const { w, sloppy, timeoutMs, explain } = quorum;
  const write: PutCommand = {
    kind: "put",
    id,
    value,
    contentType,
    ifAbsent,
    ifMatch,
    ifNoneMatch,
    ttlSeconds,
    expiresAtMs,
    context,
    changes: what.changes,
    patch: what.patch,
    document: what.document,
    writer,
    w,
    sloppy,
    hops: 0,
    explain,
    operation: undefined,
  };
  const limited = withResultLimit(exchange.caller, write);
  const named =
    idempotencyKey === undefined
      ? limited
      : node.names.keyedPut(exchange.caller.name, limited, idempotencyKey, attempt);
  const asked = node.request(id, {
    via: "http",
    timeoutMs,
    explain,
    requestId: exchange.id,
    caller: exchange.caller.name,
  });
  return (reply) =>
    node.put(asked, named, (outcome) => {
      if (outcome.ok) warnOfRules(exchange, bucket, what, outcome.value);
      // A failed precondition is 412 in every kind of bucket (RFC 9110 §13.1.1).
      const isMissing = ifMatch === "any" && !outcome.ok && outcome.failure.code === "not-found";
      reply(isMissing ? { ok: false, failure: { ...outcome.failure, code: "condition-failed" } } : outcome);
    });
}
