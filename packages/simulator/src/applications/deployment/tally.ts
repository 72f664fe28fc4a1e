/**
 * What the writes of one document must have left in it. Step number i adds 3^i to a counter that begins at {@link START}. So the
 * number's digits say how often each step counts in it, and how often its beginning does.
 */

export type Outcome = "acknowledged" | "unknown" | "refused";

/** A write is `unknown` until its call has ended. */
export interface Noted {
  outcome: Outcome;
}

export type Problem = readonly [invariant: string, what: string];

const STEPS_MAX = 31;
export const START = 3 ** STEPS_MAX;

export class Tally {
  /** By counter, under its first name. */
  readonly #steps = new Map<string, Noted[]>();
  readonly #notes: Noted[] = [];

  get writes(): readonly Noted[] {
    return [...this.#notes, ...[...this.#steps.values()].flat()];
  }

  /** The amount by which this write shall raise the counter; undefined if its digits are used up. */
  step(counter: string, write: Noted): number | undefined {
    const steps = this.#stepsOf(counter);
    return steps.length < STEPS_MAX ? 3 ** (steps.push(write) - 1) : undefined;
  }

  /** The note that this write shall append. */
  note(write: Noted): string {
    return `#${this.#notes.push(write) - 1}`;
  }

  /** `isFinal`: the read came after all writes, and after the healing. */
  judgeCounter(counter: string, value: unknown, isFinal: boolean): Problem[] {
    const steps = this.#stepsOf(counter);
    const rest = Number(value) - START;
    if (!Number.isSafeInteger(rest) || rest < 0 || rest >= 3 ** steps.length)
      return [["counts-stay-exact", `${counter} is ${String(value)}, which its steps cannot make of ${START}`]];
    const digits = rest.toString(3).split("").reverse().map(Number);
    return steps.flatMap((write, at) => {
      const problem = problemOf(write, digits[at] ?? 0, isFinal);
      return problem === undefined ? [] : [["counts-stay-exact", `step ${at} of ${counter} ${problem}`] as const];
    });
  }

  judgeNotes(notes: readonly string[], isFinal: boolean): Problem[] {
    return this.#notes.flatMap((write, at) => {
      const problem = problemOf(write, notes.filter((note) => note === `#${at}`).length, isFinal);
      return problem === undefined ? [] : [["each-edit-is-shown-once", `note #${at} ${problem}`] as const];
    });
  }

  #stepsOf(counter: string): Noted[] {
    const name = counter === "qty" ? "count" : counter;
    return this.#steps.getOrInsert(name, []);
  }
}

function problemOf({ outcome }: Noted, times: number, isFinal: boolean): string | undefined {
  const isRight = times === 0 ? !isFinal || outcome !== "acknowledged" : times === 1 && outcome !== "refused";
  return isRight ? undefined : `was ${outcome}, and counts ${times} times`;
}
