/** Administrators who change the settings of one bucket and delete it, each time through another member. Clients don't use that bucket. */
import type { BucketChange, BucketConfig, Outcome, Rng } from "@kvorum/core";
import { SettingsChecker } from "../check/settings.js";
import type { Report } from "../excuses.js";
import type { SimulatedWorld } from "../world/simulated-world.js";

const BUCKET = "administered";
const QUORUMS = [1, "one", "quorum", "all"] as const;
const PAUSE_MAX_MS = 800;
/** After this time an administrator goes on without an answer. */
const PATIENCE_MS = 3_000;

export class Administrators {
  readonly checker: SettingsChecker;
  #ttl = 0;
  #isStopped = false;

  constructor(
    readonly world: SimulatedWorld,
    report: Report,
  ) {
    this.checker = new SettingsChecker(world, BUCKET, report);
  }

  start(count: number): void {
    for (let each = 1; each <= count; each++) this.#goOn(this.world.rng(`administrator/${each}`));
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Calls `done` with the answer. A member that is down, or dies, gives none. */
  ask(by: string, change: BucketChange | "delete", done: (isAcknowledged: boolean) => void): void {
    const { node, process } = this.world.roster.member(by);
    if (node === undefined) return;
    const asked = this.checker.began(by, change);
    const answered = (outcome: Outcome<BucketConfig>): void => {
      if (outcome.ok) this.checker.acknowledged(asked, outcome.value);
      else if (outcome.failure.effect === "none") this.checker.refused(asked);
      done(outcome.ok);
    };
    process?.run(() =>
      change === "delete" ? node.deleteBucket(BUCKET, answered) : node.setBucketConfig(BUCKET, change, answered),
    );
  }

  #goOn(rng: Rng): void {
    const { world } = this;
    world.after(rng.below(PAUSE_MAX_MS), () => {
      if (this.#isStopped) return;
      let isOver = false;
      const next = (): void => {
        if (!isOver) this.#goOn(rng);
        isOver = true;
      };
      world.after(PATIENCE_MS, next);
      this.ask(rng.pick(world.standing), this.#draw(rng), next);
    });
  }

  #draw(rng: Rng): BucketChange | "delete" {
    return rng.pick<BucketChange | "delete">([
      { ttl: ++this.#ttl },
      { ttl: this.#ttl, r: rng.pick(QUORUMS) },
      { ttl: null },
      { r: rng.pick(QUORUMS) },
      { w: rng.pick(QUORUMS) },
      { conflicts: rng.pick(["siblings", "lww"] as const) },
      "delete",
    ]);
  }
}
