/** Chooses which deltas and digests go into a message when not all fit its size limit (the flow control of Scuttlebutt). */
import type { Rng } from "../base/rng.js";
import { deltaHeadBytes, digestBytes, entryBytes } from "./codec.js";
import type { Delta, Digest, GossipEntry } from "./messages.js";
import type { Origin } from "./origin.js";

/**
 * The gossip entries that a peer is missing from one publishing member (`origin`). That member numbers the changes of
 * its entries, and the peer lacks those with a number above `after`. So `after` is 0 if the peer knows nothing of what
 * the member has published since its last restart.
 */
export interface Missing {
  readonly origin: Origin;
  readonly after: number;
}

export interface Filled<T> {
  readonly items: readonly T[];
  readonly bytes: number;
}

interface OpenDelta {
  readonly head: Omit<Delta, "entries">;
  readonly pending: readonly GossipEntry[];
  taken: number;
}

/**
 * Fills at most `budgetBytes` with the gossip entries that a peer is missing, as one delta for each publishing member
 * (origin). It takes the oldest missing entry of each origin, then the second of each, and so on ("scuttle-breadth" in
 * the Scuttlebutt paper). If an origin's next entry does not fit, its delta ends there, so the receiver never has a gap
 * below the version that it then claims to know.
 *
 * The paper found that "scuttle-depth", the longest backlog first, keeps the worst backlog shorter. But here the rare
 * entries matter most, such as a membership event of a quiet node, and with depth first they would wait behind every
 * busier node.
 *
 * The first origin is chosen at random, so that entries which did not fit get their chance later, and so that two peers
 * of a new member send it different entries.
 */
export function fillDeltas(missing: readonly Missing[], budgetBytes: number, rng: Rng): Filled<Delta> {
  let left = budgetBytes;
  const deltas: OpenDelta[] = [];
  let open: OpenDelta[] = [];
  for (const { origin, after } of rotated(missing, rng)) {
    const { instance, boot, heartbeat } = origin.digest();
    const head = { instance, boot, heartbeat, base: origin.base, after };
    const headBytes = deltaHeadBytes(head);
    if (headBytes > left) break;
    const one: OpenDelta = { head, pending: origin.after(after), taken: 0 };
    const [first] = one.pending;
    // A delta (one member's entries that the peer lacks) is sent even if it has no entries, because its header tells
    // the peer that this member has restarted.
    const cost = headBytes + (first === undefined ? 0 : entryBytes(first, after));
    if (cost > left) continue;
    left -= cost;
    if (first !== undefined) one.taken = 1;
    deltas.push(one);
    open.push(one);
  }
  while (open.length > 0) {
    open = open.filter((one) => {
      const entry = one.pending[one.taken];
      if (entry === undefined) return false;
      const cost = entryBytes(entry, one.pending[one.taken - 1]?.version ?? one.head.after);
      if (cost > left) return false;
      left -= cost;
      one.taken++;
      return true;
    });
  }
  const items = deltas.map(({ head: { instance, boot, heartbeat, base, after }, pending, taken }) => {
    return { instance, boot, heartbeat, base, after, entries: pending.slice(0, taken) };
  });
  return { items, bytes: budgetBytes - left };
}

/** As many digests as fit, in their order. */
export function fillDigests(digests: Iterable<Digest>, budgetBytes: number): Filled<Digest> {
  const items: Digest[] = [];
  let bytes = 0;
  for (const digest of digests) {
    const cost = digestBytes(digest);
    if (bytes + cost > budgetBytes) break;
    bytes += cost;
    items.push(digest);
  }
  return { items, bytes };
}

/** The same items, rotated to start at a random one. */
export function rotated<T>(items: readonly T[], rng: Rng): T[] {
  const start = rng.below(items.length);
  return [...items.slice(start), ...items.slice(0, start)];
}
