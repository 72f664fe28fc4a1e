// tier: more
/**
 * Applications share a document, and an oracle judges every read (I642). This prints the share of needless questions:
 * `HISTORIES=300 npm run unit judge/documents -- -t "no change"`.
 */
import { describe, expect, it } from "vitest";
import { count } from "../../../../core/test/counts.js";
import { DocumentKey } from "../../../../core/test/merging/document-key.js";
import { type ExcuseName, excuses } from "../../../src/excuses.js";
import { Tally } from "../../../src/tally.js";
import { Applications, type Setting } from "./applications.js";

const HISTORIES = Number(process.env["HISTORIES"] ?? count(20, 300));

/** Returns the share of merges with a needless question. */
function run(histories: number, setting: Setting): number {
  const found: string[] = [];
  const excused = new Tally<ExcuseName>();
  const sums = { merges: 0, asking: 0, needless: 0, repeats: 0 };
  for (let seed = 1; seed <= histories; seed++) {
    const played = new Applications(seed, setting).play();
    found.push(...played.found.slice(0, 1));
    for (const name of ["merges", "asking", "needless"] as const) sums[name] += played.oracle.counts[name];
    excused.add(played.excused);
    sums.repeats += played.oracle.repeats.size;
  }
  const { merges, asking, needless, repeats } = sums;
  process.stdout.write(
    `${merges} merges: ${asking} with a question, ${needless} with a needless one ` +
      `(${((100 * needless) / merges).toFixed(2)} %); ${repeats} changes yielded to a writer that had seen their value\n`,
  );
  for (const [name, times] of excused.counts)
    process.stdout.write(`  excused: ${name} ${times} SPEC.md#${excuses[name].anchor}\n`);
  expect(found).toEqual([]);
  expect(merges).toBeGreaterThan(histories * 5);
  expect(repeats).toBeLessThanOrEqual(2 + merges / 100);
  return needless / merges;
}

describe("no change of a document is lost", { timeout: HISTORIES * 5_000 }, () => {
  it("while each write has its record, and few questions are needless", () => {
    expect(run(HISTORIES, { forgotten: 0 })).toBeLessThanOrEqual(0.01);
  });

  it("if owners have forgotten the reads of a third of the stale forms", () => {
    run(HISTORIES / 4, { forgotten: 1 / 3 });
  });
});

describe("the oracle finds", { timeout: 60_000 }, () => {
  class NotCarrying extends DocumentKey {
    override edit(...[action, value, how]: Parameters<DocumentKey["edit"]>) {
      return action === "update" ? this.put(value, how?.read, how) : super.edit(action, value, how);
    }
  }
  class Overwriting extends DocumentKey {
    override edit(...[action, value, how]: Parameters<DocumentKey["edit"]>) {
      return super.edit(action, value, action === "put" ? { ...how, read: this.read() } : how);
    }
  }

  it.each([
    ["an update that drops the older candidates", "a-question-stays-open", NotCarrying],
    ["a stale form that overwrites what it has not seen", "no-change-is-lost", Overwriting],
    ["the increments that such a form undoes", "a-sum-is-exact", Overwriting],
  ])("%s", (_, invariant, Key) => {
    const finds = (seed: number): boolean =>
      new Applications(seed, { forgotten: 0, Key }).play().found.some((each) => each.startsWith(invariant));
    expect(Array.from({ length: 20 }, (_each, at) => at + 1).some(finds)).toBe(true);
  });
});
