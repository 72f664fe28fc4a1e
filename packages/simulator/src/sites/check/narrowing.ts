/** What narrow links must and must not replicate (I1070). */
import { nameOfId } from "../buckets.js";
import type { Ledger } from "../ledger.js";
import type { Line } from "../line.js";
import type { Site } from "../site.js";

interface World {
  readonly lines: readonly Line[];
  readonly ledger: Ledger;
}

export const STAYS_OUTSIDE = "foreign-keys-stay-outside";

/** `key`: as in the ledger, with its bucket. */
function covers({ narrowing: { prefix } }: Line, key: string): boolean {
  return key.slice(key.indexOf("/") + 1).startsWith(prefix);
}

/** Whether a change of the key at this end goes to the other. */
export function carries(line: Line, from: Site, key: string): boolean {
  return covers(line, key) && !(line.narrowing.readOnly && from === line.caller);
}

export function isReadOnly({ lines }: World, site: Site): boolean {
  return lines.some(({ caller, narrowing }) => caller === site && narrowing.readOnly);
}

/** The sites that must agree with this one about the key, itself included. */
export function sharersOf({ lines }: World, site: Site, key: string): Site[] {
  const found = new Set([site]);
  for (const each of found)
    for (const line of lines.filter(({ caller, host }) => caller === each || host === each))
      if (covers(line, key)) found.add(line.caller).add(line.host);
  return [...found];
}

/** Offers are the only messages that name keys. */
export function watchOffers(line: Line, { ledger }: World): void {
  line.listeners.add((message, from) => {
    if (message.kind !== "offer" && message.kind !== "held") return;
    for (const key of message.keys.map(({ id }) => nameOfId(from.primitives, id) ?? ""))
      if (!carries(line, from, key)) ledger.report(STAYS_OUTSIDE, `${from.name} offers ${key} on ${line.name}`);
  });
}
