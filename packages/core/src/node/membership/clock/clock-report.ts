/** Writes to the log when this machine's wall clock becomes wrong, and when it is right again. */
import { clockErrorText, TIED_CLOCKS_ADVICE } from "../../../base/duration-text.js";
import { limits } from "../../../base/limits.js";
import type { Log } from "../../environment.js";
import type { ClusterClock } from "./cluster-clock.js";

export class ClockReport {
  /**
   * The advice in the last warning about this machine's clock; undefined while the clock agrees with the cluster's
   * time.
   */
  #advice: string | undefined;

  constructor(
    readonly clock: ClusterClock,
    readonly log: Log,
  ) {}

  look(): void {
    const aheadMs = this.clock.aheadMs();
    const isWrong = Math.abs(aheadMs) > limits.clocksApartMs;
    const advice = isWrong ? (this.clock.isTied ? TIED_CLOCKS_ADVICE : "correct it") : undefined;
    if (advice === this.#advice) return;
    this.#advice = advice;
    if (isWrong) this.log("warn", `this machine's clock is ${clockErrorText(aheadMs)}; ${advice}`, { aheadMs });
    else this.log("info", "this machine's clock agrees with the other members' again", {});
  }
}
