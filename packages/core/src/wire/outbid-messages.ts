/** Messages by which an owner that has lost votes ends the terms in which it may have given them. */
import { declared, reply, request } from "./descriptor.js";
import { fields, flag, u16, u32, type ValueOf } from "./fields.js";

/** A term, as in consensus/ballot.ts. */
const term = { epoch: u32, round: u32 };

export const outbidMessages = declared({
  /** Asks an owner with this epoch to raise its promise to the given round of it. With round 0 it only tells its promise. */
  outbid: request({
    number: 128,
    size: "small",
    carries: "no-state",
    ...fields({ partition: u16, ...term }),
    check: ({ partition }, valid) => valid.partition(partition),
  }),
  /** The owner's promise, which is on its disk. */
  "outbid-said": reply({
    number: 129,
    size: "small",
    ...fields({
      ...term,
      /** Whether it has lost its copy of the partition, and is not filled yet. */
      isEmptied: flag,
    }),
  }),
});

export type Outbid = ValueOf<typeof outbidMessages.outbid>;
