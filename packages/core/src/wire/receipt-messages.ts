/** Messages by which members search and copy each other's journals of receipts (decision 81). */
import { declared, reply, request } from "./descriptor.js";
import {
  blob,
  fields,
  flag,
  joined,
  list,
  oneOf,
  optional,
  optionalFlag,
  packed,
  u16,
  u48,
  uvarint,
  type ValueOf,
} from "./fields.js";

/**
 * The kinds of receipt.
 * - `dot`: records a write to an eventually consistent key.
 * - `ballot`: records an operation on a register.
 * - `answer`: holds the result of an operation on a register that is too long to fit into its `ballot` receipt.
 */
export const receiptKinds = ["dot", "ballot", "answer"] as const;
export type ReceiptKind = (typeof receiptKinds)[number];

/**
 * A moment in the past, given in two ways: `atMs` by the sender's wall clock, and `ageMs` as a lower bound of how long
 * ago it was.
 */
const aged = fields({ atMs: u48, ageMs: u48 });
export type Aged = ValueOf<typeof aged>;

const horizon = joined(fields({ of: oneOf(receiptKinds) }), aged);
const page = joined(horizon, fields({ entries: blob }));
export type ExcerptPage = ValueOf<typeof page>;

/** A part of one partition's journal of receipts, as it is copied between members. */
const excerpt = fields({
  pages: list(page),
  horizons: list(horizon, receiptKinds.length),
  /**
   * A partition's journal of receipts is copied between members in several messages. This is the number of the last
   * journal page in this message. The request for the next one asks for the pages after it.
   */
  last: uvarint,
  more: flag,
});
export type Excerpt = ValueOf<typeof excerpt>;

/**
 * The maximum number of operation ids in one `find-receipts` request. It exceeds the number of operations in one
 * consensus round.
 */
const IDS_MAX = 4_096;

export const receiptMessages = declared({
  /**
   * Asks a member for the receipts of a key's operations with these `ids`. It searches both the key's state and its
   * journal.
   */
  "find-receipts": request({
    number: 202,
    size: "list",
    carries: "no-state",
    ...fields({
      id: blob,
      of: oneOf(receiptKinds),
      ids: list(blob, IDS_MAX),
    }),
    check: ({ id }, valid) => valid.id(id),
  }),
  "receipts-reply": reply({
    number: 203,
    size: "any",
    ...joined(
      fields({ receipts: list(blob) }),
      packed({
        /**
         * The responding member may lack receipts that were created up to this moment. So if it has found no receipt
         * for a write whose first attempt is that old, the write may have been applied all the same.
         */
        horizon: optional(aged),
        /**
         * Only for registers: the responding member is not an owner that may vote at present, so its response does not
         * count towards a majority.
         */
        abstains: optionalFlag,
      }),
    ),
  }),
  "pull-excerpt": request({
    number: 204,
    size: "small",
    carries: "no-state",
    ...fields({ partition: u16, after: uvarint }),
    check: ({ partition }, valid) => valid.partition(partition),
  }),
  "excerpt-reply": reply({ number: 205, size: "any", ...excerpt }),
  /** Sends a part of a partition's journal for the receiver to store. The response is `stored`. */
  "store-excerpt": request({
    number: 206,
    size: "any",
    carries: "no-state",
    ...joined(fields({ partition: u16 }), excerpt),
    check: ({ partition }, valid) => valid.partition(partition),
  }),
});

export type FindReceipts = ValueOf<(typeof receiptMessages)["find-receipts"]>;
export type ReceiptsReply = ValueOf<(typeof receiptMessages)["receipts-reply"]>;
export type PullExcerpt = ValueOf<(typeof receiptMessages)["pull-excerpt"]>;
export type StoreExcerpt = ValueOf<(typeof receiptMessages)["store-excerpt"]>;
