/** Arbitrary messages by which members greet each other, join, agree on owners and report on themselves. */
import { startAnswers } from "../../../src/wire/start-messages.js";
import * as fc from "fast-check";
import { faultKinds } from "../../../src/base/failure.js";
import { bytes, text, sixteen, byte, u16, u32, u48, u64, natural, list, kind, type ByKind } from "./fields.js";

const proposed = fc.uint8Array({ minLength: 1, maxLength: 40 });

const tickMark = fc.record({ boot: natural, tick: natural, signature: u64 });

export const clusterMessages = {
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
  gossip: fc
    .record({
      kind: kind("gossip"),
      payload: bytes(),
      clock: fc.option(fc.record({ wallMs: natural.filter((ms) => ms > 0), clusterMs: natural }), { nil: undefined }),
    })
    .map(({ clock, ...gossip }) => (clock === undefined ? gossip : { ...gossip, clock })),
  join: fc.record({
    kind: kind("join"),
    name: text,
    instance: u48,
    zone: text,
    weight: natural,
    protocol: fc.nat(255),
  }),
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
  start: fc.record({
    kind: kind("start"),
    instance: u48,
    starts: fc.array(fc.record({ boot: natural, start: u48 }), { maxLength: 4 }),
  }),
  "start-said": fc.record({
    kind: kind("start-said"),
    answer: fc.constantFrom(...startAnswers),
    ticks: list(tickMark),
  }),
  tick: fc.record({ kind: kind("tick"), mark: tickMark }),
  report: fc.record({ kind: kind("report"), topic: text }),
  "report-said": fc.record({ kind: kind("report-said"), json: text }),
  "facts-kept": fc.record({ kind: kind("facts-kept"), deleted: list(text) }),
  "facts-kept-said": fc.record({ kind: kind("facts-kept-said"), stamp: u48, unfinished: list(text) }),
  risk: fc.record({ kind: kind("risk") }),
  "risk-said": fc.record({
    kind: kind("risk-said"),
    upMs: natural,
    filling: list(u16),
    damaged: natural,
    hints: natural,
    oldestHintAgeMs: natural,
    tombstones: natural,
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
        kind: fc.constantFrom(...faultKinds),
        count: natural,
        agoMs: natural,
        id: text,
        isLasting: fc.boolean(),
      }),
    ),
    emptied: list(u16),
    strays: list(fc.record({ bucket: text, keys: natural })),
    collections: list(fc.record({ bucket: text, key: text, items: natural })),
    isUnconfirmed: fc.boolean(),
    isIndexing: fc.boolean(),
  }),
} satisfies Partial<ByKind>;
