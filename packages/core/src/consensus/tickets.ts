/**
 * The proposer's part in unique indexes (decision 128). It does not apply a write that adds or drops a unique value, but
 * responds with those values and a *ticket*. The write's coordinator locks the values, checks that no other item has
 * them, and sends the write again with the ticket, as its *permit*.
 *
 * A ticket is good for one operation in one term. So a node that finds an abandoned lock can use its ticket up, by
 * presenting it with a read (I2911).
 */
import { equalBytes, type TextCodec } from "../base/bytes.js";
import { ok, type Outcome } from "../base/failure.js";
import { compareTerms, type Ballot, type Term } from "./ballot.js";
import type { Permit, UniqueValue } from "./permit.js";
import type { Content, Value } from "./register.js";
import { decodeIntent } from "./transactions/intent.js";

/** The unique indexes of an item's bucket. */
export interface UniqueRule {
  /** A hash of their definitions. All nodes that take part in a write must have the same (I2916). */
  readonly guard: number;
  /** The values in which two states of the item differ. It fails if an index cannot take one that is added. */
  changesOf(before: Value | undefined, after: Value | undefined): Outcome<readonly UniqueValue[]>;
}

/** A coordinator presents each ticket unless it dies. A write whose ticket was forgotten gets a new one. */
const TICKETS_MAX = 16_384;

/** The tickets of one term that have not been presented, each with the values that it is for. */
export class Tickets {
  readonly #open = new Map<number, string>();

  constructor(private readonly term: Term) {}

  issue({ n }: Ballot, values: readonly UniqueValue[]): void {
    if (this.#open.size >= TICKETS_MAX) this.#open.delete(this.#open.keys().next().value as number);
    this.#open.set(n, digestOf(values));
  }

  /** Uses a ticket up, and returns a test of whether it was good for certain values. */
  redeem({ ticket }: Permit): ((values: readonly UniqueValue[]) => boolean) | undefined {
    if (compareTerms(ticket, this.term) !== 0) return undefined;
    const digest = this.#open.get(ticket.n);
    this.#open.delete(ticket.n);
    return (values) => digestOf(values) === digest;
  }
}

function digestOf(values: readonly UniqueValue[]): string {
  return values.map(({ name, isAdded }) => (isAdded ? "+" : "-") + name).join("");
}

/**
 * The values that must be locked for this change of a register.
 *
 * A dropped value is among them, because a proposal that is never chosen removes its index entry on the owners that
 * vote for it, and a search might then miss the item. A transaction drops nothing before it has committed.
 */
export function valuesToLock(
  rule: UniqueRule,
  text: TextCodec,
  before: Content,
  after: Content,
): Outcome<readonly UniqueValue[]> {
  if (after.intent !== undefined) {
    const { change } = decodeIntent(text, after.intent);
    const changes = typeof change === "string" ? ok([]) : rule.changesOf(after.value, change);
    return changes.ok ? ok(changes.value.filter(({ isAdded }) => isAdded)) : changes;
  }
  const isSame =
    before.value !== undefined &&
    after.value !== undefined &&
    before.value.contentType === after.value.contentType &&
    equalBytes(before.value.bytes, after.value.bytes);
  return before.intent !== undefined || isSame ? ok([]) : rule.changesOf(before.value, after.value);
}
