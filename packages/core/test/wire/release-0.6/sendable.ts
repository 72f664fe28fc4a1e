/** Arbitrary messages, reduced to what release 0.6 can say. */
import * as fc from "fast-check";
import type { Failure } from "../../../src/base/failure.js";
import type { Message, PutCommand } from "../../../src/wire/messages.js";
import type { DocumentWrite } from "../../../src/wire/put-messages.js";
import { messagesByKind } from "../arbitrary/messages.js";

export const sendableByKind = Object.entries<fc.Arbitrary<Message>>(messagesByKind).map(
  ([kind, messages]) => [kind, messages.map(sendable)] as const,
);

function sendable(message: Message): Message {
  if (message.kind === "put") return sendablePut(message);
  if (message.kind === "client-watched") return { ...message, cursors: undefined };
  if (message.kind === "client-find" || message.kind === "client-range") return { ...message, isCount: undefined };
  if (message.kind === "risk-said")
    return { ...message, faults: message.faults.filter(({ kind }) => kind !== "memory-full") };
  if (message.kind === "hello") return { ...message, protocol: 4 };
  if (message.kind === "failed") return { ...message, failure: withoutReason(message.failure) };
  if (message.kind === "proposed" && "failure" in message.ending)
    return { ...message, ending: { ...message.ending, failure: withoutReason(message.ending.failure) } };
  return message;
}

/** A reason goes only with its own text, which the tests of failures cover. Issues reach 0.6 only in the text. */
function withoutReason({ reason: _reason, issues: _issues, ...failure }: Failure): Failure {
  return failure;
}

function sendablePut(put: PutCommand): PutCommand {
  const { document, patch, ifMatch, ifNoneMatch, keepsValue } = put;
  if (document !== undefined)
    return {
      ...put,
      document: sendableDocument(document),
      changes: undefined,
      touch: undefined,
      replacesOwn: undefined,
    };
  return (patch ?? ifMatch ?? ifNoneMatch ?? keepsValue) === undefined ? put : { ...put, context: new Uint8Array() };
}

function sendableDocument(document: DocumentWrite): DocumentWrite {
  const { action, initial, read, base } = document;
  // The state that was read, and the fields of an HTTP call, share one place. No state begins with 0xfe or 0xff.
  const isFromHttp = read === undefined || (typeof read === "object" && (read[0] ?? 0xff) >= 0xfe);
  return {
    ...document,
    isImmediate: action === "update" ? document.isImmediate : undefined,
    start: initial !== undefined && action !== "update" ? undefined : document.start,
    only: initial !== undefined && action === "update" ? undefined : document.only,
    read: isFromHttp ? undefined : read,
    base: isFromHttp && base?.length !== 0 ? base : undefined,
    attempt: isFromHttp ? document.attempt : undefined,
  };
}
