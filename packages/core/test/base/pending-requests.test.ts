/** Pending requests behave like a map, in any order of replies. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { PendingRequests } from "@kvorum/core";

const ID_END = 0xffff_ffff;

describe("pending requests", () => {
  test("behave like a map from ids to waiters", async () => {
    const step = fc.oneof(
      { weight: 3, arbitrary: fc.constant({ kind: "enter" } as const) },
      { weight: 2, arbitrary: fc.record({ kind: fc.constant("leave" as const), nth: fc.nat() }) },
      // Ids without a waiter: answered already, or never used.
      { weight: 1, arbitrary: fc.record({ kind: fc.constant("late" as const), back: fc.nat(500) }) },
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 400 }), fc.constantFrom(0, 70, ID_END - 40), (steps, start) => {
        const room = new PendingRequests<string>(start);
        const model = new Map<number, string>();
        let lastId = start;
        for (const [i, each] of steps.entries()) {
          if (each.kind === "enter") {
            lastId = room.nextId();
            expect(model.has(lastId)).toBe(false);
            room.add(lastId, `waiter ${i}`);
            model.set(lastId, `waiter ${i}`);
          } else {
            const ids = [...model.keys()];
            const id = each.kind === "leave" ? ids[each.nth % ids.length] : Math.max(0, lastId - each.back);
            if (id === undefined) continue;
            expect(room.has(id)).toBe(model.has(id));
            expect(room.take(id)).toBe(model.get(id));
            model.delete(id);
          }
          expect(room.size).toBe(model.size);
        }
        expect(room.matching(() => true)).toEqual([...model].sort(([a], [b]) => a - b));
      }),
    );
  });

  test("restart their ids at 1, and skip ids that are still in use", () => {
    const room = new PendingRequests<string>(0);
    room.add(room.nextId(), "slow");
    const ids: number[] = [];
    for (let i = 0; i < 200; i++) {
      const id = room.nextId();
      ids.push(id);
      room.add(id, "quick");
      room.take(id);
    }
    expect(new Set(ids).size).toBe(200);
    expect(room.take(1)).toBe("slow");
    const end = new PendingRequests<string>(ID_END - 1);
    expect([end.nextId(), end.nextId()]).toEqual([ID_END, 1]);
  });

  test("do not take a late reply for the reply to a later request in the same slot", () => {
    const room = new PendingRequests<string>();
    const first = room.nextId();
    room.add(first, "gave up");
    room.take(first);
    for (let i = 0; i < 64; i++) room.add(room.nextId(), `later ${i}`);
    expect(room.take(first)).toBeUndefined();
    expect(room.size).toBe(64);
  });
});
