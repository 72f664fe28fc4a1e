// tier: more
/** Random histories of one document on three replicas, with splits and old contexts, judged by the oracle (I272). */
import { describe, expect, it } from "vitest";
import { count } from "../../../core/test/counts.js";
import { Key, NOTHING_READ, hashing, type Read } from "../../../core/test/merging/support.js";
import { Rng } from "../../../core/src/base/rng.js";
import { mergeVersions, type Merge, type MergeRules } from "../../../core/src/checks.js";
import { contextOf } from "../../../core/src/versions/context.js";
import { EMPTY_STATE } from "../../../core/src/versions/key-state.js";
import { merge as reconcile } from "../../../core/src/versions/merge.js";
import type { Sibling } from "../../../core/src/versions/sibling.js";
import { MergeOracle } from "../../src/check/merge-oracle.js";
import { type ExcuseName, excuses, type Report } from "../../src/excuses.js";
import { Tally } from "../../src/tally.js";
import { DOCUMENT_RULES, edited } from "../../src/workload/documents.js";

interface Writers {
  /** The share of writes without a record. */
  readonly plain: number;
  /** Paths that the oracle does not know, which fill the records. */
  readonly ballast?: number;
  readonly merge?: (versions: readonly Sibling[]) => Merge;
  /** What a write's record is made from. */
  readonly recorded?: (read: Read, held: Read) => readonly Sibling[];
}

const merged = (versions: readonly Sibling[], rules: MergeRules = DOCUMENT_RULES): Merge =>
  mergeVersions(versions, rules, hashing);
const STEPS = 60;

function play(
  seed: number,
  writers: Writers,
  found: string[],
  excused = new Tally<ExcuseName>(),
): MergeOracle["counts"] {
  const rng = new Rng(seed);
  const report: Report = (invariant, what, excuse) => {
    if (excuse) excused.mark(excuse);
    else found.push(`${invariant}: seed ${seed}: ${what}`);
  };
  const oracle = new MergeOracle(report, writers.plain === 0);
  const key = new Key(DOCUMENT_RULES);
  const states = [EMPTY_STATE, EMPTY_STATE, EMPTY_STATE];
  const numbers = new Map<number, number>();
  const reads = [NOTHING_READ];
  const syncing = rng.pick([0.1, 0.3, 0.5]);
  const { merge = merged } = writers;

  for (let step = 0; step < STEPS; step++) {
    const node = rng.below(3);
    key.state = states[node] ?? EMPTY_STATE;
    if (rng.chance(syncing)) key.state = reconcile(key.state, rng.pick(states), "siblings");
    const held = { versions: key.state.siblings, context: contextOf(key.state) };
    const read = rng.chance(0.15) ? rng.pick(reads.slice(-rng.pick([3, 30]))) : held;
    reads.push(read);
    const writes = read.versions.map(({ stamp }) => numbers.get(stamp) as number);
    const result = writes.length === 0 ? undefined : merge(read.versions);
    if (result !== undefined) oracle.judge(writes, result);
    if (result !== undefined && writes.length > 1) {
      const again = merge(read.versions.toReversed());
      const shown = ({ draft, open }: Merge): string =>
        JSON.stringify([draft, open.map(({ path, kind }) => [path, kind])]);
      if (shown(again) !== shown(result)) report("order-makes-no-difference", writes.join());
    }

    const decide = ({ candidates }: Merge["open"][number]) => rng.pick(candidates);
    const decided = result?.open.length
      ? mergeVersions(read.versions, DOCUMENT_RULES, { ...hashing, decide }).value
      : result?.value;
    const document = edited(rng, decided, oracle.next);
    for (let left = writers.ballast ?? 0; left > 0; left--) document[`ballast${rng.below(60)}`] = oracle.next;
    const versions = writers.recorded?.(read, held) ?? read.versions;
    // Without a record, a first write would be a put, which sets the counter.
    const plain = rng.chance(writers.plain) && read.versions.length > 0;
    const [written] = key.put(document, { ...read, versions }, { node, plain, isBlind: false }).versions;
    numbers.set(written?.stamp ?? 0, oracle.next);
    oracle.wrote(writes, result, document);
    states[node] = key.state;
  }
  return oracle.counts;
}

function run(histories: number, writers: Writers): { found: string[]; needless: number; ancestors: number } {
  const found: string[] = [];
  const excused = new Tally<ExcuseName>();
  const all = Array.from({ length: histories }, (_, seed) => play(seed + 1, writers, found, excused));
  for (const [name, times] of excused.counts)
    process.stdout.write(`  excused: ${name} ${times} SPEC.md#${excuses[name].anchor}\n`);
  const [merges = 0, needless = 0, ancestors = 0] = (["merges", "needless", "ancestors"] as const).map((name) =>
    all.reduce((sum, counts) => sum + counts[name], 0),
  );
  expect(merges).toBeGreaterThan(histories * 5);
  return { found, needless: needless / merges, ancestors: ancestors / merges };
}

describe("no change is lost", { timeout: count(60_000, 3_600_000) }, () => {
  it("with typed writers, who are seldom asked without need", () => {
    const { found, needless } = run(count(30, 2_000), { plain: 0 });
    expect(found.slice(0, 3)).toEqual([]);
    expect(needless).toBeLessThanOrEqual(0.02);
  });

  it.each<[string, Writers]>([
    ["with full records", { plain: 0, ballast: 4 }],
    ["if a third of the writes have no record", { plain: 1 / 3 }],
    ["without any records", { plain: 1 }],
  ])("%s", (_, writers) => {
    expect(run(count(6, 500), writers).found.slice(0, 3)).toEqual([]);
  });
});

describe("the oracle finds", { timeout: 60_000 }, () => {
  const deciding = (at: number, strip: boolean) => (versions: readonly Sibling[]) =>
    mergeVersions(
      versions.map((version) => (strip ? { ...version, changes: undefined } : version)),
      DOCUMENT_RULES,
      { ...hashing, decide: ({ kind, candidates }) => (kind === "unknown" ? candidates.at(at) : undefined) },
    );
  const withRule = (path: string, rule: MergeRules[string]) => (versions: readonly Sibling[]) =>
    merged(versions, { ...DOCUMENT_RULES, [path]: rule });

  it.each<[string, string, Writers]>([
    ["a merge that takes the newest field", "no-change-is-lost", { plain: 0, merge: deciding(-1, true) }],
    ["a missing record that is read as no change", "no-change-is-lost", { plain: 0.5, merge: deciding(0, false) }],
    ["removals from a set that don't hold", "no-change-is-lost", { plain: 0, merge: withRule("/tags", "union") }],
    ["a sum that takes the larger number", "a-sum-is-exact", { plain: 0, merge: withRule("/count", "max") }],
    [
      "a record of something else than was read",
      "no-change-is-lost",
      { plain: 0, recorded: (_, held) => held.versions },
    ],
    [
      "an ancestor that is one of the versions",
      "an-ancestor-is-right",
      { plain: 0, merge: (versions) => ({ ...merged(versions), ancestor: () => merged(versions.slice(0, 1)) }) },
    ],
  ])("%s", (_, invariant, writers) => {
    const found: string[] = [];
    for (let seed = 1; seed <= 20 && !found.some((each) => each.startsWith(invariant)); seed++)
      play(seed, writers, found);
    expect(found.join("\n")).toContain(invariant);
  });

  it("a merge that always asks", () => {
    const merge = (versions: readonly Sibling[]) => merged(versions.map((each) => ({ ...each, changes: undefined })));
    expect(run(2, { plain: 1, merge }).needless).toBeGreaterThan(0.5);
  });
});
