/**
 * Repairs the keys that differ, in batches. This side sends its states of these keys, and names the keys that it lacks.
 * The other side merges them, and returns every state that is now newer than the one it received. So both sides merge,
 * and neither overwrites the other's writes (I20).
 */
import { limits } from "../../base/limits.js";
import type { Task } from "../../base/task.js";
import type { Difference } from "../../merkle/descent.js";
import { NO_DIGEST } from "../../merkle/sum.js";
import type { NamedState } from "../../wire/exchange-messages.js";
import type { Message } from "../../wire/messages.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Budget } from "../rpc/budget.js";
import type { NoReply } from "../rpc/calls.js";
import { spend } from "../rpc/waits.js";
import type { ExchangeStore } from "./exchange-store.js";

export interface RepairParts {
  readonly placements: Placements;
  readonly budget: Budget;
  readonly store: ExchangeStore;
  /** Called when the repair has changed the state of a key on this node. */
  readonly onRepaired: () => void;
}

/**
 * The sides of one exchange that have refused a state. A member whose memory is full refuses only the keys that it
 * lacks. It must still get the other repairs, above all the deletes that would free its memory (I2522). So after a
 * side's first refusal, the exchange leaves out the keys that this side lacks, and ends only if it refuses again.
 */
export class Refusals {
  #isRefusedHere = false;
  #isRefusedThere = false;

  /** Why the exchange is incomplete. Undefined if no state was refused. */
  get why(): string | undefined {
    if (this.#isRefusedHere) return "this store took not all that came";
    return this.#isRefusedThere ? "the other side's store took not all that was sent" : undefined;
  }

  /** Notes which sides have refused states of a batch. Returns whether the exchange may go on. */
  note(isRefusedHere: boolean, isRefusedThere: boolean): boolean {
    const isRepeated = (isRefusedHere && this.#isRefusedHere) || (isRefusedThere && this.#isRefusedThere);
    this.#isRefusedHere ||= isRefusedHere;
    this.#isRefusedThere ||= isRefusedThere;
    return !isRepeated;
  }

  isWorthRepairing({ mine, theirs }: Difference): boolean {
    return !(this.#isRefusedHere && mine === NO_DIGEST) && !(this.#isRefusedThere && theirs === NO_DIGEST);
  }
}

/**
 * Repairs the keys that differ between this node and `peer`. `ask` sends a request to that peer. Returns the reason why
 * the repair has ended early, or undefined if all batches are done.
 */
export function* repairInBatches(
  { placements, budget, store, onRepaired }: RepairParts,
  peer: string,
  ask: (message: Message) => Task<Message | NoReply>,
  differences: readonly Difference[],
  refusals: Refusals,
): Task<string | undefined> {
  const hashesOf = (states: readonly NamedState[]): Set<bigint> =>
    new Set(states.map(({ id }) => placements.keyOf(id).hash));
  const left = [...differences];
  while (left.length > 0) {
    const batch = left.splice(0, limits.repairKeysAtOnce).filter((each) => refusals.isWorthRepairing(each));
    const held = batch.filter(({ mine }) => mine !== NO_DIGEST);
    const { states } = yield* store.statesAt(held.map(({ hash }) => hash));
    const sent = hashesOf(states);
    // `states` is what this node has just read from its store, to send to the other side. It may lack keys of the batch
    // that this node does have, for two reasons. If the message is full, those keys go into a later batch. Otherwise
    // their records could not be read here, so this node asks for the other side's states of them instead.
    const isFull = bytesOf(states) >= limits.repairBytesAtOnce;
    if (isFull) left.push(...held.filter(({ hash }) => !sent.has(hash)));
    const wanted = batch
      .filter(({ hash, mine, theirs }) => theirs !== NO_DIGEST && !sent.has(hash) && (!isFull || mine === NO_DIGEST))
      .map(({ hash }) => hash);
    if (states.length === 0 && wanted.length === 0) continue;

    yield* spend(budget, "repair", bytesOf(states));
    const reply = yield* ask({ kind: "merge", states, wanted });
    if (reply.kind !== "merged") return `no answer to ${states.length} states`;

    const outcomes = yield* store.merge(peer, reply.states);
    for (const { changed } of outcomes) if (changed) onRepaired();
    const isRefusedHere = outcomes.some(({ status }) => status !== "durable");
    if (!refusals.note(isRefusedHere, reply.kept < states.length)) return refusals.why;
    // If the reply had no room for all states that this node has asked for, the remaining keys are queued for a later
    // batch. That batch uses the other side's digest (`theirs`) only to see whether that side has the key, and so can
    // be asked for it. So the placeholder 1n serves as well as the real digest.
    const came = hashesOf(reply.states);
    const missing = reply.complete || came.size === 0 ? [] : wanted.filter((hash) => !came.has(hash));
    left.push(...missing.map((hash) => ({ hash, mine: NO_DIGEST, theirs: 1n })));
  }
  return undefined;
}

function bytesOf(states: readonly NamedState[]): number {
  return states.reduce((sum, { id, body }) => sum + id.length + body.length, 0);
}
