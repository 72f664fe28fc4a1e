/** Gossip between members, and the messages by which a node joins a cluster. */
import { declared, request, unserved } from "./descriptor.js";
import { blob, fields, list, mapped, optional, string, u32, u48, u64, u8, uvarint, type ValueOf } from "./fields.js";

/** A member's clocks, sent with each gossip message: milliseconds since the epoch. */
const clocks = fields({
  /** The wall clock of the machine that sends this gossip message. */
  wallMs: uvarint,
  /**
   * The time that the cluster agrees on, as far as the sender of this gossip message knows, or 0 if it does not know.
   */
  clusterMs: uvarint,
});
export type ClockSaid = ValueOf<typeof clocks>;

const clocksOrZeros = mapped(
  clocks,
  (clock: ClockSaid | undefined) => clock ?? { wallMs: 0, clusterMs: 0 },
  (clock) => (clock.wallMs > 0 ? clock : undefined),
);

export const welcomeFields = {
  clusterId: u64,
  secret: blob,
  partitions: u32,
  replicas: u8,
  gossip: blob,
  /**
   * The current assignments of all partitions, encoded. A node that has just joined needs them to know which
   * members store each key.
   */
  owners: blob,
  memberKey: optional(blob),
};

export const membershipMessages = declared({
  /** One of the three messages of a gossip round, encoded by gossip/codec.ts. */
  gossip: request({
    number: 14,
    size: "small",
    senders: ["member", "answering"],
    carries: "no-state",
    ...fields({ payload: blob, clock: clocksOrZeros }),
  }),
  /** Asks to become a member, or to replace a member of this name that is down. */
  join: request({
    number: 15,
    size: "small",
    senders: ["joiner"],
    carries: "no-state",
    ...fields({ name: string, instance: u48, zone: string, weight: uvarint, protocol: u8 }),
  }),
  /**
   * Accepts a new member. It contains the cluster's permanent settings: its id and secret, the numbers of partitions
   * (Q) and replicas (N), and the key with which members authenticate each other. It also contains all current facts,
   * as encoded gossip.
   */
  welcome: unserved({
    number: 16,
    size: "any",
    ...fields(welcomeFields),
  }),
  /** The response to `join` from a node that has no cluster yet either, and is still asking its own seeds. */
  waiting: unserved({
    number: 27,
    size: "list",
    ...fields({
      instance: u48,
      /**
       * The instance id of the node that the responding node found at its first seed address, or 0 if no node responded
       * there. Nodes that have no cluster yet compare this to agree on which of them bootstraps it.
       */
      first: u48,
      /** The responding node's seed addresses, sorted and without duplicates. */
      seeds: list(string),
    }),
  }),
});

export type Gossip = ValueOf<typeof membershipMessages.gossip>;
export type Join = ValueOf<typeof membershipMessages.join>;
export type Welcome = ValueOf<typeof membershipMessages.welcome>;
export type Waiting = ValueOf<typeof membershipMessages.waiting>;
