/** How a client finds the owners of a key, learns whether one of them is alive, and shows that it still waits. */
import type { Reader, Writer } from "../base/bytes.js";
import { readList, writeList } from "./codec-parts.js";
import { BASE_PROTOCOL, clientRequest, reply, unserved } from "./descriptor.js";

/** Asks for the owners of all partitions, so that a client can send requests directly to a replica. */
export interface AskRing {
  readonly kind: "ring";
}

export interface RingTable {
  readonly kind: "ring-table";
  readonly version: string;
  readonly members: readonly { readonly name: string; readonly address: string }[];
  /** By partition, its owners as indexes into `members`. */
  readonly owners: readonly (readonly number[])[];
  /** The maximum size of a value in bytes. */
  readonly valueBytesMax: number;
}

/** Is answered at once. Clients that wait at a member send it several times a second, so it must cost nearly nothing. */
export interface Ping {
  readonly kind: "ping";
}

export interface Pong {
  readonly kind: "pong";
  /**
   * Only in the last frame of a member that stops: the id of the last request that it has read on this connection, or 0.
   * Later requests had no effect (I913).
   */
  readonly lastRead?: number | undefined;
}

/** A moment at a member. Only that member can interpret it. */
export interface Moment {
  /** On its monotonic clock; 0 if the time does not matter. */
  readonly atMs: number;
  readonly deletionsHeard: number;
}

/** Nothing was done, because the request may be older than it looks (decision 89). Only for clients of protocol 5. */
export interface SendAgain extends Moment {
  readonly kind: "send-again";
}

/** The client's reaction, which needs no answer: all its further frames on this connection were sent after that moment. */
export interface SendingAgain extends Moment {
  readonly kind: "sending-again";
}

function writeMoment(writer: Writer, { atMs, deletionsHeard }: Moment): void {
  writer.uvarint(atMs);
  writer.uvarint(deletionsHeard);
}

const readMoment = (reader: Reader): Moment => ({ atMs: reader.uvarint(), deletionsHeard: reader.uvarint() });

export const routingMessages = {
  ring: clientRequest<AskRing>({
    number: 25,
    size: "small",
    senders: ["client", "member"],
    carries: "no-state",
    needs: "credential",
    write: () => {},
    read: () => ({ kind: "ring" }),
  }),
  "ring-table": reply<RingTable>({
    number: 26,
    size: "any",
    write(writer, message) {
      writer.string(message.version);
      writeList(writer, message.members, (member) => {
        writer.string(member.name);
        writer.string(member.address);
      });
      writeList(writer, message.owners, (owners) => writeList(writer, owners, (owner) => writer.uvarint(owner)));
      writer.uvarint(message.valueBytesMax);
    },
    read: (reader) => ({
      kind: "ring-table",
      version: reader.string(),
      members: readList(reader, () => ({ name: reader.string(), address: reader.string() })),
      owners: readList(reader, () => readList(reader, () => reader.uvarint())),
      valueBytesMax: reader.uvarint(),
    }),
  }),
  ping: clientRequest<Ping>({
    number: 200,
    size: "small",
    senders: ["client", "member"],
    carries: "no-state",
    needs: "credential",
    write: () => {},
    read: () => ({ kind: "ping" }),
  }),
  pong: reply<Pong>({
    number: 201,
    protocol: ({ lastRead }) => (lastRead === undefined ? BASE_PROTOCOL : 4),
    size: "small",
    write(writer, { lastRead }) {
      if (lastRead !== undefined) writer.u32(lastRead);
    },
    read: (reader) => (reader.remaining === 0 ? { kind: "pong" } : { kind: "pong", lastRead: reader.u32() }),
  }),
  "send-again": unserved<SendAgain>({
    number: 114,
    protocol: 5,
    size: "small",
    write: writeMoment,
    read: (reader) => ({ kind: "send-again", ...readMoment(reader) }),
  }),
  "sending-again": clientRequest<SendingAgain>({
    number: 115,
    protocol: 5,
    size: "small",
    carries: "no-state",
    needs: "credential",
    write: writeMoment,
    read: (reader) => ({ kind: "sending-again", ...readMoment(reader) }),
  }),
};
