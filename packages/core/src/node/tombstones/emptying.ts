/** Says which expired values of a record may go before the record does, by this node's clock and links (I1165, I1166). */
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

/** The last expiry up to which all values of the record may be emptied; 0 if none may. */
export function emptiableUntilMs({ states, time, linkHolds }: EmptyingParts, id: Uint8Array, body: Uint8Array): number {
  const values = expiringValues(states.decode(body), states.sharedFromMs());
  const waiting = values.find(
    ({ endMs, isEdit }) => endMs + limits.clockSkewMaxMs > Math.min(time.nowMs, linkHolds.confirmedMs(id, isEdit)),
  );
  return values.findLast(({ endMs }) => endMs < (waiting?.endMs ?? Infinity))?.endMs ?? 0;
}

/** The state without the values that had expired by `untilMs`. */
export function emptied({ states, modeOf }: EmptyingParts, { id }: KeyId, body: Uint8Array, untilMs: number): Parsed {
  const before = states.decode(body);
  const due = expiringValues(before, states.sharedFromMs()).flatMap(({ version, endMs }) =>
    endMs <= untilMs ? version : [],
  );
  const state = normalize(withEmptied(before, due), modeOf(id));
  return { body: states.encode(state), state };
}
