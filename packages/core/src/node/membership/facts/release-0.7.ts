/** How this release and release 0.6 recognize each other. That one does not state its protocol in its greeting's frame. */
import type { GossipState } from "../../../gossip/state.js";
import type { Hello } from "../../../wire/messages.js";
import { protocolKey } from "./facts.js";

/** A member of 0.6 takes a member that lacks one of these facts for a release that it must refuse or spare. */
export const EARLIER_PROTOCOL_KEYS: readonly string[] = /* @__PURE__ */ [3, 4, 5, 6].map(protocolKey);

/**
 * Whether a greeting in a frame of an older protocol comes from release 0.6. Its clients send their version in the
 * field `process`. Its members may greet exactly as those of 0.5 do, so only their gossiped facts tell them apart.
 *
 * These facts may be missing or outdated, and a member of 0.6 is then refused. That ends once it has connected to
 * another member, or this node to it, because gossip brings its facts.
 */
export function isOfRelease06(gossip: Pick<GossipState, "get">, { role, process, instance }: Hello): boolean {
  return role === "client" ? process >= 6 : gossip.get(instance, protocolKey(6)) !== undefined;
}

/** Whether one of the members is not known to run a later release than 0.6. */
export function hasRelease06(
  gossip: Pick<GossipState, "get">,
  members: readonly { readonly instance: number }[],
): boolean {
  return members.some(({ instance }) => gossip.get(instance, protocolKey(7)) === undefined);
}

/** Like {@link hasRelease06}, but a member whose facts have not arrived does not count. */
export function knowsRelease06(...[gossip, members]: Parameters<typeof hasRelease06>): boolean {
  return hasRelease06(
    gossip,
    members.filter(({ instance }) => gossip.get(instance, protocolKey(6)) !== undefined),
  );
}
