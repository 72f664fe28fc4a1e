/** The write throttle: no group waits while there is space, and waiting groups continue in proportion to what a merge copies. */
import { expect, it } from "vitest";
import { WriteThrottle } from "../src/write-throttle.js";

const SLICE = 1_000;

it("does not delay groups while nothing is copied or there is plenty of space", () => {
  for (const perCopied of [Number.POSITIVE_INFINITY, 10]) {
    let gone = 0;
    const throttle = new WriteThrottle(() => perCopied);
    for (let i = 0; i < 3; i++) throttle.pass(SLICE * 10, () => gone++);
    expect(gone).toBe(3);
  }
});

it("allows writes in proportion to what was copied; after a large group, the next ones wait longer", () => {
  let gone = 0;
  const throttle = new WriteThrottle(() => 0.5);
  const slicesUntilGone = (bytes: number): number => {
    const before = gone;
    throttle.pass(bytes, () => gone++);
    let slices = 0;
    for (; gone === before; slices++) throttle.copied(SLICE);
    return slices;
  };
  expect(slicesUntilGone(SLICE * 2.25)).toBe(1);
  expect(slicesUntilGone(1)).toBe(4);
  expect([0, 1, 2, 3].map(() => slicesUntilGone(SLICE / 4))).toEqual([0, 1, 0, 1]);
});

it("saves no credit, and while nothing is copied lets a group go only when there is space or the merge has ended", () => {
  let gone = 0;
  let perCopied = 1;
  const throttle = new WriteThrottle(() => perCopied);
  const pass = (): void => throttle.pass(SLICE, () => gone++);
  for (let i = 0; i < 5; i++) throttle.copied(SLICE);
  pass();
  pass();
  expect(gone).toBe(1);
  perCopied = 0;
  throttle.look();
  expect(gone).toBe(1);
  perCopied = Number.POSITIVE_INFINITY;
  throttle.look();
  expect(gone).toBe(2);
  perCopied = 0;
  pass();
  expect(gone).toBe(2);
  throttle.release();
  expect(gone).toBe(3);
});
