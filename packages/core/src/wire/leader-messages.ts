/** The requests of a subscription's leader to the members, and those for a subscription's status (decision 114). */
import { readBallot, writeBallot } from "../consensus/ballot.js";
import { cursorList, endingWithSpans } from "../feeds/cursor-codec.js";
import { feedNumber } from "../feeds/feed.js";
import { feedLimits } from "../feeds/limits.js";
import { declared, reply, request } from "./descriptor.js";
import { blob, fields, flag, list, oneOf, optional, string, u32, u48, u64, uvarint, type ValueOf } from "./fields.js";
import { feedPage } from "./link-messages.js";
import { failingKey } from "./subscription-messages.js";

/** A member that knows the subscription in another pass refuses the request. */
const inPass = { bucket: string, name: string, pass: uvarint };

/** The end of a member's feed when the subscription was created. Undefined if the member has learned of it late. */
export const since = optional(feedNumber);

/** How many keys are failing, and the first few of them. */
export const failures = fields({ count: uvarint, keys: list(failingKey) });
export type Failures = ValueOf<typeof failures>;
export const NO_FAILURES: Failures = { count: 0, keys: [] };

/** A member's copy of a key, without its value. */
const place = fields({
  /** As the change feed lists the state. It is 0 if the member has none. */
  digest: u64,
  number: optional(feedNumber),
  /** The last time since the pass began at which one of the state's values has expired, or 0. */
  expiredAtMs: uvarint,
  /** Whether the member had this state before the subscription was created. */
  isOld: flag,
  hasValue: flag,
  /** For a register. */
  version: optional({ write: writeBallot, read: readBallot }),
});
export type Place = ValueOf<typeof place>;

export const statusCounts = {
  ...inPass,
  /** The member's share of the backlog, in thousandths of a key. */
  backlog: uvarint,
  ageMs: uvarint,
  /** For how long no worker has run the subscription, as far as the member knows. */
  idleMs: uvarint,
  /** Whether the member would end the subscription for that. */
  isAbandoned: flag,
  failures,
};

/** All keys of the member's share of a backlog, with the last number that its feed had when they were counted. */
const waiting = fields({ end: feedNumber, keys: list(fields({ id: blob, number: feedNumber })) });
export type Waiting = ValueOf<typeof waiting>;

/** `waiting` is left out if there are many keys, or if the count is old. */
const status = fields({ ...statusCounts, waiting: optional(waiting) });
export type MemberStatus = ValueOf<typeof status>;

export const leaderMessages = declared({
  /** Asks the member to accept the sender as the leader for a while, and to do one `step`. */
  lead: request({
    number: 184,
    size: "list",
    carries: "no-state",
    ...endingWithSpans(
      fields({
        ...inPass,
        /** A random number that tells the sender's time as the leader from its earlier ones. */
        run: u32,
        /**
         * - `read`: return the entries of the feed after the number `after`, and wait a while if there are none.
         * - `save`: store the one cursor in `cursors`, and `failures`, which know of the feed up to `after`.
         * - `resign`: save, and accept another leader after `graceMs`.
         */
        step: oneOf(["read", "save", "resign"]),
        /**
         * The start of the member's process that the leader's cursor is from. If it is another one, the member skips
         * the step and returns its stored cursor, because its feed may have gone back to an old copy.
         */
        mark: u48,
        after: feedNumber,
        limit: uvarint,
        cursors: cursorList,
        failures,
        /** For how long no worker has run the subscription. */
        idleMs: uvarint,
        graceMs: uvarint,
      }),
    ),
    check: ({ limit }) => (limit > feedLimits.batchKeysMax ? `${limit} entries at once` : undefined),
  }),
  led: reply({
    number: 185,
    size: "list",
    ...endingWithSpans(
      fields({
        /** If the member has not accepted the sender: the leader that it still follows. */
        other: optional(string),
        mark: u48,
        since,
        /** The member's stored cursor, if the request had another `mark`. */
        cursors: cursorList,
        page: optional(feedPage),
      }),
    ),
    check: ({ page }, valid) => page && valid.ids(page.entries),
  }),
  /**
   * Asks where the member's feed lists these keys. If a key has `repeatUnless`, and the member's copy has another
   * identity than that, it first moves the key to the end of its feed, to be delivered again.
   */
  "feed-places": request({
    number: 186,
    size: "list",
    carries: "no-state",
    ...fields({ ...inPass, keys: list(fields({ id: blob, repeatUnless: optional(u64) })) }),
    check: ({ keys }, valid) => valid.ids(keys),
  }),
  "feed-places-said": reply({ number: 187, size: "list", ...fields({ places: list(place) }) }),
  /** Asks for the member's part in the status of a bucket's subscriptions, or of all if `bucket` is empty. */
  "subscription-status": request({ number: 188, size: "small", carries: "no-state", ...fields({ bucket: string }) }),
  "subscription-status-said": reply({
    number: 189,
    size: "any",
    ...fields({ statuses: list(status) }),
    check: ({ statuses }, valid) => valid.each(statuses, (each) => each.waiting && valid.ids(each.waiting.keys)),
  }),
});

export type Lead = ValueOf<typeof leaderMessages.lead>;
export type Led = ValueOf<typeof leaderMessages.led>;
export type AskPlaces = ValueOf<(typeof leaderMessages)["feed-places"]>;

/** What a handler sees of a copy, as one number: its state, and which of its values have expired. */
export function identityOf({ digest, expiredAtMs }: Pick<Place, "digest" | "expiredAtMs">): bigint {
  return digest ^ BigInt(expiredAtMs);
}
