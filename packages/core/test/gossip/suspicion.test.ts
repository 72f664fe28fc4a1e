/**
 * The failure detector on top of the real gossip state, with up to 1,000 members (I24): all members suspect a dead one
 * in bounded time, and with one message in a hundred lost, hardly any suspicion of a live one arises.
 */
import { describe, expect, it } from "vitest";
import { FailureDetector } from "../../src/gossip/detector.js";
import { limits } from "../../src/base/limits.js";
import { count } from "../counts.js";
import { bytesOf, instanceOf, World } from "./world.js";

const INTERVAL_MS = limits.gossipIntervalMs;
/** Rounds in which the detectors learn the members' heartbeat intervals. */
const WARM_ROUNDS = 10;
/** Rounds that are watched: fewer in large clusters, where each round gives many verdicts. */
const watchedRounds = (size: number): number => Math.max(10, Math.min(count(40, 60), Math.ceil(4_000 / size)));
/**
 * At least four missed intervals (see detector.ts), plus the rounds until the last heartbeat has reached all, plus some
 * for lost messages.
 */
const SUSPECTED_WITHIN_ROUNDS = 14;
const DOWN_WITHIN_ROUNDS = 24;
/** The allowed share of wrong verdicts; each member judges every other once a round. */
const FALSE_SHARE_MAX = 1e-5;

class Watched {
  readonly detectors: readonly FailureDetector[];
  readonly world: World;

  constructor(
    readonly size: number,
    lossProbability: number,
  ) {
    this.detectors = Array.from({ length: size }, () => new FailureDetector({ intervalMs: INTERVAL_MS }));
    this.world = new World(size, {
      seed: 11,
      lossProbability,
      onNews: (node, { heard }) => {
        for (const instance of heard) this.detectors[node]?.heard(instance, this.nowMs(node));
      },
    });
    for (const state of this.world.states) state.set("address", bytesOf("somewhere"));
    this.world.introduceAll();
    for (const [node, detector] of this.detectors.entries()) {
      for (let other = 0; other < size; other++) detector.expect(instanceOf(other), this.nowMs(node));
    }
  }

  /** Members do not start their rounds at the same moment. */
  nowMs(node: number): number {
    return this.world.rounds * INTERVAL_MS + ((node * 389) % INTERVAL_MS);
  }

  status(node: number, other: number): string {
    return (this.detectors[node] as FailureDetector).status(instanceOf(other), this.nowMs(node));
  }

  /** Verdicts on live members other than "up". */
  falseSuspicions(): number {
    let suspicions = 0;
    for (let node = 0; node < this.size; node++)
      for (let other = 0; other < this.size; other++)
        if (other !== node && this.status(node, other) !== "up") suspicions++;
    return suspicions;
  }

  roundsUntilAllSee(dead: number, accept: (status: string) => boolean): number {
    const all = (): boolean => this.detectors.every((_, node) => node === dead || accept(this.status(node, dead)));
    return this.world.roundsUntil(all, 60);
  }
}

describe("suspicion", () => {
  it.each([10, 50, ...(count(0, 1) ? [100, 1_000] : [])])(
    "%i members with 1 % of messages lost: all suspect a dead member, and hardly any a live one",
    { timeout: 1_800_000 },
    (size) => {
      const watched = new Watched(size, 0.01);
      for (let round = 0; round < WARM_ROUNDS; round++) watched.world.round();
      let suspicions = 0;
      for (let round = 0; round < watchedRounds(size); round++) {
        watched.world.round();
        suspicions += watched.falseSuspicions();
      }
      const verdicts = watchedRounds(size) * size * (size - 1);
      watched.world.kill(size - 1);
      const suspected = watched.roundsUntilAllSee(size - 1, (status) => status !== "up");
      const down = suspected + watched.roundsUntilAllSee(size - 1, (status) => status === "down");
      const kibibytes = watched.world.bytes / size / watched.world.rounds / 1024;
      console.log(
        `suspicion at ${size}: ${suspicions} of ${verdicts} verdicts were wrong; dead member: suspected by all after ${suspected} rounds, down after ${down}; ${kibibytes.toFixed(1)} KiB a node and round, longest message ${watched.world.longestBytes} bytes`,
      );
      expect(watched.world.lost).toBeGreaterThan(size);
      expect(suspicions / verdicts).toBeLessThanOrEqual(FALSE_SHARE_MAX);
      expect(suspected).toBeLessThanOrEqual(SUSPECTED_WITHIN_ROUNDS);
      expect(down).toBeLessThanOrEqual(DOWN_WITHIN_ROUNDS);
      expect(watched.world.longestBytes).toBeLessThanOrEqual(limits.gossipMessageBytesMax);
    },
  );
});
