/** Messages by which an owner that has lost votes ends the terms in which it may have given them. */
import { readFlags, writeFlags } from "./codec-parts.js";
import { reply, request } from "./descriptor.js";

/** A term, as in consensus/ballot.ts. */
interface Term {
  readonly epoch: number;
  readonly round: number;
}

/** Asks an owner with this epoch to raise its promise to the given round of it. With round 0 it only tells its promise. */
export interface Outbid extends Term {
  readonly kind: "outbid";
  readonly partition: number;
}

/** The owner's promise, which is on its disk. */
export interface OutbidSaid extends Term {
  readonly kind: "outbid-said";
  /** Whether it has lost its copy of the partition, and is not filled yet. */
  readonly isEmptied: boolean;
}

export const outbidMessages = {
  outbid: request<Outbid>({
    number: 128,
    size: "small",
    carries: "no-state",
    check: ({ partition }, valid) => valid.partition(partition),
    write(writer, message) {
      writer.u16(message.partition);
      writer.u32(message.epoch);
      writer.u32(message.round);
    },
    read: (reader) => ({ kind: "outbid", partition: reader.u16(), epoch: reader.u32(), round: reader.u32() }),
  }),
  "outbid-said": reply<OutbidSaid>({
    number: 129,
    size: "small",
    write(writer, message) {
      writer.u32(message.epoch);
      writer.u32(message.round);
      writeFlags(writer, message.isEmptied);
    },
    read: (reader) => ({
      kind: "outbid-said",
      epoch: reader.u32(),
      round: reader.u32(),
      isEmptied: readFlags(reader, 1)(0),
    }),
  }),
};
