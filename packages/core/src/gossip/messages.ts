/**
 * The data of gossip (Dynamo §4.8; van Renesse et al., "Efficient Reconciliation and Flow Control for Anti-Entropy
 * Protocols", 2008).
 *
 * Each member publishes its own key-value entries, and is called their *origin*. Each start of a member is a new
 * *incarnation*, whose versions count from 1 again. A *digest* says how much the sender knows of one origin, and a
 * *delta* has the entries that a peer is missing. A round consists of three messages: `Syn`, `Ack` and `Ack2`.
 */

/**
 * One fact that a member publishes by gossip. Each change of any of its entries gets that member's next `version`, from
 * 1.
 */
export interface GossipEntry {
  readonly key: string;
  readonly value: Uint8Array;
  readonly version: number;
}

/**
 * How much the sender knows of the entries that one member (the origin) publishes: all current ones up to `version`. A
 * digest with `boot: 0`, which is lower than any real one, asks for an origin that the sender does not know yet.
 */
export interface Digest {
  /** The 48-bit instance ID of the publishing member. */
  readonly instance: number;
  /** How many times the publishing member has been started. Each start is a new *incarnation* of its entries. */
  readonly boot: number;
  /**
   * The publishing member's heartbeat counter. It rises with each of that member's gossip rounds, and is reset by a
   * restart.
   */
  readonly heartbeat: number;
  readonly version: number;
}

/**
 * The entries of one publishing member (the origin) that a peer is missing: the current ones above the version `after`,
 * in version order. The list may end early, but has no gaps.
 */
export interface Delta {
  readonly instance: number;
  readonly boot: number;
  readonly heartbeat: number;
  /**
   * After a restart, a member first publishes again all gossip entries that it keeps across restarts. This is the
   * version of the last of these entries. Once a receiver has all entries up to this version, it drops the member's
   * remaining entries from before the restart.
   */
  readonly base: number;
  /**
   * The version after which this delta's entries begin. A receiver that has not reached this version must ignore the
   * delta, because it would miss the entries in between.
   */
  readonly after: number;
  readonly entries: readonly GossipEntry[];
}

/**
 * The first message of a gossip round. `digests` says how much the sender knows of each instance whose ID is in the
 * range from `from` to `to` (inclusive, and wrapping around after the largest ID). So an instance in this range without
 * a digest is unknown to the sender. The range covers all instances, unless the message would be too long.
 */
export interface Syn {
  readonly kind: "syn";
  /**
   * The digest of the sender's own gossip entries. It is sent even if the sender's instance ID is outside the range
   * from `from` to `to`, which `digests` covers.
   */
  readonly self: Digest;
  readonly from: number;
  readonly to: number;
  readonly digests: readonly Digest[];
}

/**
 * The second message of a gossip round, in response to a `Syn`. `deltas` has the entries that the round's initiator is
 * missing. `digests` says how much the responder knows of certain members, for two purposes:
 *
 * - If the initiator has newer entries of a member, the digest asks the initiator to send those entries.
 * - If the initiator has an older heartbeat of a member, the digest tells the initiator the newer one.
 */
export interface Ack {
  readonly kind: "ack";
  readonly digests: readonly Digest[];
  readonly deltas: readonly Delta[];
}

/** The third and last message of a gossip round: the entries that the peer has requested in its `Ack`. */
export interface Ack2 {
  readonly kind: "ack2";
  readonly deltas: readonly Delta[];
}

export type GossipMessage = Syn | Ack | Ack2;

/**
 * All that this node knows of one member's gossiped entries, as stored on disk. Entries of version 0 are left over from
 * before that member's last restart.
 */
export interface OriginSnapshot {
  readonly instance: number;
  readonly boot: number;
  readonly heartbeat: number;
  readonly base: number;
  readonly version: number;
  readonly entries: readonly GossipEntry[];
}

export const INSTANCE_MAX = 0xffff_ffff_ffff;

/** Whether `instance` lies between `from` and `to`, inclusive; a range whose end is below its start wraps. */
export function inRange(instance: number, from: number, to: number): boolean {
  return from <= to ? instance >= from && instance <= to : instance >= from || instance <= to;
}

/**
 * Whether `a` knows more of a member's gossiped entries than `b`: it knows of a later start, or a higher version within
 * the same start.
 */
export function isAhead(a: Pick<Digest, "boot" | "version">, b: Pick<Digest, "boot" | "version">): boolean {
  return a.boot > b.boot || (a.boot === b.boot && a.version > b.version);
}

/**
 * Whether a text is a valid key for a gossiped entry. Kvorum chooses these keys itself, and they are printable ASCII,
 * so one character is one byte.
 */
export function isEntryKey(key: string, bytesMax: number): boolean {
  return key.length <= bytesMax && /^[\x21-\x7e]+$/.test(key);
}
