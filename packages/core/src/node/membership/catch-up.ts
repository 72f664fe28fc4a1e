/**
 * Delays requests briefly after this node has started or its process was paused, until another member has gossiped
 * everything that this node has missed. A bucket may have been deleted meanwhile, or have different settings.
 */
import { limits } from "../../base/limits.js";
import type { Ack } from "../../gossip/messages.js";
import type { Clock } from "../../ports/clock.js";
import type { FactStore } from "./facts/fact-store.js";
import type { Membership } from "./membership.js";
import type { Pauses } from "./clock/pauses.js";

/**
 * If the entries of a gossip response take at most this many bytes, the sender has left none out for lack of room. A
 * message always has room for entries up to half of its maximum size. This constant is that half, less the size of the
 * longest possible entry. So any further entry would still have fitted.
 */
const WHOLE_BYTES = limits.gossipMessageBytesMax / 2 - limits.gossipValueBytesMax - 2 * limits.gossipKeyBytesMax;
/**
 * An upper bound on the encoded size of a gossip delta's or entry's header, that is, of everything but keys and values.
 */
const HEAD_BYTES = 32;

/**
 * Whether a gossip response contains everything that its sender knew and this node did not, that is, whether nothing
 * was left out for lack of room.
 */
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

  /**
   * Called after this process was paused. Starts to fetch the facts that it may have missed, such as changes to
   * buckets, and makes requests wait for them. It gossips at once, because the next regular round may be almost a whole
   * interval away.
   */
  beginAfterPause(): void {
    this.begin();
    this.#membership.spread();
  }

  /**
   * Calls `run` when gossip has brought this node the facts that it missed while it was stopped or paused, or after
   * `withinMs`.
   */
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
