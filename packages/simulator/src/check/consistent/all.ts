/** All checkers of consistent buckets. */
import { bank, type Bank } from "./bank.js";
import type { Call, Contradiction } from "./calls.js";
import { linearizable, type Clocks, type Expiry } from "./linearizable.js";
import { once } from "./once.js";
import { serializable } from "./serializable.js";

export function contradictions(
  calls: readonly Call[],
  known: { readonly expiry?: Expiry | Clocks; readonly bank?: Bank } = {},
): Contradiction[] {
  return [
    ...once(calls),
    ...linearizable(calls, known.expiry),
    ...(known.bank === undefined ? [] : bank(calls, known.bank)),
    ...serializable(calls),
  ];
}
