/** Arbitrary messages of every kind, for property tests. Leaving out a kind does not compile. */
import { putResults } from "../../src/wire/client-messages.js";
import { startAnswers } from "../../src/wire/start-messages.js";
import { reapSteps, reapAnswers } from "../../src/base/reap-answers.js";
import fc from "fast-check";
import { failureCodes, faultKinds, type Failure } from "../../src/base/failure.js";
import type { QuorumArg } from "../../src/base/quorum-arg.js";
import { tracedAnswers, tracedQuestions, type Trace, type TracedCall } from "../../src/base/trace.js";
import { operationKinds } from "../../src/base/transaction.js";
import type { Stamp } from "../../src/base/hlc.js";
import { encodePast, type PastOperation } from "../../src/versions/past-operation.js";
import { conflictOrders, conflictScopes } from "../../src/wire/messages.js";
import type { Envelope, Message, MessageKind, MessageOf } from "../../src/wire/messages.js";
import { replicaStatuses, storedStatuses } from "../../src/wire/shared/statuses.js";

const U32 = 0xffff_ffff;
const bytes = (max = 40): fc.Arbitrary<Uint8Array> =>
  fc.oneof(fc.uint8Array({ maxLength: max }), fc.constantFrom(new Uint8Array(127), new Uint8Array(128)));
const text = fc.oneof(
  fc.string({ unit: "grapheme", maxLength: 20 }),
  fc.string({ unit: "binary-ascii", maxLength: 60 }),
  fc.constantFrom("", "__proto__", "\ufeffmark", "a".repeat(42), "a".repeat(43), "ä".repeat(100)),
);
const sixteen = fc.uint8Array({ minLength: 16, maxLength: 16 });
const byte = fc.integer({ min: 0, max: 255 });
const byte7 = fc.integer({ min: 0, max: 127 });
const u16 = fc.integer({ min: 0, max: 0xffff });
const u32 = fc.integer({ min: 0, max: U32 });
const u48 = fc.integer({ min: 0, max: 2 ** 48 - 1 });
const u64 = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
const natural = fc.oneof(fc.nat(), fc.constantFrom(0, 127, 128, 2 ** 32, Number.MAX_SAFE_INTEGER));
const setQuorum: fc.Arbitrary<QuorumArg> = fc.oneof(
  fc.integer({ min: 1, max: 99 }),
  fc.constantFrom<QuorumArg>("one", "quorum", "all"),
);
const quorum = fc.option(setQuorum, { nil: undefined });
const optional = <T>(item: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> => fc.option(item, { nil: undefined });
const list = <T>(item: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(item, { maxLength: 5 });
const state = { id: bytes(), body: bytes(2_000) };
const term = fc.record({ epoch: u32, round: u32 });
const ballot = fc.record({ epoch: u32, round: u32, n: u48 });
const replicaStatus = fc.constantFrom(...replicaStatuses);
const storedStatus = fc.constantFrom(...storedStatuses);
const kind = <K extends MessageKind>(name: K): fc.Arbitrary<K> => fc.constant(name);

const pastOperation: fc.Arbitrary<PastOperation> = fc.record({
  operation: fc.record({ id: sixteen, check: u64 }),
  dot: fc.record({
    actor: fc.record({ instance: u48, boot: u32, birth: u32, chain: u16 }),
    n: fc.integer({ min: 1, max: U32 }),
  }),
  stamp: fc.nat().map((value) => value as Stamp),
});

/** In whole microseconds, as they are encoded, up to an hour. */
const ms = fc.integer({ min: 0, max: 3_600_000_000 }).map((us) => us / 1_000);
const someone = text.filter((name) => name !== "");
const merging = optional(someone);
const call: fc.Arbitrary<TracedCall> = fc
  .record({
    ...{
      node: text,
      role: fc.constantFrom("primary" as const, "fallback" as const),
      askedMs: ms,
      counted: fc.boolean(),
    },
    ...{ asked: fc.constantFrom(...tracedQuestions), answer: fc.constantFrom(...tracedAnswers) },
    ...{
      answeredMs: fc.option(ms),
      late: fc.option(fc.record({ gaveUpMs: ms })),
      owner: fc.option(fc.record({ for: someone })),
    },
  })
  .map(({ owner, late, ...rest }) => ({ ...rest, ...owner, ...late }));
const trace: fc.Arbitrary<Trace> = fc
  .record({
    ...{ coordinator: text, partition: natural, preferenceList: list(text), answeredMs: ms, replicas: list(call) },
    ...{ repaired: list(text), hints: list(fc.record({ for: text, on: text })) },
    by: fc.option(fc.record({ passedOnBy: someone })),
  })
  .map(({ by, ...rest }) => ({ ...rest, ...by }));

const failure: fc.Arbitrary<Failure> = fc
  .record({
    code: fc.constantFrom(...failureCodes),
    detail: text,
    effect: fc.constantFrom("none" as const, "unknown" as const),
    counts: fc.option(fc.record({ needed: byte, received: byte })),
    retry: fc.option(fc.record({ retryAfterMs: natural })),
    there: fc.option(fc.record({ members: byte })),
    told: fc.option(fc.record({ trace })),
  })
  .map(({ counts, retry, there, told, ...rest }) => ({ ...rest, ...counts, ...retry, ...there, ...told }));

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
const byRecord = { epoch: natural, phase: fc.constantFrom(1 as const, 2 as const, 3 as const) };
const pageStatus = fc.constantFrom("ok" as const, "unknown" as const);

const proposed = fc.uint8Array({ minLength: 1, maxLength: 40 });

export const messagesByKind: { readonly [K in MessageKind]: fc.Arbitrary<MessageOf<K>> } = {
  hello: fc.record({
    kind: kind("hello"),
    role: fc.constantFrom("member" as const, "joiner" as const, "client" as const),
    name: text,
    instance: u48,
    process: u48,
    credential: fc.option(fc.string({ minLength: 1 }), { nil: undefined }),
    challenge: fc.option(fc.record({ random: sixteen, dialled: text }), { nil: undefined }),
  }),
  proof: fc.record({ kind: kind("proof"), proof: text }),
  refused: fc.record({ kind: kind("refused"), reason: text }),
  fetch: fc.record({ kind: kind("fetch"), id: bytes(), ...byRecord }),
  fetched: fc.oneof(
    fc.record({
      kind: kind("fetched"),
      status: fc.constant("state" as const),
      body: bytes(),
      isVote: fc.constant(true),
    }),
    fc.record({ kind: kind("fetched"), status: fc.constant("state" as const), body: bytes() }),
    fc.record({ kind: kind("fetched"), status: fc.constant("absent" as const), body: fc.constant(undefined) }),
    fc.record({
      ...{ kind: kind("fetched"), status: fc.constant("unknown" as const), isDamaged: fc.constant(true) },
      body: fc.option(bytes(), { nil: undefined }),
    }),
    fc.record({
      kind: kind("fetched"),
      status: fc.constant("unknown" as const),
      body: fc.option(bytes(), { nil: undefined }),
    }),
  ),
  digest: fc.record({ kind: kind("digest"), id: bytes(), ...byRecord }),
  digested: fc.record({ kind: kind("digested"), status: replicaStatus, digest: u64 }),
  store: fc.record({ kind: kind("store"), id: bytes(), body: bytes(2_000), complete: fc.boolean(), ...byRecord }),
  stored: fc.record({ kind: kind("stored"), status: storedStatus }),
  digests: fc.record({ kind: kind("digests"), keys: list(fc.record({ id: bytes(), ...byRecord })) }),
  "digests-said": fc.record({
    kind: kind("digests-said"),
    digests: list(fc.record({ status: replicaStatus, digest: u64 })),
  }),
  stores: fc.record({ kind: kind("stores"), states: list(fc.record({ ...state, ...byRecord })) }),
  "stores-said": fc.record({ kind: kind("stores-said"), statuses: list(storedStatus) }),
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
  got: told(
    fc.record({
      kind: kind("got"),
      body: bytes(2_000),
      ...done,
      merging,
      expiredStamp: optional(fc.nat().map((value) => value as Stamp)),
      version: optional(text),
    }),
  ),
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
        hops: byte7,
      })
      // A delete has no content type; a write that says nothing of its expiry has no such field.
      .map(({ expiry, own, ...put }) => ({ ...put, ...expiry, ...own }))
      .map(({ writer, ...put }) => (writer === undefined ? put : { ...put, writer }))
      .map((put) =>
        (put.patch ?? put.ifMatch ?? put.ifNoneMatch ?? put.keepsValue) === undefined
          ? put
          : { ...put, context: new Uint8Array() },
      )
      .map((put) => (put.value === undefined ? { ...put, contentType: "" } : put)),
  ),
  "put-done": told(
    fc.record({
      kind: kind("put-done"),
      siblings: natural,
      value: optional(bytes()),
      expiresAtMs: optional(natural),
      version: optional(text),
      ...done,
    }),
  ),
  failed: fc.record({ kind: kind("failed"), failure }),
  gossip: fc
    .record({
      kind: kind("gossip"),
      payload: bytes(),
      clock: fc.option(fc.record({ wallMs: natural.filter((ms) => ms > 0), clusterMs: natural }), { nil: undefined }),
    })
    .map(({ clock, ...gossip }) => (clock === undefined ? gossip : { ...gossip, clock })),
  join: fc.record({ kind: kind("join"), name: text, instance: u48, zone: text, weight: natural }),
  waiting: fc.record({ kind: kind("waiting"), instance: u48, first: u48, seeds: list(text) }),
  welcome: fc.record({
    kind: kind("welcome"),
    clusterId: u64,
    secret: bytes(),
    partitions: u32,
    replicas: byte,
    gossip: bytes(),
    owners: bytes(),
    memberKey: fc.option(fc.uint8Array({ minLength: 1 }), { nil: undefined }),
  }),
  list: fc.record({
    kind: kind("list"),
    epoch: natural,
    partition: u16,
    prefix: bytes(),
    fromHash: u64,
    afterId: bytes(),
    limit: natural,
  }),
  listed: fc.record({
    kind: kind("listed"),
    status: pageStatus,
    keys: list(fc.record({ id: bytes(), digest: u64, live: natural })),
    more: fc.boolean(),
  }),
  inventory: fc.record({ kind: kind("inventory") }),
  inventoried: fc.record({ kind: kind("inventoried"), buckets: list(fc.record({ name: text, keys: natural })) }),
  conflicts: fc.record({
    kind: kind("conflicts"),
    bucket: text,
    order: fc.constantFrom(...conflictOrders),
    deletes: fc.boolean(),
    untilMs: natural,
    scope: fc.constantFrom(...conflictScopes),
    hashes: list(u64),
    afterMs: natural,
    afterId: bytes(),
    limit: natural,
  }),
  "conflicts-listed": fc.record({
    kind: kind("conflicts-listed"),
    more: fc.boolean(),
    counts: list(fc.record({ partition: u16, count: natural })),
    conflicts: list(
      fc.record({
        ...{ id: bytes(), siblings: natural, deleted: fc.boolean(), sinceMs: natural },
        ...{ content: text, reason: text, writers: list(text) },
      }),
    ),
  }),
  pull: fc.record({ kind: kind("pull"), partition: u16, epoch: natural, hashes: list(u64), bytesMax: natural }),
  pulled: fc.record({ kind: kind("pulled"), states: list(fc.record(state)), more: fc.boolean() }),
  ring: fc.record({ kind: kind("ring") }),
  recall: fc.record({ kind: kind("recall"), id: bytes(), operationId: bytes() }),
  recalled: fc.record({ kind: kind("recalled"), operations: list(pastOperation).map(encodePast) }),
  "ring-table": fc.record({
    kind: kind("ring-table"),
    version: text,
    members: list(fc.record({ name: text, address: text })),
    owners: list(list(natural)),
    valueBytesMax: natural,
  }),
  "store-hint": fc.record({ kind: kind("store-hint"), id: bytes(), body: bytes(2_000), name: text, instance: u48 }),
  settle: fc.record({ kind: kind("settle"), id: bytes() }),
  peek: fc.record({ kind: kind("peek"), id: bytes() }),
  compare: fc.record({ kind: kind("compare"), set: fc.option(bytes(), { nil: undefined }), setHash: u64, sum: u64 }),
  compared: fc.record({
    kind: kind("compared"),
    verdict: fc.constantFrom("same" as const, "differs" as const, "busy" as const, "other-set" as const),
    set: bytes(),
  }),
  branch: fc.record({
    kind: kind("branch"),
    nodes: list(fc.record({ level: byte, path: u32, keys: fc.boolean() })),
  }),
  branched: fc.record({
    kind: kind("branched"),
    nodes: list(
      fc.oneof(
        fc.record({
          kind: fc.constant("children" as const),
          sums: fc.array(fc.oneof(u64, fc.constant(0n)), { minLength: 16, maxLength: 16 }),
        }),
        fc.record({ kind: fc.constant("keys" as const), keys: list(fc.record({ hash: u64, digest: u64 })) }),
      ),
    ),
  }),
  recheck: fc.record({ kind: kind("recheck"), hashes: list(u64) }),
  rechecked: fc.record({ kind: kind("rechecked"), digests: list(u64) }),
  merge: fc.record({ kind: kind("merge"), states: list(fc.record(state)), wanted: list(u64) }),
  merged: fc.record({
    kind: kind("merged"),
    kept: natural,
    states: list(fc.record(state)),
    complete: fc.boolean(),
  }),
  repair: fc.record({ kind: kind("repair"), start: fc.boolean() }),
  "repair-status": fc.record({
    kind: kind("repair-status"),
    running: fc.boolean(),
    ...{ exchanges: natural, keysRepaired: natural, bytesSent: natural, finishedAt: natural },
    ...{ done: natural, total: natural },
  }),
  owners: fc.record({ kind: kind("owners"), ring: text, records: bytes(), begin: list(u16), proposed }),
  "owners-seen": fc.record({
    kind: kind("owners-seen"),
    ring: text,
    seen: list(fc.record({ partition: u16, epoch: natural, confirmed: fc.boolean() })),
    newer: bytes(),
    proposed,
  }),
  fenced: fc.record({ kind: kind("fenced"), records: bytes() }),
  "owners-sync": fc.record({ kind: kind("owners-sync"), digests: list(u64) }),
  "owners-synced": fc.record({ kind: kind("owners-synced"), records: bytes() }),
  index: fc.record({ kind: kind("index"), partition: u16, epoch: natural, fromHash: u64, limit: natural }),
  indexed: fc.record({
    kind: kind("indexed"),
    entries: list(fc.record({ hash: u64, digest: u64 })),
    ...{ more: fc.boolean(), total: natural },
    remembered: list(fc.record({ hash: u64, past: bytes() })),
  }),
  weigh: fc.record({ kind: kind("weigh") }),
  weighed: fc.record({
    kind: kind("weighed"),
    partitions: list(fc.record({ partition: u16, keys: natural, bytes: natural })),
  }),
  "client-list": fc.record({ kind: kind("client-list"), bucket: text, prefix: text, limit: natural, cursor: text }),
  "client-listed": fc.record({ kind: kind("client-listed"), keys: list(text), cursor: text }),
  "client-conflicts": fc.record({ kind: kind("client-conflicts"), bucket: text, limit: natural, cursor: text }),
  "client-conflicts-listed": fc.record({
    kind: kind("client-conflicts-listed"),
    conflicts: list(
      fc.record(
        { bucket: text, key: text, sort: text, siblings: natural, since: natural },
        { requiredKeys: ["bucket", "key", "siblings", "since"] },
      ),
    ),
    ...{ cursor: text, total: natural },
  }),
  "client-bucket": fc.record({ kind: kind("client-bucket"), bucket: text }),
  "client-delete-bucket": fc.record({ kind: kind("client-delete-bucket"), bucket: text }),
  "client-set-bucket": fc.record({
    kind: kind("client-set-bucket"),
    ...{ bucket: text, r: quorum, w: quorum },
    conflicts: fc.constantFrom("siblings" as const, "lww" as const, undefined),
    ttl: fc.oneof(natural, fc.constantFrom(null, undefined)),
    more: merging,
  }),
  "client-puts": fc.record({
    ...{ kind: kind("client-puts"), bucket: text, contentType: text, writer: text },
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
            ...{ op: fc.constantFrom(...operationKinds), bucket: text, key: text, sort: text },
            ...{ ifVersion: text, ifAbsent: fc.constant(true), value: bytes(), contentType: text, ttlSeconds: natural },
          },
          { requiredKeys: ["op", "bucket", "key"] },
        ),
      ),
      idempotencyKey: text,
      writer: text,
      reservation: fc.constantFrom("make" as const, "use" as const),
    },
    { requiredKeys: ["kind", "operations"] },
  ),
  transacted: fc.record({
    kind: kind("transacted"),
    failed: list(byte),
    results: list(fc.record({ version: text, value: bytes(), contentType: text }, { requiredKeys: [] })),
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
    ...{ kind: kind("client-entries-said"), cursor: text },
    entries: list(fc.record({ key: text, sort: optional(text), got: fc.constant(0).chain(() => messagesByKind.got) })),
  }),
  range: fc.record({
    ...{ kind: kind("range"), from: bytes(), to: bytes(), reverse: fc.boolean(), limit: natural },
    ...{ prefix: bytes(), bytesMax: natural },
    parts: list(fc.record({ partition: u16, epoch: u32, withStates: fc.boolean() })),
  }),
  "range-said": fc.record({
    kind: kind("range-said"),
    parts: list(
      fc.oneof(
        fc.record({ status: fc.constant("ok"), entries: bytes(), states: bytes(), cut: optional(bytes()) }),
        fc.record({ status: kind("fenced"), records: bytes() }),
        fc.record({ status: fc.constantFrom("unknown", "sorting", "too-large") }),
      ),
    ),
  }),
  candidates: fc.record({
    ...{ kind: kind("candidates"), from: bytes(), to: bytes(), reverse: fc.boolean(), limit: natural },
    ...{ bucket: text, index: text },
  }),
  "candidates-said": fc.record({
    kind: kind("candidates-said"),
    covered: bytes(),
    positions: list(bytes()),
    more: fc.boolean(),
  }),
  "client-range": fc.record({
    ...{ kind: kind("client-range"), bucket: text, key: text, prefix: text, start: text, end: optional(text) },
    ...{ reverse: fc.boolean(), limit: natural, r: quorum, cursor: text },
  }),
  "client-range-said": fc.record({
    ...{ kind: kind("client-range-said"), cursor: text },
    items: list(fc.record({ sort: text, got: fc.constant(0).chain(() => messagesByKind.got) })),
  }),
  changes: fc.record({ kind: kind("changes"), bucket: text, boot: natural, after: natural, waitMs: natural }),
  changed: fc.record({
    ...{ kind: kind("changed"), boot: natural, floor: natural, deletedAt: natural, after: natural, upTo: natural },
    notices: list(
      fc.record({
        ...{ number: natural, id: bytes(), bytes: natural, digest: optional(u64), version: optional(ballot) },
        ...{ isDeleted: optional(fc.constant(true)), expiredAtMs: optional(natural) },
      }),
    ),
    more: fc.boolean(),
  }),
  "client-watch": fc.record({
    kind: kind("client-watch"),
    bucket: text,
    key: text,
    prefix: text,
    cursor: text,
    waitMs: natural,
  }),
  "client-watched": fc.record({
    ...{ kind: kind("client-watched"), isReset: fc.boolean(), cursor: text },
    changes: list(fc.record({ key: text, sort: optional(text), got: fc.constant(0).chain(() => messagesByKind.got) })),
  }),
  "client-states": fc.record({ kind: kind("client-states"), bucket: text, prefix: text, limit: natural, cursor: text }),
  "client-states-said": fc.record({
    ...{ kind: kind("client-states-said"), cursor: text },
    keys: list(fc.record({ key: text, state: bytes() })),
  }),
  "client-bucket-said": fc.record({
    kind: kind("client-bucket-said"),
    ...{ n: byte, r: setQuorum, w: setQuorum },
    conflicts: fc.constantFrom("siblings" as const, "lww" as const),
    ttl: fc.oneof(natural, fc.constant(undefined)),
    more: merging,
  }),
  reap: fc.record({
    kind: kind("reap"),
    step: fc.constantFrom(...reapSteps),
    partition: u16,
    epoch: natural,
    records: list(fc.record({ id: bytes(), digest: u64 })),
  }),
  reaped: fc.record({ kind: kind("reaped"), answers: list(fc.constantFrom(...reapAnswers)) }),
  quiescence: fc.record({
    kind: kind("quiescence"),
    boot: natural,
    epoch: natural,
    about: fc.option(
      fc.record({ departures: natural, partitions: list(fc.record({ partition: fc.nat(0xffff), epoch: natural })) }),
      { nil: undefined },
    ),
  }),
  start: fc.record({
    ...{ kind: kind("start"), instance: u48 },
    starts: fc.array(fc.record({ boot: natural, start: u48 }), { maxLength: 4 }),
  }),
  "start-said": fc.record({ kind: kind("start-said"), answer: fc.constantFrom(...startAnswers) }),
  report: fc.record({ kind: kind("report"), topic: text }),
  "report-said": fc.record({ kind: kind("report-said"), json: text }),
  "facts-kept": fc.record({ kind: kind("facts-kept"), deleted: list(text) }),
  "facts-kept-said": fc.record({ kind: kind("facts-kept-said"), stamp: u48, unfinished: list(text) }),
  risk: fc.record({ kind: kind("risk") }),
  "risk-said": fc.record({
    ...{ kind: kind("risk-said"), upMs: natural, filling: list(u16), damaged: natural, hints: natural },
    ...{ oldestHintAgeMs: natural, tombstones: natural },
    oldestTombstone: fc.option(
      fc.record(
        { bucket: text, key: text, sort: text, since: natural, why: text },
        { requiredKeys: ["bucket", "key", "since", "why"] },
      ),
      { nil: undefined },
    ),
    compared: list(fc.record({ name: text, agoMs: natural })),
    faults: list(
      fc.record({
        ...{ kind: fc.constantFrom(...faultKinds), count: natural, agoMs: natural },
        ...{ id: text, isLasting: fc.boolean() },
      }),
    ),
    strays: list(fc.record({ bucket: text, keys: natural })),
    collections: list(fc.record({ bucket: text, key: text, items: natural })),
  }),
  prepare: fc.record({ kind: kind("prepare"), partition: u16, term }),
  surveys: fc.record({ kind: kind("surveys"), keys: list(fc.record({ id: bytes(), term, known: ballot })) }),
  accepts: fc.record({
    kind: kind("accepts"),
    states: list(fc.record({ ...state, longResults: list(fc.record({ ballot, result: bytes() })) })),
  }),
  "owner-said": fc.record({
    kind: kind("owner-said"),
    answers: list(
      fc.oneof(
        fc.record({ kind: fc.constantFrom("agreed", "nothing", "abstains", "full", "again") }),
        fc.record({ kind: fc.constantFrom("vote", "copy"), ballot, body: bytes() }),
        fc.record({ kind: fc.constant("outranked"), promise: term, proposer: text }),
        fc.record({ kind: kind("fenced"), records: bytes() }),
      ),
    ),
  }),
  propose: fc.record({
    ...{ kind: kind("propose"), id: bytes(), function: text, argument: bytes(), ageMs: natural },
    ...{ name: optional(fc.record({ id: u64, check: u32 })), isRetry: fc.boolean(), insists: fc.boolean() },
  }),
  proposed: fc.record({
    kind: kind("proposed"),
    ending: fc.oneof(
      fc.record({ kind: fc.constant("done"), ballot, result: bytes(), seen: bytes() }),
      fc.record({ kind: fc.constantFrom("blocked", "shown"), seen: bytes() }),
      fc.record({ kind: fc.constantFrom("refused", "setback", "outranked"), failure }),
      fc.record({ kind: fc.constant("elsewhere"), proposer: text }),
    ),
  }),
  archive: fc.record({ kind: kind("archive"), id: bytes(), upTo: ballot }),
  "archive-said": fc.record({
    ...{ kind: kind("archive-said"), receipts: bytes() },
    horizon: optional(fc.record({ ballot, atSeconds: u32, agoMs: natural })),
  }),
  result: fc.record({ kind: kind("result"), id: bytes(), ballot }),
  "result-said": fc.record({ kind: kind("result-said"), result: bytes() }),
  append: fc.record({ kind: kind("append"), shard: text, floor: natural, entries: bytes() }),
  appended: fc.record({ kind: kind("appended"), isDone: fc.boolean(), length: natural }),
  outbid: fc.record({ kind: kind("outbid"), partition: u16, epoch: u16, round: u16 }),
  "outbid-said": fc.record({ kind: kind("outbid-said"), epoch: u16, round: u16 }),
  "quiescence-said": fc.record({
    kind: kind("quiescence-said"),
    boot: natural,
    epoch: natural,
    isDrained: fc.boolean(),
    waitsFor: text,
    partitions: fc.option(
      list(fc.record({ partition: fc.nat(0xffff), isHeld: fc.boolean(), isProven: fc.boolean(), noted: list(text) })),
      { nil: undefined },
    ),
  }),
};

export const anyMessage: fc.Arbitrary<Message> = fc.oneof(...Object.values<fc.Arbitrary<Message>>(messagesByKind));

export const anyEnvelope: fc.Arbitrary<Envelope> = fc.record({ requestId: u32, deadlineMs: u32, message: anyMessage });

export const anyClusterId = u64;
