/** How a client finds the owners of a key, and learns whether one of them is alive. */
import { readList, writeList } from "./codec-parts.js";
import { BASE_PROTOCOL, clientRequest, reply } from "./descriptor.js";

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
};
