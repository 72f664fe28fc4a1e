/** The limits and times of links between clusters. Both sites must agree on those that bound a message. */
const [KIB, MIB] = [1024, 1024 * 1024];

export const linkLimits = {
  linksMax: 1_000,
  bucketsMax: 32,
  /** The addresses and the certificates of a link must each fit into a fact. */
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
  /** A sender reads no further pages while this many keys wait. */
  backlogKeysMax: 4_096,
  /** Buckets times members. */
  cursorsMax: 8_192,
  failedKeysShown: 5,

  heartbeatMs: 2_000,
  /** A connection ends after this long without a frame. */
  silenceMs: 15_000,
  /** A batch must cross in this time, plus that of its bytes at the slowest rate. It holds up reaping meanwhile. */
  batchMs: 60_000,
  slowestBytesPerMs: 8,
} as const;
