/** The part of the contract that concerns the order. */
import { Rng } from "@kvorum/core";
import { expect, it } from "vitest";
import { bytes, range, settled, type Held } from "./asking.js";

export function order(held: Held): void {
  it.each([
    ["short", ""],
    ["longer than a block", "a".repeat(5_000)],
    ["about as long as a key of LMDB", "a".repeat(1_898)],
  ])(
    "its order equals a sorted set, in both directions, before a flush and after a start: entries are %s",
    async (_, head) => {
      const rng = new Rng(head.length);
      const entry = () =>
        `e${rng.chance(0.7) ? head : ""}${Array.from({ length: rng.below(5) }, () => rng.pick(["\0", "a", "b", "\xff"])).join("")}`;
      const model = new Set<string>();
      for (let step = 1; step <= 45; step++) {
        const some = () => Array.from({ length: rng.below(12) }, entry);
        const removed = some();
        const added = some();
        for (const each of removed) model.delete(each);
        for (const each of added) model.add(each);
        const durable = settled(held.storage, { entries: { removed: removed.map(bytes), added: added.map(bytes) } });
        if (rng.chance(0.3)) await durable;
        if (step % 20 === 0) await held.reopen();
        const [from, to] = rng.chance(0.2) ? ["", "f"] : [entry(), entry()];
        const limit = rng.pick([1, 3, 1_000]);
        const expected = [...model].filter((each) => each >= from && each < to).sort();
        expect(await range(held.storage, from, to, limit)).toEqual(expected.slice(0, limit));
        expect(await range(held.storage, from, to, limit, true)).toEqual(expected.reverse().slice(0, limit));
      }
    },
  );
}
