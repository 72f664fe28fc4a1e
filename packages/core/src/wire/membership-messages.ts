/** Gossip between members, and the messages by which a node joins a cluster. */
import { present, readList, writeList } from "./codec-parts.js";
import { request, unserved } from "./descriptor.js";

/** A member's clocks, sent with each gossip message: milliseconds since the epoch. */
export interface ClockSaid {
  /** The wall clock of its machine. */
  readonly wallMs: number;
  /** The time that the cluster agrees on, as far as this member knows; 0 if it doesn't. */
  readonly clusterMs: number;
}

/** One of the three messages of a gossip round, encoded by gossip/codec.ts. */
export interface Gossip {
  readonly kind: "gossip";
  readonly payload: Uint8Array;
  readonly clock?: ClockSaid;
}

/** Asks to become a member, or to replace a member of this name that is down. */
export interface Join {
  readonly kind: "join";
  readonly name: string;
  readonly instance: number;
  readonly zone: string;
  readonly weight: number;
  /** The latest that the joiner speaks. */
  readonly protocol: number;
}

/** Accepts a new member. Contains what never changes (cluster id, secret, Q, N, the key by which members know each other) and all current facts, as encoded gossip. */
export interface Welcome {
  readonly kind: "welcome";
  readonly clusterId: bigint;
  readonly secret: Uint8Array;
  readonly partitions: number;
  readonly replicas: number;
  readonly gossip: Uint8Array;
  /** The current assignments of all partitions, encoded. A new member needs them to know which members to ask. */
  readonly owners: Uint8Array;
  readonly memberKey?: Uint8Array | undefined;
}

/** The answer of a node that belongs to no cluster either and is still asking its seeds. */
export interface Waiting {
  readonly kind: "waiting";
  readonly instance: number;
  /** The instance that it found at the first of its seeds; 0 if none answered. */
  readonly first: number;
  /** Sorted, without repetitions. */
  readonly seeds: readonly string[];
}

export const membershipMessages = {
  gossip: request<Gossip>({
    number: 14,
    size: "small",
    senders: ["member", "answering"],
    carries: "no-state",
    write(writer, { payload, clock }) {
      writer.blob(payload);
      writer.uvarint(clock?.wallMs ?? 0);
      writer.uvarint(clock?.clusterMs ?? 0);
    },
    read(reader) {
      const payload = reader.blob();
      const clock = { wallMs: reader.uvarint(), clusterMs: reader.uvarint() };
      return { kind: "gossip", payload, ...(clock.wallMs > 0 && { clock }) };
    },
  }),
  join: request<Join>({
    number: 15,
    protocol: 3,
    size: "small",
    senders: ["joiner"],
    carries: "no-state",
    write(writer, message) {
      writer.string(message.name);
      writer.u48(message.instance);
      writer.string(message.zone);
      writer.uvarint(message.weight);
      writer.u8(message.protocol);
    },
    read: (reader, protocol) => ({
      kind: "join",
      name: reader.string(),
      instance: reader.u48(),
      zone: reader.string(),
      weight: reader.uvarint(),
      protocol: protocol < 3 ? protocol : reader.u8(),
    }),
  }),
  welcome: unserved<Welcome>({
    number: 16,
    size: "any",
    write(writer, message) {
      writer.u64(message.clusterId);
      writer.blob(message.secret);
      writer.u32(message.partitions);
      writer.u8(message.replicas);
      writer.blob(message.gossip);
      writer.blob(message.owners);
      if (message.memberKey?.length) writer.blob(message.memberKey);
    },
    read: (reader) => ({
      kind: "welcome",
      clusterId: reader.u64(),
      secret: reader.blob(),
      partitions: reader.u32(),
      replicas: reader.u8(),
      gossip: reader.blob(),
      owners: reader.blob(),
      ...(reader.remaining > 0 && { memberKey: present(reader.blob()) }),
    }),
  }),
  waiting: unserved<Waiting>({
    number: 27,
    size: "list",
    write(writer, message) {
      writer.u48(message.instance);
      writer.u48(message.first);
      writeList(writer, message.seeds, (seed) => writer.string(seed));
    },
    read: (reader) => ({
      kind: "waiting",
      instance: reader.u48(),
      first: reader.u48(),
      seeds: readList(reader, () => reader.string()),
    }),
  }),
};
