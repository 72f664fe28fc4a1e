/**
 * A client may replace a version that it has read at other owners, and that its coordinator has missed. The new version
 * must name that write all the same. Otherwise a second dot of it would come back once the other owners have restarted (I13).
 */
import { limits } from "../../base/limits.js";
import type { KeyState } from "../../versions/key-state.js";
import type { PastOperation } from "../../versions/past-operation.js";
import { operationsOf } from "../../versions/retries.js";
import type { VersionVector } from "../../versions/version-vector.js";
import type { Request } from "../api/request.js";
import { recordOf } from "../replica/held.js";
import type { WriteParts } from "./collaborators.js";

/** The question may take this share of a request's time. The rest belongs to the write, which goes on without an answer too. */
const TIME_SHARE = 1 / 4;

/** If this node's copy lacks something of `seen`, gives the operations that the other owners' copies name, and the last of these copies. */
export function findUnheld(
  { clock, membership, peers, replica, self, states }: WriteParts,
  { key, placement, deadlineAtMs }: Request,
  seen: VersionVector,
  done: (found: readonly PastOperation[], read?: KeyState) => void,
): void {
  replica.read(key, (held) => {
    const found: PastOperation[] = [];
    if (states.stateOf(recordOf(held)).vector.dominates(seen)) return done(found);
    const others = placement.all.filter((owner) => owner !== self && membership.seemsAlive(owner));
    if (others.length === 0) return done(found);
    const waitMs = Math.min(limits.fallbackAfterMs, (deadlineAtMs - clock.monotonicMs()) * TIME_SHARE);
    let awaited = others.length;
    for (const owner of others) {
      peers.askWithin(owner, { kind: "peek", id: key.id }, waitMs, (reply) => {
        if (awaited === 0) return;
        const state = reply.kind === "fetched" && reply.body ? states.receive(reply.body)?.state : undefined;
        if (state !== undefined) found.push(...operationsOf(state));
        awaited = state?.vector.dominates(seen) === true ? 0 : awaited - 1;
        if (awaited === 0) done(found, state);
      });
    }
  });
}
