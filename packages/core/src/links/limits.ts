/** The limits and timeouts of links between clusters. Both sites must agree on the limits that bound a message. */
const KIB = 1024;
const MIB = 1024 * 1024;

export const linkLimits = {
  linksMax: 1_000,
  bucketsMax: 32,
  /**
   * The maximum size of a link's key prefix. It is gossiped in one fact with the link's addresses, and facts have a
   * limited size.
   */
  prefixBytesMax: 256,
  /**
   * The maximum total length of the other site's addresses in a link's settings. They must fit into one fact with the
   * link's key prefix.
   */
  toCharsMax: 1_000,
  /** The maximum length of a link's CA certificates, which must fit into one fact. */
  caCharsMax: 3_900,
  keepDeletesMs: 2 * 24 * 3_600_000,
  keepDeletesMinMs: 10 * 60_000,

  /**
   * A message is sent in frames of at most this size, so that a slow connection shows progress, and a transport buffers
   * little.
   */
  frameBytesMax: 64 * KIB,
  /**
   * The maximum size of a message between linked sites, except for a message that carries keys' states. The sender
   * announces the sizes of states beforehand, in its offer, so the receiver checks such a message against the memory
   * that it has reserved for those states.
   */
  messageBytesMax: 2 * MIB,
  /**
   * In each direction of a link, at most this many batches of keys may have been sent without a confirmation from the
   * other site.
   */
  batchesMax: 16,
  /**
   * In each direction of a link, at most this many bytes may have been sent without a confirmation from the other site.
   */
  windowBytesMax: 4 * MIB,
  /** The links of a member divide `ofAllLinks` keys among their backlogs, and each gets at least `least`. */
  backlogKeys: { least: 256, ofAllLinks: 32_768 },
  failedKeysShown: 5,

  /**
   * Limits on a state that arrives from another site, and on its merge with the local state (versions/state-size.ts).
   * Two states of the maximum size fit into one frame between members.
   */
  stateMax: {
    bytes: 60 * MIB,
    siblings: 4_096,
    vectorRuns: 65_536,
    clockRuns: 262_144,
    clockActors: 262_144,
    sharedClocks: 8,
    receiptBytes: MIB,
    textBytes: 8 * KIB,
  },
  /**
   * The rate limit on frames from the other site, far above what a correct site causes. Frames of the maximum size are
   * not counted.
   */
  frameRate: { atOnce: 10_000, perSecond: 2_000 },
  /** The rate limit on the other site's requests to save a position, far above what a correct site causes. */
  checkpointRate: { atOnce: 50, perSecond: 10 },
  /**
   * The rate limit on the other site's connection attempts, each of which may make this site store a new pairing. It is
   * far above what a correct site causes.
   */
  callRate: { atOnce: 30, perSecond: 2 },

  heartbeatMs: 2_000,
  /** A connection ends after this long without a byte. */
  silenceMs: 15_000,
  /** While this site waits for a response, it ends the connection if nothing but heartbeats arrives for this long. */
  batchMs: 60_000,
  /**
   * The slowest transfer rate that timeouts allow for. A site that sends more slowly is assumed to be stalling, and
   * loses its connection.
   */
  slowestBytesPerMs: 0.05,
} as const;
