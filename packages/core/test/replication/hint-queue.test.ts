/** Hints leave the queue only when their state was handed over (I34; known disasters 18, 19). */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { decodeHint, encodeHint, hintName, parseHintName, type Hint } from "../../src/replication/hint.js";
import { HintQueue, type QueuedHint } from "../../src/replication/hint-queue.js";
import { count } from "../counts.js";
import { testPrimitives } from "../primitives.js";

const runs = { numRuns: count(300, 10_000) };

const hintOf = (key: number, instance: number, bytes = 10, sinceMs = 1): Hint => ({
  target: { name: `n${instance}`, instance },
  partition: key % 64,
  id: Uint8Array.of(key),
  digest: 1n,
  bytes,
  sinceMs,
});

/** Only two hashes, so that keys collide. */
const hashOf = (key: number): bigint => BigInt(key % 2);

type Step =
  | { readonly do: "take"; readonly key: number; readonly instance: number; readonly bytes: number }
  | { readonly do: "drop" | "put back"; readonly which: number }
  | { readonly do: "restart" };

const steps: fc.Arbitrary<Step[]> = fc.array(
  fc.oneof(
    fc.record({
      do: fc.constant("take" as const),
      key: fc.nat(5),
      instance: fc.integer({ min: 1, max: 3 }),
      bytes: fc.integer({ min: 1, max: 40 }),
    }),
    fc.record({ do: fc.constantFrom("drop" as const, "put back" as const), which: fc.nat(50) }),
    fc.record({ do: fc.constant("restart" as const) }),
  ),
  { maxLength: 40 },
);

/** Hints are added or handed over; the disk has room for that batch or not. Batches complete in order, some time later. */
const batches = fc.array(
  fc.record({
    do: fc.constantFrom("take" as const, "take" as const, "end" as const, "wait" as const),
    key: fc.nat(2),
    fits: fc.boolean(),
  }),
  { maxLength: 30 },
);

describe("the queue of hints", () => {
  it("makes the tombstones of a partition wait until the removal of its hint is durable", () => {
    const queue = new HintQueue({ hintsMax: 100, bytesMax: 10_000 }, { current: 5 });
    const hint = queue.take(1n, hintOf(1, 1)) as QueuedHint;
    queue.stored(hint);
    expect([queue.hasHintUpTo(1, 5), queue.hasHintUpTo(1, 4), queue.hasHintUpTo(2, 5)]).toEqual([true, false, false]);
    queue.drop(hint);
    expect(queue.hasHintUpTo(1, 5)).toBe(true);
    queue.dropStored(hint);
    expect(queue.hasHintUpTo(1, 5)).toBe(false);
  });

  it("never loses a hint that is on the disk, whichever batches fail", async () => {
    await fc.assert(
      fc.property(batches, (plan) => {
        const queue = new HintQueue({ hintsMax: 100, bytesMax: 10_000 });
        const disk = new Set<string>();
        const pending: (() => void)[] = [];
        const current = new Map<number, QueuedHint>();
        const stands = (hint: QueuedHint | undefined): hint is QueuedHint =>
          hint !== undefined && queue.isCurrent(hint);
        for (const { do: step, key, fits } of plan) {
          if (step === "wait") pending.shift()?.();
          else if (step === "take") {
            const hint = queue.take(BigInt(key), hintOf(key, 1)) as QueuedHint;
            current.set(key, hint);
            pending.push(() => {
              if (fits) queue.stored(hint);
              else queue.storeFailed(hint);
              if (fits) disk.add(hint.name);
            });
          } else {
            const hint = current.get(key);
            if (!stands(hint)) continue;
            queue.drop(hint);
            pending.push(() => {
              if (fits) disk.delete(hint.name);
              else queue.dropFailed(hint);
              if (fits) queue.dropStored(hint);
            });
          }
        }
        for (const end of pending) end();
        const kept = new Set([...queue.for(1)].map(({ name }) => name));
        expect([...disk].filter((name) => !kept.has(name))).toEqual([]);
        expect(queue.count).toBe(kept.size);
        const hasFailedToEnd = plan.some(({ do: step, fits }) => step === "end" && !fits);
        if (!hasFailedToEnd) expect(kept).toEqual(disk);
      }),
      runs,
    );
  });

  it("equals a plain map within its limits, however hints are added, replaced, dropped and restored", async () => {
    await fc.assert(
      fc.property(steps, (plan) => {
        const limits = { hintsMax: 8, bytesMax: 200 };
        let queue = new HintQueue(limits);
        const model = new Map<string, QueuedHint>();
        const made: QueuedHint[] = [];
        const bytesOf = (): number => [...model.values()].reduce((sum, { bytes }) => sum + bytes, 0);
        plan.forEach((step, now) => {
          if (step.do === "take") {
            const { key, instance, bytes } = step;
            const name = `${key}/${instance}`;
            const known = model.get(name);
            const taken = queue.take(hashOf(key), hintOf(key, instance, bytes, now));
            const fits = model.size < limits.hintsMax && bytesOf() + bytes <= limits.bytesMax;
            // The limits refuse new hints only; existing ones may be replaced.
            expect(taken !== undefined).toBe(known !== undefined || fits);
            if (taken === undefined) return;
            expect(taken.sinceMs).toBe(known?.sinceMs ?? now);
            model.set(name, taken);
            made.push(taken);
          } else if (step.do === "restart") {
            queue = new HintQueue(limits);
            queue.restore([...model.values()]);
          } else {
            const hint = made[step.which % Math.max(1, made.length)];
            if (hint === undefined) return;
            const name = `${hint.id[0]}/${hint.target.instance}`;
            if (step.do === "drop") {
              expect(queue.isCurrent(hint)).toBe(model.get(name) === hint);
              queue.drop(hint);
              if (model.get(name) === hint) model.delete(name);
            } else {
              const isFree = ![...model.values()].some((other) => other.name === hint.name);
              queue.dropFailed(hint);
              if (isFree) model.set(name, hint);
            }
          }
          expect([queue.count, queue.bytes]).toEqual([model.size, bytesOf()]);
          const kept = queue.targets.flatMap(({ instance }) => [...queue.for(instance)]);
          expect(new Set(kept)).toEqual(new Set(model.values()));
          for (const hint of kept) {
            expect(queue.hasHintFor({ ...hint, hash: hashOf(hint.id[0] as number) })).toBe(true);
          }
        });
      }),
      runs,
    );
  });

  it("lists the oldest hints first, also after a restart, and reports the age of the oldest", () => {
    const queue = new HintQueue({ hintsMax: 10, bytesMax: 1_000 });
    const found = [5, 3, 4].map((sinceMs) => ({ ...hintOf(sinceMs, 1, 10, sinceMs), name: `hint/${sinceMs}/0` }));
    queue.restore(found);
    expect([...queue.for(1)].map(({ sinceMs }) => sinceMs)).toEqual([3, 4, 5]);
    expect(queue.oldestSinceMs).toBe(3);
    expect(new HintQueue({ hintsMax: 1, bytesMax: 1 }).oldestSinceMs).toBe(undefined);
  });
});

describe("a hint on disk", () => {
  const hint = { ...hintOf(7, 0xabcdef, 99, 1_700_000_000_000), digest: 0xffff_ffff_ffff_fff0n };
  const name = hintName(7, 0x0123_4567_89ab_cdefn, 0xabcdef, 2);

  it("is decoded as it was encoded, but not under another name or when damaged", () => {
    const value = encodeHint(testPrimitives, name, hint);
    expect(decodeHint(testPrimitives, name, value)).toEqual(hint);
    expect(decodeHint(testPrimitives, `${name}1`, value)).toBe(undefined);
    for (let at = 0; at < value.length; at++) {
      const damaged = value.slice();
      damaged[at] = (damaged[at] as number) ^ 0x10;
      expect(decodeHint(testPrimitives, name, damaged)).toBe(undefined);
    }
  });

  it("has the key's partition and hash and the owner's instance in its name", () => {
    expect(name).toBe("hint/0007/0123456789abcdef/000000abcdef/2");
    expect(parseHintName(name)).toEqual({ partition: 7, hash: 0x0123_4567_89ab_cdefn, instance: 0xabcdef });
    expect(parseHintName("hint/7")).toBe(undefined);
  });
});
