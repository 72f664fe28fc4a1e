/**
 * Says from when on a deleted or expired state may be reaped, as far as its content decides (I53). Reaping also
 * requires that no older state is in flight.
 */
import { stampMs } from "../base/hlc.js";
import { limits } from "../base/limits.js";
import type { KeyState } from "./key-state.js";
import { forwarderOf } from "./operation.js";
import { decodePast } from "./past-operation.js";
import { operationsOf } from "./retries.js";

/**
 * The time, in milliseconds since the epoch, from which the state may be reaped; Infinity while a version never
 * expires. Values must have expired on every member's clock. Writes must be older than clients may retry them: a retry
 * that finds no trace of its first attempt would restore what was deleted.
 */
export function reapableFromMs(state: KeyState): number {
  let fromMs = 0;
  for (const { deleted, expiresAtMs = Infinity } of state.siblings) {
    if (!deleted) fromMs = Math.max(fromMs, expiresAtMs + limits.clockSkewMaxMs);
  }
  // The newest of the replaced operations are among those that the versions name.
  for (const { stamp } of operationsOf(state)) fromMs = Math.max(fromMs, stampMs(stamp) + limits.operationMemoryMs);
  return fromMs;
}

/**
 * The named writes that the state has replaced. Another attempt of such a write has a dot of its own, and only this state
 * can tell that it was replaced too. Each may have been coordinated until `untilMs`, in milliseconds since the epoch, by
 * the instance `by`, or by any if that is undefined.
 */
export function possibleRetries({ siblings }: KeyState): { untilMs: number; by: number | undefined }[] {
  return siblings
    .flatMap(({ replaced }) => (replaced === undefined ? [] : decodePast(replaced)))
    .map(({ operation, stamp }) => ({
      untilMs: stampMs(stamp) + limits.operationMemoryMs + limits.clockSkewMaxMs,
      by: forwarderOf(operation),
    }));
}
