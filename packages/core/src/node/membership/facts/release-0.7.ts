/** How the members of this release and of release 0.7 recognize each other. */
import type { GossipState } from "../../../gossip/state.js";
import { protocolKey } from "./facts.js";

/** A member of 0.7 takes a member that lacks one of these facts for an earlier release, which it must refuse or spare. */
export const EARLIER_PROTOCOL_KEYS: readonly string[] = /* @__PURE__ */ [6, 7].map(protocolKey);

/** Whether one of the members is not known to run a later release than 0.7. */
export function hasRelease07(
  gossip: Pick<GossipState, "get">,
  members: readonly { readonly instance: number }[],
): boolean {
  return members.some(({ instance }) => gossip.get(instance, protocolKey(8)) === undefined);
}
