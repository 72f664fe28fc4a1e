/**
 * The number and size of siblings are limited, so that the state of a key always fits into a message between members.
 */
import { describe, expect, it } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { siblingProblem, type SiblingsAfter } from "../../../src/node/writes/sibling-bounds.js";
import type { Sibling } from "../../../src/versions/sibling.js";
import { TestCluster } from "../cluster.js";

const MIB = 1024 * 1024;
const OWNERS = 3;

describe("the limits fit together", () => {
  /** The largest state that one coordinator accepts if all writers write blindly, without the values. */
  const { valueBytesCeiling, siblingsMax, vectorBytesMax, contentTypeBytesMax } = limits;
  const besideValues = siblingsMax * (vectorBytesMax + contentTypeBytesMax + 1_024);

  it("the largest state that a coordinator accepts is below the limit for states", () => {
    expect(limits.siblingsBytesMax).toBeLessThanOrEqual(valueBytesCeiling);
    expect(valueBytesCeiling + valueBytesCeiling + besideValues).toBeLessThanOrEqual(limits.stateBytesMax);
  });

  it("three such states, written on separated owners, still fit into one message after they were merged", () => {
    expect(OWNERS * limits.stateBytesMax + MIB).toBeLessThanOrEqual(limits.frameBytesMax);
  });

  it("the largest request of a client fits into a frame, and a batch of them into a member's queue", () => {
    const besideValue = limits.bucketBytesMax + limits.keyBytesMax + limits.contextCharsMax + contentTypeBytesMax;
    expect(limits.valueBytesMax + besideValue + 1_024).toBeLessThanOrEqual(limits.clientFrameBytesMax);
    expect(limits.clientBatchBytesMax + limits.clientBatchInFlightMax * besideValue).toBeLessThan(
      limits.peerQueueBytesMax,
    );
  });
});

describe("the limits for a key's siblings", () => {
  const bounds = { siblingsMax: 256, siblingsBytesMax: 8 * MIB, valueBytesMax: MIB };
  const of = (...sizes: number[]): Sibling[] =>
    sizes.map((size) => ({ value: { length: size } }) as unknown as Sibling);
  const problem = (state: Partial<SiblingsAfter>, more: Partial<typeof bounds> = {}): string | undefined =>
    siblingProblem(
      { ...bounds, ...more },
      { before: [], after: [], stateBytes: 0, stateBytesBefore: () => 0, ...state },
    );
  const many = (count: number): number[] => Array.from({ length: count }, () => MIB);

  it("allow 8 MiB in addition to the largest sibling, and not one byte more", () => {
    expect(problem({ before: of(...many(8)), after: of(...many(9)) })).toBeUndefined();
    expect(problem({ before: of(...many(9)), after: of(...many(9), 1) })).toMatch(/9 siblings.*8388609 bytes/);
  });

  it("always allow a second value, however large", () => {
    const large = { valueBytesMax: 16 * MIB };
    expect(problem({ before: of(16 * MIB), after: of(16 * MIB, 16 * MIB) }, large)).toBeUndefined();
    expect(problem({ before: of(16 * MIB, 16 * MIB), after: of(16 * MIB, 16 * MIB, 1) }, large)).toContain("siblings");
  });

  it("allow a write that replaces a sibling, until the state no longer fits into a message", () => {
    const grown = { before: of(...many(30), 1), after: of(...many(31)), stateBytesBefore: () => 30 * MIB };
    expect(problem({ ...grown, stateBytes: 31 * MIB })).toBeUndefined();
    expect(problem({ ...grown, stateBytes: limits.stateBytesMax + 1 })).toContain("would take");
    // A write that makes the state smaller is always allowed, because otherwise the key could not be repaired.
    const smaller = { stateBytes: limits.stateBytesMax + 1, stateBytesBefore: () => limits.stateBytesMax + 2 };
    expect(problem({ before: of(...many(31)), after: of(...many(30)), ...smaller })).toBeUndefined();
  });
});

describe("a key with many blind writes", () => {
  it('refuses more with "too-many-siblings" on every node, can still be read, and accepts a write that resolves it', () => {
    const cluster = TestCluster.of(OWNERS, 1, { siblingsBytesMax: 50_000, valueBytesMax: 10_000 });
    const value = "x".repeat(10_000);
    const codes = Array.from({ length: 40 }, (_, i) => {
      const outcome = cluster.put(`n${(i % OWNERS) + 1}`, "k", value);
      return outcome.ok ? "ok" : outcome.failure.code;
    });
    expect(codes).toEqual([...Array<string>(6).fill("ok"), ...Array<string>(34).fill("too-many-siblings")]);
    expect(cluster.values("n2", "k")).toHaveLength(6);
    const context = cluster.contextOf("n1", "k");
    expect(cluster.put("n3", "k", "one", { context }).ok).toBe(true);
    expect(cluster.values("n1", "k")).toEqual(["one"]);
  });
});
