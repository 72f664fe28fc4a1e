/**
 * A descriptor says all that is static about one kind of message. The codecs, the frames that a connection allows, the
 * checks, the rights of clients and the dispatch all read it.
 */
import type { Reader, Writer } from "../base/bytes.js";
import type { Flat } from "./fields.js";

/**
 * `stranger`: either side before its greeting. `challenged`: the side that must prove its greeting. `client`, `joiner` and
 * `member`: the side that opened the connection, by its greeting. `answering`: the side that accepted it, after its
 * greeting: it sends replies and gossip.
 */
export type Sender = "stranger" | "challenged" | "client" | "joiner" | "member" | "answering";

/** Messages without lists and values, messages with lists of keys or partitions, and messages as large as any may be. */
export type Size = "small" | "list" | "any";

/**
 * Who takes a message that arrives. `handler`: a case in node/dispatch.ts or node/client-service.ts. `caller`: the
 * request of this node that waits for it. `connection`: the handshake, a joining node or a client; a member ignores it.
 */
export type Taker = "handler" | "caller" | "connection";

/** Those rights of access/rights.ts that a message can need. */
type Right = "read" | "write" | "list" | "configure";

/** The protocol of a client's greeting, and of every message that has not changed since release 0.2.0. */
export const BASE_PROTOCOL = 2;

/** For a message with later fields that it seldom has. Without them, earlier releases must still be able to read it. */
interface Later<M> {
  protocolOf(this: void, message: M): number;
}

type Problem = string | undefined;

/** The checks of values, which need what only a node knows (node/rpc/message-check.ts). Each returns what is wrong. */
export interface ValueChecks {
  id(id: Uint8Array): Problem;
  ids(items: readonly { readonly id: Uint8Array }[]): Problem;
  /** The beginning of ids, with at least their bucket. */
  idPrefix(prefix: Uint8Array): Problem;
  idIn(partition: number, id: Uint8Array): Problem;
  bucket(name: string): Problem;
  member(name: string): Problem;
  partition(partition: number): Problem;
  /** From 1 to the limit of this name. */
  count(count: number, limit: "listLimitMax" | "indexEntriesMax" | "verifyRecordsMax" | "startsMax"): Problem;
  hashes(hashes: readonly bigint[]): Problem;
  hashesIn(partition: number, hashes: readonly bigint[]): Problem;
  treeNodes(count: number): Problem;
  assignments(records: Uint8Array): Problem;
  /** @throws MalformedError */
  state(body: Uint8Array): undefined;
  each<T>(items: readonly T[], problemOf: (item: T) => Problem): Problem;
}

export interface Descriptor<M, T extends Taker = Taker> {
  /** Fixed by the wire protocol: never changed, and never used again. */
  readonly number: number;
  /** The protocol in which this kind last changed. Its frames carry that number, so earlier releases go on reading them. */
  readonly protocol: number | Later<M>["protocolOf"];
  readonly size: Size;
  readonly senders: readonly Sender[];
  readonly taker: T;
  /**
   * A request that carries `states` of keys counts as in flight until it is answered, and for a while after its sender
   * has given it up. Tombstones are removed only when no older state is in flight (I50). `writes` are states that
   * coordinators go on sending while a replica does not answer, so a replica whose disk is behind refuses them.
   */
  readonly carries: "no-state" | "states" | "writes";
  /** What a client needs to send it (I156); undefined if it is no request of clients. */
  readonly needs: "credential" | Right | readonly Right[] | undefined;
  /** What is wrong with the values that a member has sent (I160). */
  check(this: void, message: M, valid: ValueChecks): Problem;
  write(this: void, writer: Writer, message: M): void;
  /** `protocol`: that of the sender, whose messages lack the fields that later ones have added at the end. */
  read(this: void, reader: Reader, protocol: number): M;
}

/** The types of the messages in a table of descriptors, or of those with one taker. */
export type Described<Table, T extends Taker = Taker> = {
  [K in keyof Table]: Table[K] extends { readonly taker: T; read(reader: Reader, protocol: number): infer M }
    ? M
    : never;
}[keyof Table];

type Given<M> = Pick<Descriptor<M>, "number" | "size" | "write" | "read"> &
  Partial<Pick<Descriptor<M>, "protocol" | "senders" | "carries" | "check">>;

/** What a member, or a node that joins, sends to a member of its own accord. */
export function request<M>(given: Given<M> & Pick<Descriptor<M>, "carries">): Descriptor<M, "handler"> {
  return described(given, "handler", "member");
}

export function clientRequest<M>(
  given: Given<M> & { needs: NonNullable<Descriptor<M>["needs"]> },
): Descriptor<M, "handler"> {
  return described(given, "handler", "client", given.needs);
}

/** An answer for which a member may wait. */
export function reply<M>(given: Given<M>): Descriptor<M, "caller"> {
  return described(given, "caller", "answering");
}

/** A greeting, or an answer that only a client or a joining node gets. */
export function unserved<M>(given: Given<M>): Descriptor<M, "connection"> {
  return described(given, "connection", "answering");
}

type WithKinds<Table> = {
  readonly [Kind in keyof Table]: Table[Kind] extends Descriptor<infer M, infer T>
    ? Descriptor<Flat<{ readonly kind: Kind } & M>, T>
    : never;
};

/** For messages that are declared by their fields (fields.ts): each gets its name in the table as its `kind`. */
export function declared<Table extends Readonly<Record<string, Pick<Descriptor<object>, "read">>>>(
  table: Table,
): WithKinds<Table> {
  for (const [kind, descriptor] of Object.entries(table)) {
    const { read } = descriptor;
    descriptor.read = (reader, protocol) => Object.assign({ kind }, read(reader, protocol));
  }
  return table as unknown as WithKinds<Table>;
}

const noProblem = (): undefined => undefined;

/** All descriptors get the same fields in the same order, because they are read for every frame. */
function described<M, T extends Taker>(
  given: Given<M>,
  taker: T,
  sender: Sender,
  needs?: Descriptor<M>["needs"],
): Descriptor<M, T> {
  const {
    number,
    protocol = BASE_PROTOCOL,
    size,
    senders = [sender],
    carries = "states",
    check = noProblem,
    write,
    read,
  } = given;
  return { number, protocol, size, senders, taker, carries, needs, check, write, read };
}
