/**
 * Messages by which a client finds the owners of a key, checks that a node is alive, and proves that it is still
 * waiting for a request.
 */
import { clientRequest, declared, reply, request, unserved } from "./descriptor.js";
import { fields, flag, list, optional, string, u32, uvarint, type ValueOf } from "./fields.js";

/**
 * A point in time at one member: a reading of its monotonic clock, and the number of bucket deletions that it had heard
 * of by then. A client only echoes it, because only that member can interpret it.
 */
const moment = fields({
  /**
   * A request may have been delayed for so long that its client has given up. Where running it would do harm, a member
   * asks the client to repeat it (`send-again`). For a change or deletion of a bucket, this is the member's monotonic
   * clock at that time, from which the repeated request's timeout counts. It is 0 for a write that may have been sent
   * before its bucket was deleted, where the repetition alone proves that the write is newer.
   */
  atMs: uvarint,
  deletionsHeard: uvarint,
});
export type Moment = ValueOf<typeof moment>;

export const routingMessages = declared({
  /** Asks for the owners of all partitions, so that a client can send requests directly to a replica. */
  ring: clientRequest({
    number: 25,
    size: "small",
    senders: ["client", "member"],
    carries: "no-state",
    needs: "credential",
    ...fields({}),
  }),
  "ring-table": reply({
    number: 26,
    size: "any",
    ...fields({
      version: string,
      members: list(fields({ name: string, address: string })),
      /** For each partition, its owners as indexes into `members`. */
      owners: list(list(uvarint)),
      /** The maximum size of a value in bytes. */
      valueBytesMax: uvarint,
    }),
  }),
  /**
   * A liveness check, to which the node responds at once. A client that is waiting for a response sends it several
   * times a second, so it must cost nearly nothing.
   */
  ping: clientRequest({
    number: 200,
    size: "small",
    senders: ["client", "member"],
    carries: "no-state",
    needs: "credential",
    ...fields({}),
  }),
  pong: reply({
    number: 201,
    size: "small",
    ...fields({
      /**
       * Only in the last frame of a member that stops: the id of the last request that it has read on this connection, or 0.
       * Later requests had no effect (I913).
       */
      lastRead: optional(u32),
    }),
  }),
  /**
   * The response to a ping. It tells the sender whether the responding member
   * is slow (decision 99).
   */
  status: reply({
    number: 207,
    size: "small",
    ...fields({
      /** The current latency of the member's disk. */
      diskMs: uvarint,
      /** Whether most other members have reported the responding member as slow. */
      isSlow: flag,
    }),
  }),
  /**
   * Reports that the member `name` seems slow to the sender. It has no response. If the receiver is that member, it
   * counts the report towards its own `isSlow` status. Any other receiver pings that member to judge for itself.
   */
  "seems-slow": request({
    number: 208,
    size: "small",
    carries: "no-state",
    ...fields({ name: string }),
    check: ({ name }, valid) => valid.member(name),
  }),
  /**
   * Tells a client that its request was not executed, because it may have been delayed for so long that the client has
   * given up on it (decision 89). A client that is still waiting echoes this message's fields in `sending-again`, and
   * repeats the request.
   */
  "send-again": unserved({ number: 114, size: "small", ...moment }),
  /**
   * A client sends this when a node has asked it to repeat a request that may have been delayed (`send-again`). It
   * echoes the point in time that the node gave there. That proves to the node that all further frames on this
   * connection were sent after that time. It needs no response.
   */
  "sending-again": clientRequest({
    number: 115,
    size: "small",
    carries: "no-state",
    needs: "credential",
    ...moment,
  }),
});

export type AskRing = ValueOf<typeof routingMessages.ring>;
export type RingTable = ValueOf<(typeof routingMessages)["ring-table"]>;
