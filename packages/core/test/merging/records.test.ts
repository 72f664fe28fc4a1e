/** What a change record reveals, how large it gets, and what a damaged one does (I273, I275, I276). */
import { describe, expect, it } from "vitest";
import { Rng } from "../../src/base/rng.js";
import { mergeVersions, recordChanges, type ChangesSetting, type MergeRules } from "../../src/checks.js";
import { checksumOf } from "../../src/merging/record/checksum.js";
import { decodeRecord, encodeRecord } from "../../src/merging/record/codec.js";
import type { ChangeNode } from "../../src/merging/record/record.js";
import type { Sibling } from "../../src/versions/sibling.js";
import { count } from "../counts.js";
import { Key, bytesOf, forked, hashing, mergeText, plainText, textOf } from "./support.js";

const SECRET = "sk-live-4f9a77c1";
const recordsOf = (key: Key): string => key.state.siblings.map(({ changes }) => textOf(changes)).join();

describe("an overwritten or removed secret", () => {
  // prettier-ignore
  const places: [string, (secret: string) => unknown, MergeRules?][] = [
    ["a field", (note) => ({ note, n: 1 })],
    ["an element of a list", (secret) => ({ list: [secret] })],
    ["an element of a set", (secret) => ({ list: [secret] }), { "/list": "set" }],
    ["an identity", (id) => [{ id }]],
    ["the name of a member", (secret) => ({ [secret]: true })],
    ["the whole value", (secret) => secret],
    ["a line of a text", (secret) => plainText(`user: ada\n${secret}\n`)],
  ];

  it.each(places)("is not in the record if it was %s", (_, make, rules) => {
    const key = new Key(rules);
    for (const secret of ["first-1", SECRET, "second-2"]) key.put(make(secret));
    expect(key.state.siblings[0]?.changes).toBeDefined();
    expect(recordsOf(key)).not.toContain("4f9a");
  });

  it("is not in the record if it was a short word or a small number", () => {
    const key = new Key();
    key.put({ salary: 4711, status: "pending" });
    key.put({ status: "paid" });
    expect(recordsOf(key)).not.toMatch(/4711|pending/);
  });

  it("is the ancestor while two versions that replaced it are in conflict, and is gone after the decision", () => {
    const key = forked({ token: SECRET }, [{ token: "one-1" }, { token: "two-2" }]);
    expect(key.merge().open[0]?.ancestor).toEqual({ value: SECRET });
    key.put({ token: "one-1" });
    expect(recordsOf(key)).not.toContain("4f9a");
  });

  it.each<[ChangesSetting, boolean]>([
    ["values", true],
    ["paths", false],
  ])("with the setting %s is kept: %s", (setting, isKept) => {
    const key = new Key({}, "values");
    for (const a of [SECRET, "x"]) key.put({ a });
    key.changes = setting;
    key.race([
      { a: "x", b: 1 },
      { a: "x", c: 1 },
    ]);
    expect(key.result()).toEqual({ a: "x", b: 1, c: 1 });
    key.put({ a: "x", b: 1, c: 1 });
    expect(recordsOf(key).includes(SECRET)).toBe(isKept);
  });
});

it("the setting paths also drops the first value of a field that was added later", () => {
  const key = new Key({}, "values");
  for (const value of [{ n: 1 }, { n: 1, a: SECRET }, { n: 1, a: "x" }]) key.put(value);
  expect(recordsOf(key)).toContain(SECRET);
  key.changes = "paths";
  key.put({ n: 2, a: "x" });
  expect(recordsOf(key)).not.toContain(SECRET);
});

describe("a record", () => {
  it("stays within its limit, through many coordinators and ever new paths", () => {
    const key = new Key();
    const rng = new Rng(1);
    let value: Record<string, unknown> = {};
    for (let n = 0; n < count(150, 5_000); n++) {
      value = Object.fromEntries(Object.entries(value).filter(() => rng.chance(0.9)));
      for (let left = rng.pick([1, 1, 30]); left > 0; left--) value[`f${rng.below(200)}`] = "x".repeat(rng.below(40));
      const [{ changes, value: bytes }] = key.put(value, key.read(), { node: rng.below(40) }).versions as [Sibling];
      if (n > 0) expect(changes?.length).toBeLessThanOrEqual(bytes.length + 520);
    }
  });

  it("gives its room to the value that its write has replaced, before those that earlier writes have", () => {
    const key = new Key({}, "values");
    const fields = Array.from({ length: 20 }, (_, at) => `f${at}`);
    const note = "n".repeat(350);
    const value: Record<string, string> = { note, ...Object.fromEntries(fields.map((name) => [name, "a".repeat(20)])) };
    key.put(value);
    for (const name of fields) key.put(Object.assign(value, { [name]: "b".repeat(20) }));
    key.race(
      ["x", "y"].map((note) => ({ ...value, note })),
      { plain: true },
    );
    expect(key.merge().open).toMatchObject([{ path: "/note", kind: "conflict", ancestor: { value: note } }]);
  });

  it("is the same whether the values are narrowed or parsed as wholes", () => {
    const rng = new Rng(2);
    const leaf = (): unknown =>
      rng.pick([0, 1, 22, -3, 1.5, 2 ** 53, "", "a", "é", 'q"\\', "],}", null, [], [1], {}, { id: 1 }]);
    const make = (depth: number): unknown => {
      const parts = (): unknown[] => Array.from({ length: rng.below(4) }, () => make(depth + 1));
      if (depth > 2 || (depth > 0 && rng.chance(0.4))) return leaf();
      if (depth === 0 || rng.chance(0.5)) return Object.fromEntries(parts().map((part, at) => [`m:${at}`, part]));
      const name = rng.pick(["id", "sku", "other"]);
      return parts().map((part, at) => ({ [name]: `e${at}`, part }));
    };
    const vary = (value: unknown): unknown => {
      if (rng.chance(0.1)) return rng.chance(0.5) ? `new${rng.u32()}` : undefined;
      if (typeof value !== "object" || value === null) return value;
      if (Array.isArray(value))
        return value.map(vary).filter((element) => element !== undefined && typeof element !== "string");
      const isId = (name: string): boolean => ["id", "sku"].includes(name);
      return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, isId(name) ? part : vary(part)]));
    };
    for (let n = 0; n < count(500, 50_000); n++) {
      const old = make(0);
      const [was, is] = [old, vary(old) ?? {}].map((value) => JSON.stringify(value, null, n % 2));
      const [read] = new Key().put(old).versions as [Sibling];
      const rules: MergeRules = rng.pick([{}, { "/*": "set" }]);
      const [narrow, whole] = ["application/json", "text/json"].map((contentType) =>
        recordChanges(
          [{ ...read, contentType, value: bytesOf(was ?? "") }],
          { contentType, value: bytesOf(is ?? "") },
          rules,
          hashing,
        ),
      );
      expect(narrow, `${was} → ${is}`).toEqual(whole);
    }
  });

  describe("that is damaged", () => {
    const rules: MergeRules = { "/n": "sum", "/tags": "set", "/text": "text" };
    const lines = [{ sku: "pen" }, { sku: "A-1" }, { sku: "cup" }];
    const base = { n: 1, tags: ["a"], text: "a\nb\n", token: SECRET, lines };
    const { siblings } = forked(
      base,
      [
        { n: 2, tags: ["b"], text: "A\nb\n", token: "x-1", lines: lines.toReversed() },
        { n: 3, tags: [], text: "a\nB\n", token: "y-1", lines: lines.slice(1) },
      ],
      { rules },
    ).state;
    const [first, second] = siblings as [Sibling, Sibling];
    const record = first.changes ?? new Uint8Array();
    const use = (changes: Uint8Array | undefined): unknown => {
      const versions = [{ ...first, changes }, second];
      const merge = mergeVersions(versions, rules, { ...hashing, mergeText });
      recordChanges(versions, second, rules, hashing);
      recordChanges(versions.slice(0, 1), second, rules, hashing);
      return [merge.value, merge.open, merge.ancestor(), merge.changed()];
    };

    it("counts as none", () => {
      expect(use(record)).not.toEqual(use(undefined));
      for (const damaged of [
        record.slice(0, -1),
        record.with(20, 77),
        Uint8Array.of(1),
        Uint8Array.of(9, 9, 9, 9, 9),
      ]) {
        expect(use(damaged)).toEqual(use(undefined));
      }
    });

    it("throws nothing if the entry of any one path is missing", () => {
      const edited = [{ sku: "cup", qty: 2 }, ...lines.slice(0, 2)];
      const [one, other] = forked(lines, [edited, lines.slice(1)], { plain: true }).state.siblings as [
        Sibling,
        Sibling,
      ];
      const root = decodeRecord(one, hashing.text) as ChangeNode;
      const below = (node: ChangeNode): ChangeNode[] => [node, ...[...(node.children?.values() ?? [])].flatMap(below)];
      const encoding = { newest: one.stamp, valueBytes: one.value.length, text: hashing.text };
      expect(below(root).length).toBeGreaterThan(2);
      for (const node of below(root)) {
        const { entry } = node;
        node.entry = undefined;
        const versions = [{ ...one, changes: encodeRecord(root, encoding) }, other];
        expect(() => mergeVersions(versions, {}, hashing).ancestor()).not.toThrow();
        node.entry = entry;
      }
    });

    it("throws nothing, even with a right checksum", () => {
      const rng = new Rng(3);
      const end = record.length - 4;
      for (let n = 0; n < count(500, 100_000); n++) {
        const forged = record.slice();
        for (let left = rng.pick([1, 1, 3]); left > 0; left--)
          forged[1 + rng.below(end - 1)] = rng.below(rng.pick([6, 256]));
        new DataView(forged.buffer).setUint32(end, checksumOf(forged, end, first.value.length));
        expect(() => use(forged), forged.join()).not.toThrow();
      }
    });
  });
});
