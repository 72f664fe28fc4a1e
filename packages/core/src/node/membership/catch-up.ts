/**
 * A member that starts, or was paused, has missed changes: a bucket may be deleted, or have other settings. So requests
 * wait for a moment, until another member has sent all that this one lacks.
 */
import { limits } from "../../base/limits.js";
import type { Ack } from "../../gossip/messages.js";
import type { Clock } from "../../ports/clock.js";
import type { FactStore } from "./facts/fact-store.js";
import type { Membership } from "./membership.js";
import type { Pauses } from "./clock/pauses.js";

/** Deltas get at least half of a message. If they leave room for the longest entry there, none was left out. */
const WHOLE_BYTES = limits.gossipMessageBytesMax / 2 - limits.gossipValueBytesMax - 2 * limits.gossipKeyBytesMax;
/** More than the numbers of a delta or of an entry take. */
const HEAD_BYTES = 32;

/** Whether the answer to a round of gossip contains all that its sender knew and this node did not. */
export function isWhole({ deltas }: Ack): boolean {
  const entries = deltas.flatMap((delta) => delta.entries);
  const bytes = entries.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  return bytes + HEAD_BYTES * (deltas.length + entries.length) <= WHOLE_BYTES;
}

export class CatchUp {
  readonly #clock: Clock;
  readonly #membership: Membership;
  readonly #pauses: Pauses;
  #waiting: (() => void)[] | undefined;

  constructor(clock: Clock, facts: FactStore, membership: Membership, pauses: Pauses) {
    this.#pauses = pauses;
    this.#clock = clock;
    this.#membership = membership;
    facts.watchAcks((_, ack) => {
      const waiting = this.#waiting;
      if (waiting === undefined) return;
      if (isWhole(ack)) facts.whenKept(() => this.#end(waiting));
      else membership.spread();
    });
  }

  isDone(): boolean {
    this.#pauses.notice();
    return this.#waiting === undefined;
  }

  begin(): void {
    if (this.#waiting !== undefined || this.#membership.memberTable.members().length < 2) return;
    const waiting = (this.#waiting = []);
    this.#clock.after(limits.clockWaitMs, () => this.#end(waiting));
  }

  /** The next round of gossip may be almost an interval away. */
  beginAfterPause(): void {
    this.begin();
    this.#membership.spread();
  }

  /** Calls `run` when this node has caught up, or after `withinMs`. */
  whenDone(withinMs: number, run: () => void): void {
    if (this.isDone()) return run();
    let hasRun = false;
    const once = (): void => {
      if (hasRun) return;
      hasRun = true;
      run();
    };
    this.#waiting?.push(once);
    this.#clock.after(withinMs, once);
  }

  #end(waiting: readonly (() => void)[]): void {
    if (this.#waiting !== waiting) return;
    this.#waiting = undefined;
    for (const run of waiting) run();
  }
}
