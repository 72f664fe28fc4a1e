/**
 * Messages by which the owners of a partition pass its permit between them, so that only one of them at a time writes
 * the partition's documents (decision 84).
 */
import { declared, reply, request } from "./descriptor.js";
import { fields, u16, u48, type ValueOf } from "./fields.js";

export const permitMessages = declared({
  /**
   * Asks another owner for the partition's permit. The receiver responds when it has finished its current writes of the
   * partition's documents. It then starts no further write until it has asked for the permit back.
   */
  "ask-permit": request({
    number: 217,
    size: "small",
    carries: "no-state",
    ...fields({
      partition: u16,
      /**
       * A Lamport clock value. If two members ask each other for the permit at the same time, the one with the lower
       * ticket goes first.
       */
      ticket: u48,
    }),
    check: ({ partition }, valid) => valid.partition(partition),
  }),
  permit: reply({ number: 218, size: "small", ...fields({}) }),
});

export type AskPermit = ValueOf<(typeof permitMessages)["ask-permit"]>;
export type Permit = ValueOf<typeof permitMessages.permit>;
