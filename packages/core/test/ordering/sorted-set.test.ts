/** The packed set against a sorted array, and its memory. */
import { expect, test } from "vitest";
import { compareBytes } from "../../src/base/bytes.js";
import { Rng } from "../../src/base/rng.js";
import { SortedSet } from "../../src/ordering/sorted-set.js";
import { contains } from "../../src/ordering/span.js";
import { count } from "../counts.js";

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");

test("the set equals a sorted array, with entries of any length that begin alike or not", () => {
  for (let seed = 0; seed < count(2, 300); seed++) {
    const rng = new Rng(seed);
    const heads = [0, 3, 40, rng.pick([60, 5_000])].map((length) => new Uint8Array(length).fill(rng.below(3)));
    const draw = (): Uint8Array => {
      const tail = Uint8Array.from({ length: rng.chance(0.01) ? 4_500 : rng.below(30) }, () => rng.pick([0, 1, 255]));
      return Uint8Array.from(Buffer.concat([rng.pick(heads), tail]));
    };
    const set = new SortedSet();
    const model = new Map<string, Uint8Array>();
    for (const deletes of [0.1, 0.5, 0.9]) {
      for (let step = 0; step < 1_000; step++) {
        const isDelete = rng.chance(deletes);
        const entry = isDelete && model.size > 0 && rng.chance(0.9) ? rng.pick([...model.values()]) : draw();
        set[isDelete ? "delete" : "add"](entry);
        if (isDelete) model.delete(hex(entry));
        else model.set(hex(entry), entry);
      }
      expect(set.size).toBe(model.size);
      const sorted = [...model.values()].sort(compareBytes);
      for (let query = 0; query < 12; query++) {
        const span = { from: query < 2 ? new Uint8Array() : draw(), to: draw(), reverse: query % 2 === 1 };
        const inside = sorted.filter((entry) => contains(span, entry));
        const most = rng.pick([1, 50, 5_000]);
        expect(set.take(span, most).map(hex)).toEqual(
          (span.reverse ? inside.reverse() : inside).slice(0, most).map(hex),
        );
      }
    }
    for (const entry of model.values()) set.delete(entry);
    expect(set.memoryBytes).toBe(0);
  }
});

test.each(["ascending", "descending", "random"])(
  "an item with a sort key of 20 bytes takes at most 60, however long its key is: %s",
  (order) => {
    const rng = new Rng(1);
    const set = new SortedSet();
    const sorts = Array.from({ length: 10_000 }, () => Buffer.from(Array.from({ length: 20 }, () => rng.below(128))));
    if (order !== "random") sorts.sort((a, b) => (order === "ascending" ? a.compare(b) : b.compare(a)));
    const entries = sorts.map((sort) => Buffer.concat([Buffer.alloc(200, 7), sort]));
    for (const entry of entries) set.add(entry);
    expect(set.memoryBytes / set.size).toBeLessThan(60);
    for (const entry of entries) if (rng.chance(0.6)) set.delete(entry);
    expect(set.memoryBytes / set.size).toBeLessThan(60);
  },
);
