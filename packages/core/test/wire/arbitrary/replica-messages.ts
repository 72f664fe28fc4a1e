/** Arbitrary messages by which a member reads, writes, lists and watches the keys of another one. */
import fc from "fast-check";
import type { Stamp } from "../../../src/base/hlc.js";
import { encodePast, type PastOperation } from "../../../src/versions/past-operation.js";
import { conflictOrders, conflictScopes } from "../../../src/wire/messages.js";
import { replicaStatuses, storedStatuses } from "../../../src/wire/shared/statuses.js";
import {
  U32,
  bytes,
  text,
  sixteen,
  u16,
  u32,
  u48,
  u64,
  natural,
  optional,
  list,
  state,
  ballot,
  kind,
  type ByKind,
} from "./fields.js";

const replicaStatus = fc.constantFrom(...replicaStatuses);
const storedStatus = fc.constantFrom(...storedStatuses);

const pastOperation: fc.Arbitrary<PastOperation> = fc.record({
  operation: fc.record({ id: sixteen, check: u64 }),
  dot: fc.record({
    actor: fc.record({ instance: u48, boot: u32, birth: u32, chain: u16 }),
    n: fc.integer({ min: 1, max: U32 }),
  }),
  stamp: fc.nat().map((value) => value as Stamp),
});
const byRecord = { epoch: natural, phase: fc.constantFrom(1 as const, 2 as const, 3 as const) };
const pageStatus = fc.constantFrom("ok" as const, "unknown" as const);

const notices = list(
  fc.record({
    number: natural,
    id: bytes(),
    bytes: natural,
    digest: optional(u64),
    version: optional(ballot),
    isDeleted: optional(fc.constant(true)),
    expiredAtMs: optional(natural),
  }),
);

export const replicaMessages = {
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
      kind: kind("fetched"),
      status: fc.constant("unknown" as const),
      isDamaged: fc.constant(true),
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
  store: fc.record({
    kind: kind("store"),
    id: bytes(),
    body: bytes(2_000),
    complete: fc.boolean(),
    ...byRecord,
    remembered: fc.option(fc.uint8Array({ minLength: 1 }), { nil: undefined }),
  }),
  stored: fc.record({ kind: kind("stored"), status: storedStatus }),
  digests: fc.record({ kind: kind("digests"), keys: list(fc.record({ id: bytes(), ...byRecord })) }),
  "digests-said": fc.record({
    kind: kind("digests-said"),
    digests: list(fc.record({ status: replicaStatus, digest: u64 })),
  }),
  stores: fc.record({ kind: kind("stores"), states: list(fc.record({ ...state, ...byRecord })) }),
  "stores-said": fc.record({ kind: kind("stores-said"), statuses: list(storedStatus) }),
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
  inventoried: fc.record({
    kind: kind("inventoried"),
    buckets: list(fc.record({ name: text, keys: natural })),
    isPartial: fc.boolean(),
  }),
  conflicts: fc.record({
    kind: kind("conflicts"),
    merges: fc.boolean(),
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
    leftOut: fc.record({
      others: list(fc.record({ partition: u16, count: natural })),
      unchecked: list(fc.record({ partition: u16, count: natural })),
    }),
    more: fc.boolean(),
    counts: list(fc.record({ partition: u16, count: natural })),
    conflicts: list(
      fc.record({
        id: bytes(),
        siblings: natural,
        deleted: fc.boolean(),
        sinceMs: natural,
        content: text,
        reason: text,
        writers: list(text),
      }),
    ),
  }),
  recall: fc.record({ kind: kind("recall"), id: bytes(), operationId: bytes() }),
  recalled: fc.record({ kind: kind("recalled"), operations: list(pastOperation).map(encodePast) }),
  "store-hint": fc.record({ kind: kind("store-hint"), id: bytes(), body: bytes(2_000), name: text, instance: u48 }),
  settle: fc.record({ kind: kind("settle"), id: bytes() }),
  peek: fc.record({ kind: kind("peek"), id: bytes() }),
  range: fc.record({
    kind: kind("range"),
    from: bytes(),
    to: bytes(),
    reverse: fc.boolean(),
    limit: natural,
    prefix: bytes(),
    bytesMax: natural,
    parts: list(fc.record({ partition: u16, epoch: u32, withStates: fc.boolean() })),
  }),
  names: fc.record({
    kind: kind("names"),
    from: bytes(),
    to: bytes(),
    reverse: fc.boolean(),
    limit: natural,
    prefix: bytes(),
    bytesMax: natural,
    jumps: fc.boolean(),
    parts: list(fc.record({ partition: u16, epoch: u32, withStates: fc.boolean() })),
  }),
  items: fc.record({
    kind: kind("items"),
    from: bytes(),
    to: bytes(),
    reverse: fc.boolean(),
    limit: natural,
    prefix: bytes(),
    bytesMax: natural,
    ids: list(bytes()),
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
    kind: kind("candidates"),
    from: bytes(),
    to: bytes(),
    reverse: fc.boolean(),
    limit: natural,
    bucket: text,
    index: text,
    group: optional(fc.nat(0xffff)),
  }),
  "candidates-said": fc.record({
    kind: kind("candidates-said"),
    covered: bytes(),
    positions: list(bytes()),
    witness: optional(fc.record({ epoch: natural, sum: optional(fc.bigInt(0n, 2n ** 64n - 1n)) })),
    more: fc.boolean(),
  }),
  changes: fc.record({ kind: kind("changes"), bucket: text, boot: natural, after: natural, waitMs: natural }),
  changed: fc.record({
    kind: kind("changed"),
    boot: natural,
    floor: natural,
    deletedAt: natural,
    after: natural,
    upTo: natural,
    notices,
    more: fc.boolean(),
  }),
  subscribe: fc.record({
    kind: kind("subscribe"),
    bucket: text,
    step: fc.constantFrom("begin", "continue", "end"),
    ownBoot: natural,
    turn: natural,
    boot: natural,
    after: natural,
    waitMs: natural,
    removed: list(u48),
    added: list(fc.record({ topic: u48, earlier: optional(fc.record({ after: natural, upTo: natural })) })),
  }),
  subscribed: fc.record({
    kind: kind("subscribed"),
    boot: natural,
    deletedAt: natural,
    upTo: natural,
    notices,
    reached: list(fc.record({ from: natural, isFloor: fc.boolean() })),
    next: fc.constantFrom("more", "ask", "rest"),
  }),
  unsubscribed: fc.record({ kind: kind("unsubscribed"), why: fc.constantFrom("lost", "full") }),
  "changes-due": fc.record({ kind: kind("changes-due"), bucket: text }),
} satisfies Partial<ByKind>;
