/** Requests to another member for the earlier values of a key (decision 56), and for the purges that erase them. */
import { declared, reply, request } from "./descriptor.js";
import { blob, fields, list, oneOf, raw, u48, u64, uvarint, type ValueOf } from "./fields.js";

/**
 * The kinds of earlier values that can be requested: whole values that last-write-wins has overwritten, and conflicting
 * values that a write has discarded.
 */
export const PAST_KINDS = ["overwritten", "discarded"] as const;
export type PastKind = (typeof PAST_KINDS)[number];

/** Orders that the history of a key, or of all keys with a prefix, is erased up to a timestamp (decision 112). */
export const purge = fields({
  /** The hash of the key's id, or of `prefix`. */
  hash: u64,
  /** The first bytes of the keys' ids. Empty for a single key, whose name must not outlive it. */
  prefix: blob,
  stamp: uvarint,
});
export type Purge = ValueOf<typeof purge>;

export const PURGES_PER_PAGE = 256;

/** A member numbers the purges that it knows, anew at each of its boots. */
const position = { boot: u48, count: u48 };

export const historyMessages = declared({
  /** The response is `fetched`, with a state whose siblings are the earlier values. */
  history: request({
    number: 42,
    size: "small",
    carries: "no-state",
    ...fields({
      of: oneOf(PAST_KINDS),
      /** The key's hash, under which a member stores the earlier values. */
      hash: u64,
      /**
       * A second hash of the key's id, keyed with the cluster's secret. It tells the requested key from another key
       * with the same `hash`.
       */
      check: raw(16),
    }),
  }),
  /** Asks for the purges after a position. One from another boot of the receiver asks for all. */
  "ask-purges": request({ number: 43, size: "small", carries: "no-state", ...fields(position) }),
  purges: reply({ number: 44, size: "any", ...fields({ ...position, purges: list(purge, PURGES_PER_PAGE) }) }),
});

export type AskHistory = ValueOf<typeof historyMessages.history>;
export type AskPurges = ValueOf<(typeof historyMessages)["ask-purges"]>;
export type PurgePage = ValueOf<typeof historyMessages.purges>;
