/**
 * Recognises members of releases 0.1 and 0.2, with which this release cannot form a cluster (decision 47). Release 0.3
 * has exactly the same handshake as 0.2, so two other signs tell them apart:
 *
 * - Only members of 0.3 and later publish `fact/protocol3`. That shows what a member ran when it was last heard from.
 * - This release sends its handshake in a frame with its own protocol version. Release 0.3 reads such a frame, and 0.2
 *   closes the connection.
 */
import type { Primitives } from "../../../base/primitives.js";
import type { OriginSnapshot } from "../../../gossip/messages.js";
import type { GossipState } from "../../../gossip/state.js";
import type { PartitionAssignment } from "../../../ring/assignment.js";
import { RELEASE } from "../../../wire/frame.js";
import type { Hello } from "../../../wire/messages.js";
import { storedOrigins } from "../facts/fact-store.js";
import { addressKey, allProtocol3Key, decodeAddressFact, protocol3Key, type AddressFact } from "../facts/facts.js";

export const OLD_MEMBERS_STEPS = `upgrade all members to 0.3 first, or stop all members and then start them with ${RELEASE}; see docs/guide/upgrading.md`;

/**
 * Returns the reason for refusing a member's connection if the member runs release 0.2 or earlier, and otherwise
 * undefined. That is assumed if its gossiped facts are those of such a release, and its handshake names no protocol
 * version (I932).
 */
export function oldMemberRefusal(gossip: Pick<GossipState, "get">, hello: Hello): string | undefined {
  if (hello.role !== "member" || hello.protocol !== undefined) return undefined;
  const has = (key: string): boolean => gossip.get(hello.instance, key) !== undefined;
  // A member publishes the facts about its protocol versions before its address. So if its address is unknown, a
  // missing `protocol3Key` may just not have arrived yet, and does not show an old release.
  if (!has(addressKey) || has(protocol3Key)) return undefined;
  return `${hello.name} runs kvorum 0.2 or earlier, which cannot work with this member, kvorum ${RELEASE}: stop ${hello.name}, and start it with ${RELEASE}; see docs/guide/upgrading.md`;
}

/**
 * Returns the other members that ran release 0.2 or earlier, according to the facts stored in a data directory. `meta`
 * is that directory's metadata, by name.
 */
export function oldMembersIn(primitives: Primitives, meta: ReadonlyMap<string, Uint8Array | undefined>): AddressFact[] {
  return membersOf(primitives, storedOrigins(primitives, meta)).old;
}

/**
 * Returns the reason why a joining node must not enter the cluster, if some of its members run release 0.2 or earlier.
 * The node must check this itself, because a seed that runs 0.3 admits it anyway.
 */
export function oldClusterRefusal(
  primitives: Primitives,
  origins: readonly OriginSnapshot[],
  placed: readonly PartitionAssignment[],
): string | undefined {
  const { old, current } = membersOf(primitives, origins);
  // A member of an old release prevents the join only if it currently owns partitions. The facts of removed and
  // replaced members stay in gossip, and must not prevent it.
  const owners = new Set(placed.flatMap(({ assignment }) => [...assignment.from, ...assignment.to]));
  const names = new Set(old.map(({ name }) => name).filter((name) => owners.has(name) && !current.has(name)));
  if (names.size === 0) return undefined;
  return (
    `kvorum ${RELEASE} cannot join a cluster with members of 0.2 or earlier (${[...names].join(", ")}): upgrade ` +
    "them to 0.3, and start this node again. The seed has recorded the join; `kvorum remove` undoes that"
  );
}

function membersOf(
  primitives: Primitives,
  origins: readonly OriginSnapshot[],
): { readonly old: AddressFact[]; readonly current: ReadonlySet<string> } {
  const factOf = ({ entries }: OriginSnapshot, name: string) => entries.find(({ key }) => key === name)?.value;
  const isUpgraded = origins.some((origin) => factOf(origin, allProtocol3Key) !== undefined);
  const old: AddressFact[] = [];
  const current = new Set<string>();
  for (const origin of origins) {
    const bytes = factOf(origin, addressKey);
    const member = bytes && decodeAddressFact(primitives, bytes);
    if (member === undefined) continue;
    if (isUpgraded || factOf(origin, protocol3Key) !== undefined) current.add(member.name);
    else old.push(member);
  }
  return { old, current };
}
