/** Lets a link read and store this member's copies of keys, if this member agrees on the link's terms. */
import type { KeyId } from "../../base/key-id.js";
import { wait, type Task } from "../../base/task.js";
import { isReadOnlyCaller } from "../../links/link.js";
import { isHiddenBy, replacingReaped } from "../../links/reaped-elsewhere.js";
import type { Answer } from "../feeds/member-calls.js";
import type { CopyRequest, OwnCopies } from "../feeds/own-copies.js";
import { recordOf, type Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { Parsed, States } from "../replica/states.js";
import { NOT_AGREED } from "./feed-service.js";
import type { LinkedBuckets } from "./linked-buckets.js";

export interface CopyServiceOptions {
  readonly replica: Replica;
  readonly states: States;
  readonly ownCopies: OwnCopies;
  readonly linked: LinkedBuckets;
}

const UNREAPED = "has not yet garbage-collected an earlier delete of the key";

export class CopyService {
  constructor(readonly options: CopyServiceOptions) {}

  handle(request: CopyRequest, from: string, answer: Answer): void {
    const { linked, ownCopies } = this.options;
    const link = linked.agreedOn(request);
    if (link === undefined) return answer(NOT_AGREED);
    ownCopies.handle(request, from, answer, isReadOnlyCaller(link) ? this.#pastReaped.bind(this) : undefined);
  }

  /**
   * For the calling site of a read-only link. The other site may have deleted a key, reaped its tombstone, and written
   * the key again, while this site still has the tombstone. The new value would then look concurrent with that delete.
   * So this adjusts the arrived state to replace such tombstones (reaped-elsewhere.ts).
   *
   * If a merge would still let a local tombstone win over the arrived value, the state is refused until that tombstone
   * has been reaped here too.
   */
  *#pastReaped(key: KeyId, arrived: Parsed): Task<Parsed | string> {
    const { replica, states, linked } = this.options;
    const held = states.stateOf(recordOf(yield* wait<Held>((done) => replica.read(key, done))));
    const nowMs = linked.environment.clock.wallMs();
    const state = replacingReaped(arrived.state, held, nowMs);
    if (isHiddenBy(held, state, linked.buckets.modeOf(key.id), nowMs)) return UNREAPED;
    return state === arrived.state ? arrived : { state, body: states.encode(state) };
  }
}
