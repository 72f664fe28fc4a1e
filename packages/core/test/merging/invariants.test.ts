import { describe, expect, it } from "vitest";
import { InvariantError } from "../../src/base/assert.js";
import { assignedTally } from "../../src/merging/record/assignments.js";
import { fitted } from "../../src/merging/record/fitting.js";
import { OWN, OWN_STAMP } from "../../src/merging/record/marks.js";
import { GONE_MAX, originOf, type Run } from "../../src/merging/record/provenance.js";
import { NO_RECEIPTS } from "../../src/merging/record/receipts.js";
import { ABSENT, boundOf, leafOf } from "../../src/merging/record/record.js";
import type { ChangeNode, Earlier, PathEntry, Tally, Total } from "../../src/merging/record/record.js";
import type { Dot } from "../../src/versions/actor.js";
import { hashing } from "./support.js";

const dotOf = (instance: number): Dot => ({ actor: { instance, boot: 1, birth: 1, chain: 0 }, n: 1 });
const a = dotOf(1);
const b = dotOf(2);
const total = (dot: Dot): Total => ({ dot, from: 1, sum: 1, stamp: 0, receipts: NO_RECEIPTS });
const absent: Earlier = { since: [a, b], kept: ABSENT, at: undefined };

const tally = (fields: Partial<Tally>): Partial<PathEntry> => ({ tally: { base: [], totals: [], ...fields } });

function items(fields: Partial<Run>, gone: number[] = []): Partial<PathEntry> {
  const runs = [{ ...originOf([a, b], 0), count: 1, ...fields }];
  return { provenance: { revision: 2, since: [], isExact: true, lineEnds: [], reordered: [], gone, runs } };
}

/** Encodes a record in which a member's entry has these fields. */
function write(fields: Partial<PathEntry>): void {
  const entry = boundOf([a, b], [], 0);
  const root: ChangeNode = { entry, shape: "{}", children: new Map([["x", leafOf({ ...entry, ...fields })]]) };
  fitted(root, { read: [], newest: 0, valueBytes: 100, text: hashing.text });
}

describe("a record that is being written", () => {
  it("passes the assertions if it keeps the invariants", () => {
    const counter = tally({ totals: [total(a), total(b)], own: 1, receipt: new Uint8Array(8) });
    expect(() => write({ earlier: [absent, absent], ...counter, ...items({}, Array(GONE_MAX).fill(1)) })).not.toThrow();
    expect(() => write({ tally: assignedTally(OWN, OWN_STAMP) })).not.toThrow();
  });

  it.each<[string, Partial<PathEntry>]>([
    ["the marks of an entry", { marks: [b, a] }],
    ["the marks of an entry", { removals: [a, a] }],
    ["at most two earlier values", { earlier: [absent, absent, absent] }],
    ["the marks of an earlier value", { earlier: [{ ...absent, since: [b, a] }] }],
    ["the base of a tally", tally({ base: [b, a] })],
    ["one total for each actor", tally({ totals: [total(b), total(a)] })],
    ["one total for each actor", tally({ totals: [total(a), total(a)] })],
    ["a receipt belongs to an increment", tally({ receipt: new Uint8Array(8) })],
    ["starts its counter afresh", tally({ ...assignedTally(OWN, OWN_STAMP), own: 1 })],
    ["starts its counter afresh", tally({ ...assignedTally(OWN, OWN_STAMP), totals: [total(a)] })],
    ["a bounded number of removed items", items({}, Array(GONE_MAX + 1).fill(1))],
    ["at least one item", items({ count: 0 })],
    ["no negative index", items({ index: -1 })],
    ["the marks of an item", items({ changed: [b, a] })],
  ])("fails the assertion on: %s", (message, fields) => {
    expect(() => write(fields)).toThrow(InvariantError);
    expect(() => write(fields)).toThrow(message);
  });
});
