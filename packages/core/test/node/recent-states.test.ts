/** The replaced states that an owner keeps in memory (I627). */
import { expect, it } from "vitest";
import { Writer } from "../../src/base/bytes.js";
import { Rng } from "../../src/base/rng.js";
import { applyDeltas, writeDelta } from "../../src/node/replica/byte-deltas.js";
import { RecentStates } from "../../src/node/replica/recent-states.js";
import { encodeState } from "../../src/versions/state-codec.js";
import { count } from "../counts.js";
import { bytesOf, Key, textOf } from "../merging/support.js";
import { testPrimitives } from "../primitives.js";

const { text } = testPrimitives;

/** Writes values to one key, and returns those that can be restored, the newest first. */
function keyIn(recent: RecentStates, hash: bigint) {
  const key = new Key();
  let body: Uint8Array | undefined;
  return {
    put(value: unknown, plain = false): void {
      key.put(value, key.read(), { plain });
      const writer = new Writer(text);
      encodeState(writer, key.state);
      if (body !== undefined) recent.replaced(hash, body, writer.view());
      body = writer.view();
    },
    kept: (stored = body) =>
      Array.from(
        recent.of(hash, () => stored),
        ({ restore }) => restore()?.siblings[0]?.value,
      ),
  };
}

it("only keys with records use the memory", () => {
  const recent = new RecentStates(testPrimitives);
  const key = keyIn(recent, 1n);
  for (const n of [1, 2]) key.put({ n }, true);
  expect([key.kept(), recent.memoryBytes]).toEqual([[], 0]);
});

it.each([
  [1_000, 12],
  [60_000, 60],
])(
  "states of %i bytes come back whole, at least %i of them, and stay so while the memory is used again",
  (size, least) => {
    const recent = new RecentStates(testPrimitives, 40_000);
    // These share a slot.
    const keys = [keyIn(recent, 7n), keyIn(recent, 7n + 2n ** 20n)] as const;
    const valueOf = (n: number) => ({ n, pad: "x".repeat(size) });
    const writeAll = (): void => {
      for (let n = 0; n < 400; n++) keys[n % 2]?.put(valueOf(n));
    };
    writeAll();
    const kept = keys[0].kept();
    writeAll();
    expect(kept.length).toBeGreaterThan(least);
    expect(kept.every((value, age) => textOf(value) === JSON.stringify(valueOf(396 - 2 * age)))).toBe(true);
    expect(recent.memoryBytes).toBe(40_000);
  },
);

it("a state is not made of another base than its own", () => {
  const key = keyIn(new RecentStates(testPrimitives), 1n);
  for (const n of [1, 2, 3]) key.put({ n, pad: "x".repeat(9_000) });
  expect(key.kept(new Uint8Array(5_000))).toEqual([undefined, undefined]);
});

it("deltas give back the bytes through any series of edits", () => {
  const rng = new Rng(1);
  const some = (): string => Array.from({ length: rng.below(40) }, () => rng.pick(["aaaaaaaa", rng.u32()])).join();
  for (let run = 0; run < count(100, 10_000); run++) {
    const first = some();
    const writer = new Writer(text);
    const ends = [0];
    let last = first;
    for (let left = 1 + rng.below(9); left > 0; left--) {
      const next = last.slice(0, rng.below(last.length + 1)) + some() + last.slice(rng.below(last.length + 1));
      writeDelta(writer, bytesOf(next), bytesOf(last), Infinity);
      ends.push(writer.length);
      last = next;
    }
    const deltas = ends.slice(1).map((end, at) => writer.view().subarray(ends[at], end));
    expect(textOf(applyDeltas(bytesOf(first), deltas, writer.view()))).toBe(last);
  }
});

it.each([0, 40, 200, 2_000])("a delta stays small when %i new bytes come before and amid a long list", (length) => {
  const items = Array.from({ length: 2_000 }, (_, id) => JSON.stringify({ id, title: "the same title" }));
  const added = "+".repeat(length);
  const next = `${added}${items.slice(0, 900).join()}${added},${items.slice(901).join()}`;
  const writer = new Writer(text);
  writeDelta(writer, bytesOf(next), bytesOf(items.join()), Infinity);
  expect(writer.length).toBeLessThan(2 * length + 400);
  expect(textOf(applyDeltas(bytesOf(items.join()), [writer.view()], writer.view()))).toBe(next);
});
