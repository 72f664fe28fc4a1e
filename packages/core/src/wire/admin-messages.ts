/** Messages by which a member learns that another one has an administrative change on disk (decision 61). */
import { readStamp } from "../base/hlc.js";
import { readList, writeList } from "./codec-parts.js";
import { reply, request } from "./descriptor.js";

/** Is answered when all facts that have arrived before are on disk. `deleted`: buckets whose deletion is asked about. */
export interface AskFactsKept {
  readonly kind: "facts-kept";
  readonly deleted: readonly string[];
}

export interface FactsKeptSaid {
  readonly kind: "facts-kept-said";
  /** Above the stamps of all writes that the member has coordinated. */
  readonly stamp: number;
  /** Those of `deleted` of which the member still has keys, or knows settings. */
  readonly unfinished: readonly string[];
}

export const adminMessages = {
  "facts-kept": request<AskFactsKept>({
    number: 110,
    size: "any",
    carries: "no-state",
    write: (writer, message) => writeList(writer, message.deleted, (bucket) => writer.string(bucket)),
    read: (reader) => ({ kind: "facts-kept", deleted: readList(reader, () => reader.string()) }),
  }),
  "facts-kept-said": reply<FactsKeptSaid>({
    number: 111,
    size: "any",
    write(writer, message) {
      writer.uvarint(message.stamp);
      writeList(writer, message.unfinished, (bucket) => writer.string(bucket));
    },
    read: (reader) => ({
      kind: "facts-kept-said",
      stamp: readStamp(reader),
      unfinished: readList(reader, () => reader.string()),
    }),
  }),
};
