/** How a client finds the owners of a key, learns whether one of them is alive, and shows that it still waits. */
import { BASE_PROTOCOL, clientRequest, declared, reply, request, unserved } from "./descriptor.js";
import { fields, flag, list, string, trailing, u32, uvarint, type ValueOf } from "./fields.js";

/** A moment at a member. Only that member can interpret it. */
const moment = fields({
  /** On its monotonic clock; 0 if the time does not matter. */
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
      /** By partition, its owners as indexes into `members`. */
      owners: list(list(uvarint)),
      /** The maximum size of a value in bytes. */
      valueBytesMax: uvarint,
    }),
  }),
  /** Is answered at once. Clients that wait at a member send it several times a second, so it must cost nearly nothing. */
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
      lastRead: trailing(u32),
    }),
    protocol: ({ lastRead }) => (lastRead === undefined ? BASE_PROTOCOL : 4),
  }),
  /** The answer to a ping, for peers of protocol 6 (decision 99). */
  status: reply({
    number: 207,
    protocol: 6,
    size: "small",
    ...fields({
      /** How long the member's disk takes at present. */
      diskMs: uvarint,
      /** Whether most other members find it slow. */
      isSlow: flag,
    }),
  }),
  /** Needs no answer. The member that it names counts it as a verdict, and any other as a reason to ping that member. */
  "seems-slow": request({
    number: 208,
    protocol: 6,
    size: "small",
    carries: "no-state",
    ...fields({ name: string }),
    check: ({ name }, valid) => valid.member(name),
  }),
  /** Nothing was done, because the request may be older than it looks (decision 89). Only for clients of protocol 5. */
  "send-again": unserved({ number: 114, protocol: 5, size: "small", ...moment }),
  /** The client's reaction, which needs no answer: all its further frames on this connection were sent after that moment. */
  "sending-again": clientRequest({
    number: 115,
    protocol: 5,
    size: "small",
    carries: "no-state",
    needs: "credential",
    ...moment,
  }),
});

export type AskRing = ValueOf<typeof routingMessages.ring>;
export type RingTable = ValueOf<(typeof routingMessages)["ring-table"]>;
