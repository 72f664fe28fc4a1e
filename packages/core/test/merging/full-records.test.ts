/** What still merges when records are full (I275, I625, I626). */
import { describe, expect, it } from "vitest";
import { Rng } from "../../src/base/rng.js";
import { besideConflicts } from "../../src/merging/write/beside-conflicts.js";
import { showDocument } from "../../src/merging/read/document.js";
import { checksumOf } from "../../src/merging/record/checksum.js";
import { decodeRecord, encodeRecord } from "../../src/merging/record/codec.js";
import { leafOf, type ChangeNode } from "../../src/merging/record/record.js";
import type { Sibling } from "../../src/versions/sibling.js";
import { count } from "../counts.js";
import { Key, forked, hashing, type Read } from "./support.js";

const { text } = hashing;
const times = <T>(length: number, make: (n: number) => T): T[] => Array.from({ length }, (_, n) => make(n));
const todo = (n: number | string, more = {}) => ({
  id: `7c9e6679-7425-40de-${n}`,
  title: "Call",
  done: false,
  ...more,
});
const fields = (length: number, value: (n: number) => unknown) =>
  Object.fromEntries(times(length, (n) => [`f${1000 + n}`, value(n)]));

function expectFitting(versions: readonly Sibling[], format?: number): void {
  for (const { changes, value } of versions) expect(changes?.length).toBeLessThanOrEqual(value.length + 520);
  const formatOf = ({ changes }: Sibling): number =>
    changes![changes![0] === 2 ? 5 + Buffer.from(changes!).readUInt32BE(1) : 0]!;
  if (format !== undefined) expect(Math.max(...versions.map(formatOf))).toBe(format);
}

describe("one write", () => {
  // Each makes the value with or without the changes of the two sides.
  it.each<[string, (a: boolean, b: boolean) => unknown, number]>([
    ["marks 20 todos", (done, b) => times(20, (n) => todo(n, { done, who: b ? "Ada" : undefined })), 1],
    ["marks 1,000 todos", (done, b) => times(1_000, (n) => todo(n, { done, who: b ? "Ada" : undefined })), 1],
    ["changes tiny fields", (a, b) => fields(2_000, (n) => Number(n % 10 === 0 ? a : b)), 3],
    ["adds tiny fields", (a, b) => fields(2_000, (n) => ((n % 2 === 0 ? a : b) ? 1 : undefined)), 3],
    ["removes a field everywhere", (a, b) => times(1_000, (id) => ({ id, note: a ? undefined : id, n: +b })), 1],
    [
      "removes most todos, and adds some",
      (a, b) => times(1_000, todo).filter((_, n) => (n < 900 ? !a : n < 980 ? !b : n < 990 || a)),
      1,
    ],
    ["replaces all fields", (a, b) => fields(2_000, (n) => ([!a, !b, a, b][n % 4] ? 0 : undefined)), 3],
  ])("that %s merges with another", (_, make, format) => {
    const key = forked(make(false, false), [make(true, false), make(false, true)]);
    expect(key.result()).toEqual(make(true, true));
    expectFitting(key.state.siblings, format);
  });

  it("that removes everything is in conflict with an edit, and not with an addition", () => {
    const all = times(200, todo);
    const merge = forked(all, [[], [...all.with(150, todo(150, { done: true })), todo("new")]]).merge();
    expect(merge.open).toMatchObject([{ kind: "conflict", ancestor: { value: todo(150) } }]);
    expect(merge.value).toEqual([todo("new")]);
  });

  it("that marks all todos judges a writer without a record", () => {
    const sides = [times(300, (n) => todo(n, { done: true })), times(300, (n) => todo(n, { who: "Ada" }))];
    expect(forked(times(300, todo), sides, { plain: true }).result()).toEqual(
      times(300, (n) => todo(n, { done: true, who: "Ada" })),
    );
  });

  it.each([200, 3_000])("carries %i questions with their ancestors", (length) => {
    const key = forked(
      fields(length, (n) => `${n}`.repeat(20)),
      [1, 2].map((side) => ({ ...fields(length, () => side), pad: "x".repeat(length * 100) })),
    );
    const { siblings, vector } = key.state;
    const value = new TextEncoder().encode(JSON.stringify(fields(length, () => 2)));
    const after = besideConflicts(siblings, { value, contentType: "application/json" }, {}, hashing).map(
      (made, chain) => {
        const dot = { actor: { instance: 9, boot: 1, birth: 1, chain }, n: 1 };
        return { ...siblings[1]!, ...made, dot, clock: vector.with(dot) };
      },
    );
    const { questions } = showDocument(after, {}, hashing)!;
    expect(questions.map(({ candidates }) => candidates.map((each) => each.value))).toEqual(
      times(length, () => [1, 2]),
    );
    expect(questions.every(({ ancestor }) => ancestor !== undefined)).toBe(true);
    const entries = [...decodeRecord(after[1]!, text)!.children!.values()].filter(({ entry }) => !entry?.isAbsent);
    expect(entries.filter(({ entry }) => entry?.earlier.length === 2)).toHaveLength(length);
  });
});

describe("a long split", () => {
  type Items = Record<string, Record<string, unknown> | number>;
  const shapes = {
    todos: {
      make: (id: string) => ({ id, title: "A title of ordinary length" }),
      show: (items: Items) => Object.values(items),
    },
    numbers: { make: () => 1_000_000, show: (items: Items) => items },
  };

  it.each(Object.entries(shapes))("of %s asks nothing while each side edits its own", (_, { make, show }) => {
    for (let seed = 0; seed < count(1, 30); seed++) {
      const key = new Key();
      const rng = new Rng(seed);
      const own = ["a", "b"].map((side): Items =>
        Object.fromEntries(times(12, (n) => [`${side}.${n}`, make(`${side}.${n}`)])),
      );
      const first = structuredClone(own);
      const start = key.put(show({ ...own[0], ...own[1] }));
      for (const [side, items] of own.entries()) {
        let read: Read = start;
        const put = (node: number) => key.put(show(Object.assign({}, ...first.with(side, items))), read, { node });
        for (let n = 0; n < count(400, 3_000); n++) {
          const id = rng.pick(Object.keys(items).slice(-8));
          const item = items[id]!;
          if (n % 5 === 0) items[`${side}:${n}`] = make(`${side}:${n}`);
          else if (n % 5 === 1) delete items[id];
          else
            items[id] =
              typeof item === "number" ? item + 1 : { ...item, [rng.pick(["x", "y", "z"])]: rng.pick([n, undefined]) };
          const node = 1 + 2 * Math.floor(n / count(16, 120)) + side;
          const made = [put(node), ...(n % 50 === 2 ? [put(100 + side)] : [])];
          // Two equal writes at once, so that the next one joins their records.
          const vector = made.map(({ context }) => context.vector).reduce((a, b) => a.union(b));
          read = { versions: made.flatMap(({ versions }) => versions), context: { ...made.at(-1)!.context, vector } };
          expectFitting(read.versions, 1);
        }
      }
      const { open, value } = key.merge();
      expect(open.map(({ path }) => path)).toEqual([]);
      expect(Array.isArray(value) ? Object.fromEntries(value.map((each) => [each.id, each])) : value).toEqual({
        ...own[0],
        ...own[1],
      });
    }
  });

  it("of tiny fields keeps the recent edits beyond the usual limit, and forgets them after two weeks", () => {
    const key = new Key();
    const make = (a: number, b: number) => fields(160, (n) => Number(n < 80 ? n < a : n < 80 + b));
    const start = key.put({ old: fields(80, () => 0), ...make(0, 0) });
    const old = key.series(start, 80, (to) => ({ old: fields(80, (n) => Number(n < to)), ...make(0, 0) }));
    const all = { old: fields(80, () => 1) };
    key.series(old, 80, (n) => ({ ...all, ...make(n, 0) }));
    key.series(old, 80, (n) => ({ ...all, ...make(0, n) }));
    expect(key.result()).toEqual({ ...all, ...make(80, 80) });
    const { versions, context } = key.put(key.result());
    expect(decodeRecord(versions[0]!, text)?.children?.get("old")?.children?.size).toBe(80);
    const later = versions.map((each) => ({
      ...each,
      stamp: (each.stamp + 15 * 86_400_000 * 1024) as Sibling["stamp"],
    }));
    expectFitting(key.put(key.result(), { versions: later, context }).versions, 1);
  });

  it("asks about a todo that one side has edited, when the other has long forgotten that it removed it", () => {
    const key = new Key();
    key.put([]);
    const start = key.put([todo("old")]);
    key.series(start, 60, (n) => [todo(`a${n}`)]);
    key.series(start, 60, (n) => [todo("old", { done: undefined, title: undefined }), todo(`b${n}`)]);
    expect(key.merge().open.map(({ path }) => path)).toEqual([`/id=${todo("old").id}`]);
  });

  it("leaves room for the ancestor of a later conflict", () => {
    const key = new Key();
    const note = "A note that is sealed, and long. ".repeat(10);
    const start = key.series(key.read(), 80, (n) => ({ note, list: [todo(n)] }));
    for (const side of "ab") key.series(start, 3, (n) => ({ note: note + side, list: [todo(side + n)] }));
    expect(key.merge().open).toMatchObject([{ path: "/note", ancestor: { value: note } }]);
  });
});

describe("the compact format", () => {
  const make = (n: number) => ({ n, list: times(9, (at) => todo(at, { done: n + (at % 3), k: at % 2 || n })) });
  const [version] = forked(make(0), [make(1)], { rules: { "/n": "sum" } }).state.siblings as [Sibling];
  const root = decodeRecord(version, text)!;
  const encode = (node: ChangeNode) =>
    encodeRecord(node, { newest: version.stamp, valueBytes: version.value.length, text }, true);
  const decode = (changes: Uint8Array) => decodeRecord({ ...version, changes }, text);

  it("says the same as format 1", () => expect(decode(encode(root))).toEqual(root));

  it("throws nothing if it is damaged, and does not unfold beyond its value", () => {
    const rng = new Rng(1);
    for (let n = 0; n < count(300, 100_000); n++) {
      const forged = encode(root).slice();
      const end = forged.length - 4;
      forged[1 + rng.below(end - 1)] = rng.below(rng.pick([6, 256]));
      new DataView(forged.buffer).setUint32(end, checksumOf(forged, end, version.value.length));
      expect(() => decode(forged)).not.toThrow();
    }
    const wide = (child: ChangeNode): ChangeNode => ({
      entry: root.entry,
      shape: "{}",
      children: new Map(times(260, (n) => [`a${n}`, child])),
    });
    const huge = wide(wide({ ...leafOf(root.entry!), entry: undefined }));
    huge.children = new Map(times(300, (n) => [`a${n}`, huge.children!.get("a0")!]));
    expect(decode(encode(huge))).toBeUndefined();
  });
});
