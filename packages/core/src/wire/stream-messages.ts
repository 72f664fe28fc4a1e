/**
 * Messages by which the proposer of a table's item sends the item's changes to the member that appends to the stream's
 * shard (decision 77).
 */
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
      /**
       * A shard of a DynamoDB table's change stream is stored as numbered pages. The sender knows that none of the
       * changes in this request is in the page with this number, or in an earlier one. So only later pages need to be
       * checked for duplicates.
       */
      floor: uvarint,
      /**
       * The changes to append, encoded as in a page of the shard (design/formats/stream.md). If there are none, the
       * sender only asks for the shard's length.
       */
      entries: blob,
    }),
    check: ({ shard }) =>
      shard.length > 0 && shard.length <= sharedLimits.keyBytesMax / 4 ? undefined : "not the name of a shard",
  }),
  appended: reply({
    number: 191,
    size: "small",
    ...fields({
      /**
       * Whether the changes were appended to the shard of the table's change stream. If false, nothing was appended,
       * because the appending member cannot rule out that they are there already. The requester must first look for
       * them in the shard's pages, up to the number of pages that this response gives in `length`.
       */
      isDone: flag,
      /** A lower bound of how many pages of changes this shard of the table's change stream has. */
      length: uvarint,
    }),
  }),
});

export type Append = ValueOf<typeof streamMessages.append>;
export type Appended = ValueOf<typeof streamMessages.appended>;
