/**
 * *Emptying* drops the bytes of an expired value from a record that must itself stay, for example for retries or for
 * its other siblings. This file decides which values may be emptied. A value must have expired by this node's clock,
 * and also by the last clock reading that each linked site has reported. For an edit of a document, those sites' own
 * edits up to that time must have arrived too, because they can extend its life (I1165, I1166).
 */
import { limits } from "../../base/limits.js";
import type { KeyId } from "../../base/key-id.js";
import { expiringValues, withEmptied } from "../../versions/emptied.js";
import type { ConflictMode } from "../../versions/key-state.js";
import { normalize } from "../../versions/merge.js";
import type { Parsed, States } from "../replica/states.js";
import type { LinkHolds } from "./link-holds.js";
import type { ReapTime } from "./reap-time.js";

export interface EmptyingParts {
  readonly states: States;
  readonly time: ReapTime;
  readonly linkHolds: LinkHolds;
  readonly modeOf: (id: Uint8Array) => ConflictMode;
}

/**
 * Returns the latest expiry time such that all values of the record that expire up to then may now be emptied (have
 * their bytes dropped). Returns 0 if no value may.
 */
export function emptiableUntilMs({ states, time, linkHolds }: EmptyingParts, id: Uint8Array, body: Uint8Array): number {
  const values = expiringValues(states.decode(body), states.sharedFromMs());
  const waiting = values.find(
    ({ endMs, isEdit }) => endMs + limits.clockSkewMaxMs > Math.min(time.nowMs, linkHolds.confirmedMs(id, isEdit)),
  );
  return values.findLast(({ endMs }) => endMs < (waiting?.endMs ?? Infinity))?.endMs ?? 0;
}

/** Returns the state in which each value that had expired by `untilMs` is replaced by a version without its bytes. */
export function emptied({ states, modeOf }: EmptyingParts, { id }: KeyId, body: Uint8Array, untilMs: number): Parsed {
  const before = states.decode(body);
  const due = expiringValues(before, states.sharedFromMs()).flatMap(({ version, endMs }) =>
    endMs <= untilMs ? version : [],
  );
  const state = normalize(withEmptied(before, due), modeOf(id));
  return { body: states.encode(state), state };
}
