/** When requests over HTTP wait for others, and for how long. */
import { setImmediate as turnEnds } from "node:timers/promises";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { RequestGroups } from "../../../src/network/http/request-groups.js";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] }));
afterEach(() => void vi.useRealTimers());

/** `arrive` lets one request arrive in a turn of its own. `begun` has the numbers of those that have begun. */
function nodeAt(utilization: number) {
  const groups = new RequestGroups(() => utilization);
  const begun: number[] = [];
  let last = 0;
  const arrive = async (open: number): Promise<void> => {
    const number = ++last;
    groups.running = open - (last - begun.length);
    groups.begin(() => begun.push(number));
    await turnEnds();
  };
  return { groups, begun, arrive };
}

it.each([
  ["has time", 0.1, 100],
  ["has few open requests", 1, 7],
])("begins a request in its own turn if the node %s", async (_, utilization, open) => {
  const { begun, arrive } = nodeAt(utilization);
  await arrive(open);
  expect(begun).toEqual([1]);
});

it("waits for half of the open requests on a busy node, and begins each once, in order", async () => {
  const { begun, arrive } = nodeAt(1);
  for (let i = 0; i < 3; i++) await arrive(8);
  expect(begun).toEqual([]);
  await arrive(8);
  expect(begun).toEqual([1, 2, 3, 4]);
  expect(vi.getTimerCount()).toBe(0);
});

it("waits at most 8 ms, and not at all soon after the other clients have left", async () => {
  const { begun, arrive } = nodeAt(1);
  for (let i = 1; i < 20; i++) {
    await arrive(i === 1 ? 10_000 : 1);
    vi.advanceTimersByTime(8);
    expect(begun).toHaveLength(i);
  }
  await arrive(1);
  expect(begun).toHaveLength(20);
});

it("sends answers after all requests of the group have begun, in the same turn", async () => {
  const { groups } = nodeAt(0);
  const steps: string[] = [];
  const request = (): void => {
    steps.push("begin");
    groups.answer(() => steps.push("answer"));
  };
  groups.begin(request);
  groups.begin(request);
  await turnEnds();
  expect(steps).toEqual(["begin", "begin", "answer", "answer"]);
});
