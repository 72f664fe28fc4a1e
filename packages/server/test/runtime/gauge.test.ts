/** What the gauge of real memory frees and admits at each distance from the limit (I1570), and when it refuses new keys (I2520). */
import { Faults } from "@kvorum/core";
import { describe, expect, it } from "vitest";
import { Gauge } from "../../src/runtime/memory/gauge.js";
import { KeyAdmission } from "../../src/runtime/memory/key-admission.js";

const MIB = 1024 * 1024;

function gaugeAt(limitMiB: number) {
  const node = { nowMs: 0, residentMiB: 100, reusableMiB: 0, workersMiB: 80, readings: 0, done: [] as string[] };
  const does = (step: string) => () => void node.done.push(step);
  /** `garbageMiB` is the part of the resident memory that a forced collection frees. */
  const system = { limitMiB: () => limitMiB, garbageMiB: 0, collectionMs: 0, log: [] as string[] };
  const log = (_level: string, event: string): void => void system.log.push(event);
  const clock = { monotonicMs: () => node.nowMs, after: () => () => {} };
  const faults = new Faults(log, clock, "n1");
  const keys = new KeyAdmission(faults, log);
  const gauge = new Gauge({
    limitBytes: () => system.limitMiB() * MIB,
    keys,
    clock,
    log,
    forceCollection: () => {
      node.done.push("garbage and pages");
      node.residentMiB -= system.garbageMiB;
      node.nowMs += system.collectionMs;
    },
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
  return { gauge, node, later, system, keys, faults };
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

describe("new keys", () => {
  /** A node without workers, so that `later` takes its own memory. */
  function nodeAt(limitMiB: number, usedMiB: number) {
    const bench = gaugeAt(limitMiB);
    bench.node.workersMiB = 0;
    bench.later(500, usedMiB);
    return bench;
  }

  it.each([
    [340, true, true],
    [360, false, true],
    [470, false, false],
  ])("I2520: with %i of 512 MiB in use: admitted %s, with the reserve %s", (usedMiB, plain, reserved) => {
    const { keys } = nodeAt(512, usedMiB);
    expect([keys.admit(false), keys.admit(true)]).toEqual([plain, reserved]);
  });

  it("I2520: are refused while a large value can still be read", () => {
    const { gauge, keys, later } = nodeAt(512, 355);
    expect(gauge.admits(MIB)).toBe(true);
    later(20, 355);
    expect(keys.admit(false)).toBe(false);
  });

  it("I2522: are not refused for the memory of large requests that are running", () => {
    const { gauge, keys, later } = nodeAt(512, 200);
    expect(gauge.admits(16 * MIB)).toBe(true);
    later(20, 360);
    expect(keys.admit(false)).toBe(true);
    later(2_000, 360);
    expect(keys.admit(false)).toBe(false);
  });

  it("I2522: are not refused for garbage, or for what the allocator has kept", () => {
    const { keys, later, node, system } = nodeAt(512, 200);
    system.garbageMiB = 200;
    later(500, 480);
    expect(keys.admit(false)).toBe(true);
    system.garbageMiB = 0;
    node.reusableMiB = 250;
    later(60_000, 495);
    expect(keys.admit(false)).toBe(true);
  });

  it("I2520: are refused before the fragments that a huge index leaves behind use up the limit", () => {
    const { keys, later, node } = nodeAt(16_384, 14_000);
    expect(keys.admit(false)).toBe(true);
    node.reusableMiB = 1_500;
    later(60_000, 16_100);
    expect(keys.admit(false)).toBe(false);
  });

  it("I2522: are taken again when what filled the memory has become garbage", () => {
    const { keys, later, system } = nodeAt(512, 360);
    system.garbageMiB = 50;
    later(10_000, 360);
    expect(keys.admit(false)).toBe(true);
  });

  it("I2522: take the slots of removed records, but not of tombstones that the reserve had let in", () => {
    const { keys, faults } = nodeAt(512, 360);
    expect(keys.admit(true)).toBe(true);
    for (let removed = 0; removed < 3; removed++) keys.release();
    expect(faults.isLasting("memory-full")).toBe(false);
    expect([keys.admit(false), keys.admit(false), keys.admit(false)]).toEqual([true, true, false]);
    expect(faults.isLasting("memory-full")).toBe(true);
  });

  it("I2524: follow a limit that is raised or lowered, and keep one that cannot be read", () => {
    const { gauge, keys, later, system } = nodeAt(512, 360);
    system.limitMiB = () => {
      throw new Error("EMFILE");
    };
    later(5_000, 360);
    expect([keys.admit(false), gauge.availableBytes]).toEqual([false, 512 * MIB]);
    system.limitMiB = () => 1024;
    later(5_000, 360);
    expect([keys.admit(false), gauge.availableBytes]).toEqual([true, 1024 * MIB]);
    system.limitMiB = () => 512;
    later(5_000, 360);
    expect(keys.admit(false)).toBe(false);
  });

  it("I2523: a full memory is one line in the log, and a fault for as long as it lasts", () => {
    const { keys, later, system, faults } = nodeAt(512, 360);
    for (let refused = 0; refused < 5; refused++) keys.admit(false);
    later(10_000, 360);
    expect(faults.recent()).toMatchObject([{ kind: "memory-full", count: 6, isLasting: true }]);
    later(500, 300);
    expect(faults.recent()).toMatchObject([{ isLasting: false }]);
    expect(system.log).toEqual([expect.stringContaining("the memory is full"), expect.stringContaining("has room")]);
  });

  it("a full node spends little of its time on collections, also if each takes long", () => {
    const { node, later, system } = nodeAt(512, 200);
    system.collectionMs = 1_000;
    let collections = 0;
    for (let look = 0; look < 100; look++) {
      later(500, 360);
      collections += node.done.filter((step) => step === "garbage and pages").length;
    }
    expect(collections).toBe(2);
  });
});
