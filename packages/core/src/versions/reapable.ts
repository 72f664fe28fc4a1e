/**
 * Says from when a deleted or expired state may be garbage collected (reaped), as far as its content decides (I53).
 * Reaping also requires that no older state is in flight.
 */
import { stampMs } from "../base/hlc.js";
import { limits } from "../base/limits.js";
import type { KeyState } from "./key-state.js";
import { forwarderOf } from "./operation.js";
import { decodePast } from "./past-operation.js";
import { operationsOf } from "./retries.js";

/**
 * The time, in milliseconds since the epoch, from which the state may be garbage collected. It is Infinity if a value
 * never expires.
 *
 * All values must have expired on every member's clock. And all writes must be too old for clients to retry them,
 * because a retry that finds no trace of its first attempt would restore what was deleted.
 */
export function reapableFromMs(state: KeyState): number {
  let fromMs = 0;
  for (const { deleted, expiresAtMs = Infinity } of state.siblings) {
    if (!deleted) fromMs = Math.max(fromMs, expiresAtMs + limits.clockSkewMaxMs);
  }
  // The versions carry the deduplication records of the most recently replaced writes, so the journal is not needed
  // here.
  for (const { stamp } of operationsOf(state)) fromMs = Math.max(fromMs, stampMs(stamp) + limits.operationMemoryMs);
  return fromMs;
}

/**
 * Describes the retries that may still exist of the writes which this state has replaced, for those with an idempotency
 * key.
 *
 * A retry may have been applied elsewhere with a dot of its own. Only this state's deduplication record shows that this
 * duplicate was replaced too. Each retry may have been coordinated until `untilMs`, in milliseconds since the epoch, by
 * the instance `by`, or by any member if that is undefined.
 */
export function possibleRetries({ siblings }: KeyState): { untilMs: number; by: number | undefined }[] {
  return siblings
    .flatMap(({ replaced }) => (replaced === undefined ? [] : decodePast(replaced)))
    .map(({ operation, stamp }) => ({
      untilMs: stampMs(stamp) + limits.operationMemoryMs + limits.clockSkewMaxMs,
      by: forwarderOf(operation),
    }));
}
