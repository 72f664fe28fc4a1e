/** Arbitrary messages about the registers of consistent buckets, and about their streams. */
import * as fc from "fast-check";
import { bytes, text, u16, u32, u64, natural, optional, list, state, ballot, kind, type ByKind } from "./fields.js";
import { failure } from "./client-messages.js";

const term = fc.record({ epoch: u32, round: u32 });

export const registerMessages = {
  prepare: fc.record({ kind: kind("prepare"), partition: u16, term }),
  surveys: fc.record({ kind: kind("surveys"), keys: list(fc.record({ id: bytes(), term, known: ballot })) }),
  accepts: fc.record({
    kind: kind("accepts"),
    states: list(
      fc.record({
        ...state,
        longResults: list(fc.record({ ballot, result: bytes() })),
        guard: optional(u32.filter((guard) => guard > 0)),
      }),
    ),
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
    kind: kind("propose"),
    id: bytes(),
    function: text,
    argument: bytes(),
    ageMs: natural,
    name: optional(fc.record({ id: u64, check: u32 })),
    isRetry: fc.boolean(),
    insists: fc.boolean(),
    revision: optional(natural),
    permit: optional(fc.record({ ticket: ballot, refusal: optional(failure) })),
  }),
  proposed: fc.record({
    kind: kind("proposed"),
    ending: fc.oneof(
      fc.record({ kind: fc.constant("done"), ballot, result: bytes(), seen: bytes() }),
      fc.record({ kind: fc.constantFrom("blocked", "shown"), seen: bytes() }),
      fc.record({ kind: fc.constantFrom("refused", "failed", "outranked"), failure }),
      fc.record({ kind: fc.constant("elsewhere"), proposer: text }),
      fc.record({
        kind: fc.constant("needs-permit"),
        ticket: ballot,
        guard: u32,
        values: list(fc.record({ index: text, name: text, parts: list(text), isAdded: fc.boolean() })),
      }),
    ),
  }),
  result: fc.record({ kind: kind("result"), id: bytes(), ballot }),
  "result-said": fc.record({ kind: kind("result-said"), result: bytes() }),
  append: fc.record({ kind: kind("append"), shard: text, floor: natural, entries: bytes() }),
  appended: fc.record({ kind: kind("appended"), isDone: fc.boolean(), length: natural }),
  cut: fc.record({ kind: kind("cut"), cutId: u16, step: fc.constantFrom("prepare", "take", "end") }),
  "cut-reply": fc.record({ kind: kind("cut-reply"), heard: list(u16), members: list(text) }),
  outbid: fc.record({ kind: kind("outbid"), partition: u16, epoch: u16, round: u16 }),
  "outbid-said": fc.record({ kind: kind("outbid-said"), epoch: u16, round: u16, isEmptied: fc.boolean() }),
} satisfies Partial<ByKind>;
