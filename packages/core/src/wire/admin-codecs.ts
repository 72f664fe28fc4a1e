/** Encodes the messages about administrative changes (admin-messages.ts): kinds 110 and 111. */
import { readStamp } from "../base/hlc.js";
import type { AskFactsKept, FactsKeptSaid } from "./admin-messages.js";
import { readList, writeList, type MessageCodec } from "./codec-parts.js";

export const adminCodecs: { readonly [K in (AskFactsKept | FactsKeptSaid)["kind"]]: MessageCodec<K> } = {
  "facts-kept": {
    number: 110,
    write: (writer, message) => writeList(writer, message.deleted, (bucket) => writer.string(bucket)),
    read: (reader) => ({ kind: "facts-kept", deleted: readList(reader, () => reader.string()) }),
  },
  "facts-kept-said": {
    number: 111,
    write(writer, message) {
      writer.uvarint(message.stamp);
      writeList(writer, message.unfinished, (bucket) => writer.string(bucket));
    },
    read: (reader) => ({
      kind: "facts-kept-said",
      stamp: readStamp(reader),
      unfinished: readList(reader, () => reader.string()),
    }),
  },
};
