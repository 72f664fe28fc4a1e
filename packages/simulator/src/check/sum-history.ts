/** What each write has added to a sum. A decision sets the number for all that its writer had seen, and other changes still count. */
import type { Excuse } from "../excuses.js";
import { has, type Writes } from "./path-history.js";

export class SumHistory {
  readonly #added: number[] = [];
  /** With what each had seen, the oldest first. */
  readonly #decisions: { readonly write: number; readonly seen: Writes }[] = [];

  /** Notes the next write, whose writer was shown `before`. */
  wrote(seen: Writes, before: number, after: number, isDecision: boolean): void {
    if (isDecision) this.#decisions.push({ write: this.#added.length, seen });
    this.#added.push(after - (isDecision ? this.of(seen) : before));
  }

  of(past: Writes): number {
    return this.#added.reduce((sum, added, write) => sum + (has(past, write) ? added : 0), 0);
  }

  /** Two decisions that have not seen each other have no sum, until a third has seen both. */
  excuseFor(past: Writes): Excuse {
    const decisions = this.#decisions.filter(({ write }) => has(past, write));
    const last = decisions.pop();
    return last !== undefined && decisions.some(({ write }) => !has(last.seen, write)) && "sum-decided-twice";
  }
}
