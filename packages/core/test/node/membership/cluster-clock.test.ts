/** How a node determines the time: it uses its own clock, and corrects it if most other members disagree. */
import { beforeEach, describe, expect, it } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { ClusterClock } from "../../../src/node/membership/clock/cluster-clock.js";

const SECOND = 1_000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const YEAR = 365 * 24 * HOUR;
const EPOCH = 1_700_000_000_000;

/** Members that exchange the time without delay. Each one's wall clock has its own error. */
class Clocks {
  nowMs = 5_000;
  backs = 0;
  readonly #errors: number[];
  readonly clocks: ClusterClock[];
  readonly #timers: { atMs: number; run: () => void }[] = [];

  constructor(...errors: number[]) {
    this.#errors = errors;
    this.clocks = errors.map((_, instance) => this.#start(instance));
  }

  /** The difference between the member's time and the true time, in milliseconds. */
  error(instance: number): number {
    return this.#clock(instance).wallMs() - EPOCH - this.nowMs;
  }

  set(instance: number, errorMs: number): void {
    this.#errors[instance] = errorMs;
  }

  /** Ends the member's process and starts it again, so that it has forgotten the time. */
  restart(instance: number): void {
    this.clocks[instance] = this.#start(instance);
  }

  /** These members reach each other and exchange the time. */
  meet(...members: number[]): void {
    for (const each of members) {
      const others = members.filter((other) => other !== each);
      this.#clock(each).count(others, this.#errors.length);
    }
    for (let round = 0; round < 2; round++) {
      for (const from of members) {
        const said = this.#clock(from).toSay();
        for (const to of members) if (to !== from) this.#clock(to).heard(from, said);
      }
    }
  }

  pass(ms: number): void {
    this.nowMs += ms;
    for (const timer of this.#timers.filter(({ atMs }) => atMs <= this.nowMs)) {
      this.#timers.splice(this.#timers.indexOf(timer), 1);
      timer.run();
    }
  }

  #clock(instance: number): ClusterClock {
    return this.clocks[instance] as ClusterClock;
  }

  #start(instance: number): ClusterClock {
    const startMs = this.nowMs;
    const machine = {
      monotonicMs: () => this.nowMs - startMs,
      wallMs: () => EPOCH + this.nowMs + (this.#errors[instance] as number),
      after: (delayMs: number, run: () => void) => {
        this.#timers.push({ atMs: this.nowMs + delayMs, run });
        return () => {};
      },
    };
    return new ClusterClock(machine, () => this.backs++);
  }
}

describe("a member's time", () => {
  it("is exactly that of its own clock while the others' clocks are near", () => {
    const all = new Clocks(700, -800, 0);
    all.meet(0, 1, 2);
    expect([all.error(0), all.error(1), all.error(2)]).toEqual([700, -800, 0]);
  });

  it.each([2 * HOUR, -2 * HOUR, YEAR, -YEAR, 30 * SECOND])(
    "is that of the other members if its own clock is wrong by %d ms",
    (errs) => {
      for (const wrong of [0, 1, 2]) {
        const all = new Clocks(0, 0, 0);
        all.set(wrong, errs);
        all.meet(0, 1, 2);
        expect([all.error(0), all.error(1), all.error(2)]).toEqual([0, 0, 0]);
        expect(all.clocks.map(({ offMs }) => offMs)).toEqual(
          [0, 1, 2].map((i) => (i === wrong && Math.abs(errs) > MINUTE ? errs : 0)),
        );
        expect(all.clocks[wrong]?.aheadMs()).toBe(errs);
      }
    },
  );

  it("stays right at the moment when its clock jumps, and when it jumps back", () => {
    const all = new Clocks(0, 0, 0);
    all.meet(0, 1, 2);
    for (const jump of [HOUR, -HOUR, YEAR, 0]) {
      all.set(1, jump);
      expect(all.error(1)).toBe(0);
      expect(all.clocks[1]?.offMs).toBe(jump);
      all.pass(SECOND);
      expect(all.error(1)).toBe(0);
    }
  });

  it("stays right if two clocks of five are wrong by the same amount", () => {
    const all = new Clocks(0, HOUR, 0, HOUR, 0);
    all.meet(0, 1, 2, 3, 4);
    expect([0, 1, 2, 3, 4].map((each) => all.error(each))).toEqual([0, 0, 0, 0, 0]);
  });

  it("leaves a founder's time that is a year ahead, also for clocks that are seconds apart", () => {
    const clocks = new Clocks(YEAR, 0, 10 * SECOND, -10 * SECOND);
    clocks.clocks[0]?.count([], 1);
    clocks.meet(0, 1);
    expect([0, 1].map((each) => clocks.error(each))).toEqual([YEAR, YEAR]);
    clocks.meet(0, 1, 2, 3);
    expect([0, 1, 2, 3].map((each) => clocks.error(each))).toEqual([0, 0, 0, 0]);
  });

  it("follows its own clock in a cluster of one, even if that jumps by a year", () => {
    const all = new Clocks(YEAR);
    all.meet(0);
    expect(all.error(0)).toBe(YEAR);
    all.set(0, 0);
    expect(all.error(0)).toBe(0);
    expect(all.backs).toBe(1);
  });

  it("stands still instead of going back by seconds, so that expired values do not appear again", () => {
    const all = new Clocks(20 * SECOND);
    all.meet(0);
    const before = all.clocks[0]?.wallMs();
    all.set(0, 0);
    all.pass(5 * SECOND);
    expect(all.clocks[0]?.wallMs()).toBe(before);
    all.pass(16 * SECOND);
    expect(all.error(0)).toBe(0);
    expect(all.backs).toBe(0);
  });

  it.each([[[2]], [[1, 2]]])("stands still with the others' after a start, for the members %j", (started) => {
    const all = new Clocks(0, 0, 0);
    all.meet(0, 1, 2);
    for (const each of [0, 1, 2]) all.set(each, -50 * SECOND);
    all.meet(0, 1, 2);
    all.pass(SECOND);
    for (const each of started) all.restart(each);
    all.meet(1, 2);
    all.meet(0, 1, 2);
    all.pass(9 * SECOND);
    expect([all.error(0), all.error(1), all.error(2)]).toEqual([-10 * SECOND, -10 * SECOND, -10 * SECOND]);
    all.pass(45 * SECOND);
    expect([all.error(0), all.error(1), all.error(2)]).toEqual([-50 * SECOND, -50 * SECOND, -50 * SECOND]);
    expect(all.backs).toBe(0);
  });

  it("is not put forward by another member's once it has run for a minute, so that no lock ends early", () => {
    const all = new Clocks(0, 0, 0);
    all.meet(0, 1, 2);
    all.pass(MINUTE);
    const wallMs = EPOCH + all.nowMs;
    all.clocks[0]?.heard(1, { wallMs, clusterMs: wallMs + 30 * SECOND });
    expect(all.error(0)).toBe(0);
  });
});

describe("two members", () => {
  it("keep their common time if the clock of one jumps", () => {
    for (const jump of [2 * HOUR, -2 * HOUR]) {
      const all = new Clocks(0, 0);
      all.meet(0, 1);
      all.set(1, jump);
      expect(all.error(1)).toBe(0);
      all.meet(0, 1);
      expect([all.error(0), all.error(1)]).toEqual([0, 0]);
      expect(all.clocks.map(({ offMs }) => offMs)).toEqual([0, 0]);
    }
  });

  it("agree if one restarts with a wrong clock: it takes over the time of the other", () => {
    for (const errs of [2 * HOUR, -2 * HOUR]) {
      const all = new Clocks(0, 0);
      all.meet(0, 1);
      all.set(1, errs);
      all.restart(1);
      all.meet(0, 1);
      expect([all.error(0), all.error(1)]).toEqual([0, 0]);
    }
  });

  it("use the earlier time if both have just started and disagree, so that no value is hidden too early", () => {
    const all = new Clocks(2 * HOUR, 0);
    all.meet(0, 1);
    expect([all.error(0), all.error(1)]).toEqual([0, 0]);
  });

  it("return to the time of their clocks when both were wrong and are corrected", () => {
    const all = new Clocks(YEAR, YEAR);
    all.meet(0, 1);
    expect([all.error(0), all.error(1)]).toEqual([YEAR, YEAR]);
    all.set(0, 0);
    all.meet(0, 1);
    expect(all.error(0)).toBe(all.error(1));
    all.set(1, 0);
    all.meet(0, 1);
    expect([all.error(0), all.error(1)]).toEqual([0, 0]);
  });
});

describe("members that all have just started", () => {
  it("doubt the time and tell none while two clocks disagree, until a third decides", () => {
    const all = new Clocks(0, -2 * HOUR, 0);
    all.meet(0, 1);
    for (const clock of all.clocks.slice(0, 2)) {
      const nowMs = EPOCH + all.nowMs;
      expect(clock.doubt).toEqual({ earliestMs: nowMs - 2 * HOUR, latestMs: nowMs, isAlone: false });
      expect(clock.toSay().clusterMs).toBe(0);
    }
    all.meet(0, 1, 2);
    expect(all.clocks.map(({ doubt }) => doubt)).toEqual([undefined, undefined, undefined]);
    expect([0, 1, 2].map((each) => all.error(each))).toEqual([0, 0, 0]);
  });

  it("doubt the time no more when the wrong clock is set right", () => {
    const all = new Clocks(0, -2 * HOUR, 0);
    all.meet(0, 1);
    all.set(1, 0);
    all.meet(0, 1);
    expect([all.clocks[0]?.doubt, all.error(0)]).toEqual([undefined, 0]);
  });

  it("do not believe two wrong clocks of five that agree and came first", () => {
    const all = new Clocks(-HOUR, -HOUR, 0, 0, 0);
    all.meet(0, 1);
    all.meet(0, 1, 2);
    for (const clock of all.clocks.slice(0, 3)) expect(clock.doubt?.latestMs).toBe(EPOCH + all.nowMs);
  });
});

describe("a member that has just started", () => {
  let all: Clocks;
  beforeEach(() => {
    all = new Clocks(0, 0, 0);
    all.meet(0, 1, 2);
    all.set(2, HOUR);
    all.restart(2);
    all.clocks[2]?.count([0, 1], 3);
    all.clocks[2]?.start();
  });

  it("does not know the time until another member has told it", () => {
    expect(all.clocks[2]?.isKnown).toBe(false);
    expect(all.clocks[2]?.toSay().clusterMs).toBe(0);
    let begun = 0;
    all.clocks[2]?.whenKnown(SECOND, () => begun++);
    all.clocks[2]?.heard(0, (all.clocks[0] as ClusterClock).toSay());
    all.pass(0);
    expect(begun).toBe(1);
    expect(all.error(2)).toBe(0);
  });

  it("uses its own clock if no member answers in the time that a request may wait", () => {
    const begun: string[] = [];
    all.clocks[2]?.whenKnown(100, () => begun.push("soon"));
    all.clocks[2]?.whenKnown(20_000, () => begun.push("late"));
    all.pass(100);
    expect(begun).toEqual(["soon"]);
    all.pass(1_000);
    all.pass(0);
    expect(begun).toEqual(["soon", "late"]);
    expect(all.clocks[2]?.isKnown).toBe(true);
  });

  it("keeps the cluster's time when it loses contact to the others and its clock jumps", () => {
    all.meet(0, 1, 2);
    all.clocks[2]?.count([], 3);
    all.set(2, YEAR);
    all.pass(HOUR);
    expect(all.error(2)).toBe(0);
  });
});

it("a delayed message does not make its sender's clock seem slow", () => {
  const all = new Clocks(0, 0);
  all.meet(0, 1);
  const said = (all.clocks[1] as ClusterClock).toSay();
  all.pass(8 * SECOND);
  all.clocks[0]?.heard(1, said);
  all.set(0, 3 * SECOND);
  expect(all.error(0)).toBe(0);
});

it.each([
  ["is far behind", -YEAR, limits.receiptLifeMs],
  ["is a little behind", -30 * SECOND, 0],
  ["is ahead", YEAR, 0],
])("I348: the doubt of ages after a member has told a time that %s", (_, errorMs, doubtMs) => {
  const world = new Clocks(0, 0, 0);
  const [clock] = world.clocks;
  world.meet(0, 1, 2);
  world.nowMs += HOUR;
  clock.heard(1, { wallMs: EPOCH + world.nowMs, clusterMs: EPOCH + world.nowMs + errorMs });
  expect(clock.ageDoubtMs).toBe(doubtMs);
});
