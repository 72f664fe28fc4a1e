/** Recognizes the nodes and clients whose release is too old to work with this one (I931, I932, decision 47). */
import type { Primitives } from "../../../base/primitives.js";
import type { OriginSnapshot } from "../../../gossip/messages.js";
import type { PartitionAssignment } from "../../../ring/assignment.js";
import type { Hello, Join } from "../../../wire/messages.js";
import { OLDEST_PROTOCOL, PROTOCOL_VERSION, tooOld } from "../../../wire/protocol.js";
import { storedFacts, storedOrigins } from "../facts/fact-store.js";
import { addressKey, allProtocolKey, decodeAddressFact, protocolKey, type AddressFact } from "../facts/facts.js";

/**
 * Returns the reason for refusing the connection of a member or a client that is too old. A joining node is refused
 * only when it asks to join (`oldJoinerRefusal`), because that refusal makes it exit, and this one would make it retry.
 */
export function oldPeerRefusal({ role, name, protocol = PROTOCOL_VERSION }: Hello): string | undefined {
  if (role === "joiner" || protocol >= OLDEST_PROTOCOL) return undefined;
  return tooOld(role, role === "client" ? "this client" : `the member ${name}`);
}

export function oldJoinerRefusal({ protocol }: Join): string | undefined {
  return protocol < OLDEST_PROTOCOL ? tooOld("joiner", "the joining node") : undefined;
}

/**
 * Returns the other members that ran too old a release when a data directory last heard of them. `meta` is that
 * directory's metadata, by name. There are none once this release has started in the cluster: from then on, it is the
 * old members that must give way.
 */
export function oldMembersIn(primitives: Primitives, meta: ReadonlyMap<string, Uint8Array | undefined>): AddressFact[] {
  const { old } = membersOf(primitives, storedOrigins(primitives, meta));
  return old.length > 0 && !storedFacts(primitives, meta).some(endsOldReleases) ? old : [];
}

/**
 * Returns the reason why a joining node must not enter the cluster, if some of its members run too old a release. The
 * node must check this itself, because a seed of the release in between works with both, and admits it.
 */
export function oldClusterRefusal(
  primitives: Primitives,
  origins: readonly OriginSnapshot[],
  placed: readonly PartitionAssignment[],
): string | undefined {
  if (origins.some(({ entries }) => entries.some(endsOldReleases))) return undefined;
  const { old, current } = membersOf(primitives, origins);
  // An old member prevents the join only if it currently owns partitions. The facts of removed and replaced members
  // stay in gossip, and must not prevent it.
  const owners = new Set(placed.flatMap(({ assignment }) => [...assignment.from, ...assignment.to]));
  const names = new Set(old.map(({ name }) => name).filter((name) => owners.has(name) && !current.has(name)));
  if (names.size === 0) return undefined;
  return `${tooOld("member", [...names].join(", "))}. The seed has recorded the join; \`kvorum remove\` undoes that`;
}

function endsOldReleases({ key }: { readonly key: string }): boolean {
  return key === allProtocolKey(OLDEST_PROTOCOL);
}

function membersOf(
  primitives: Primitives,
  origins: readonly OriginSnapshot[],
): { readonly old: AddressFact[]; readonly current: ReadonlySet<string> } {
  const old: AddressFact[] = [];
  const current = new Set<string>();
  for (const { entries } of origins) {
    const bytes = entries.find(({ key }) => key === addressKey)?.value;
    const member = bytes && decodeAddressFact(primitives, bytes);
    if (member === undefined) continue;
    if (entries.some(({ key }) => key === protocolKey(OLDEST_PROTOCOL))) current.add(member.name);
    else old.push(member);
  }
  return { old, current };
}
