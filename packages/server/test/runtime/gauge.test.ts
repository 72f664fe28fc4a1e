/** What the gauge of real memory frees and admits at each distance from the limit (I1570). */
import { expect, it } from "vitest";
import { Gauge } from "../../src/runtime/memory/gauge.js";

const MIB = 1024 * 1024;

function gaugeAt(limitMiB: number) {
  const node = { nowMs: 0, residentMiB: 100, reusableMiB: 0, workersMiB: 80, readings: 0, done: [] as string[] };
  const does = (step: string) => () => void node.done.push(step);
  const gauge = new Gauge({
    limitBytes: limitMiB * MIB,
    clock: { monotonicMs: () => node.nowMs, after: () => () => {} },
    log: () => {},
    ownMemory: () => {
      node.readings++;
      return { residentBytes: node.residentMiB * MIB, bufferBytes: 0, reusableBytes: node.reusableMiB * MIB };
    },
    workers: { residentBytes: () => node.workersMiB * MIB, endIdle: does("idle workers"), endAll: does("workers") },
    emptyCaches: does("caches"),
    collectGarbage: (isThorough) => does(isThorough ? "garbage and pages" : "garbage")(),
  });
  /** Measures after so much time, with so much in use by the node and its workers. */
  const later = (ms: number, totalMiB: number): void => {
    Object.assign(node, { nowMs: node.nowMs + ms, residentMiB: totalMiB - node.workersMiB, done: [] });
    gauge.watch();
  };
  return { gauge, node, later };
}

it.each([
  [300, []],
  [370, ["garbage"]],
  [420, ["idle workers", "caches", "garbage and pages"]],
  [500, ["idle workers", "caches", "garbage and pages", "workers"]],
])("with %i of 512 MiB in use, it frees %j", (totalMiB, steps) => {
  const { node, later } = gaugeAt(512);
  later(500, totalMiB);
  expect(node.done).toEqual(steps);
});

it("does not collect again and again while the memory stays the same", () => {
  const { node, later } = gaugeAt(512);
  later(500, 420);
  later(500, 420);
  expect(node.done).toEqual([]);
});

it("admits small requests without measuring, however full the memory is", () => {
  const { gauge, node, later } = gaugeAt(512);
  later(500, 600);
  const { readings } = node;
  expect(gauge.admits(64 * 1024)).toBe(true);
  expect(node.readings).toBe(readings);
  expect(gauge.admits(64 * 1024 + 1)).toBe(false);
});

it("near the limit, counts the requests that it has just admitted", () => {
  const { gauge, later } = gaugeAt(512);
  later(500, 420);
  expect(Array.from({ length: 20 }, () => gauge.admits(MIB)).filter(Boolean)).toHaveLength(5);
  later(500, 420);
  expect(gauge.admits(MIB)).toBe(true);
});

it("near the limit, admits requests that follow each other until they really use up the memory", () => {
  const { gauge, node, later } = gaugeAt(512);
  later(500, 420);
  const admitsAlone = (): boolean => {
    gauge.releaseReserved();
    return gauge.admits(MIB / 2);
  };
  expect(Array.from({ length: 100 }, admitsAlone)).not.toContain(false);
  node.residentMiB += 30;
  expect(admitsAlone()).toBe(false);
});

it("memory that the allocator has kept is no shortage, and has room for buffers", () => {
  const { gauge, node, later } = gaugeAt(512);
  node.reusableMiB = 100;
  later(500, 400);
  expect(gauge.admits(16 * MIB)).toBe(true);
  expect(gauge.report().isShort).toBe(false);
});

it.each([
  [455, 140, 8],
  [455, 20, 0],
  [490, 200, 0],
])("with %i MiB in use, of which the allocator has kept %i, it admits %i requests at once", (totalMiB, kept, count) => {
  const { gauge, node, later } = gaugeAt(512);
  node.reusableMiB = kept;
  later(500, totalMiB);
  expect(Array.from({ length: 20 }, () => gauge.admits(MIB)).filter(Boolean)).toHaveLength(count);
});

it("a node whose kept memory reaches into the room for its worker still admits a request", () => {
  const { gauge, node, later } = gaugeAt(512);
  Object.assign(node, { workersMiB: 0, reusableMiB: 230 });
  later(500, 430);
  expect(gauge.admits(MIB)).toBe(true);
  later(500, 460);
  expect(gauge.admits(MIB)).toBe(false);
});

it("shows a shortage for a minute after the last refusal", () => {
  const { gauge, later } = gaugeAt(512);
  later(500, 470);
  gauge.admits(MIB);
  later(59_000, 200);
  expect(gauge.report()).toEqual({ totalBytes: 200 * MIB, isShort: true, refusals: 1 });
  later(1_000, 200);
  expect(gauge.report().isShort).toBe(false);
});

it.each([
  [128, 200],
  [16_384, 15_000],
])("with a limit of %i MiB, it admits large requests at %i MiB", (limitMiB, totalMiB) => {
  const { gauge, later } = gaugeAt(limitMiB);
  later(500, totalMiB);
  expect(gauge.admits(MIB)).toBe(true);
});
