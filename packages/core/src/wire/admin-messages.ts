/** Messages by which a member learns that another member has stored an administrative change on disk (decision 61). */
import { readStamp } from "../base/hlc.js";
import { declared, reply, request } from "./descriptor.js";
import { fields, list, string, uvarint, type Field, type ValueOf } from "./fields.js";

const stamp: Field<number> = { write: uvarint.write, read: readStamp };

export const adminMessages = declared({
  /**
   * Asks a member to respond once all facts that it received before this request are on its disk. `deleted` names
   * deleted buckets, and the response says which of them the member has not finished deleting.
   */
  "facts-kept": request({ number: 110, size: "any", carries: "no-state", ...fields({ deleted: list(string) }) }),
  "facts-kept-said": reply({
    number: 111,
    size: "any",
    ...fields({
      /**
       * A timestamp from the responding member's hybrid logical clock. It is higher than the timestamps of all writes
       * that this member has coordinated so far.
       */
      stamp,
      /** The buckets from the request's `deleted` list for which the responding member still has keys or settings. */
      unfinished: list(string),
    }),
  }),
});

export type AskFactsKept = ValueOf<(typeof adminMessages)["facts-kept"]>;
