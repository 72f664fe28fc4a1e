/**
 * The data of gossip: digests (how much a member knows of each origin), deltas (the entries that a peer is missing),
 * and the three messages of a round (Dynamo §4.8; van Renesse et al., "Efficient Reconciliation and Flow Control for
 * Anti-Entropy Protocols", 2008).
 */

/** One published fact. Each change that its origin makes gets the origin's next `version`, from 1. */
export interface GossipEntry {
  readonly key: string;
  readonly value: Uint8Array;
  readonly version: number;
}

/**
 * How much the sender knows of an origin: all its current entries up to `version`. `boot: 0`, which is below every real
 * one, asks for an origin that the sender does not know yet.
 */
export interface Digest {
  /** The instance that publishes, a 48-bit number. */
  readonly instance: number;
  /** Its incarnation: the number of times it was started. */
  readonly boot: number;
  /** Its heartbeat: rises with every gossip round of the instance and restarts with each boot. */
  readonly heartbeat: number;
  readonly version: number;
}

/** The origin's current entries above the version `after`, in version order, complete up to the last one. */
export interface Delta {
  readonly instance: number;
  readonly boot: number;
  readonly heartbeat: number;
  /** The version at which the origin, after its start, had republished everything that it keeps across restarts. */
  readonly base: number;
  /** A receiver that knows less than this version must ignore the delta: entries would be missing in between. */
  readonly after: number;
  readonly entries: readonly GossipEntry[];
}

/**
 * Opens a round. `digests` lists all that the sender knows of the instances from `from` to `to` (inclusive, wrapping
 * past the largest): an instance in this range without a digest is unknown to the sender. The range covers all
 * instances unless the message would be too long.
 */
export interface Syn {
  readonly kind: "syn";
  /** The sender's own digest, also when it is outside the range. */
  readonly self: Digest;
  readonly from: number;
  readonly to: number;
  readonly digests: readonly Digest[];
}

/**
 * Answers a syn: deltas that the opener is missing, and digests of the origins that the opener knows more of, or knows
 * an older heartbeat of.
 */
export interface Ack {
  readonly kind: "ack";
  readonly digests: readonly Digest[];
  readonly deltas: readonly Delta[];
}

/** Ends a round: the deltas that the other side is missing. */
export interface Ack2 {
  readonly kind: "ack2";
  readonly deltas: readonly Delta[];
}

export type GossipMessage = Syn | Ack | Ack2;

/** All that is known of one origin, as stored on disk. Entries of version 0 are inherited from its previous incarnation. */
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

/** Whether `a` knows more of an origin than `b`: a later incarnation, or a higher version of the same. */
export function isAhead(a: Pick<Digest, "boot" | "version">, b: Pick<Digest, "boot" | "version">): boolean {
  return a.boot > b.boot || (a.boot === b.boot && a.version > b.version);
}

/** Keys are chosen by Kvorum and are printable ASCII, so one character is one byte. */
export function isEntryKey(key: string, bytesMax: number): boolean {
  return key.length <= bytesMax && /^[\x21-\x7e]+$/.test(key);
}
