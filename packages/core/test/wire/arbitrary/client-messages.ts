/** Arbitrary requests of clients, and their answers. */
import { documentActions } from "../../../src/base/document-action.js";
import { putResults } from "../../../src/wire/client-messages.js";
import * as fc from "fast-check";
import { queryActions } from "../../../src/base/query-action.js";
import { failureCodes, failureReasons, type Failure } from "../../../src/base/failure.js";
import type { QuorumArg } from "../../../src/base/quorum-arg.js";
import { tracedAnswers, tracedQuestions, type Trace, type TracedCall } from "../../../src/base/trace.js";
import { operationKinds } from "../../../src/base/transaction.js";
import type { Stamp } from "../../../src/base/hlc.js";
import type { Message } from "../../../src/wire/messages.js";
import { READ_ON_REQUEST } from "../../../src/wire/put-messages.js";
import { bytes, text, sixteen, byte, byte7, u32, u64, natural, optional, list, kind, type ByKind } from "./fields.js";

const setQuorum: fc.Arbitrary<QuorumArg> = fc.oneof(
  fc.integer({ min: 1, max: 99 }),
  fc.constantFrom<QuorumArg>("one", "quorum", "all"),
);
const quorum = fc.option(setQuorum, { nil: undefined });

/** In whole microseconds, as they are encoded, up to an hour. */
const ms = fc.integer({ min: 0, max: 3_600_000_000 }).map((us) => us / 1_000);
const someone = text.filter((name) => name !== "");
const merging = optional(someone);
const call: fc.Arbitrary<TracedCall> = fc
  .record({
    node: text,
    role: fc.constantFrom("primary" as const, "fallback" as const),
    askedMs: ms,
    counted: fc.boolean(),
    asked: fc.constantFrom(...tracedQuestions),
    answer: fc.constantFrom(...tracedAnswers),
    answeredMs: fc.option(ms),
    late: fc.option(fc.record({ gaveUpMs: ms })),
    owner: fc.option(fc.record({ for: someone })),
  })
  .map(({ owner, late, ...rest }) => ({ ...rest, ...owner, ...late }));
const trace: fc.Arbitrary<Trace> = fc
  .record({
    coordinator: text,
    partition: natural,
    preferenceList: list(text),
    answeredMs: ms,
    replicas: list(call),
    repaired: list(text),
    hints: list(fc.record({ for: text, on: text })),
    by: fc.option(fc.record({ passedOnBy: someone })),
  })
  .map(({ by, ...rest }) => ({ ...rest, ...by }));

export const failure: fc.Arbitrary<Failure> = fc
  .record({
    code: fc.constantFrom(...failureCodes),
    detail: text,
    effect: fc.constantFrom("none" as const, "unknown" as const),
    counts: fc.option(fc.record({ needed: byte, received: byte })),
    retry: fc.option(fc.record({ retryAfterMs: natural })),
    there: fc.option(fc.record({ members: byte })),
    told: fc.option(fc.record({ trace })),
    why: fc.option(fc.record({ reason: fc.constantFrom(...failureReasons) })),
    wrong: fc.option(fc.record({ issues: fc.array(fc.record({ path: text, message: text }), { maxLength: 2 }) })),
  })
  .map(({ counts, retry, there, told, why, wrong, ...rest }) => ({
    ...rest,
    ...counts,
    ...retry,
    ...there,
    ...told,
    ...why,
    ...wrong,
  }));

/** An answer with or without a trace. */
function told<T extends Message>(answer: fc.Arbitrary<T>): fc.Arbitrary<T> {
  return fc.oneof(
    answer,
    fc.tuple(answer, trace).map(([message, path]) => ({ ...message, trace: path })),
  );
}

/** A command that asks for a trace or does not. */
function explained<T extends Message>(command: fc.Arbitrary<T>): fc.Arbitrary<T> {
  return fc.oneof(
    command,
    command.map((message) => ({ ...message, explain: true })),
  );
}

const done = { context: bytes(), needed: byte, received: byte, fallbacks: byte7 };

export const got = told(
  fc.record({
    kind: kind("got"),
    body: bytes(2_000),
    ...done,
    merging,
    expiredStamp: optional(fc.nat().map((value) => value as Stamp)),
    version: optional(text),
  }),
);

export const clientMessages = {
  get: explained(
    fc.record({
      kind: kind("get"),
      id: bytes(),
      r: quorum,
      sloppy: fc.boolean(),
      local: fc.boolean(),
      lostForMs: optional(u32),
      hops: byte7,
    }),
  ),
  got,
  put: explained(
    fc
      .record({
        kind: kind("put"),
        id: bytes(),
        value: fc.option(bytes(2_000), { nil: undefined }),
        contentType: text,
        context: bytes(),
        w: quorum,
        sloppy: fc.boolean(),
        ifAbsent: fc.boolean(),
        operation: fc.option(
          fc.record({ id: sixteen, check: u64, maybeRetry: fc.boolean(), ageMs: optional(natural) }),
          { nil: undefined },
        ),
        ifMatch: optional(fc.oneof(fc.constant("any" as const), list(text))),
        ifNoneMatch: optional(list(text)),
        keepsValue: optional(fc.constant(true)),
        expiry: fc.constantFrom(
          {},
          { ttlSeconds: 0 },
          { ttlSeconds: 3_155_760_000 },
          { expiresAtMs: 1 },
          { expiresAtMs: 2 ** 51 },
        ),
        own: fc.constantFrom({}, { replacesOwn: true }),
        writer: fc.option(text, { nil: undefined }),
        changes: optional(bytes()),
        touch: optional(bytes()),
        patch: optional(fc.record({ r: quorum })),
        document: optional(
          fc
            .record({
              action: fc.constantFrom(...documentActions),
              r: quorum,
              read: optional(fc.oneof(bytes(), fc.constant(READ_ON_REQUEST))),
              hasLost: fc.boolean(),
              isImmediate: optional(fc.constant(true)),
              only: optional(fc.string()),
              initial: optional(bytes()),
              start: optional(bytes()),
              base: optional(bytes()),
              attempt: optional(fc.constantFrom("first", "unknown")),
            })
            .map((each) =>
              each.action === "put" ? { ...each, isImmediate: undefined, isUnnamed: each.isImmediate } : each,
            ),
        ),
        resultBytesMax: optional(u32),
        hops: byte7,
      })
      // A delete has no content type; a write that says nothing of its expiry has no such field.
      .map(({ expiry, own, ...put }) => ({ ...put, ...expiry, ...own }))
      .map(({ writer, ...put }) => (writer === undefined ? put : { ...put, writer }))
      .map((put) => (put.value === undefined ? { ...put, contentType: "" } : put)),
  ),
  "put-done": told(
    fc.record({
      kind: kind("put-done"),
      after: optional(fc.record({ kind: kind("got"), body: bytes(), merging: optional(text), ...done })),
      siblings: natural,
      value: optional(bytes()),
      expiresAtMs: optional(natural),
      version: optional(text),
      ...done,
    }),
  ),
  failed: fc.record({ kind: kind("failed"), failure }),
  ping: fc.record({ kind: kind("ping") }),
  pong: fc.record({ kind: kind("pong"), lastRead: fc.nat() }, { requiredKeys: ["kind"] }),
  "send-again": fc.record({ kind: kind("send-again"), atMs: natural, deletionsHeard: natural }),
  "sending-again": fc.record({ kind: kind("sending-again"), atMs: natural, deletionsHeard: natural }),
  ring: fc.record({ kind: kind("ring") }),
  "ring-table": fc.record({
    kind: kind("ring-table"),
    version: text,
    members: list(fc.record({ name: text, address: text })),
    owners: list(list(natural)),
    valueBytesMax: natural,
  }),
  "client-list": fc.record({ kind: kind("client-list"), bucket: text, prefix: text, limit: natural, cursor: text }),
  "client-listed": fc.record({ kind: kind("client-listed"), keys: list(text), cursor: text }),
  "client-conflicts": fc.record({
    kind: kind("client-conflicts"),
    bucket: text,
    limit: natural,
    cursor: text,
    deletes: optional(fc.constant(true)),
  }),
  "client-conflicts-listed": fc.record({
    kind: kind("client-conflicts-listed"),
    conflicts: list(
      fc.record(
        { bucket: text, key: text, sort: text, siblings: natural, since: natural },
        { requiredKeys: ["bucket", "key", "siblings", "since"] },
      ),
    ),
    cursor: text,
    total: natural,
  }),
  "client-bucket": fc.record({ kind: kind("client-bucket"), bucket: text }),
  "client-delete-bucket": fc.record({ kind: kind("client-delete-bucket"), bucket: text }),
  "client-set-bucket": fc.record({
    kind: kind("client-set-bucket"),
    bucket: text,
    r: quorum,
    w: quorum,
    conflicts: fc.constantFrom("siblings" as const, "lww" as const, undefined),
    ttl: fc.oneof(natural, fc.constantFrom(null, undefined)),
    more: merging,
  }),
  "client-puts": fc.record({
    kind: kind("client-puts"),
    bucket: text,
    contentType: text,
    writer: text,
    withReceipts: fc.boolean(),
    entries: list(
      fc.record({ key: bytes(), value: bytes(2_000), operationId: fc.uint8Array({ minLength: 16, maxLength: 16 }) }),
    ),
  }),
  transact: fc.record(
    {
      kind: kind("transact"),
      operations: list(
        fc.record(
          {
            op: fc.constantFrom(...operationKinds),
            bucket: text,
            key: text,
            sort: text,
            ifVersion: text,
            ifAbsent: fc.constant(true),
            value: bytes(),
            contentType: text,
            ttlSeconds: natural,
            expiresAtMs: natural,
          },
          { requiredKeys: ["op", "bucket", "key"] },
        ),
      ),
      idempotencyKey: text,
      writer: text,
      reservation: fc.constantFrom("make" as const, "use" as const, "remake" as const),
    },
    { requiredKeys: ["kind", "operations"] },
  ),
  transacted: fc.record({
    kind: kind("transacted"),
    failed: list(byte),
    results: list(
      fc.record({ version: text, value: bytes(), contentType: text, expiresAtMs: natural }, { requiredKeys: [] }),
    ),
  }),
  "client-puts-said": fc.record({
    kind: kind("client-puts-said"),
    results: list(fc.constantFrom(...putResults)),
    receipts: list(fc.record({ context: bytes(), needed: byte })),
  }),
  "client-entries": fc.record({
    kind: kind("client-entries"),
    bucket: text,
    prefix: text,
    limit: natural,
    cursor: text,
  }),
  "client-entries-said": fc.record({
    kind: kind("client-entries-said"),
    cursor: text,
    entries: list(fc.record({ key: text, sort: optional(text), got })),
  }),
  "client-find": fc.record({
    kind: kind("client-find"),
    isCount: optional(fc.constant(true)),
    bucket: text,
    index: text,
    key: optional(text),
    filter: text,
    reverse: fc.boolean(),
    limit: natural,
    r: quorum,
    cursor: text,
  }),
  "client-find-said": fc.record({
    kind: kind("client-find-said"),
    cursor: text,
    items: list(fc.record({ key: text, sort: optional(text), got, cursor: text })),
  }),
  "client-query": fc.record({
    kind: kind("client-query"),
    bucket: text,
    action: fc.constantFrom(...queryActions),
    key: optional(text),
    prefix: optional(text),
    body: text,
    limit: natural,
    r: quorum,
    w: quorum,
    cursor: text,
    declared: optional(text),
    writer: optional(text),
  }),
  "client-query-said": fc.record({
    kind: kind("client-query-said"),
    items: list(fc.record({ key: text, sort: optional(text), got, cursor: text })),
    summary: text,
    cursor: text,
  }),
  "client-range": fc.record({
    kind: kind("client-range"),
    isCount: optional(fc.constant(true)),
    bucket: text,
    key: text,
    prefix: text,
    start: text,
    end: optional(text),
    reverse: fc.boolean(),
    limit: natural,
    r: quorum,
    cursor: text,
  }),
  "client-range-said": fc.record({
    kind: kind("client-range-said"),
    cursor: text,
    items: list(fc.record({ sort: text, got })),
  }),
  "client-counted": fc.record({ kind: kind("client-counted"), count: natural, cursor: text }),
  "client-watch": fc.record({
    kind: kind("client-watch"),
    bucket: text,
    key: text,
    prefix: text,
    cursor: text,
    waitMs: natural,
  }),
  "client-watched": fc.record({
    kind: kind("client-watched"),
    cursors: optional(list(text)),
    isReset: fc.boolean(),
    cursor: text,
    changes: list(fc.record({ key: text, sort: optional(text), got })),
  }),
  "client-states": fc.record({ kind: kind("client-states"), bucket: text, prefix: text, limit: natural, cursor: text }),
  "client-states-said": fc.record({
    kind: kind("client-states-said"),
    cursor: text,
    keys: list(fc.record({ key: text, state: bytes() })),
  }),
  "client-bucket-said": fc.record({
    kind: kind("client-bucket-said"),
    n: byte,
    r: setQuorum,
    w: setQuorum,
    conflicts: fc.constantFrom("siblings" as const, "lww" as const),
    ttl: fc.oneof(natural, fc.constant(undefined)),
    more: merging,
  }),
} satisfies Partial<ByKind>;
