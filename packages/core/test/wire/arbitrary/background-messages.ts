/** Arbitrary messages of anti-entropy, transfers and reaping. */
import { reapSteps, reapAnswers } from "../../../src/base/reap-answers.js";
import * as fc from "fast-check";
import { bytes, text, byte, u16, u32, u64, natural, list, state, kind, type ByKind } from "./fields.js";

const of = fc.constantFrom("dot" as const, "ballot" as const, "answer" as const);
const aged = { atMs: u32, ageMs: u32 };
const excerpt = {
  pages: list(fc.record({ of, ...aged, entries: bytes() })),
  horizons: fc.array(fc.record({ of, ...aged }), { maxLength: 3 }),
  last: natural,
  more: fc.boolean(),
};

export const backgroundMessages = {
  status: fc.record({ kind: kind("status"), diskMs: fc.nat(), isSlow: fc.boolean() }),
  "seems-slow": fc.record({ kind: kind("seems-slow"), name: fc.string() }),
  "ask-permit": fc.record({ kind: kind("ask-permit"), partition: fc.nat(0xffff), ticket: fc.nat() }),
  permit: fc.record({ kind: kind("permit") }),
  "run-function": fc.record({
    kind: kind("run-function"),
    id: bytes(),
    name: fc.string(),
    argument: bytes(),
    operation: fc.option(
      fc.record({
        id: fc.uint8Array({ minLength: 16, maxLength: 16 }),
        check: fc.bigInt(0n, 2n ** 64n - 1n),
        maybeRetry: fc.boolean(),
      }),
      { nil: undefined },
    ),
  }),
  "function-reply": fc.record({ kind: kind("function-reply"), result: bytes(), isRepeat: fc.boolean() }),
  "find-receipts": fc.record({ kind: kind("find-receipts"), id: bytes(), of, ids: list(bytes()) }),
  "receipts-reply": fc.record(
    {
      kind: kind("receipts-reply"),
      receipts: list(bytes()),
      horizon: fc.option(fc.record(aged), { nil: undefined }),
      abstains: fc.constant(true as const),
    },
    { requiredKeys: ["kind", "receipts", "horizon"] },
  ),
  "pull-excerpt": fc.record({ kind: kind("pull-excerpt"), partition: u16, after: natural }),
  "excerpt-reply": fc.record({ kind: kind("excerpt-reply"), ...excerpt }),
  "store-excerpt": fc.record({ kind: kind("store-excerpt"), partition: u16, ...excerpt }),
  pull: fc.record({ kind: kind("pull"), partition: u16, epoch: natural, hashes: list(u64), bytesMax: natural }),
  pulled: fc.record({ kind: kind("pulled"), states: list(fc.record(state)), more: fc.boolean() }),
  verify: fc.record({
    kind: kind("verify"),
    partition: u16,
    epoch: natural,
    records: list(fc.record({ id: state.id, digest: u64 })),
  }),
  "verify-reply": fc.record({ kind: kind("verify-reply"), held: list(fc.boolean()) }),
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
    exchanges: natural,
    keysRepaired: natural,
    bytesSent: natural,
    finishedAt: natural,
    done: natural,
    total: natural,
  }),
  index: fc.record({ kind: kind("index"), partition: u16, epoch: natural, fromHash: u64, limit: natural }),
  indexed: fc.record({
    kind: kind("indexed"),
    entries: list(fc.record({ hash: u64, digest: u64 })),
    more: fc.boolean(),
    total: natural,
  }),
  weigh: fc.record({ kind: kind("weigh") }),
  weighed: fc.record({
    kind: kind("weighed"),
    partitions: list(fc.record({ partition: u16, keys: natural, bytes: natural })),
  }),
  reap: fc.record({
    kind: kind("reap"),
    step: fc.constantFrom(...reapSteps),
    partition: u16,
    epoch: natural,
    records: list(fc.record({ id: bytes(), digest: u64 })),
    expiredByMs: fc.option(fc.array(natural, { minLength: 1, maxLength: 4 }), { nil: undefined }),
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
} satisfies Partial<ByKind>;
