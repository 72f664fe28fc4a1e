/** Messages by which the owners of a partition let one of them at a time write its documents (decision 84). */
import { reply, request } from "./descriptor.js";

/** Answered when the receiver has ended its writes of the partition's documents. It begins no further one until it has asked in turn. */
export interface AskPermit {
  readonly kind: "ask-permit";
  readonly partition: number;
  /** Of two members that ask each other, the one with the lower ticket goes first. */
  readonly ticket: number;
}

export interface Permit {
  readonly kind: "permit";
}

export const permitMessages = {
  "ask-permit": request<AskPermit>({
    number: 217,
    protocol: 4,
    size: "small",
    carries: "no-state",
    check: ({ partition }, valid) => valid.partition(partition),
    write(writer, { partition, ticket }) {
      writer.u16(partition);
      writer.u48(ticket);
    },
    read: (reader) => ({ kind: "ask-permit", partition: reader.u16(), ticket: reader.u48() }),
  }),
  permit: reply<Permit>({ number: 218, protocol: 4, size: "small", write: () => {}, read: () => ({ kind: "permit" }) }),
};
