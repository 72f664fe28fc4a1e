/** The answers of all owners decide which records of a batch may be removed (I50). */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { reapSteps, reapAnswers, type ReapAnswer } from "../../src/base/reap-answers.js";
import { ReapBatch, type DeadRecord } from "../../src/replication/reaping.js";
import { count } from "../counts.js";

const owners = ["a", "b", "c"];
const record = (n: number): DeadRecord => ({ id: Uint8Array.of(n), hash: BigInt(n), digest: 7n, sinceMs: n });
const good: Readonly<Record<(typeof reapSteps)[number], readonly ReapAnswer[]>> = {
  ask: ["same", "marked", "gone"],
  mark: ["marked", "gone"],
  remove: ["gone"],
};

describe("a batch of dead records", () => {
  it("keeps the records that all owners agree to remove", async () => {
    const reapAnswer = fc.option(fc.constantFrom(...reapAnswers), { nil: undefined });
    await fc.assert(
      fc.property(
        fc.constantFrom(...reapSteps),
        fc.array(fc.tuple(reapAnswer, reapAnswer, reapAnswer), { maxLength: 6 }),
        (step, table) => {
          const batch = new ReapBatch(
            1,
            0,
            owners,
            new Set(),
            table.map((_, at) => record(at)),
          );
          // An owner that gives fewer answers than records has not answered for the rest.
          const answers = new Map(
            owners.map((owner, column) => {
              const given = table.map((row) => row[column]);
              const end = given.indexOf(undefined);
              return [owner, (end < 0 ? given : given.slice(0, end)) as readonly ReapAnswer[]] as const;
            }),
          );
          const stopped = batch.take(step, answers);
          const passes = table.map((_, at) =>
            owners.every((owner) => good[step].includes(answers.get(owner)?.[at] as ReapAnswer)),
          );
          expect(batch.records.map(({ sinceMs }) => passes[sinceMs])).toEqual(batch.records.map(() => true));
          expect(batch.records.length + stopped.length).toBe(table.length);
          expect(stopped.map(({ record: { sinceMs } }) => passes[sinceMs])).toEqual(stopped.map(() => false));
        },
      ),
      { numRuns: count(500, 20_000) },
    );
  });

  it("says which owner a record waits for, and why", () => {
    const batch = new ReapBatch(1, 0, owners, new Set(["a"]), [1, 2, 3, 4, 5].map(record));
    const stopped = batch.take(
      "ask",
      new Map<string, readonly ReapAnswer[] | undefined>([
        ["a", ["gone", "same", "gone", "gone", "gone"]],
        ["b", ["same", "same", "differs", "unsure", "same"]],
        ["c", ["same", "same", "same", "same"]],
      ]),
    );
    expect(stopped.map(({ record: { sinceMs }, wait }) => [sinceMs, wait.owner, wait.reason])).toEqual([
      [2, "a", "earlier-owner"],
      [3, "b", "owner-differs"],
      [4, "b", "owner-unsure"],
      [5, "c", "owner-away"],
    ]);
    expect(batch.records.map(({ sinceMs }) => sinceMs)).toEqual([1]);
  });
});
