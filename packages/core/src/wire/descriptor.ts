/**
 * A descriptor holds everything that is fixed about one kind of message: its number, size class, allowed senders,
 * required permissions, validation, encoder and decoder. Frame parsing, validation, access control and dispatch all use
 * it.
 */
import type { Reader, Writer } from "../base/bytes.js";
import type { Flat } from "./fields.js";

/**
 * The role of one side of a connection, which determines the kinds of message that it may send.
 * - `stranger`: either side, before it has sent its greeting (`hello`).
 * - `challenged`: the side that has sent its greeting, and must still prove its identity.
 * - `client`, `joiner` and `member`: the side that opened the connection, by the role that it named in its greeting. A
 *   joiner is a node that asks to join the cluster.
 * - `answering`: the side that accepted the connection, after its greeting. It sends responses and gossip.
 */
export type Sender = "stranger" | "challenged" | "client" | "joiner" | "member" | "answering";

/**
 * The size class of a message, which limits its frame. `small` is for messages without lists or values, `list` for
 * those with lists of keys or partitions, and `any` allows the largest frame.
 */
export type Size = "small" | "list" | "any";

/**
 * Which code processes a message when it arrives.
 * - `handler`: a case in node/dispatch.ts or node/client-service.ts.
 * - `caller`: the code on this node that sent the request, and is waiting for this response.
 * - `connection`: the handshake, a joining node or a client. A running member ignores such a message.
 */
export type Taker = "handler" | "caller" | "connection";

/** The permissions from access/rights.ts that a message can require. */
type Right = "read" | "write" | "list" | "configure";

type Problem = string | undefined;

/**
 * Validators for the values in a message. The node implements them (node/rpc/message-check.ts), because they depend on
 * its configuration, such as the number of partitions. Each returns a description of the problem, or undefined if the
 * value is valid.
 */
export interface ValueChecks {
  id(id: Uint8Array): Problem;
  ids(items: readonly { readonly id: Uint8Array }[]): Problem;
  /** Checks a prefix of key ids, which must contain at least the bucket's name. */
  idPrefix(prefix: Uint8Array): Problem;
  idIn(partition: number, id: Uint8Array): Problem;
  bucket(name: string): Problem;
  member(name: string): Problem;
  partition(partition: number): Problem;
  /** Checks that `count` is between 1 and the configured limit with the name `limit`. */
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
  /**
   * The byte that identifies this kind of message in a frame. It never changes, and is never reused for another kind.
   */
  readonly number: number;
  readonly size: Size;
  readonly senders: readonly Sender[];
  readonly taker: T;
  /**
   * Whether the request contains key states.
   * - `no-state`: it contains none.
   * - `states`: it does, so it counts as in flight until its response arrives, and for a while after its sender has
   *   given up on it. That matters because a tombstone may be removed only when no older state is in flight (I50).
   * - `writes`: like `states`, but coordinators keep sending more of these requests while a replica does not respond.
   *   So a replica whose disk has a backlog rejects them.
   */
  readonly carries: "no-state" | "states" | "writes";
  /**
   * The permissions that a client needs to send this message (I156). `credential` means that any valid token is enough.
   * Undefined if the message is not a client request.
   */
  readonly needs: "credential" | Right | readonly Right[] | undefined;
  /**
   * Validates the values in a message from another member. Returns a description of the problem, or undefined (I160).
   */
  check(this: void, message: M, valid: ValueChecks): Problem;
  write(this: void, writer: Writer, message: M): void;
  read(this: void, reader: Reader): M;
}

/**
 * The union of the message types in a table of descriptors. `T` narrows it to the messages that one kind of code
 * processes on arrival (see {@link Taker}). For example, `"handler"` selects the requests that a node serves, and
 * `"caller"` the responses that it waits for.
 */
export type Described<Table, T extends Taker = Taker> = {
  [K in keyof Table]: Table[K] extends { readonly taker: T; read(reader: Reader): infer M } ? M : never;
}[keyof Table];

type Given<M> = Pick<Descriptor<M>, "number" | "size" | "write" | "read"> &
  Partial<Pick<Descriptor<M>, "senders" | "carries" | "check">>;

/**
 * Describes a message that a member or a joining node sends to a member on its own initiative, rather than as a
 * response.
 */
export function request<M>(given: Given<M> & Pick<Descriptor<M>, "carries">): Descriptor<M, "handler"> {
  return described(given, "handler", "member");
}

export function clientRequest<M>(
  given: Given<M> & { needs: NonNullable<Descriptor<M>["needs"]> },
): Descriptor<M, "handler"> {
  return described(given, "handler", "client", given.needs);
}

/** Describes a response that is delivered to the member that sent the request and is waiting for it. */
export function reply<M>(given: Given<M>): Descriptor<M, "caller"> {
  return described(given, "caller", "answering");
}

/**
 * Describes a message that a running member does not dispatch: part of the handshake, or a response that only a client
 * or a joining node receives.
 */
export function unserved<M>(given: Given<M>): Descriptor<M, "connection"> {
  return described(given, "connection", "answering");
}

type WithKinds<Table> = {
  readonly [Kind in keyof Table]: Table[Kind] extends Descriptor<infer M, infer T>
    ? Descriptor<Flat<{ readonly kind: Kind } & M>, T>
    : never;
};

/**
 * Completes a table of descriptors that were declared as lists of fields (fields.ts). It wraps each decoder, so that a
 * decoded message gets its name in the table as its `kind`.
 */
export function declared<Table extends Readonly<Record<string, Pick<Descriptor<object>, "read">>>>(
  table: Table,
): WithKinds<Table> {
  for (const [kind, descriptor] of Object.entries(table)) {
    const { read } = descriptor;
    descriptor.read = (reader) => Object.assign({ kind }, read(reader));
  }
  return table as unknown as WithKinds<Table>;
}

const noProblem = (): undefined => undefined;

/**
 * Builds a descriptor and fills in the defaults. All descriptors get the same properties in the same order, which keeps
 * property access fast in the JavaScript engine. They are read for every frame.
 */
function described<M, T extends Taker>(
  given: Given<M>,
  taker: T,
  sender: Sender,
  needs?: Descriptor<M>["needs"],
): Descriptor<M, T> {
  const { number, size, senders = [sender], carries = "states", check = noProblem, write, read } = given;
  return { number, size, senders, taker, carries, needs, check, write, read };
}
