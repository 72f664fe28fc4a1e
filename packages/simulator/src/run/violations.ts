/** Collects the violations of a run, but only the first few of each kind: one bug often causes many. Counts what checkers excuse. */
import type { ExcuseName, Report, Skip } from "../excuses.js";
import { Tally } from "../tally.js";
import type { Violation } from "./result.js";

const EACH_MAX = 3;

export class Violations {
  readonly list: Violation[] = [];
  readonly excused = new Tally<ExcuseName>();
  readonly #counts = new Map<string, number>();

  readonly report: Report = (invariant, what, excuse = false) => {
    if (excuse !== false) return this.excused.mark(excuse);
    const count = (this.#counts.get(invariant) ?? 0) + 1;
    this.#counts.set(invariant, count);
    if (count <= EACH_MAX) this.list.push({ invariant, what });
  };

  readonly skip = (why: Skip, times = 1): void => this.excused.mark(why, times);
}
