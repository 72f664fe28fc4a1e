/** Messages by which a member learns that another one has an administrative change on disk (decision 61). */
import { readStamp } from "../base/hlc.js";
import { declared, reply, request } from "./descriptor.js";
import { fields, list, string, uvarint, type Field, type ValueOf } from "./fields.js";

const stamp: Field<number> = { write: uvarint.write, read: readStamp };

export const adminMessages = declared({
  /** Is answered when all facts that have arrived before are on disk. `deleted`: buckets whose deletion is asked about. */
  "facts-kept": request({ number: 110, size: "any", carries: "no-state", ...fields({ deleted: list(string) }) }),
  "facts-kept-said": reply({
    number: 111,
    size: "any",
    ...fields({
      /** Above the stamps of all writes that the member has coordinated. */
      stamp,
      /** Those of `deleted` of which the member still has keys, or knows settings. */
      unfinished: list(string),
    }),
  }),
});

export type AskFactsKept = ValueOf<(typeof adminMessages)["facts-kept"]>;
