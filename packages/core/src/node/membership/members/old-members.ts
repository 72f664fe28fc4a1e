/**
 * Recognises members of releases 0.1 and 0.2, with which this release forms no cluster (decision 47). Release 0.3 greets
 * exactly as 0.2 does, so two other signs tell them apart:
 *
 * - Only members of 0.3 and later publish `fact/protocol3`. That shows what a member ran when it was last heard.
 * - This release greets members in a frame of its own protocol. Release 0.3 reads it, and 0.2 ends the connection.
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

/** Why a member's greeting is refused, if that member last ran an old release and does not greet as this one does (I932). */
export function oldMemberRefusal(gossip: Pick<GossipState, "get">, hello: Hello): string | undefined {
  if (hello.role !== "member" || hello.protocol !== undefined) return undefined;
  const has = (key: string): boolean => gossip.get(hello.instance, key) !== undefined;
  // A member publishes its protocols before its address. Without an address, its facts have not arrived yet.
  if (!has(addressKey) || has(protocol3Key)) return undefined;
  return `${hello.name} runs kvorum 0.2 or earlier, which cannot work with this member, kvorum ${RELEASE}: stop ${hello.name}, and start it with ${RELEASE}; see docs/guide/upgrading.md`;
}

/** The other members that ran an old release when a data folder last heard of them. `meta`: its facts, by name. */
export function oldMembersIn(primitives: Primitives, meta: ReadonlyMap<string, Uint8Array | undefined>): AddressFact[] {
  return membersOf(primitives, storedOrigins(primitives, meta)).old;
}

/** Why a node does not enter the cluster that has admitted it: a seed of 0.3 admits it although other members are older. */
export function oldClusterRefusal(
  primitives: Primitives,
  origins: readonly OriginSnapshot[],
  placed: readonly PartitionAssignment[],
): string | undefined {
  const { old, current } = membersOf(primitives, origins);
  // The facts of removed and replaced members stay in gossip.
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
