/** The limits on reading change feeds. Members and linked sites must agree on those that bound a message. */
export const feedLimits = {
  /** The most keys in one page of a feed, and in one batch that a follower takes from its backlog. */
  batchKeysMax: 512,
  /** The most bytes of states in one batch, unless the batch consists of a single larger state. */
  batchBytesMax: 1024 * 1024,
  /** A follower stops reading the feeds while this many keys are waiting in its backlog. */
  backlogKeysMax: 4_096,
  /** The most cursors in a follower's position, which has one for each of its buckets at each member. */
  cursorsMax: 8_192,
  /**
   * The most spans in all cursors of a position. Further spans are not saved, so the follower gets their keys again
   * when it resumes.
   */
  spansMax: 16_384,
} as const;
