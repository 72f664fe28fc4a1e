/** A counter without a merge rule, and its checks: each acknowledged increment is counted once, without a conflict. */
import { KvorumError } from "@kvorum/client";
import type { Caller } from "./callers.js";
import { ownersOf } from "./requests.js";
import type { Stage } from "./stage.js";

const BUCKET = "counters";
const CONFLICTS_SHOWN = "conflicts shown";
const FAILED_CALLS = "failed calls";

interface Counter {
  readonly count: number;
}

/** What a run's faults may cause. Without any of this, each update succeeds with a number of its own. */
export interface Tolerance {
  /** The retry of an update returns the present value, which may be another update's result. */
  readonly retries?: boolean;
  /** How many calls may fail. */
  readonly failures?: number;
  /** A member that is silent for long is passed over. Increments may then be missing, if a conflict shows that. */
  readonly conflicts?: boolean;
}

export class WatchedCounter {
  readonly owners: readonly string[];
  /** The results of the acknowledged updates. */
  readonly #results = new Set<number>();
  #acknowledged = 0;
  #unknown = 0;
  #failed = 0;
  #hasShownConflict = false;

  constructor(
    readonly stage: Stage,
    readonly key: string,
    readonly tolerance: Tolerance = {},
  ) {
    this.owners = ownersOf(stage.world, BUCKET, key);
  }

  /** `afterRead` runs between the update's read and its write. */
  async increment({ name, kv }: Caller, afterRead?: () => Promise<void> | undefined): Promise<void> {
    const { writes } = this.stage;
    try {
      const counters = kv.documents<Counter>(BUCKET, { initial: { count: 0 } });
      const { value, questions } = await counters.update(this.key, ({ count }) => {
        const raised = { count: count + 1 };
        return afterRead?.()?.then(() => raised) ?? raised;
      });
      this.#acknowledged++;
      writes.acknowledged++;
      this.stage.tell(`${name} has raised ${this.key} to ${value.count}`);
      if (questions.length > 0) this.#noteConflict(`${name} is shown a conflict`);
      if (this.#results.has(value.count) && this.tolerance.retries !== true)
        this.#report("a-counter-stays-exact", `${name} is the second to reach ${value.count}`);
      this.#results.add(value.count);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      this.#unknown += Number(error.effect === "unknown");
      writes.unknown += Number(error.effect === "unknown");
      this.#count(FAILED_CALLS);
      if (++this.#failed > (this.tolerance.failures ?? 0))
        this.#report("no-call-fails", `an update of ${name} fails with ${error.code}: ${error.message}`);
    }
  }

  async checkEnd({ kv }: Caller): Promise<void> {
    const found = await kv.documents<Counter>(BUCKET).get(this.key, { r: "all" });
    const count = found?.value.count ?? 0;
    if (found?.questions.length !== 0) this.#noteConflict("a conflict remains");
    if ((count < this.#acknowledged && !this.#hasShownConflict) || count > this.#acknowledged + this.#unknown)
      this.#report(
        "a-counter-stays-exact",
        `it is ${count} after ${this.#acknowledged} updates, and ${this.#unknown} of unknown outcome`,
      );
  }

  #noteConflict(what: string): void {
    this.#hasShownConflict = true;
    this.#count(CONFLICTS_SHOWN);
    if (this.tolerance.conflicts !== true) this.#report("pauses-make-no-conflict", what);
  }

  #count(figure: string): void {
    const { counts } = this.stage;
    counts[figure] = (counts[figure] ?? 0) + 1;
  }

  #report(invariant: string, what: string): void {
    const { world, violations } = this.stage;
    const owners = this.owners.join(" ");
    violations.report(invariant, `${BUCKET}/${this.key} (${owners}) at ${(world.nowMs / 1_000).toFixed(3)} s: ${what}`);
  }
}
