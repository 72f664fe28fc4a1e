/** How the proposers of items bring their changes to the member that appends to a stream's shard (decision 77). */
import { sharedLimits } from "../base/limits.js";
import { declared, reply, request } from "./descriptor.js";
import { blob, fields, flag, string, uvarint, type ValueOf } from "./fields.js";

export const streamMessages = declared({
  append: request({
    number: 190,
    size: "any",
    carries: "no-state",
    ...fields({
      shard: string,
      /** None of the changes is in a page up to this one. */
      floor: uvarint,
      /** As in a page (docs/formats/stream.md). Without any, the sender only asks for the shard's length. */
      entries: blob,
    }),
    check: ({ shard }) =>
      shard.length > 0 && shard.length <= sharedLimits.keyBytesMax / 4 ? undefined : "not the name of a shard",
  }),
  appended: reply({
    number: 191,
    size: "small",
    ...fields({
      /** If false, nothing was done: the sender must first look for its changes in the pages up to `length`. */
      isDone: flag,
      /** The shard has at least this length. */
      length: uvarint,
    }),
  }),
});

export type Append = ValueOf<typeof streamMessages.append>;
export type Appended = ValueOf<typeof streamMessages.appended>;
