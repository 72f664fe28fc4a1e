/** The limits and times of links between clusters. Both sites must agree on those that bound a message. */
const KIB = 1024;
const MIB = 1024 * 1024;

export const linkLimits = {
  linksMax: 1_000,
  bucketsMax: 32,
  /** The addresses with the prefix must fit into a fact, and so must the certificates. */
  prefixBytesMax: 256,
  toCharsMax: 1_000,
  caCharsMax: 3_900,
  keepDeletesMs: 2 * 24 * 3_600_000,
  keepDeletesMinMs: 10 * 60_000,

  /** A message crosses in frames, so that a slow line shows progress, and a transport buffers little. */
  frameBytesMax: 64 * KIB,
  /** Of all messages but those with states, whose size an offer announces. */
  messageBytesMax: 2 * MIB,
  /** A batch has this many keys and bytes at most, or one larger state. */
  batchKeysMax: 512,
  batchBytesMax: MIB,
  /** What may be unanswered in each direction. */
  batchesMax: 16,
  windowBytesMax: 4 * MIB,
  /** A sender reads no further pages while this many keys wait. Many links share `ofAllLinks`. */
  backlogKeys: { most: 4_096, least: 256, ofAllLinks: 32_768 },
  /** Buckets times members. */
  cursorsMax: 8_192,
  /** Of all cursors of a position. The keys of further ones are offered again. */
  spansMax: 16_384,
  failedKeysShown: 5,

  /** Of a state that arrives, and of its merge (versions/state-size.ts). Two of them fit into a frame between members. */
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
  /** Far more than a correct site causes. Full frames are not counted, and each call may make a new pairing. */
  frameRate: { atOnce: 10_000, perSecond: 2_000 },
  checkpointRate: { atOnce: 50, perSecond: 10 },
  callRate: { atOnce: 30, perSecond: 2 },

  heartbeatMs: 2_000,
  /** A connection ends after this long without a byte. */
  silenceMs: 15_000,
  /** While a response is due, the connection ends after this long with nothing but heartbeats. */
  batchMs: 60_000,
  /** A site that sends more slowly only drags a batch out. */
  slowestBytesPerMs: 0.05,
} as const;
