import { expect, test } from "vitest";
import { run } from "../../../src/base/task.js";
import { Pauses } from "../../../src/node/membership/clock/pauses.js";
import { Timeline } from "../timeline.js";

test("I1140: a pause covers the connections that are accepted after it, however few turns pass meanwhile", () => {
  const timeline = new Timeline();
  const network = { queued: 0 };
  let stoodMs = 0;
  const clock = { monotonicMs: () => timeline.nowMs + stoodMs, wallMs: () => 0, after: timeline.after.bind(timeline) };
  const pauses = new Pauses(clock, network, () => {});
  run(pauses.run(1_000), () => {});
  stoodMs = 4_000;
  for (let turn = 0; turn < 8; turn++) {
    expect(pauses.mayHaveDelayed()).toBe(true);
    network.queued++;
    timeline.run(40);
  }
  timeline.run(100);
  expect(pauses.mayHaveDelayed()).toBe(false);
});
