// tier: short
/** A write skips what it leaves alone, and makes the same record as one that reads everything (I1352). */
import { afterEach, expect, it, vi } from "vitest";
import { Rng } from "../../src/base/rng.js";
import { recordChanges, type MergeRules } from "../../src/checks.js";
import { checksumOf } from "../../src/merging/record/checksum.js";
import { decodeRecord } from "../../src/merging/record/codec.js";
import { Decoder } from "../../src/merging/record/decoder.js";
import { NO_MARKS, OWN } from "../../src/merging/record/marks.js";
import { copyOf } from "../../src/merging/record/record.js";
import { Skimmer } from "../../src/merging/record/skimming.js";
import { afterEdit } from "../../src/merging/sequences/edits.js";
import { contentsOf, firstSequence, provenanceOf, undisputed } from "../../src/merging/sequences/sequence.js";
import type { Sequence } from "../../src/merging/sequences/sequence.js";
import { afterSplice } from "../../src/merging/sequences/splices.js";
import type { Json } from "../../src/merging/values/json.js";
import { MERGE_PATCH_TYPE } from "../../src/merging/values/patch.js";
import type { Sibling } from "../../src/versions/sibling.js";
import { count } from "../counts.js";
import { DocumentKey } from "./document-key.js";
import { meet, sites } from "./sites.js";
import { bytesOf, hashing, Key } from "./support.js";

afterEach(() => vi.restoreAllMocks());

/** Runs `write` with a skimmer that decodes the whole record. */
function withoutSkimming<T>(write: () => T): T {
  const spy = vi.spyOn(Skimmer.prototype, "root").mockImplementation(function (this: Skimmer) {
    return this.node(0);
  });
  const result = write();
  spy.mockRestore();
  return result;
}

const cardsOf = (length: number) =>
  Array.from({ length }, (_, n) => ({ id: `card-${n}`, title: `Something to do, number ${n}`, column: "open" }));

function editedBoard(length: number): DocumentKey {
  const key = new DocumentKey();
  const board = { status: "new", cards: cardsOf(length) };
  key.put(board);
  for (const [n, card] of board.cards.entries())
    key.put((Object.assign(card, { column: "done" }), board), key.read(), { node: n % 3 });
  return key;
}

it("a patch of one field decodes as few entries on a board of many edits as on one of few", () => {
  const [few, many] = [20, 60].map((length) => {
    const key = editedBoard(length);
    const entry = vi.spyOn(Decoder.prototype, "entry").mockClear();
    key.edit("patch", { status: "next" }, { contentType: MERGE_PATCH_TYPE });
    return entry.mock.calls.length;
  });
  expect([few, many]).toEqual([1, 1]);
});

it("copying the parts that a write leaves alone gives the same bytes as encoding them", () => {
  const rules: MergeRules = { "/n": "sum", "/cards/*/votes": "sum", "/cards/*/note": "text", "/tags": "set" };
  const records = (seed: number): unknown[] => {
    const rng = new Rng(seed);
    // From 16 KiB on, the stamps of successive records have the same base.
    const all = sites(
      { n: 0, tags: [], cards: cardsOf(20), pad: "p".repeat([17_000, 2_000, 0][seed % 3] as number) },
      rules,
    );
    return Array.from({ length: 80 }, (_, step) => {
      const site = rng.chance(0.9) ? all[0].learn(...all) : rng.pick(all);
      if (rng.chance(0.1)) site.lifetime = { boot: 1, birth: step + 2 };
      site.update(({ cards, tags }) => {
        const at = rng.below(cards.length);
        const card = rng.pick<Record<string, unknown>>(cards);
        rng.pick([
          () => (card.column = rng.pick(["done", "später", `column ${step}`])),
          () => (card.title = `Number ${step}`),
          () => (card.votes = step),
          () => (card.note = `a\nline ${step}\nb`),
          () => (card.log = [...((card.log as unknown[]) ?? []), step]),
          () => delete card.title,
          () => cards.push({ id: `new-${step}` }),
          () => rng.chance(0.3) && cards.splice(at, 1),
          () => rng.chance(0.1) && cards.reverse(),
          () => tags.push(`t${step}`),
        ])();
      });
      if (step === 79) meet(...all).save({ n: 1 });
      return site.state.siblings.map(({ changes }) => changes && checksumOf(changes, changes.length, 0));
    });
  };
  for (let seed = 0; seed < count(2, 300); seed++)
    expect(records(seed), `seed ${seed}`).toEqual(withoutSkimming(() => records(seed)));
});

it("the skimmer refuses the same faulty records as the decoder", () => {
  const rng = new Rng(1);
  const [version] = editedBoard(20).state.siblings as [Sibling];
  const record = version.changes as Uint8Array;
  const end = record.length - 4;
  for (let n = 0; n < count(150, 50_000); n++) {
    const changes = record.with(1 + rng.below(end - 1), rng.below(rng.pick([6, 256])));
    new DataView(changes.buffer).setUint32(end, checksumOf(changes, end, version.value.length));
    const [lazy, whole] = [Skimmer, undefined].map((skimmer) =>
      decodeRecord({ ...version, changes }, hashing.text, skimmer),
    );
    expect(lazy && copyOf(lazy), changes.join()).toEqual(whole);
  }
});

const ELEMENTS: Json[] = [0, 0, 0, 1, 12, "", "a,", 'é"]', null, [], [1, [2]], { a: 1 }, { name: "b", c: [","] }];

function spliced(list: readonly Json[], rng: Rng): Json[] {
  const added = Array.from({ length: rng.pick([0, 0, 1, 1, 3, 40]) }, () => rng.pick(ELEMENTS));
  return list.toSpliced(rng.pick([0, rng.below(list.length + 1), list.length]), rng.pick([0, 0, 1, 2, 40]), ...added);
}

it("a splice gives the provenance that comparing all elements gives", () => {
  let splices = 0;
  for (let seed = 0; seed < count(40, 5_000); seed++) {
    const rng = new Rng(seed);
    let list = spliced([], rng);
    let sequence: Sequence = firstSequence(contentsOf(list), NO_MARKS, true);
    for (let n = 1; n <= 10; n++) {
      const next = spliced(list, rng);
      const { items, ...rest } = afterEdit(sequence, contentsOf(next), "list");
      const quick = afterSplice(provenanceOf(sequence), list, next);
      if (quick !== undefined && ++splices)
        expect(quick).toEqual(provenanceOf({ ...rest, items: items.map(undisputed) }));
      const dot = [{ actor: { instance: 1, boot: 1, birth: 1, chain: 0 }, n }];
      const stored = items.map((item) =>
        item.born === OWN ? { ...item, born: dot, disputed: n % 4 ? NO_MARKS : dot } : item,
      );
      list = next;
      sequence = { ...rest, items: stored };
    }
  }
  expect(splices).toBeGreaterThan(100);
});

it("lists that share their equal ends give the same record as lists that are parsed as wholes", () => {
  const rng = new Rng(2);
  for (let n = 0; n < count(150, 50_000); n++) {
    const a = spliced(spliced([], rng), rng);
    const b = spliced([], rng);
    const old = { a, inner: { b, n: 1 } };
    const next = { a: spliced(a, rng), inner: { b: spliced(b, rng), n: rng.below(2) } };
    const [was, is] = [old, next].map((value) => bytesOf(JSON.stringify(value, null, n % 2))) as [
      Uint8Array,
      Uint8Array,
    ];
    const [read] = new Key().put(old).versions as [Sibling];
    const options = { ...hashing, changes: "values", parsed: n % 3 ? { bytes: is, value: next } : undefined } as const;
    const [narrow, whole] = ["application/json", "text/json"].map((contentType) =>
      recordChanges([{ ...read, contentType, value: was }], { contentType, value: is }, {}, options),
    );
    expect(narrow, JSON.stringify([old, next])).toEqual(whole);
  }
});
