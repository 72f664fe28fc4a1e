/** Messages by which members search and copy each other's journals of receipts (decision 81). */
import { MalformedError } from "../base/bytes.js";
import { NO_STAMP, readStamp, type Stamp } from "../base/hlc.js";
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
  trailing,
  u16,
  u48,
  uvarint,
  type Field,
  type ValueOf,
} from "./fields.js";

/** Of a write to an available key, of an operation on a register, and a result that is too long for the latter. */
export const receiptKinds = ["dot", "ballot", "answer"] as const;
export type ReceiptKind = (typeof receiptKinds)[number];

/** A moment in the past: by the sender's wall clock, and how long ago it was at least. */
const aged = fields({ atMs: u48, ageMs: u48 });
export type Aged = ValueOf<typeof aged>;

const horizon = joined(fields({ of: oneOf(receiptKinds) }), aged);
const page = joined(horizon, fields({ entries: blob }));
export type ExcerptPage = ValueOf<typeof page>;

/** Some of a partition's receipts. */
const excerpt = fields({
  pages: list(page),
  horizons: list(horizon, receiptKinds.length),
  /** The number of the last page, after which the next excerpt begins. */
  last: uvarint,
  more: flag,
});
export type Excerpt = ValueOf<typeof excerpt>;

const deletion: Field<Stamp> = {
  write: uvarint.write,
  read(reader) {
    const stamp = readStamp(reader);
    if (stamp === NO_STAMP) throw new MalformedError("a deletion without a stamp");
    return stamp;
  },
};

/** More than the operations of one round. */
const IDS_MAX = 4_096;

export const receiptMessages = declared({
  /** Asks for a key's receipts with these ids, from its state and from the journal. */
  "find-receipts": request({
    number: 202,
    size: "list",
    carries: "no-state",
    ...fields({
      id: blob,
      of: oneOf(receiptKinds),
      ids: list(blob, IDS_MAX),
      /** Only from members of release 0.4: the deletion of a register's bucket. A later state is not searched, so that each receipt in the reply is final. */
      deletedAt: trailing(deletion),
    }),
    protocol: ({ deletedAt }) => (deletedAt === undefined ? 3 : 4),
    check: ({ id }, valid) => valid.id(id),
  }),
  "receipts-reply": reply({
    number: 203,
    protocol: 3,
    size: "any",
    ...joined(
      fields({ receipts: list(blob) }),
      packed({
        /** The sender may lack receipts that were made until then. */
        horizon: optional(aged),
        /** For registers: the sender is no owner that may vote, at least for now, so it counts for no majority. */
        abstains: optionalFlag,
      }),
    ),
  }),
  "pull-excerpt": request({
    number: 204,
    protocol: 3,
    size: "small",
    carries: "no-state",
    ...fields({ partition: u16, after: uvarint }),
    check: ({ partition }, valid) => valid.partition(partition),
  }),
  "excerpt-reply": reply({ number: 205, protocol: 3, size: "any", ...excerpt }),
  /** Answered by `stored`. */
  "store-excerpt": request({
    number: 206,
    protocol: 3,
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
