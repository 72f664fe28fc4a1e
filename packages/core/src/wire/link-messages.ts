/** What the member that holds a link's connection asks of the others: their feeds, their copies, and to store what has arrived. */
import { feedCursor, feedNumber } from "../links/feed.js";
import { linkLimits } from "../links/limits.js";
import { declared, reply, request } from "./descriptor.js";
import { blob, fields, flag, list, oneOf, string, u32, u48, u64, uvarint, type ValueOf } from "./fields.js";
import { replicaStatuses } from "./shared/statuses.js";

const { batchKeysMax, bucketsMax } = linkLimits;

/** How each request begins. */
const ofLink = {
  link: string,
  /** A hash of the link's pairing, and of its buckets' kinds and modes. A member that knows others takes no part. */
  shape: u64,
};
export type OfLink = Pick<AskFeed, keyof typeof ofLink>;

const feedPage = fields({
  entries: list(fields({ number: feedNumber, id: blob, digest: u64, bytes: u32 }), batchKeysMax),
  hasMore: flag,
  /** With `hasMore`: how many keys of the bucket the member has. */
  keys: u32,
});
export type FeedPage = ValueOf<typeof feedPage>;

const shownCopy = fields({
  /** `unknown` unless the member is a complete owner in that epoch. */
  status: oneOf(replicaStatuses),
  /** Both 0 without a record. */
  digest: u64,
  bytes: u32,
  /** Empty if it is left out. */
  body: blob,
});
export type ShownCopy = ValueOf<typeof shownCopy>;

export const linkMessages = declared({
  "link-feed": request({
    number: 230,
    protocol: 3,
    size: "small",
    carries: "no-state",
    ...fields({
      ...ofLink,
      /** For each bucket: what the other site has saved, and behind which number to read. */
      feeds: list(fields({ saved: feedCursor, after: feedNumber }), bucketsMax),
      /** The entries of all pages together. With 0, the member only checks the cursors. */
      limit: uvarint,
      keepDeletesMs: uvarint,
      /** The other site's last reported time. */
      otherMs: uvarint,
    }),
    check: ({ feeds, limit }, valid) =>
      limit > batchKeysMax ? `${limit} entries at once` : valid.each(feeds, ({ saved }) => valid.bucket(saved.bucket)),
  }),
  "link-feed-said": reply({
    number: 231,
    protocol: 3,
    size: "list",
    ...fields({
      /** `ahead`: the feed never had what a cursor names. `behind`: a cursor is below what was released. */
      verdict: oneOf(["fits", "ahead", "behind"]),
      pages: list(feedPage, bucketsMax),
      end: feedNumber,
      mark: u48,
      /** How long the member has waited for a change before it read. */
      waitedMs: u48,
      /** Since when it has given up no copy, which may have moved to a feed that was read earlier. */
      steadyMs: u48,
    }),
    check: ({ pages }, valid) => valid.each(pages, ({ entries }) => valid.ids(entries)),
  }),
  "link-copies": request({
    number: 232,
    protocol: 3,
    size: "list",
    carries: "no-state",
    ...fields({
      ...ofLink,
      /** A state with the digest `unless` is not sent. */
      keys: list(fields({ id: blob, epoch: uvarint, unless: u64 }), batchKeysMax),
      /** States beyond this are left out. The answer waits until all that it names is on disk. */
      bytesMax: uvarint,
    }),
    check: ({ keys }, valid) => valid.ids(keys),
  }),
  "link-copies-said": reply({
    number: 233,
    protocol: 3,
    size: "any",
    ...fields({ copies: list(shownCopy, batchKeysMax) }),
  }),
  "link-store": request({
    number: 234,
    protocol: 3,
    size: "any",
    carries: "writes",
    ...fields({ ...ofLink, states: list(fields({ id: blob, epoch: uvarint, body: blob }), batchKeysMax) }),
    check: ({ states }, valid) => valid.ids(states),
  }),
  /** A problem for each state; empty where the state is on disk. */
  "link-stored": reply({ number: 235, protocol: 3, size: "list", ...fields({ problems: list(string, batchKeysMax) }) }),
});

export type AskFeed = ValueOf<(typeof linkMessages)["link-feed"]>;
export type FeedSaid = ValueOf<(typeof linkMessages)["link-feed-said"]>;
export type AskCopies = ValueOf<(typeof linkMessages)["link-copies"]>;
export type StoreCopies = ValueOf<(typeof linkMessages)["link-store"]>;
