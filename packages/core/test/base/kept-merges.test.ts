/** A kept merge is found only by its whole input, is copied for each reader, and takes bounded memory (I2525 to I2527). */
import { expect, it } from "vitest";
import { KeptMerges } from "../../src/base/kept-merges.js";
import { showDocument, type ShownDocument } from "../../src/merging/read/document.js";
import type { MergeVersion } from "../../src/merging/types.js";
import { printJson } from "../../src/merging/values/json.js";
import type { MergeRules } from "../../src/merging/values/rules.js";
import { forked, hashing, Raw } from "../merging/support.js";

const text = "x".repeat(2_000);
const versionsOf = (...sides: number[]): readonly MergeVersion[] =>
  forked(
    { text, n: 0 },
    sides.map((n) => ({ text, n })),
  ).read().versions;
/** The same state in other buffers, as another reader has it. */
const readAgain = (versions: readonly MergeVersion[]): MergeVersion[] =>
  versions.map((each) => ({ ...each, value: each.value.slice() }));

function counting(bytesMax = 1_000_000) {
  const kept = new KeptMerges(hashing, bytesMax);
  const count = { merges: 0 };
  const show = (versions: readonly MergeVersion[], rules: MergeRules = {}): ShownDocument =>
    kept.merged("document", { versions, rules }, () => {
      count.merges++;
      return showDocument(versions, rules, hashing) as ShownDocument;
    });
  return { kept, count, show };
}

it("I2525: readers of one state share one merge", () => {
  const { count, show } = counting();
  const versions = versionsOf(1, 2);
  const first = show(versions);
  expect(first.questions).toHaveLength(1);
  expect(show(readAgain(versions))).toEqual(first);
  expect(count.merges).toBe(1);
});

it("I2526: any other input is merged anew", () => {
  const { count, show } = counting();
  const [a, b, c] = versionsOf(1, 2, 4) as [MergeVersion, MergeVersion, MergeVersion];
  const others = [
    [a, b, c],
    [a, b],
    [b, a],
    [a, { ...b, deleted: true }],
    [a, { ...b, value: c.value }],
    [a, { ...b, changes: undefined }],
    [a, { ...b, clock: c.clock }],
    [a, { ...b, stamp: c.stamp }],
    [a, { ...b, sites: { 1: "\ud800" } }],
    [a, { ...b, sites: { 1: "\ud801" } }],
  ];
  for (const versions of others) show(versions);
  expect(count.merges).toBe(others.length);
  expect(show([a, b, c], { "/n": "min" }).value).toMatchObject({ n: 1 });
});

it("I2527: no reader can change what another gets", () => {
  const { show } = counting();
  const sides = [1, 2].map(
    (n) => new Raw(`{"text":"${text}","__proto__":{"price":1.50},"list":[{}],"n":${n},"m${n}":0}`),
  );
  const { versions } = forked({ text }, sides).read();
  const expected = showDocument(versions, {}, hashing) as ShownDocument;
  const json = printJson(expected.value);
  const bytes = expected.bytes.slice();
  expect(json).toContain('"__proto__":{"price":1.50}');
  show(readAgain(versions)).bytes.fill(0);
  for (let reader = 0; reader < 2; reader++) {
    const shown = show(readAgain(versions));
    expect([printJson(shown.value), shown.bytes, shown.questions.length]).toEqual([json, bytes, 1]);
    shown.bytes.fill(0);
    (shown.value as { list: object[] }).list.push({});
    (shown.questions as unknown[]).length = 0;
  }
});

it("I2527: a result that is one version's own array is each reader's own", () => {
  const { show } = counting();
  const versions = versionsOf(1, 2);
  expect(show(versions).bytes).toBe(versions[1]?.value);
  const again = readAgain(versions);
  expect(show(again).bytes).toBe(again[1]?.value);
});

it("I2527: keeps within its bytes, and forgets the result that was used least recently", () => {
  const { kept, count, show } = counting(30_000);
  const hot = versionsOf(1, 2);
  for (let n = 3; n < 23; n++) {
    show(hot);
    show(versionsOf(1, n));
    expect(kept.bytes).toBeLessThanOrEqual(30_000);
  }
  expect(count.merges).toBe(21);
  show(versionsOf(1, 3));
  expect(count.merges).toBe(22);
});

it("keeps neither a cheap merge, nor one that is larger than all of its memory", () => {
  const { kept, show } = counting(4_000);
  show(forked({ n: 0 }, [{ n: 1 }, { n: 2 }]).read().versions);
  show(versionsOf(1));
  show(versionsOf(1, 2));
  expect(kept.bytes).toBe(0);
});
