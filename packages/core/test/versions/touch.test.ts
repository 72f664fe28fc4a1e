/** In any order of touches, deletes, updates and merges, replicas converge, and a touch undoes nothing (I281). */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { contextOf } from "../../src/versions/context.js";
import { valued, type KeyState } from "../../src/versions/key-state.js";
import { count } from "../counts.js";
import { canon, Replica, touching } from "./support.js";

const step = fc.record({
  kind: fc.constantFrom("touch", "touch", "delete", "update", "merge", "merge"),
  at: fc.nat(2),
  /** The replica to merge from, or how many states ago the writer has read. */
  other: fc.nat(5),
  skew: fc.integer({ min: -5, max: 5 }),
});

const valuesOf = (state: KeyState): string[] => valued(state).map(({ value }) => String.fromCharCode(...value));

it.each(["siblings", "lww"] as const)("no value that a delete had read comes back by a touch (%s)", async (mode) => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
      const ticks = { now: 1000 };
      const replicas = [1, 2, 3].map((instance) => new Replica(instance, mode, ticks));
      const states = [(replicas[0] as Replica).put({ value: "first" }).state];
      const deleted = new Set<string>();
      const replaced = new Set<string>();
      const updates = new Set(["first"]);
      for (const [i, { kind, at, other, skew }] of steps.entries()) {
        const replica = replicas[at] as Replica;
        const read = states.at(-1 - other) ?? (states[0] as KeyState);
        const values = valuesOf(read);
        const context = contextOf(read);
        if (kind === "merge") replica.receive((replicas[other % 3] as Replica).state);
        else if (kind === "touch") {
          // A write that replaces a tombstone also ends its effect on touches that arrive later.
          if (new Set(values).size !== 1 || values.length < read.siblings.length) continue;
          replica.put({ context, skew, value: values[0] as string, touch: touching(read) });
        } else if (values.length === read.siblings.length) {
          replica.put({ context, skew, value: `v${i}`, deleted: kind === "delete" });
          for (const value of values) (kind === "delete" ? deleted : replaced).add(value);
          if (kind === "update") updates.add(`v${i}`);
        }
        states.push(replica.state);
      }
      for (let round = 0; round < 2; round++)
        for (const to of replicas) for (const from of replicas) to.receive(from.state);
      expect(new Set(replicas.map(({ state }) => canon(state))).size).toBe(1);
      const standing = valuesOf((replicas[0] as Replica).state);
      expect(standing.filter((value) => deleted.has(value))).toEqual([]);
      if (mode === "lww") expect(standing.filter((value) => replaced.has(value))).toEqual([]);
      else
        for (const value of updates) if (!deleted.has(value) && !replaced.has(value)) expect(standing).toContain(value);
    }),
    { numRuns: count(300, 50_000) },
  );
});
