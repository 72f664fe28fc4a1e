// tier: short
/** The record of a small edit of a long list or string is small, merges as one with whole shares does, and reveals no more (I1350, I1351). */
import { afterEach, describe, expect, it, vi } from "vitest";
import { Rng } from "../../src/base/rng.js";
import type { ChangesSetting, MergeRules } from "../../src/checks.js";
import { decodeRecord } from "../../src/merging/record/codec.js";
import { DeltaSealer, fromDeltas } from "../../src/merging/record/deltas.js";
import { sealedIn, type Earlier, type Sealed } from "../../src/merging/record/record.js";
import { Successor } from "../../src/merging/record/successor.js";
import { Trail } from "../../src/merging/record/trail.js";
import { RulesAt } from "../../src/merging/values/rules.js";
import type { Sibling } from "../../src/versions/sibling.js";
import { count } from "../counts.js";
import { DocumentKey } from "./document-key.js";
import { meet, sites } from "./sites.js";
import { forked, hashing, Key, plainText, textOf, type Read } from "./support.js";

afterEach(() => vi.restoreAllMocks());

/** Runs `write` as the releases up to 0.4 do, which seal each value with a whole share. */
function withWholeShares<T>(write: () => T): T {
  const spy = vi.spyOn(DeltaSealer, "for").mockReturnValue(undefined);
  const result = write();
  spy.mockRestore();
  return result;
}

type Make = (n: number) => unknown;
const ELEMENTS: Record<string, Make> = {
  objects: (n) => ({ text: `entry ${n}`, done: n % 3 === 0, at: n + 0.5 }),
  "objects with ids": (n) => ({ id: `e-${n}`, text: `entry ${n}` }),
  digits: (n) => new Rng(n).below(10),
  "equal elements": () => "same",
  lists: (n) => [n, [n % 7, `é😀\ufeff"${n}`]],
};
const listOf = (length: number, make: Make): unknown[] => Array.from({ length }, (_, n) => make(n));
const words = (length: number): string => listOf(length, (n) => `word${n}😀`).join(" ");
const recordBytes = ({ state }: Key): number => (state.siblings[0] as Sibling).changes?.length ?? 0;

describe.each<ChangesSetting>(["digests", "values"])(
  "I1350: with the setting %s, the record stays small",
  (setting) => {
    it.each(Object.entries(ELEMENTS))("for a list of %s", (_, make) => {
      const key = new Key({}, setting);
      let list = listOf(800, make);
      key.put({ list });
      for (const edit of [
        () => [...list, make(2_001)],
        () => [...list, make(2_002)],
        () => [make(2_003), ...list],
        () => list.toSpliced(300, 0, make(2_004)),
        () => list.toSpliced(500, 1),
        () => [...list.slice(1), make(2_005)],
        () => list.with(20, make(2_006)).with(750, make(2_007)),
      ]) {
        key.put({ list: (list = edit()) });
        expect(recordBytes(key)).toBeLessThan(700);
      }
    });

    it("beside a conflict in the list, whose ancestor each version keeps", () => {
      const list = listOf(500, ELEMENTS.objects as Make);
      const [a, b] = sites({ list }, {}, setting);
      for (const site of [a, b]) site.update((value) => (value.list[3].text = site.name));
      meet(a, b).update((value) => value.list.push({ text: "more" }));
      expect(a.show().questions).toMatchObject([{ path: "/list", ancestor: { value: list } }]);
      for (const { changes } of a.state.siblings) expect(changes?.length).toBeLessThan(700);
    });

    it.each<[string, (text: string) => unknown, MergeRules?]>([
      ["a string", (body) => ({ body })],
      ["one long line of a text", (body) => ({ body: `title\n${body}\nend` }), { "/body": "text" }],
      ["a plain text", plainText],
    ])("for keystrokes in %s", (_, make, rules) => {
      const key = new Key(rules, setting);
      let text = words(2_000);
      key.put(make(text));
      for (const edit of [() => `${text}!`, () => text.replace("word900", "word9x00"), () => text.replace("d5", "5")]) {
        key.put(make((text = edit())));
        expect(recordBytes(key)).toBeLessThan(400);
      }
    });
  },
);

describe("I1351: merges give the same results as with whole shares", () => {
  function edited(old: unknown, make: Make, rng: Rng): unknown {
    if (rng.chance(0.04)) return rng.pick([undefined, 1, "short", [], { a: 1 }]);
    const isText = make === words;
    const list = typeof old === "string" ? old.split(" ") : Array.isArray(old) ? [...old] : [];
    const fresh = (): unknown => (isText ? `w${rng.below(999)}😀${rng.chance(0.1) ? "\n" : ""}` : make(rng.below(999)));
    if (list.length < 5 || rng.chance(0.04)) list.splice(0, Infinity, ...listOf(rng.pick([8, 120]), fresh));
    // Most edits are near the start, so that those of different writers overlap.
    for (let left = rng.pick([1, 1, 3]); left > 0; left--) {
      const at = rng.pick([rng.below(4), rng.below(list.length), list.length]);
      list.splice(at, rng.pick([0, 1, 1, 9]), ...listOf(rng.pick([0, 1, 1, 4]), fresh));
    }
    return isText ? list.join(" ") : list;
  }

  /** All that the merges show, while three writers save from their own last versions, and now and then from all. */
  function merges(seed: number, make: Make, rules: MergeRules): string[] {
    const rng = new Rng(seed);
    const key = new DocumentKey(rules, seed % 3 === 0 ? "values" : "digests");
    // A full record drops shares, and does so later if they are deltas. The padding gives room to both kinds.
    const pad = "p".repeat(16_000);
    const first = key.put({ pad, v: edited(undefined, make, rng) });
    const reads = [first, first, first];
    return Array.from({ length: 14 }, () => {
      const node = rng.below(3);
      if (rng.chance(0.05)) {
        key.replaceByCopy();
        reads.fill(key.read());
      }
      const read = rng.chance(0.2) ? key.read() : (reads[node] as Read);
      const value = { pad, v: edited((key.show(read).value as { v?: unknown }).v, make, rng) };
      reads[node] = rng.chance(0.5)
        ? (key.edit("put", value, { read, node }) as Read)
        : key.put(value, read, { node, plain: rng.chance(0.1) });
      const merge = key.merge();
      return JSON.stringify([merge.draft, merge.open, merge.ancestor(), merge.changed()]).replaceAll(pad, "");
    });
  }

  it.each<[string, Make, MergeRules]>([
    ...Object.entries(ELEMENTS).map(([name, make]): [string, Make, MergeRules] => [`a list of ${name}`, make, {}]),
    ["a list with the rule whole", ELEMENTS.objects as Make, { "/v": "whole" }],
    ["a string", words, {}],
    ["a text with long lines", words, { "/v": "text" }],
  ])("for %s", (_, make, rules) => {
    for (let seed = 0; seed < count(2, 300); seed++)
      expect(merges(seed, make, rules), `seed ${seed}`).toEqual(withWholeShares(() => merges(seed, make, rules)));
  });

  it("if both writers have removed different parts twice", () => {
    const body = words(100);
    const key = new Key();
    const read = key.put({ body });
    for (const gone of [/word1\d/, /word5\d/]) {
      let text = body;
      key.series(read, 2, () => ({ body: (text = text.replace(gone, "").replace(/word9\d/, "")) }));
    }
    expect(key.merge().open).toMatchObject([{ path: "/body", ancestor: { value: body } }]);
  });

  it("if one writer has only inserted, and the other is of an earlier release", () => {
    const body = words(100);
    const key = new Key();
    const read = key.put({ body });
    key.put({ body: body.replace("word50", "$& more") }, read);
    withWholeShares(() => key.put({ body: `${body.slice(20)} and the rest` }, read));
    expect(key.merge().open).toMatchObject([{ path: "/body", ancestor: { value: body } }]);
  });
});

describe("I273: a secret that was removed from a long list", () => {
  const SECRET = "sk-live-4f9a77c1";
  const list = listOf(50, ELEMENTS.objects as Make) as string[];
  const earlierOf = ({ state }: Key): readonly Earlier[] =>
    decodeRecord(state.siblings[0] as Sibling, hashing.text)?.children?.get("list")?.entry?.earlier ?? [];

  it("is not in the record, and one version does not give it back", () => {
    const key = forked({ list: list.toSpliced(9, 0, SECRET) }, [{ list }]);
    expect(textOf(key.state.siblings[0]?.changes)).not.toContain("4f9a");
    const [{ since, kept }] = earlierOf(key) as [Earlier];
    const share = { sealed: kept as Sealed, successor: new Successor(list) };
    const salt = Trail.root(RulesAt.root({}), hashing).below("list").salt(since);
    expect(fromDeltas([share, share], salt, hashing)).toBeUndefined();
  });

  it("is not in the bridge if the write before had inserted it, because the present value gives the key to that", () => {
    const sizes = [SECRET, SECRET.repeat(50)].map((secret) => {
      const key = new Key();
      const pad = "p".repeat(1_000);
      for (const each of [list, list.toSpliced(9, 0, secret), list]) key.put({ pad, list: each });
      return sealedIn((earlierOf(key)[1] as Earlier).kept)[0]?.share?.length as number;
    });
    expect(sizes[1]).toBeLessThanOrEqual((sizes[0] as number) + 4);
  });
});

it("a faulty delta gives no value, and throws nothing", () => {
  const rng = new Rng(1);
  const old = words(60);
  const next = words(60).replace("word30", "");
  const trail = Trail.root(RulesAt.root({}), hashing);
  const sealed = DeltaSealer.for(trail, old, next)?.seal(old, [], () => 0, Infinity) as Sealed;
  const recovered = (share: Uint8Array): unknown =>
    fromDeltas([{ sealed: { ...sealed, share }, successor: new Successor(next) }], trail.salt([]), hashing);
  const share = sealed.share as Uint8Array;
  expect(recovered(share)).toBe(old);
  for (let n = 0; n < count(300, 30_000); n++) {
    const forged = share.with(rng.below(share.length), rng.below(256)).subarray(0, rng.pick([4, 28, 999]));
    expect([old, undefined]).toContain(recovered(forged));
  }
});
