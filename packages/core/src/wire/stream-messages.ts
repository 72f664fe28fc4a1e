/** How the proposers of items bring their changes to the member that appends to a stream's shard (decision 77). */
import { sharedLimits } from "../base/limits.js";
import { readFlags, writeFlags } from "./codec-parts.js";
import { reply, request } from "./descriptor.js";

export interface Append {
  readonly kind: "append";
  readonly shard: string;
  /** None of the changes is in a page up to this one. */
  readonly floor: number;
  /** As in a page (docs/formats/stream.md). Without any, the sender only asks for the shard's length. */
  readonly entries: Uint8Array;
}

export interface Appended {
  readonly kind: "appended";
  /** If false, nothing was done: the sender must first look for its changes in the pages up to `length`. */
  readonly isDone: boolean;
  /** The shard has at least this length. */
  readonly length: number;
}

export const streamMessages = {
  append: /* @__PURE__ */ request<Append>({
    number: 190,
    size: "any",
    carries: "no-state",
    check: ({ shard }) =>
      shard.length > 0 && shard.length <= sharedLimits.keyBytesMax / 4 ? undefined : "not the name of a shard",
    write(writer, { shard, floor, entries }) {
      writer.string(shard);
      writer.uvarint(floor);
      writer.blob(entries);
    },
    read: (reader) => ({ kind: "append", shard: reader.string(), floor: reader.uvarint(), entries: reader.blob() }),
  }),
  appended: /* @__PURE__ */ reply<Appended>({
    number: 191,
    size: "small",
    write(writer, { isDone, length }) {
      writeFlags(writer, isDone);
      writer.uvarint(length);
    },
    read: (reader) => ({ kind: "appended", isDone: readFlags(reader, 1)(0), length: reader.uvarint() }),
  }),
};
