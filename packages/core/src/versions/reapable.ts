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
  // The state must stay until no client can retry any of its writes. Its versions carry the deduplication records of
  // the most recent ones, so the older records in the journal need not be read.
  for (const { stamp } of operationsOf(state)) fromMs = Math.max(fromMs, stampMs(stamp) + limits.operationMemoryMs);
  return fromMs;
}

/**
 * Lists where a duplicate of a deleted or overwritten write may exist. There is one entry for each write with an
 * idempotency key that the versions of this state have replaced. A retry of that write can run until `untilMs`, in
 * milliseconds since the epoch, which may have passed. It can run on the instance `by`, or on any member if that is
 * undefined.
 *
 * If such a retry has run without finding its first attempt, it has created a duplicate version. Only the deduplication
 * record in this state shows that the duplicate is obsolete too. So garbage collection must keep the state while a
 * member that may hold such a duplicate is unreachable.
 */
export function possibleRetries({ siblings }: KeyState): { untilMs: number; by: number | undefined }[] {
  return siblings
    .flatMap(({ replaced }) => (replaced === undefined ? [] : decodePast(replaced)))
    .map(({ operation, stamp }) => ({
      untilMs: stampMs(stamp) + limits.operationMemoryMs + limits.clockSkewMaxMs,
      by: forwarderOf(operation),
    }));
}
