/**
 * Requests for cross-cluster replication. The member that holds a link's connection to the other site sends them to the
 * members of its own cluster, to read their change feeds, to read their copies of keys, and to store states from the
 * other site.
 */
import { feedCursor, feedNumber } from "../feeds/feed.js";
import { feedLimits } from "../feeds/limits.js";
import { linkLimits } from "../links/limits.js";
import { declared, reply, request } from "./descriptor.js";
import { blob, fields, flag, list, oneOf, string, u32, u48, u64, uvarint, type ValueOf } from "./fields.js";
import { replicaStatuses } from "./shared/statuses.js";

const { batchKeysMax } = feedLimits;
const { bucketsMax } = linkLimits;

/** The fields with which every request on behalf of a link begins. */
const ofLink = {
  link: string,
  /**
   * A hash of the link's pairing (which two clusters it connects), and of its buckets' kinds and conflict modes. A
   * member that computes a different hash has other settings, and refuses the request.
   */
  shape: u64,
};
export type OfLink = Pick<AskFeed, keyof typeof ofLink>;
/** In place of those fields, in a request for copies that no link has made. */
export const NO_LINK: OfLink = { link: "", shape: 0n };

export const feedPage = fields({
  entries: list(fields({ number: feedNumber, id: blob, digest: u64, bytes: u32 }), batchKeysMax),
  hasMore: flag,
  /**
   * In a page of a bucket's change feed: how many keys of the bucket the member has. It is set only if the feed has
   * further pages (`hasMore`), to estimate how many keys remain to be replicated to the other site.
   */
  keys: u32,
});
export type FeedPage = ValueOf<typeof feedPage>;

const shownCopy = fields({
  /**
   * Whether the member has a state of the key. It is `unknown` unless the member owns the key in the requested epoch,
   * and has all of its writes.
   */
  status: oneOf(replicaStatuses),
  /** The digest of the state. It and `bytes`, the state's size, are 0 if the member has no record of the key. */
  digest: u64,
  bytes: u32,
  /**
   * The responding member's encoded state of one key, for the member that is replicating that key to another site.
   * Empty if that member already has the same state, or if it did not fit into the response.
   */
  body: blob,
});
export type ShownCopy = ValueOf<typeof shownCopy>;

export const linkMessages = declared({
  "link-feed": request({
    number: 230,
    size: "small",
    carries: "no-state",
    ...fields({
      ...ofLink,
      /**
       * Which of the receiving member's change feeds to read, with one entry for each bucket of the link. `after` is
       * the feed number after which to read. `saved` is the cursor that the other site has stored for that feed, up to
       * which it has confirmed the entries.
       */
      feeds: list(fields({ saved: feedCursor, after: feedNumber }), bucketsMax),
      /**
       * The maximum number of feed entries for all buckets together. With 0, the member only checks the saved cursors.
       */
      limit: uvarint,
      keepDeletesMs: uvarint,
      /**
       * The wall-clock time at the link's other site, as that site last reported it, in milliseconds since the epoch.
       */
      otherMs: uvarint,
    }),
    check: ({ feeds, limit }, valid) =>
      limit > batchKeysMax ? `${limit} entries at once` : valid.each(feeds, ({ saved }) => valid.bucket(saved.bucket)),
  }),
  "link-feed-said": reply({
    number: 231,
    size: "list",
    ...fields({
      /**
       * Whether the cursors that the other site has saved fit this member's change feeds.
       * - `fits`: they do.
       * - `ahead`: a cursor is at a point that the feed has never reached, so this site runs on an old copy of its
       *   data.
       * - `behind`: a cursor is before tombstones that the other site had confirmed earlier, and that may have been
       *   reaped since. So the other site has lost progress.
       */
      verdict: oneOf(["fits", "ahead", "behind"]),
      pages: list(feedPage, bucketsMax),
      end: feedNumber,
      mark: u48,
      /** How long the member waited for a change before it read its feed. */
      waitedMs: u48,
      /**
       * How long ago the member last deleted its copy of a key because the key had moved to other members. That key is
       * no longer in this member's change feed, and its new owner's feed may have been read before it arrived there. So
       * only a reading of all feeds that began after that moment is sure to have seen every write.
       */
      steadyMs: u48,
    }),
    check: ({ pages }, valid) => valid.each(pages, ({ entries }) => valid.ids(entries)),
  }),
  "link-copies": request({
    number: 232,
    size: "list",
    carries: "no-state",
    ...fields({
      ...ofLink,
      /**
       * The keys to read. If the member's state of a key has the digest `unless`, it sends only the digest and not the
       * state.
       */
      keys: list(fields({ id: blob, epoch: uvarint, unless: u64 }), batchKeysMax),
      /**
       * The maximum total size of the states in the response. States that do not fit are left out. The member responds
       * only when all states that it reports are on its disk.
       */
      bytesMax: uvarint,
    }),
    check: ({ keys }, valid) => valid.ids(keys),
  }),
  "link-copies-said": reply({
    number: 233,
    size: "any",
    ...fields({ copies: list(shownCopy, batchKeysMax) }),
  }),
  "link-store": request({
    number: 234,
    size: "any",
    carries: "writes",
    ...fields({ ...ofLink, states: list(fields({ id: blob, epoch: uvarint, body: blob }), batchKeysMax) }),
    check: ({ states }, valid) => valid.ids(states),
  }),
  /** One text for each state in the `link-store` request: why it was not stored, or empty if it is on disk. */
  "link-stored": reply({ number: 235, size: "list", ...fields({ problems: list(string, batchKeysMax) }) }),
});

export type AskFeed = ValueOf<(typeof linkMessages)["link-feed"]>;
export type FeedSaid = ValueOf<(typeof linkMessages)["link-feed-said"]>;
export type AskCopies = ValueOf<(typeof linkMessages)["link-copies"]>;
export type StoreCopies = ValueOf<(typeof linkMessages)["link-store"]>;
