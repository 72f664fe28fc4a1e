/** Refuses the requests whose result would depend on a clock that may be wrong (I81; decision 29). */
import { clockErrorText, durationText } from "../../base/duration-text.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import { expiryAt } from "../../base/ttl.js";
import type { KeyState } from "../../versions/key-state.js";
import { isWide, type ClockDoubt } from "../membership/clock/cluster-clock.js";
import type { States } from "../replica/states.js";

const GUIDE = "which needs no restart (docs/guide/operating.md#clock-skew)";

/**
 * The refusal of a write to a last-write-wins bucket, at a node whose clock differs from that of most members by
 * `offMs`.
 */
export function wrongClockRefusal(offMs: number): Outcome<never> {
  const detail =
    `this bucket keeps the newest write by time, and this node's clock is ${clockErrorText(offMs)}: use another ` +
    `node, and correct the clock, ${GUIDE}`;
  return fail("clock-skew", detail);
}

/**
 * Refuses a write that depends on the time (it has a TTL, or its bucket is last-write-wins) while this node cannot tell
 * which time is right. Returns undefined if the write may go on. `copies` is the write's W: a node that has not heard
 * any other member's clock yet accepts such a write only if W is 1.
 */
export function timedWriteRefusal(doubt: ClockDoubt, copies: number): Outcome<never> | undefined {
  // This node has not heard any other member's clock since its start, so it cannot check its own. If this
  // time-dependent write has a W above 1, refuse it for now. It needs another member anyway, and once one is reachable,
  // the clocks can be compared. A write with a W of 1 is let through, because it is meant to succeed even on an
  // isolated node.
  if (doubt.isAlone && copies > 1) {
    const detail =
      "this write depends on the time, and this node has heard no other member's clock since its start; try again, or ask another node";
    return fail("quorum-not-met", detail, "none", { needed: copies, received: 0 });
  }
  return isWide(doubt) ? disagreement(doubt, "this write depends on the time") : undefined;
}

/**
 * When a register's value with this TTL expires, in milliseconds since the epoch. If the members' clocks differ a
 * little, the TTL counts from the clock that is furthest ahead, so that no value expires early.
 */
export function agreedExpiry(
  nowMs: number,
  doubt: ClockDoubt | undefined,
  ttlSeconds: number | undefined,
  copies: number,
): Outcome<number | undefined> {
  if (!ttlSeconds) return ok(undefined);
  const refusal = doubt && timedWriteRefusal(doubt, copies);
  return refusal ?? ok(expiryAt(Math.max(nowMs, doubt?.latestMs ?? 0), ttlSeconds, undefined));
}

/**
 * Refuses a read if the members' clocks are far apart, and one of the key's values has expired by one member's clock
 * but not by another's. This node then cannot tell whether to return that value.
 */
export function timedReadRefusal(states: States, doubt: ClockDoubt, state: KeyState): Outcome<never> | undefined {
  const isUnclear =
    isWide(doubt) && states.live(state, doubt.earliestMs).length !== states.live(state, doubt.latestMs).length;
  return isUnclear ? disagreement(doubt, "this key has expired by one member's clock only") : undefined;
}

function disagreement({ earliestMs, latestMs }: ClockDoubt, what: string): Outcome<never> {
  const detail =
    `${what}; the members' clocks are ${durationText(latestMs - earliestMs)} apart, and too few members are up ` +
    `to tell which is right: start the others, or correct the wrong clock, ${GUIDE}`;
  return fail("clock-skew", detail);
}
