/** A joining node asks its seeds until one answers, and accepts late answers. */
import { describe, expect, it } from "vitest";
import { fail } from "../../../src/base/failure.js";
import { Rng } from "../../../src/base/rng.js";
import { run } from "../../../src/base/task.js";
import { StartFailure } from "../../../src/node/start/start-failure.js";
import { Joining } from "../../../src/node/start/joining.js";
import { Starter } from "../../../src/node/start/starter.js";
import { defaultSettings } from "../../../src/node/api/settings.js";
import type { Envelope, Welcome } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import { TestStorage } from "../test-storage.js";
import { Timeline } from "../timeline.js";

const welcome: Welcome = {
  kind: "welcome",
  clusterId: 1n,
  secret: new Uint8Array(32),
  partitions: 64,
  replicas: 3,
  gossip: new Uint8Array(),
  owners: new Uint8Array(),
};

function joining() {
  const timeline = new Timeline();
  const sent: { readonly to: string; readonly envelope: Envelope }[] = [];
  const heard: string[] = [];
  const asked = new Joining({
    clock: { monotonicMs: () => timeline.nowMs, wallMs: () => 0, after: timeline.after.bind(timeline) },
    network: {
      send: (to, envelope) => (sent.push({ to, envelope }), "taken"),
      atTurnsEnd: (run) => run(),
      close: (done) => done(),
    },
    log: () => {},
    name: "n9",
    settings: { ...defaultSettings, seeds: ["a:1", "b:1"] },
    instance: 9,
  });
  run(asked.run(), (outcome) => {
    if (outcome instanceof StartFailure) heard.push(outcome.reason);
    else heard.push(outcome === "elected" ? outcome : outcome.kind);
  });
  return { timeline, sent, heard, asked };
}

describe("a joining node", () => {
  it("asks one seed after the other, always with the same instance, until one answers", () => {
    const { timeline, sent, asked } = joining();
    timeline.run(1_000);
    expect(sent.map(({ to }) => to)).toEqual(["a:1", "b:1", "a:1", "b:1"]);
    expect(new Set(sent.map(({ envelope }) => JSON.stringify(envelope.message))).size).toBe(1);
    asked.take(4, welcome);
    timeline.run(1_000);
    expect(sent).toHaveLength(4);
  });

  it("accepts the late answer to an earlier request, and only the first answer", () => {
    const { timeline, heard, asked } = joining();
    timeline.run(1_000);
    asked.take(1, welcome);
    asked.take(2, welcome);
    expect(heard).toEqual(["welcome"]);
  });

  it("ignores answers to requests that it did not send", () => {
    const { heard, asked } = joining();
    for (const requestId of [0, 2, 99]) asked.take(requestId, welcome);
    asked.take(1, { kind: "stored", status: "durable" });
    expect(heard).toEqual([]);
  });

  it("asks the next seed if one has a fault, and stops if one refuses it", () => {
    const { timeline, sent, heard, asked } = joining();
    asked.take(1, { kind: "failed", failure: fail("storage-failed", "no disk").failure });
    timeline.run(300);
    expect([sent.length, heard]).toEqual([2, []]);
    asked.take(2, { kind: "failed", failure: fail("join-refused", "the name is taken").failure });
    timeline.run(1_000);
    expect([sent.length, heard]).toEqual([2, ["joining was refused: the name is taken"]]);
  });

  it("asks no seed after its start was abandoned", () => {
    const timeline = new Timeline();
    let sent = 0;
    const starter = new Starter({
      primitives: testPrimitives,
      clock: { monotonicMs: () => timeline.nowMs, wallMs: () => 0, after: timeline.after.bind(timeline) },
      rng: new Rng(1),
      entropy: (count) => new Uint8Array(count).fill(1),
      storage: new TestStorage((delayMs, run) => void timeline.after(delayMs, run)),
      network: { send: () => (sent++, "taken"), atTurnsEnd: (run) => run(), close: (done) => done() },
      log: () => {},
      name: "n9",
      settings: { ...defaultSettings, seeds: ["a:1"] },
      partitions: undefined,
      replicas: undefined,
      onNode: () => expect.unreachable(),
      onFatal: (_, reason) => expect.unreachable(reason),
    });
    starter.start();
    timeline.until(() => sent === 2, 1_000, "two questions");
    starter.abandon();
    timeline.run(1_000);
    expect(sent).toBe(2);
  });
});
