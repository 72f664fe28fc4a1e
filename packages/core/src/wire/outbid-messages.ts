/**
 * Messages for an owner that has lost data, and with it the consensus votes that it gave. It makes the other owners
 * promise a higher term, which ends all terms in which it may have voted.
 */
import { declared, reply, request } from "./descriptor.js";
import { fields, flag, u16, u32, type ValueOf } from "./fields.js";

/**
 * A consensus term, as in consensus/ballot.ts: the epoch of the partition's assignment, and a round within that epoch.
 */
const term = { epoch: u32, round: u32 };

export const outbidMessages = declared({
  /**
   * Asks an owner of a partition to raise its promise, the lowest consensus term that it still accepts. A term consists
   * of the `epoch` of the partition's assignment, which must be the owner's current one, and a `round` number within
   * that epoch. With round 0, the owner only reports its current promise.
   */
  outbid: request({
    number: 128,
    size: "small",
    carries: "no-state",
    ...fields({ partition: u16, ...term }),
    check: ({ partition }, valid) => valid.partition(partition),
  }),
  /** The owner's current promise: the lowest consensus term that it still accepts. The promise is on its disk. */
  "outbid-said": reply({
    number: 129,
    size: "small",
    ...fields({
      ...term,
      /**
       * Whether the responding owner has lost its own data of the partition, including its consensus votes, and has not
       * yet copied the data back from the other owners.
       */
      isEmptied: flag,
    }),
  }),
});

export type Outbid = ValueOf<typeof outbidMessages.outbid>;
