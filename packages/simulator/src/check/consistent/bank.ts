/** Transfers move amounts between accounts, so every read of all accounts at once shows the same sum. */
import type { Call, Contradiction } from "./calls.js";

export interface Bank {
  /** One transaction creates them all. */
  readonly accounts: readonly string[];
  readonly sum: number;
}

export function bank(calls: readonly Call[], { accounts, sum }: Bank): Contradiction[] {
  return calls.flatMap((call) => {
    const { outcome, accesses, told } = call;
    const read = told.filter((_, at) => accesses[at]?.action === "get" && accounts.includes(accesses[at].key));
    if (outcome !== "done" || read.length < accounts.length) return [];
    const values = read.flatMap(({ value }) => value ?? []);
    const found = values.reduce((total, { amount }) => total + amount, 0);
    if (values.length === 0 || found === sum) return [];
    const writers = calls.filter(({ name, isRepeat }) => isRepeat !== true && values.some(({ by }) => by === name));
    const why = `the accounts hold ${found} together, not ${sum}`;
    return { invariant: "the-sum-never-changes", why, calls: [call, ...writers] };
  });
}
