/** The queues of a node, while requests arrive twice as fast as they are served (I2500). */
import { expect, it, vi } from "vitest";
import { ok, type Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import type { RequestSource } from "../../../src/node/api/request.js";
import { InFlight } from "../../../src/node/requests/in-flight.js";
import { PageTurns } from "../../../src/node/requests/page-turns.js";
import { Lane, type Turn } from "../../../src/node/shares/lane.js";
import type { Clock } from "../../../src/ports/clock.js";
import type { PortQueue } from "../../../src/ports/network.js";
import { Timeline } from "../timeline.js";

const WORK_MS = 10;
const TIMEOUT_MS = 5_000;

/** Passes a request through a queue. `work` calls its argument when the request is served. */
type Enter = (work: (done: () => void) => void, reply: (outcome: Outcome<unknown>) => void) => void;

/** A process that works on one request after the other. Its timers fire only when the work before them is done. */
function busyProcess(workMs = () => WORK_MS): { timeline: Timeline; clock: Clock; work: (done: () => void) => void } {
  const timeline = new Timeline();
  let freeAtMs = 0;
  const clock: Clock = {
    monotonicMs: () => timeline.nowMs,
    wallMs: () => timeline.nowMs,
    after(delayMs, run) {
      let cancel = timeline.after(delayMs, () => {
        cancel = timeline.after(Math.min(100, Math.max(0, freeAtMs - timeline.nowMs)), run);
      });
      return () => cancel();
    },
  };
  const work = (done: () => void): void => {
    freeAtMs = Math.max(freeAtMs, timeline.nowMs) + workMs();
    timeline.after(freeAtMs - timeline.nowMs, done);
  };
  return { timeline, clock, work };
}

const queues: Record<string, (clock: Clock, timeline: Timeline) => Enter> = {
  "of admission": (clock) => {
    const gate = new InFlight(limits.requestsInFlightMax, clock);
    return (work, reply) => gate.enterInTurn(reply, (answer) => work(() => answer(ok(0))));
  },
  "of admission, at a node whose every third timer is on time,": (clock, timeline) => {
    let timers = 0;
    const after: Clock["after"] = (delayMs, run) => (++timers % 3 === 0 ? timeline : clock).after(delayMs, run);
    const gate = new InFlight(limits.requestsInFlightMax, { ...clock, after });
    return (work, reply) => gate.enterInTurn(reply, (answer) => work(() => answer(ok(0))));
  },
  "of pages": (clock) => {
    const pages = new PageTurns(clock, (running) => running < 16);
    return (work, reply) => pages.take(TIMEOUT_MS, reply, (_, answer) => work(() => answer(ok(0))));
  },
  "of one user": (clock) => {
    const lane = new Lane(clock, () => false);
    return (work, reply) => {
      const turn: Turn = {
        weight: 1,
        costMs: 0,
        sinceMs: clock.monotonicMs(),
        timeoutMs: TIMEOUT_MS,
        begin: () =>
          work(() => {
            reply(ok(0));
            lane.leave(turn);
          }),
        shed: () => lane.remove(turn),
      };
      if (lane.tryEnter(turn)) turn.begin();
      else lane.add(turn);
    };
  },
};

it.each(Object.entries(queues))("the queue %s serves fresh requests during a flood", (_, create) => {
  const { timeline, clock, work } = busyProcess();
  const enter = create(clock, timeline);
  let fresh = 0;
  while (timeline.nowMs < 12_000) {
    const startMs = timeline.nowMs;
    enter(work, (outcome) => {
      if (!outcome.ok) expect(outcome.failure).toMatchObject({ code: "overloaded", effect: "none" });
      else if (startMs >= 8_000 && timeline.nowMs - startMs <= 1_000) fresh++;
    });
    timeline.run(WORK_MS / 2);
  }
  timeline.run(1_000);
  expect(fresh).toBeGreaterThan((0.9 * 4_000) / WORK_MS);
});

it.each(["of admission", "of pages"])("the queue %s tells its callers of a flood", (name) => {
  const { timeline, clock, work } = busyProcess();
  const enter = queues[name]!(clock, timeline);
  const reasons = new Set<unknown>();
  while (timeline.nowMs < 12_000) {
    enter(work, (outcome) => void (!outcome.ok && timeline.nowMs > 8_000 && reasons.add(outcome.failure.reason)));
    timeline.run(WORK_MS / 2);
  }
  expect([...reasons]).toEqual(["flood"]);
});

it("I2501: a busy node begins one client's burst at once, however costly it is", () => {
  const { timeline, clock, work } = busyProcess();
  const gate = new InFlight(limits.requestsInFlightMax, clock);
  let served = 0;
  const call = (): void =>
    gate.enterInTurn(
      (outcome) => {
        expect(outcome.ok).toBe(true);
        if (++served <= 1_000) call();
      },
      (answer) => work(() => answer(ok(0))),
    );
  for (let n = 0; n < limits.clientCallsInFlightMax; n++) call();
  timeline.run(20_000);
  expect(served).toBe(1_000 + limits.clientCallsInFlightMax);
});

/** A busy node's admission. `arrive` sends it a request every `everyMs`, and calls `each` after each. */
function admission(via: RequestSource, workMs?: () => number, portQueue?: PortQueue) {
  const { timeline, clock, work } = busyProcess(workMs);
  const gate = new InFlight(limits.requestsInFlightMax, clock, undefined, portQueue);
  const counts = { served: 0, refused: 0 };
  const reply = (outcome: Outcome<unknown>): void => void counts[outcome.ok ? "served" : "refused"]++;
  const arrive = (everyMs: number, forMs: number, each?: () => void): void => {
    for (let atMs = 0; atMs < forMs; atMs += everyMs) {
      gate.comesFrom(via);
      gate.enterInTurn(reply, (answer) => work(() => answer(ok(0))));
      each?.();
      timeline.run(everyMs);
    }
  };
  return { timeline, gate, counts, arrive };
}

it.each([
  ["http", true],
  ["client", false],
] as const)("I2501: a suspected flood over %s lowers the limit (%s), and refuses nothing", (via, isLowered) => {
  const { timeline, gate, counts, arrive } = admission(via);
  arrive(WORK_MS / 2, 2_000);
  expect(gate.limit < limits.requestsInFlightMin).toBe(isLowered);
  timeline.run(5_000);
  expect(counts).toEqual({ served: 400, refused: 0 });
});

it("a node that is short of CPU time does not raise a flood's limit when its rate falls", () => {
  let workMs = WORK_MS;
  const { gate, arrive } = admission("http", () => workMs);
  arrive(WORK_MS / 2, 6_000);
  const { limit } = gate;
  workMs *= 1.45;
  arrive(WORK_MS / 2, 5_000, () => expect(gate.limit).toBeLessThanOrEqual(limit));
});

it("a flood that piles up in the queue of the ports is recognized, and that queue sheds too", () => {
  const portQueue = { withheld: 0, shed: vi.fn() };
  const { arrive } = admission("http", undefined, portQueue);
  arrive(1, 100);
  arrive(WORK_MS, 5_000);
  expect(portQueue.shed).not.toHaveBeenCalled();
  arrive(WORK_MS, 5_000, () => portQueue.withheld++);
  expect(portQueue.shed).toHaveBeenCalled();
});
