/** Messages by which the owners of a partition let one of them at a time write its documents (decision 84). */
import { declared, reply, request } from "./descriptor.js";
import { fields, u16, u48, type ValueOf } from "./fields.js";

export const permitMessages = declared({
  /** Answered when the receiver has ended its writes of the partition's documents. It begins no further one until it has asked in turn. */
  "ask-permit": request({
    number: 217,
    protocol: 4,
    size: "small",
    carries: "no-state",
    ...fields({
      partition: u16,
      /** Of two members that ask each other, the one with the lower ticket goes first. */
      ticket: u48,
    }),
    check: ({ partition }, valid) => valid.partition(partition),
  }),
  permit: reply({ number: 218, protocol: 4, size: "small", ...fields({}) }),
});

export type AskPermit = ValueOf<(typeof permitMessages)["ask-permit"]>;
export type Permit = ValueOf<typeof permitMessages.permit>;
