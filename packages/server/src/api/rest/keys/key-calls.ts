/**
 * Builds the node's command for a read or a write of one key, which comes from an HTTP request of its own or from a
 * batch.
 */
import { randomUUID } from "node:crypto";
import { CONTEXT_USED, readKinds } from "@kvorum/client/internal";
import { asPurging, isRegister, ok, refusalOfValue, withResultLimit } from "@kvorum/core";
import type { Got, PutCommand, PutDone, Reply } from "@kvorum/core";
import type { Exchange, RestContext } from "../exchange.js";
import type { QuorumParameters } from "../parameters.js";
import type { Problem } from "../problem.js";
import type { Conditions } from "./conditions.js";
import { namedContext, namedRead } from "./named-reads.js";
import type { WriteHeaders } from "./write-headers.js";

/** What a request says about a write apart from its value: the key, the headers, the conditions and the quorum. */
export interface Write {
  readonly bucket: string;
  readonly id: Uint8Array;
  readonly headers: WriteHeaders;
  readonly conditions: Conditions;
  readonly quorum: QuorumParameters;
}

export type Written = Pick<
  PutCommand,
  "value" | "contentType" | "changes" | "patch" | "document" | "ttlSeconds" | "expiresAtMs" | "keepsValue"
>;

/**
 * A read or write that is ready to run. Calling the function passes it to the node, which gives its outcome to `reply`.
 */
export type NodeCall<T> = (reply: Reply<T>) => void;

export function reading(exchange: Exchange, id: Uint8Array, quorum: QuorumParameters): NodeCall<Got> {
  const { node, metrics } = exchange.api;
  const { r, sloppy, local, explain, timeoutMs, lostForMs } = quorum;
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
    node.get(asked, { kind: "get", id, r, sloppy, local, lostForMs, hops: 0, explain }, (outcome) => {
      // A read that finds nothing in an eventually consistent bucket still gets a context, one that covers no version.
      // Without it, the client's next write would overwrite a document that another client has created since (I1130). A
      // read of only this node's copy (`local`) gets none: it is for operators, who learn from the missing context that
      // this node has no trace of the key.
      const lacksContext = outcome.ok && outcome.value.context.length === 0 && !local && !isRegister(id);
      const read = lacksContext ? ok({ ...outcome.value, context: node.contextOfNothing(id) }) : outcome;
      // An update writes the merge anyway, and would lose against a write-back.
      if (outcome.ok && quorum.siblings === "document" && !local && lostForMs === undefined)
        exchange.api.writeBacks.afterRead(exchange, id, outcome.value);
      reply(read.ok && quorum.siblings === "document" ? ok(namedRead(exchange.api, read.value)) : read);
    });
}

export function writing(
  exchange: Exchange,
  { id, headers, conditions, quorum }: Write,
  what: Written,
): NodeCall<PutDone> {
  const { value, contentType, ttlSeconds, expiresAtMs } = what;
  const tooLarge = exchange.caller.limits && refusalOfValue(exchange.caller, what);
  if (tooLarge !== undefined) return (reply) => reply(tooLarge);
  const { ifAbsent, ifMatch, ifNoneMatch } = conditions;
  const { node, metrics } = exchange.api;
  metrics.hotKeys.saw(id, true);
  // A purge gets a random idempotency key if the client sent none, because the flag that marks a delete as a purge is
  // stored with its idempotency key.
  const { purge } = quorum;
  const { idempotencyKey = purge && randomUUID(), writer } = headers;
  // For a document's update (`rebase=true`), `document.attempt` may tell the key's owner that this is the first
  // attempt, or that it must ask the other owners about earlier ones. That then takes the place of the client's attempt
  // number, so 1 is passed, which says nothing of a retry.
  const attempt = what.document?.attempt === undefined ? headers.attempt : 1;
  const isSave = what.document?.action === "put";
  const readName = isSave || what.document?.action === "update" ? headers.readName : undefined;
  const isCreation = isSave && readName?.[0] === readKinds.nothing;
  const context = headers.context === "nothing" || isCreation ? node.contextOfNothing(id) : headers.context;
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
    keepsValue: what.keepsValue,
    isRestored: quorum.restore,
    writer,
    w,
    sloppy,
    hops: 0,
    explain,
    operation: undefined,
  };
  const limited = withResultLimit(exchange.caller, write);
  // Without an idempotency key, a document's put or update is identified by `readName`, the random prefix of the
  // context that its read has returned. For a put (`isSave`) the attempt number is then dropped, so that the node
  // always looks for an earlier write from that read: even on a first attempt, the sender cannot know that there was
  // none.
  const named =
    idempotencyKey !== undefined
      ? node.names.keyedPut(exchange.caller.name, limited, idempotencyKey, attempt)
      : readName !== undefined
        ? node.names.save(exchange.caller.name, limited, readName, isSave ? undefined : attempt)
        : limited;
  const command = purge && named.operation ? { ...named, operation: asPurging(named.operation, purge) } : named;
  const asked = node.request(id, {
    via: "http",
    timeoutMs,
    explain,
    requestId: exchange.id,
    caller: exchange.caller.name,
  });
  return (reply) =>
    node.put(asked, command, (outcome) => {
      if (outcome.ok && quorum.siblings !== "document") return reply(outcome);
      if (outcome.ok) {
        // A caller that edits `only` one version has a model which rejects the merge.
        const after = what.document?.only === undefined ? outcome.value.after : undefined;
        const done = ok(namedWrite(exchange.api, write, outcome.value));
        const writingBack = after && exchange.api.writeBacks.afterWrite(exchange, id, after, timeoutMs);
        return writingBack ? void writingBack.then(() => reply(done)) : reply(done);
      }
      const { failure } = outcome;
      // With `If-Match: *`, the node may report a key without a value as `not-found`. That is a failed precondition,
      // which gets 412 in every kind of bucket (RFC 9110 §13.1.1).
      const isMissing = ifMatch === "any" && failure.code === "not-found";
      reply(isMissing ? { ok: false, failure: { ...failure, code: "condition-failed" } } : outcome);
    });
}

/**
 * Translates the error of a document's write that had no idempotency key. Such a write is identified by a random prefix
 * in the context that its read has returned, so `idempotency-mismatch` means that a different write was already made
 * from that read. An update (`rebase=true`) then gets `condition-failed`, so that its caller reads again, and any other
 * write gets `context-used`.
 */
export function problemOfWrite({ headers, quorum }: Write, failure: Problem): Problem {
  if (failure.code !== "idempotency-mismatch" || headers.idempotencyKey !== undefined) return failure;
  return { ...failure, code: quorum.rebase ? "condition-failed" : "context-used", detail: CONTEXT_USED };
}

function namedWrite(api: RestContext, { value, context, document }: PutCommand, done: PutDone): PutDone {
  const isUnstored = document?.action === "put" && Buffer.compare(done.context, context) === 0;
  const kind = value === undefined ? readKinds.nothing : isUnstored ? readKinds.unstored : readKinds.value;
  return { ...done, context: namedContext(done.context, kind), after: done.after && namedRead(api, done.after) };
}
